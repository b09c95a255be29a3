package webserver

import (
	"context"
	_ "embed"
	"errors"
	"strings"
	"time"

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
	FromJournal bool                      // which has only the changes
	Servers     map[string]BalancedServer // by name; nil from the journal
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

//go:embed pool_journal.sh
var printPoolJournal string

// ReadPoolStates asks the HAProxy on a host through one of its sockets, or else reads its journal.
func ReadPoolStates(ctx context.Context, h Shell, sockets []string) (PoolStates, error) {
	out, err := runScript(ctx, h, "web-pools", survey.HAProxyClient+printBalancer+printPoolJournal, sockets...)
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
	if !s.FromJournal {
		s.Servers = parseBalancedServers(rest)
		for name, server := range s.Servers {
			s.ByName[name] = server.State
		}
		return s, nil
	}

	for line := range strings.SplitSeq(rest, "\n") {
		if message, isOfServer := strings.CutPrefix(line, "Server "); isOfServer {
			name, news, _ := strings.Cut(message, " ")
			s.ByName[name] = parseMemberState(news)
		} else if line == "New worker" { // it begins with all servers up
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
