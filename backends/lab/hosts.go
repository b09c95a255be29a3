package lab

import (
	"fmt"
	"slices"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/lab/bmc"
)

// demoHosts divides the demo's 240 servers into ranges by role.
var demoHosts = []struct {
	first, last       int
	site, environment string
	tags              []string
}{
	{1, 120, "tokyo", "production", []string{"swift", "storage"}},
	{121, 144, "tokyo", "production", []string{"compute"}},
	{145, 150, "tokyo", "verification", []string{"compute"}},
	{151, 152, "tokyo", "production", []string{"docker"}},
	{153, 156, "tokyo", "verification", []string{"docker"}},
	{157, 160, "tokyo", "development", []string{"compute"}},
	{161, 210, "shanghai", "production", []string{"swift", "storage"}},
	{211, 228, "shanghai", "production", []string{"compute"}},
	{229, 230, "shanghai", "verification", []string{"compute"}},
	{231, 231, "shanghai", "production", []string{"docker"}},
	{232, 236, "shanghai", "development", []string{"docker"}},
	{237, 240, "shanghai", "development", []string{"compute"}},
}

// demoStories customizes individual hosts.
var demoStories = map[int]func(*bmc.Spec){
	12:  func(s *bmc.Spec) { s.Events = 380 },
	17:  func(s *bmc.Spec) { s.Off = true },
	42:  func(s *bmc.Spec) { s.CutAfter = 4 * time.Minute },
	54:  func(s *bmc.Spec) { s.BootsIn = time.Second }, // the tour cuts this host's power
	66:  func(s *bmc.Spec) { s.Faults = []bmc.Fault{bmc.NeverSoftOff} },
	89:  func(s *bmc.Spec) { s.Faults = []bmc.Fault{bmc.Silent} },
	101: func(s *bmc.Spec) { s.Suites = []int{3} },
	133: func(s *bmc.Spec) { s.Faults = []bmc.Fault{bmc.SessionsFull} },
	204: func(s *bmc.Spec) { s.Faults = []bmc.Fault{bmc.FanFault} },
}

// rackSize is the number of servers in a rack.
const rackSize = 20

// DemoHosts returns the hosts for "ringside demo": sw001 to sw240. A fifth of them use
// Redfish.
func DemoHosts() []bmc.Spec {
	out, patched := bmc.Many(demoHosts[len(demoHosts)-1].last), Patched()
	for _, r := range demoHosts {
		for n := r.first; n <= r.last; n++ {
			s := &out[n-1]
			s.Site, s.Environment, s.Tags = r.site, r.environment, slices.Clone(r.tags)
			s.Rack = fmt.Sprintf("%c%02d", r.site[0], (n-1)/rackSize+1)
			switch {
			case n%40 == 0:
				s.Protocol = bmc.Both
			case n%5 == 0:
				s.Protocol = bmc.Redfish
			case n%16 == 3:
				s.Driver = "auto"
			}
			if slices.Contains(patched, s.Name) {
				s.BootsIn = 500 * time.Millisecond
			}
			if tell := demoStories[n]; tell != nil {
				tell(s)
			}
		}
	}
	return out
}

// follow is called when a host boots or shuts down, and starts or stops its engines to
// match.
func (l *Lab) follow(host string) {
	for _, e := range l.engines {
		if e.opts.Host != host {
			continue
		}
		l.mu.Lock()
		if l.closed {
			l.mu.Unlock()
			return
		}
		l.wg.Add(1)
		l.mu.Unlock()
		safe.Go("lab "+e.opts.Name, func() {
			defer l.wg.Done()
			e.follows.Lock()
			defer e.follows.Unlock()
			if l.bmcs.Host(host).Running() { // the power state may have changed again
				e.Start()
			} else {
				e.Stop()
			}
		})
	}
}
