package install

import (
	"time"

	"ringside/backends/fleet"
)

// lag is how far one server's log may trail behind another's. A larger difference between their
// timestamps is taken for a difference of clocks or time zones.
const lag = 10 * time.Minute

// again returns the host's latest request for the kernel if it came after the answer file, and
// no report has followed it. That takes two distinct requests: the order in which lines arrive
// proves nothing.
func (p *Profile) again(events []Event) (request Event, found bool) {
	var answer *Event
	rebooted := false
	own := map[string]bool{}  // the addresses that it was given, or fetched its answer file from
	first := map[int]*Event{} // the first request in each log
	for _, e := range events {
		switch stage := p.asks(e); {
		case stage == DHCP:
			own[e.IP], rebooted = own[e.IP] || answer == nil, answer != nil
		case stage == Installed:
			found = false
		case !e.worked():
		case stage == Answers && answer == nil:
			answer, own[e.IP] = &e, true
		case stage != Kernel:
		case first[e.log] == nil:
			first[e.log] = &e
		case fleet.PathMatches(p.otherKernel, e.Path) && (e.Path != first[e.log].Path || !rebooted): // a download such as /agent/linux
		case answer == nil, !e.repeats(*first[e.log]):
		case e.Claimed && !own[e.IP] && !rebooted: // someone else's request
		case e.logged.Before(answer.logged.Truncate(time.Second)) && answer.logged.Sub(e.logged) < lag: // it only arrived later
		default:
			request, found = e, true
		}
	}
	return request, found
}

// repeats reports whether e is a later request than an earlier line of the same log.
func (e Event) repeats(earlier Event) bool {
	return e.line != earlier.line && (e.logged.IsZero() || e.logged.Sub(earlier.logged) >= time.Second)
}

// Loops reports whether the logs show that a host is about to be installed a second time, and
// returns its request for the kernel. A request counts only if it was made after since, and so
// recently that the installer may still be starting.
func (p *Profile) Loops(events []Event, since, now time.Time) (Event, bool) {
	e, found := p.again(events)
	return e, found && !e.ahead && !e.At.Before(since) && now.Sub(e.At) < max(time.Minute, p.Limits[Answers])
}
