package install

import (
	"cmp"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"

	"ringside/backends/fleet"
)

// asks returns the stage that an event belongs to, or Power if there is none.
func (p *Profile) asks(e Event) Stage {
	switch {
	case e.Kind != Fetched && e.System:
	case e.Kind != Fetched:
		return DHCP
	case fleet.PathMatches(p.Report, e.Path):
		return Installed
	case fleet.PathMatches(p.Answers, e.Path):
		return Answers
	case fleet.PathMatches(p.Kernel, e.Path), fleet.PathMatches(p.otherKernel, e.Path):
		return Kernel
	}
	return Power
}

func (e Event) worked() bool { return e.Kind == Leased || e.Kind == Fetched && e.Status/100 == 2 }

func (e Event) String() string {
	who := "requested an address"
	switch {
	case e.Kind == Fetched && e.worked():
		return e.Path + " sent to " + e.IP
	case e.Status == unfinished:
		return "the transfer of " + e.Path + " failed"
	case e.Kind == Fetched:
		return fmt.Sprintf("error %d for %s", e.Status, e.Path)
	case e.Kind == Leased && e.IP == "":
		return "got its boot options via proxy DHCP"
	case e.Kind == Leased:
		who = "got " + e.IP + " by DHCP"
	}
	if e.System {
		return "its operating system " + who
	}
	return who
}

// failure says why a file did not arrive.
func (e Event) failure(file string) string {
	if e.Status == unfinished {
		return "the transfer of " + file + " failed"
	}
	return fmt.Sprintf("the server returned %d for %s", e.Status, file)
}

// Advance moves a record to the latest stage that the events confirm.
func (p *Profile) Advance(r *Record, events []Event) {
	answered := false
	for _, e := range events {
		stage := p.asks(e)
		if stage == Kernel && e.Claimed && answered { // it may be someone else's request
			continue
		}
		if r.Address = cmp.Or(e.IP, r.Address); r.Stage < SSH {
			r.Saw(e.At, "%s", e)
		}
		switch {
		case stage == Installed && r.Stage == Installed: // the request is the report, whatever the server answers
			r.Saw(e.At, "requested %s", e.Path)
		case !e.worked() || stage == Power || stage == Installed:
			continue
		case stage == Answers:
			if answered = true; r.Stage <= Answers {
				r.Used = false // the installer erases the existing system
			}
		}
		r.Reach(stage+1, e.At)
	}
}

// missing describes, for each stage, the expected event that did not happen.
var missing = [Done]string{DHCP: "its firmware got no address", Kernel: "no kernel was sent", Answers: "no answer file was sent", Installed: "the installer did not finish"}

// OldSystem is the cause reported for a host that booted from its disk. Such a host has
// data that could be lost.
const OldSystem = "it booted from its disk, not from the network: check its boot order and boot mode"

// signs maps known console messages to their causes.
var signs = []struct{ line, cause string }{
	{"Unable to mount root fs", "its kernel panicked without a root file system: the initrd may be missing or truncated"},
	{"Kernel panic", "its kernel panicked"},
}

// Panicked returns the cause if the console output shows a kernel panic, or "" otherwise.
func Panicked(console []string) string {
	for _, s := range signs {
		if slices.ContainsFunc(console, func(line string) bool { return strings.Contains(line, s.line) }) {
			return s.cause
		}
	}
	return ""
}

// findQuestion returns the title of the dialog with which Debian's installer ends the console output, or "".
func findQuestion(console []string) string {
	if len(console) == 0 || !strings.HasPrefix(console[len(console)-1], "<Tab> moves") {
		return ""
	}
	for _, line := range slices.Backward(console) {
		if priority, title, _ := strings.Cut(line, " "); priority == "[!!]" || priority == "[!]" {
			return title
		}
	}
	return ""
}

// Explain describes what is missing at the record's stage, and the likely cause. peers are
// the addresses of hosts in the same rack that reached a later stage. If blind is set, no cause
// is derived from the absence of an event.
func (p *Profile) Explain(r *Record, events []Event, peers []string, blind error) (what, cause string) {
	what = missing[r.Stage]
	last := func(is func(Event) bool) (Event, bool) {
		for _, e := range slices.Backward(events) {
			if is(e) {
				return e, true
			}
		}
		return Event{}, false
	}
	if cause := Panicked(r.Console); cause != "" {
		return what, cause
	}
	if e, ok := last(func(e Event) bool { return e.Kind == Fetched && p.asks(e) == r.Stage }); ok && r.Stage < Installed {
		return what, e.failure("the " + r.Stage.String())
	}
	if title := findQuestion(r.Console); title != "" {
		return what, "its installer is waiting for an answer on the console: " + title
	}
	_, system := last(func(e Event) bool { return e.System })
	ask, asked := last(func(e Event) bool { return e.Kind == Asked && !e.System })
	file, loaded := last(func(e Event) bool { return e.Kind == Fetched })
	latest, _ := last(func(e Event) bool { return e.Kind != Fetched || p.asks(e) == Kernel })
	switch own, theirs := networks(r.Address, peers); {
	case blind != nil && !(r.Stage == DHCP && ask.Refusal != "") && !(r.Stage <= Kernel && system):
		return what, "the cause is unknown: " + blind.Error()
	case r.Stage == DHCP && asked:
		return what, "the DHCP server received its request, but offered no address" + strings.TrimSuffix(": "+ask.Refusal, ": ")
	case r.Stage <= Kernel && system:
		return what, OldSystem
	case r.Stage == DHCP, r.Address == "" && len(events) == 0:
		return what, "no DHCP request arrived: check its cable and the VLAN of its switch port"
	case r.Stage == Installed:
		return what, "the installer is hung or waiting for input: check its console"
	case own != theirs:
		return what, fmt.Sprintf("its address is in %s, but its rack is in %s: check the VLAN of its switch port", own, theirs)
	case loaded && !file.worked():
		return what, file.failure("a file the host needs to boot")
	case r.Stage == Kernel && !loaded:
		return what, "it has an address, but loaded no boot file: check that DHCP specifies one for it"
	case r.Stage == Kernel && strings.Contains(path.Base(file.Path), "initr"): // initrd or initramfs, which follows the kernel
		return what, "it loaded an initrd, but no file whose name ends in " + p.Kernel + ": set kernel: in the profile; its installer may be running"
	case r.Stage == Answers && latest.Kind == Fetched:
		return what, "nothing arrived after its kernel and boot files, not even a DHCP request: it may be hung or have no network"
	}
	// A web server logs a request only after the request has finished.
	return what, "no request for its " + r.Stage.String() + " was logged: HTTP may be blocked on its network, or a download may be very slow"
}

// networks returns the /24 networks of an address and of its peers, if there are at least
// two peers and all are in one network. Otherwise, both results are the address's own
// network.
func networks(address string, peers []string) (own, theirs netip.Prefix) {
	network := func(text string) netip.Prefix {
		a, _ := netip.ParseAddr(text) // an invalid address gives the zero prefix
		p, _ := a.Prefix(24)
		return p
	}
	own = network(address)
	if len(peers) < 2 || !own.IsValid() || !network(peers[0]).IsValid() || slices.ContainsFunc(peers, func(p string) bool { return network(p) != network(peers[0]) }) {
		return own, own
	}
	return own, network(peers[0])
}
