package bmc

import (
	"os"
	"runtime"
	"testing"

	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	lab "ringside/backends/lab/bmc"
	"ringside/backends/lab/labtest"
)

// Opening, reading and closing twenty BMCs a hundred times leaks no goroutines, file
// descriptors or sessions.
func TestNothingLeaks(t *testing.T) {
	if labtest.Apart(t) {
		return
	}
	hosts := lab.Many(20)
	for i := range 5 {
		hosts[i].Protocol, hosts[10+i].Protocol = lab.Redfish, lab.Both
	}
	l := start(t, 1, hosts...)
	round := func() {
		s := NewSet(&fleet.Fleet{Hosts: l.Hosts(), Credentials: l.Credentials()})
		for _, c := range s.All() {
			c.linger = patience
			waits(c, patience)
		}
		s.Sweep(soon(t), nil, 20, func(_ string, _ *bmcstate.Facts, err error) { must(t, err) })
		s.Close()
	}
	round() // warm-up: the lab allocates long-lived resources on the first datagram
	descriptors := func() int {
		d, err := os.ReadDir("/proc/self/fd")
		must(t, err)
		return len(d)
	}
	runtime.GC()
	goroutines, fds := runtime.NumGoroutine(), descriptors()
	for range 100 {
		round()
	}
	until(t, "goroutines and descriptors are back", func() bool {
		return runtime.NumGoroutine() <= goroutines && descriptors() <= fds
	})
	for _, b := range l.BMCs.All() {
		if n := b.Counters(); n.Open != 0 || n.Opened != n.Closed {
			t.Errorf("%s: %+v", b.Name(), n)
		}
	}
}
