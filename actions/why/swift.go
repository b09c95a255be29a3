package why

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/logs"
)

// Only the proxies' logs say which part of Swift is slow. While an object server waits for an upload's data, its
// time runs, so the healthy disks log long times, and the one that hangs a short one.

// Timing is how long the clients of Swift's proxies have waited for one method.
type Timing struct {
	Method        string
	Requests      int
	Before, Since time.Duration // nine of ten were faster; Before is zero without a request
}

// IsSlower reports whether a user would notice.
func (t Timing) IsSlower() bool {
	const noise, enough = 100 * time.Millisecond, 3
	return t.Before > 0 && t.Requests >= enough && t.Since+noise > 2*(t.Before+noise)
}

// Blame counts the proxies' errors that name the disks of one node.
type Blame struct {
	Node   string
	Disks  []string // the most often named first
	Errors int
	First  time.Time
	Search string // finds them
}

// swiftTally is safe for concurrent use.
type swiftTally struct {
	start time.Time

	mu            sync.Mutex
	before, since map[string]map[time.Duration]int // by method, in whole milliseconds
	blamed        map[string]*blamedNode           // by address
}

type blamedNode struct {
	first time.Time
	disks map[string]int
}

func newSwiftTally(start time.Time) *swiftTally {
	return &swiftTally{start: start, before: map[string]map[time.Duration]int{}, since: map[string]map[time.Duration]int{}, blamed: map[string]*blamedNode{}}
}

func (s *swiftTally) add(l logs.Line) {
	const maxNodes = 1000
	method, seconds, isRequest := logs.SwiftRequest(l.Text)
	address, disk, isBlamed := logs.BlamedSwiftDisk(l.Text)

	s.mu.Lock()
	defer s.mu.Unlock()
	if isRequest {
		times := s.since
		if l.At.Before(s.start) {
			times = s.before
		}
		if times[method] == nil {
			times[method] = map[time.Duration]int{}
		}
		times[method][time.Duration(seconds*1000+1)*time.Millisecond]++
	}

	if isBlamed && !l.At.Before(s.start) && len(s.blamed) < maxNodes {
		node := cmp.Or(s.blamed[address], &blamedNode{first: l.At, disks: map[string]int{}})
		node.disks[disk]++
		if l.At.Before(node.first) {
			node.first = l.At
		}
		s.blamed[address] = node
	}
}

// listTimings returns the slowest first.
func (s *swiftTally) listTimings() (all []Timing) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for method, times := range s.since {
		t := Timing{Method: method}
		t.Since, t.Requests = findNinthDecile(times)
		t.Before, _ = findNinthDecile(s.before[method])
		all = append(all, t)
	}
	slices.SortFunc(all, func(a, b Timing) int {
		return cmp.Or(cmp.Compare(b.Since, a.Since), strings.Compare(a.Method, b.Method))
	})
	return all
}

func findNinthDecile(counts map[time.Duration]int) (decile time.Duration, all int) {
	for _, n := range counts {
		all += n
	}
	faster := 0
	for _, took := range slices.Sorted(maps.Keys(counts)) {
		if faster += counts[took]; 10*faster >= 9*all {
			return took, all
		}
	}
	return 0, 0
}

// listBlames returns the most often named first.
func (s *swiftTally) listBlames(f *fleet.Fleet) (all []Blame) {
	s.mu.Lock()
	defer s.mu.Unlock()
	hostAt := sync.OnceValue(f.Addresses)
	for address, node := range s.blamed {
		b := Blame{Node: cmp.Or(hostAt()[strings.ToLower(address)], address), First: node.first, Search: address + ":"}
		b.Disks = slices.SortedFunc(maps.Keys(node.disks), func(x, y string) int { return cmp.Or(node.disks[y]-node.disks[x], strings.Compare(x, y)) })
		for _, n := range node.disks {
			b.Errors += n
		}
		all = append(all, b)
	}
	slices.SortFunc(all, func(a, b Blame) int { return cmp.Or(b.Errors-a.Errors, strings.Compare(a.Node, b.Node)) })
	return all
}
