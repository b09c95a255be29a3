// Package traffic talks to the proxies in front of services. It reports which colour is
// live, which would be live after a reload and how many sessions each still has, and it
// switches between them. HAProxy (runtime socket and map file), Caddy (admin API), nginx
// (include file and reload) and Traefik (file provider) share one interface.
//
// The running proxy is the source of truth for the live colour. Its saved config can differ
// after a crash or a manual change; View.Agrees detects this and Proxy.Settle repairs it.
package traffic

import (
	"fmt"
	"slices"
	"strings"

	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// View is an immutable snapshot of one proxy.
type View struct {
	Live     fleet.Colour // the colour serving users; "" if neither or unknown (see Why)
	LiveName string       // the proxy's name for Live: a backend or addresses
	Keeps    bool         // whether the proxy has a saved config that we can read
	Kept     fleet.Colour // the colour that would be live after a reload or restart
	KeptName string
	Why      string // why Live is ""
	Blue     Side
	Green    Side
	Leaving  int      // old processes still draining after a reload
	Unseen   string   // why Sessions may be too low, or ""
	Version  string   // proxy version, or "" if not reported
	Insecure string   // why the connection to the proxy is insecure; "" if secure or local
	Notes    []string // side effects and risks of switching this proxy

	Canary   Share  // the users that go to a colour of their own
	NoCanary string // why the proxy cannot split its users, or ""
	unloaded bool   // its file has another canary than the running proxy

	CutsStreams string // the one of Notes that says why a switch cuts open streams, if it does

	Gaps    []Gap // promises that it cannot keep as it is set up
	Sampled bool  // some responses since the last reading were not counted

	Fixed bool // the form of its file does not let a deploy add servers
}

// Gap is a promise that a proxy cannot keep as it is set up.
type Gap struct {
	Promise Promise
	Text    string // the consequence, then the cause
	Mend    string // what to do about it
}

func (g Gap) String() string { return g.Text + "; " + g.Mend }

// Promise is something that Ringside does behind any proxy that is set up for it.
type Promise string

// The promises. Their values are part of the keys of findings.
const (
	Switches Promise = "switch" // the proxy follows a switch
	Tells    Promise = "live"   // the live colour is read from the running proxy
	Saves    Promise = "saved"  // a switch survives a reload and a restart
	Counts   Promise = "errors" // the watch sees users' errors
)

// lacks records a gap.
func (v *View) lacks(p Promise, text, mend string) { v.Gaps = append(v.Gaps, Gap{p, text, mend}) }

// blind records why users' errors cannot be counted.
func (v *View) blind(why, mend string) { v.lacks(Counts, "user errors not checked: "+why, mend) }

// Uncounted returns why the proxy does not count users' errors, or "" if it does.
func (v *View) Uncounted() string {
	for _, g := range v.Gaps {
		if g.Promise == Counts {
			return g.Text
		}
	}
	return ""
}

// Remarks returns the gaps and then the notes, as text.
func (v *View) Remarks() (out []string) {
	for _, g := range v.Gaps {
		out = append(out, g.String())
	}
	return append(out, v.Notes...)
}

// Unknown reports whether the proxy answers, but gives no proof of where it sends users.
// That differs from a proxy that is known to send them to neither colour.
func (v *View) Unknown() bool { return v.Live == "" && v.LiveName == "" }

// Saved reports whether the proxy is known to load the live colour at its next start or
// reload.
func (v *View) Saved() bool { return v.Keeps && !v.Unknown() && v.Agrees() }

// Agrees reports whether the running proxy matches its saved config, as far as both are
// known.
func (v *View) Agrees() bool {
	known := v.Keeps && !v.Unknown()
	return !known || v.Kept == v.Live && (v.Live != "" || v.KeptName == v.LiveName)
}

// Side returns the proxy's view of colour c.
func (v *View) Side(c fleet.Colour) Side {
	if c == fleet.Green {
		return v.Green
	}
	return v.Blue
}

func (v *View) side(c fleet.Colour) *Side {
	if c == fleet.Green {
		return &v.Green
	}
	return &v.Blue
}

// Side is one colour as a proxy sees it.
type Side struct {
	Name     string   // the proxy's name for the colour
	Servers  []Server // in the proxy's order; empty if not reported
	Sessions int      // open requests and streams, including those in old processes; -1 if unknown
	Requests int64    // responses since the proxy started, or since its log was first read; -1 if unknown
	Errors   int64    // 5xx responses among those; -1 if unknown

	// Only the proxy of a service of machines has slots.
	Spare   []string // the names of those that have no machine; they are not among Servers
	Unsaved string   // why a restart would change the servers, or ""

	// Only Traefik's file can have other servers for a colour than the configuration.
	Listed []string // its URLs
	Lacks  []string // the engines that it has none for

	// These count only if Requests is known.
	Refused   int64 // 4xx responses among Requests
	Abandoned int64 // further requests, whose users left before a response came
	Waiting   int64 // further requests without a response so far; only a change means anything
	Open      int   // requests and streams that are open now; -1 if the proxy does not show Waiting

	StreamsWait bool // Waiting includes streams and downloads that are being served
}

// nothing returns a Side with a name and unknown counters.
func nothing(name string) Side {
	return Side{Name: name, Sessions: -1, Requests: -1, Errors: -1, Open: -1}
}

func (s Side) addresses() (out []string) {
	for _, srv := range s.Servers {
		out = append(out, srv.Address)
	}
	return out
}

// Server is one address of a colour.
type Server struct {
	Name    string
	Address string // host:port, or "" if not reported
	State   State
	Why     string // result of its last health check
	Open    int    // its sessions, if the proxy Pools; -1 if unknown
	Idle    bool   // its weight is 0, so it gets no new users although it may be up

	Restart *Restart // set while a restart has it out of the proxy

	picks, sessions int64 // how often HAProxy has chosen it, and all its sessions so far
}

// State is a server's health according to the proxy.
type State string

// Server states. A proxy without health checks reports Unchecked.
const (
	Up        State = "up"
	Down      State = "down"
	Off       State = "off" // disabled manually: drained or in maintenance
	Unchecked State = "unchecked"
)

// Ready reports whether every server can take traffic and, if not, why. One that is out for a restart
// says nothing about its release, so it does not count while others serve.
func (s Side) Ready() (bool, string) {
	if len(s.Servers) == 0 && len(s.Spare) > 0 {
		return false, s.Name + " has no machine in the proxy"
	}
	for _, srv := range s.Servers {
		isCovered := srv.Restart != nil && s.Serves()
		if srv.State == Up || srv.State == Unchecked || isCovered {
			continue
		}
		why := fmt.Sprintf("%s (%s) is %s in the proxy", srv.Name, srv.Address, srv.State)
		if srv.Why != "" {
			why += ": " + srv.Why
		}
		return false, why
	}
	return true, ""
}

// Checked reports whether the proxy health-checks every server.
func (s Side) Checked() bool {
	return len(s.Servers) > 0 && !slices.ContainsFunc(s.Servers, func(srv Server) bool { return srv.State == Unchecked })
}

// Serves reports whether at least one server can take traffic.
func (s Side) Serves() bool {
	return slices.ContainsFunc(s.Servers, func(srv Server) bool { return srv.State == Up || srv.State == Unchecked })
}

// MovedError reports that a proxy was not on the expected colour because someone else
// switched it. Nothing was changed.
type MovedError struct {
	Proxy    string
	Want     fleet.Colour
	Have     fleet.Colour // "" for neither
	HaveName string
}

func (e *MovedError) Error() string {
	have := string(e.Have)
	if e.Have == "" {
		have = "something else"
	}
	return fmt.Sprintf("%s routes to %s (%s), not %s as expected: someone switched it; nothing was changed", e.Proxy, have, e.HaveName, e.Want)
}

// colourOf returns the colour with exactly these addresses, in any order.
func colourOf(have []string, of func(fleet.Colour) []string) fleet.Colour {
	for _, c := range fleet.Colours {
		if sameSet(have, of(c)) {
			return c
		}
	}
	return ""
}

func sameSet(a, b []string) bool {
	if len(a) != len(b) {
		return false
	}
	count := map[string]int{}
	for _, s := range a {
		count[s]++
	}
	for _, s := range b {
		if count[s]--; count[s] < 0 {
			return false
		}
	}
	return true
}

// joined formats a list of addresses.
func joined(list []string) string { return sanitize.Line(strings.Join(list, ", ")) }

// ToAdopt is the advice for a proxy that sends users to neither colour before the first deploy.
const ToAdopt = "to adopt the application that already runs, set blue's address to the application's address, under ports: and traffic: in ringside.yaml"
