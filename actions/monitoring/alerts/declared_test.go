package alerts_test

import (
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// declare is another machine's run on the engine web2, whose clock is five minutes behind.
func (s *shop) declare(targets ...fleet.Target) {
	d := record.Declaration{At: s.now.Add(-5 * minute), Run: "elsewhere"}
	for _, t := range targets {
		d.Down = append(d.Down, record.Downtime{Target: t, Until: d.At.Add(10 * minute)})
	}
	s.declared = map[string][]docker.Record{"web2": {d.Record()}}
	s.wait(record.ClaimRenewal)
}

func TestDowntimeThatAnotherMachineDeclares(t *testing.T) {
	t.Parallel()
	service := fleet.Target{Kind: fleet.KindService, Name: "api"}
	reboot := func(s *shop, length time.Duration) {
		s.declare(fleet.Target{Kind: fleet.KindHost, Name: "its-other-name"}, service)
		s.set(silent, 0, "ssh/web2", "docker/web2")
		s.set("status", length, api)
	}

	for name, play := range map[string]func(*shop){
		"a deploy in place pages only once it is killed": func(s *shop) {
			s.set("status", 0, api)
			for range 18 {
				s.declare(service)
			}
			s.expect()
			s.wait(2 * minute)
			s.expect("critical endpoint/api")
		},
		"the next deploy closes the site briefly": func(s *shop) {
			s.set("status", 0, api)
			for range 12 {
				s.declare(service)
			}
			s.declared = nil
			s.set("", 30*time.Second, api)
			s.set("status", 30*time.Second, api) // for one reading
			s.mend()
			s.expect()
		},
		"a release that works only at first": func(s *shop) {
			s.set("status", 0, api)
			for range 12 {
				s.declare(service)
			}
			s.declared = nil
			s.set("", 30*time.Second, api)
			s.set("status", 90*time.Second, api)
			s.expect("critical endpoint/api")
		},
		"a reboot is quiet, but not the next outage": func(s *shop) {
			reboot(s, 3*minute)
			s.set("", minute, "ssh/web2", "docker/web2")
			s.mend()
			s.expect()
			s.set(silent, 2*minute, "docker/web2")
			s.expect("critical docker")
		},
		"a host that never returns": func(s *shop) {
			reboot(s, 9*minute)
			s.expect()
			s.wait(4 * minute)
			s.expect("critical", "critical")
		},
		"another site": func(s *shop) {
			s.set("status", 0, www)
			for range 12 {
				s.declare(service, fleet.Target{Kind: fleet.KindEndpoint, Name: "www"})
			}
			s.expect("critical endpoint/www")
		},
		"a hold on the service": func(s *shop) {
			s.known.Holds = []actions.Hold{{Target: service, Why: "work"}}
			s.set("status", 3*minute, api)
			s.expect()
		},
	} {
		inEveryOrder(t, name, play)
	}
}
