package webserver

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/ssh/survey"
)

// Balancer is one reading of an HAProxy, through a socket that also takes commands.
type Balancer struct {
	Servers map[string]BalancedServer // by Member.Name
	Client  survey.SocketClient

	host Shell
}

// BalancedServer is a server as its HAProxy has it now.
type BalancedServer struct {
	Address  string // its IP address; "" for an empty slot or a Unix socket
	HostName string // from which HAProxy has that, if any
	Port     int

	Setting Setting
	State   MemberState
	Serves  bool // it passes its checks, if it has any, and nothing keeps visitors from it

	IsDown        bool
	IsBackup      bool
	IsChecked     bool
	IsOffInConfig bool // the configuration has disabled it

	Sessions int   // open or queued
	Picks    int64 // how often HAProxy has chosen it; that stands still while it is drained
	Counts   Counts

	// ServerErrors is its own answers with a 5xx status, which Counts.Errors lacks. The 502 or 503 that
	// HAProxy sends in its place is not among them.
	ServerErrors int64
	ClientErrors int64 // its answers with a 4xx status
	GoodAnswers  int64 // those with 2xx or 3xx; HAProxy does not count its health checks
}

// Counts is what HAProxy has counted for a server since it was started or reloaded.
type Counts struct {
	Requests int64
	Errors   int64 // failed connections and responses
}

// Setting is what somebody has told HAProxy to do with a server.
type Setting string

// Settings, as HAProxy's commands spell them.
const (
	Ready    Setting = "ready"
	Draining Setting = "drain" // it gets only the visitors that stick to it, and is still checked
	Disabled Setting = "maint"
)

//go:embed balancer.sh
var printBalancer string

// ReadBalancer asks the HAProxy on a host through the first of its sockets that has the level "admin".
func ReadBalancer(ctx context.Context, h Shell, sockets []string) (*Balancer, error) {
	out, err := runScript(ctx, h, "web-balancer", survey.HAProxyClient+printBalancer, sockets...)
	if err != nil {
		return nil, err
	}

	first, tables, _ := strings.Cut(out, "\n")
	level, socket, _ := strings.Cut(first, " ")
	switch {
	case level == "read-only":
		return nil, errors.New(`HAProxy's "stats socket" lacks "level admin"`)
	case level != "admin":
		return nil, errors.New(`the SSH user can open no "stats socket" of HAProxy`)
	}

	servers := parseBalancedServers(tables)
	if len(servers) == 0 {
		return nil, errors.New("HAProxy did not list its servers")
	}
	client := survey.SocketClient{Socket: sanitize.Line(socket), IsPerl: strings.Contains(tables, "\nClient: perl")}
	return &Balancer{Servers: servers, Client: client, host: h}, nil
}

// parseBalancedServers joins a server's rows of "show stat" and of "show servers state". It leaves out a
// server that only one of the tables has.
func parseBalancedServers(tables string) map[string]BalancedServer {
	counted, servers := map[string]BalancedServer{}, map[string]BalancedServer{}
	for line := range strings.SplitSeq(sanitize.Lines(tables), "\n") {
		if cells := strings.Split(line, ","); len(cells) == 14 {
			counted[cells[0]+"/"+cells[1]] = parseStatRow(cells[2:])
		} else if cells := strings.Fields(line); len(cells) == 9 {
			name := cells[0] + "/" + cells[1]
			if s, isCounted := counted[name]; isCounted {
				servers[name] = s.withStateRow(cells[2:])
			}
		}
	}
	return servers
}

func parseCount(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64) // HAProxy leaves a cell empty where it counts nothing
	return n
}

// parseStatRow reads qcur, scur, stot, econ, eresp, status, bck, lbtot and hrsp_2xx to hrsp_5xx, as in
// "0,2,950,0,1,UP,0,948,900,30,12,7".
func parseStatRow(cells []string) BalancedServer {
	status := cells[5]
	return BalancedServer{
		Sessions: int(parseCount(cells[0]) + parseCount(cells[1])),
		Counts:   Counts{Requests: parseCount(cells[2]), Errors: parseCount(cells[3]) + parseCount(cells[4])},
		State:    parseMemberState(status),
		Serves:   status == "UP" || status == "no check",
		IsBackup: cells[6] == "1",
		Picks:    parseCount(cells[7]),

		GoodAnswers:  parseCount(cells[8]) + parseCount(cells[9]),
		ClientErrors: parseCount(cells[10]),
		ServerErrors: parseCount(cells[11]),
	}
}

// withStateRow adds address, state, admin state, weight, check state, name and port, as in
// "10.0.0.2 2 8 1 6 app.internal 80".
func (s BalancedServer) withStateRow(cells []string) BalancedServer {
	const checksEnabled = 0x04

	if address, err := netip.ParseAddr(cells[0]); err == nil && !address.IsUnspecified() {
		s.Address = address.String()
	}
	if cells[5] != "-" {
		s.HostName = strings.ToLower(cells[5])
	}
	s.Port = int(parseCount(cells[6]))

	admin := survey.AdminState(parseCount(cells[2]))
	switch {
	case admin&survey.ForcedMaintenance != 0:
		s.Setting = Disabled
	case admin&survey.ForcedDrain != 0:
		s.Setting = Draining
	default:
		s.Setting = Ready
	}
	s.IsOffInConfig = admin.IsOffInConfig()

	hasWeight := parseCount(cells[3]) > 0
	if !hasWeight { // it gets no visitors, though its status is UP
		s.State = Drained
	}
	s.Serves = s.Serves && s.Setting == Ready && hasWeight
	s.IsDown = cells[1] == "0"
	s.IsChecked = parseCount(cells[4])&checksEnabled != 0
	return s
}

// Set gives a server a setting. That lasts until HAProxy reloads.
func (b *Balancer) Set(ctx context.Context, server string, to Setting) error {
	return b.tell(ctx, server, "state "+string(to))
}

// SetReadyOnceChecked keeps visitors from a server until it has passed its health checks. HAProxy would
// otherwise assume that it is up.
func (b *Balancer) SetReadyOnceChecked(ctx context.Context, server string) error {
	return b.tell(ctx, server, "state drain", "health down", "state ready")
}

// serverName matches what HAProxy allows in names. None of that can end a command.
var serverName = lazyregexp.New(`^[\w.:-]+/[\w.:-]+$`)

func (b *Balancer) tell(ctx context.Context, server string, settings ...string) error {
	if !serverName.MatchString(server) {
		return fmt.Errorf("%q is not a valid server name", server)
	}

	var commands []string
	for _, setting := range settings {
		commands = append(commands, "set server "+server+" "+setting)
	}
	out, err := runScript(ctx, b.host, "web-set-server", survey.HAProxyClient+`ask_haproxy "$1" "$2"`, b.Client.Socket, strings.Join(commands, "; "))
	if refusal := strings.TrimSpace(out); err == nil && refusal != "" {
		return fmt.Errorf("HAProxy answers: %.120s", sanitize.Line(refusal))
	}
	return err
}
