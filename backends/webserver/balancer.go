package webserver

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/ssh/survey"
)

// Balancer is one reading of an HAProxy, through a socket that also takes commands.
type Balancer struct {
	Servers map[string]BalancedServer // by Member.Name

	host   Shell
	socket string
}

// BalancedServer is a server as its HAProxy has it now.
type BalancedServer struct {
	Setting Setting
	Serves  bool // it passes its checks, if it has any, and nothing keeps visitors from it

	IsDown    bool
	IsBackup  bool
	IsChecked bool

	Sessions int   // open or queued
	Picks    int64 // how often HAProxy has chosen it; that stands still while it is drained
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
	socket, isFound := strings.CutPrefix(first, "socket ")
	switch {
	case first == "read-only":
		return nil, errors.New(`HAProxy's "stats socket" lacks "level admin"`)
	case !isFound:
		return nil, errors.New(`the SSH user can open no "stats socket" of HAProxy`)
	}

	servers := parseBalancedServers(tables)
	if len(servers) == 0 {
		return nil, errors.New("HAProxy did not list its servers")
	}
	return &Balancer{Servers: servers, host: h, socket: socket}, nil
}

// parseBalancedServers leaves out a server that only one of the tables has.
func parseBalancedServers(tables string) map[string]BalancedServer {
	// Bits of srv_admin_state and of srv_check_state.
	const (
		forcedMaintenance = 0x01
		forcedDrain       = 0x08
		checksEnabled     = 0x04
	)
	number := func(text string) int { n, _ := strconv.Atoi(text); return n }

	counted, servers := map[string]BalancedServer{}, map[string]BalancedServer{}
	for line := range strings.SplitSeq(tables, "\n") {
		if cells := strings.Split(line, ","); len(cells) == 7 {
			picks, _ := strconv.ParseInt(cells[6], 10, 64)
			counted[cells[0]+"/"+cells[1]] = BalancedServer{
				Sessions: number(cells[2]) + number(cells[3]),
				Serves:   cells[4] == "UP" || cells[4] == "no check",
				IsBackup: cells[5] == "1",
				Picks:    picks,
			}
			continue
		}

		cells := strings.Fields(line)
		if len(cells) != 6 {
			continue
		}
		name := cells[0] + "/" + cells[1]
		s, isCounted := counted[name]
		if !isCounted {
			continue
		}

		switch admin := number(cells[3]); {
		case admin&forcedMaintenance != 0:
			s.Setting = Disabled
		case admin&forcedDrain != 0:
			s.Setting = Draining
		default:
			s.Setting = Ready
		}
		s.IsDown = cells[2] == "0"
		s.Serves = s.Serves && s.Setting == Ready && number(cells[4]) > 0
		s.IsChecked = number(cells[5])&checksEnabled != 0
		servers[name] = s
	}
	return servers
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
	out, err := runScript(ctx, b.host, "web-set-server", survey.HAProxyClient+`ask_haproxy "$1" "$2"`, b.socket, strings.Join(commands, "; "))
	if refusal := strings.TrimSpace(out); err == nil && refusal != "" {
		return fmt.Errorf("HAProxy answers: %.120s", sanitize.Line(refusal))
	}
	return err
}
