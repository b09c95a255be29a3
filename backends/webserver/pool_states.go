package webserver

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"slices"
	"strings"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// MemberState is what a proxy thinks of a server.
type MemberState string

// States of a server.
const (
	Unlisted MemberState = ""
	Up       MemberState = "up"
	Failing  MemberState = "failing its health check" // but not dropped yet
	Down     MemberState = "down"
	Drained  MemberState = "drained"
)

// PoolStates is one reading of HAProxy's servers. The other proxies do not report on theirs.
type PoolStates struct {
	ByName      map[string]MemberState
	FromJournal bool // which has only the changes
}

// Of returns the state of the server with a Member.Name.
func (s PoolStates) Of(name string) MemberState {
	if s.ByName[name] == Unlisted && s.FromJournal {
		return Up
	}
	return s.ByName[name]
}

// Lag returns how long a server may be broken before its state shows it.
func (s PoolStates) Lag(m Member) time.Duration {
	if s.FromJournal {
		return m.Interval * time.Duration(m.Fall)
	}
	return m.Interval
}

//go:embed pool_states.sh
var printPoolStates string

// ReadPoolStates asks the HAProxy on a host through one of its sockets, or else reads its journal.
func ReadPoolStates(ctx context.Context, h Shell, sockets []string) (PoolStates, error) {
	out, err := runScript(ctx, h, "web-pools", survey.HAProxyClient+printPoolStates, sockets...)
	if err != nil {
		return PoolStates{}, err
	}
	return parsePoolStates(out)
}

func parsePoolStates(out string) (PoolStates, error) {
	source, rest, _ := strings.Cut(out, "\n")
	if source == "" {
		return PoolStates{}, errors.New("the SSH user can read neither HAProxy's socket nor its journal")
	}

	s := PoolStates{ByName: map[string]MemberState{}, FromJournal: source == "journal"}
	for line := range strings.SplitSeq(rest, "\n") {
		fields := strings.Split(line, ",")
		switch message, isOfServer := strings.CutPrefix(line, "Server "); {
		case len(fields) == 4 && fields[3] == "0": // without weight it gets no visitors, though its status is UP
			s.ByName[fields[0]+"/"+fields[1]] = Drained
		case len(fields) == 4:
			s.ByName[fields[0]+"/"+fields[1]] = parseMemberState(fields[2])
		case isOfServer:
			name, news, _ := strings.Cut(message, " ")
			s.ByName[name] = parseMemberState(news)
		case line == "New worker": // it begins with all servers up
			clear(s.ByName)
		}
	}
	return s, nil
}

// parseMemberState reads a status such as "UP 1/3", or news such as "is going DOWN for maintenance".
func parseMemberState(text string) MemberState {
	switch text = strings.ToUpper(text); {
	case strings.Contains(text, "MAINT"), strings.Contains(text, "DRAIN"), strings.Contains(text, "NOLB"):
		return Drained
	case strings.Contains(text, "DOWN"):
		return Down
	case strings.HasPrefix(text, "UP "):
		return Failing
	}
	return Up
}

// Front is the pools of the proxies on one host.
type Front struct {
	Pools   []Pool
	Sockets []string
	States  PoolStates // zero until they are read
}

// FindFront reads the configuration of a host's proxies. It leaves out what this login may not read.
func FindFront(ctx context.Context, h Shell) (f Front) {
	servers, _ := ServersOn(ctx, h)
	for _, server := range servers {
		setup, _ := server.ReadSetup(ctx)
		f.Pools = append(f.Pools, setup.Pools...)
		f.Sockets = append(f.Sockets, setup.Sockets...)
	}
	return f
}

// HasStates reports whether one of the proxies is an HAProxy with servers.
func (f Front) HasStates() bool {
	return slices.ContainsFunc(f.Pools, func(p Pool) bool { return p.Members[0].Name != "" })
}

// HostIn returns the server's host, given the result of Fleet.Addresses, or "".
func (m Member) HostIn(hostAt map[string]string) string {
	if fleet.IsLocalhost(m.Host) {
		return ""
	}
	short, _, _ := strings.Cut(m.Host, ".")
	return cmp.Or(hostAt[m.Host], hostAt[short])
}
