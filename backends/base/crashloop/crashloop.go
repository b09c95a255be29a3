// Package crashloop defines a crash and a crash loop, for units and containers alike.
package crashloop

import "time"

// ShortestLife is how long a process must have run for a clean exit to be no crash.
const ShortestLife = time.Second

// InLoop is how many failing exits in a row make a crash loop.
const InLoop = 3

// Recovery is how long a process must stay up to have left a crash loop.
const Recovery = time.Minute

// IsLoop reports whether a process is in a crash loop. A worker that exits cleanly, and is started
// again, has no failures.
func IsLoop(failuresInARow int, upFor time.Duration) bool {
	return failuresInARow >= InLoop && upFor < Recovery
}

// Exit is the end of a process that was then restarted automatically.
type Exit struct {
	At     time.Duration // from any fixed moment
	Failed bool
}

// CountFailures returns how many of a process's restarts have followed a failure, counting back to its
// last clean exit. latest has the exits that are still known, oldest first. Unknown ones count as failures.
func CountFailures(restarts int, latest []Exit) int {
	for back := range min(restarts, len(latest)) {
		i := len(latest) - 1 - back
		didWork := i == 0 || latest[i].At-latest[i-1].At >= ShortestLife
		if didWork && !latest[i].Failed {
			return back
		}
	}
	return restarts
}
