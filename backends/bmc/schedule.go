package bmc

import "time"

// schedule spreads the work of watching a fleet over time.
type schedule struct {
	firstPollWithin time.Duration
	partsDelay      time.Duration // from the first poll to the first reading of the parts
	partsOffset     time.Duration // after the poll at which they are due, since many polls share a beat
	partsEvery      time.Duration
}

const (
	// Logins that start faster than they end only pile up in memory.
	loginSpacing = time.Millisecond

	// The parts of one host cost as much as a hundred polls. A burst of them delays the screen.
	partsSpacing = 100 * time.Millisecond
)

// scheduleFor returns the schedule of the nth of some hosts, counted from 0.
func scheduleFor(nth, hosts int) schedule {
	return schedule{
		firstPollWithin: max(startSpread, time.Duration(hosts)*loginSpacing),
		partsDelay:      (time.Duration(nth) * partsSpacing).Truncate(time.Second),
		partsOffset:     time.Duration(nth) * partsSpacing % time.Second,
		partsEvery:      max(partsEvery, time.Duration(hosts)*partsSpacing),
	}
}
