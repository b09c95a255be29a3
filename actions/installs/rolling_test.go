package installs

import (
	"fmt"
	"testing"

	"ringside/actions"
	"ringside/backends/install"
)

// newRunningRig returns hosts of one role that are on.
func newRunningRig(t *testing.T, faults ...string) *rig {
	r := newRig(t, faults...)
	for i, h := range r.env.Fleet.Hosts {
		r.env.Fleet.Hosts[i].Role = "web"
		r.with(h.Name, func(m *machine) { m.on, m.up = true, true })
	}
	return r
}

func (r *rig) countBoots() (boots string) {
	for _, h := range r.env.Fleet.Hosts {
		r.with(h.Name, func(m *machine) { boots += fmt.Sprint(m.boots) })
	}
	return boots
}

func TestAReinstallRolls(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRunningRig(t, "", "", "", "", "")
		r.wait(r.start(RunID, "h[1-5]", actions.Args{"release": "h[1-5]"}))

		for _, h := range r.env.Fleet.Hosts {
			own, down := r.record(h.Name), 0
			for _, other := range r.env.Fleet.Hosts {
				if o := r.record(other.Name); o.Began.Before(own.Since) && own.Began.Before(o.Since) {
					down++
				}
			}
			if own.Stage != install.Done || down > 2 || (h.Name == "h1" && down > 1) {
				t.Errorf("%s got to %s, with %d hosts down; want h1 alone, and then at most two", h.Name, own.Stage, down)
			}
		}
	})
}

func TestAFailedFirstHostSparesTheOthers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRunningRig(t, "", "hang", "")
		r.wait(r.start(RunID, "h[2-3]", actions.Args{"release": "h[2-3]"}))
		again := r.start(RunID, "h[1-3]", actions.Args{"release": "h[1-3]"})
		r.wait(again)
		if got := r.countBoots(); got != "020" {
			t.Errorf("after two attempts: got the boots %s, want 020", got)
		}

		r.with("h2", func(m *machine) { m.fault = "" })
		if status := r.wait(r.start(RetryID, "h[1-3]", actions.Args{"release": "h[1-3]"})); status != actions.Succeeded || r.countBoots() != "131" {
			t.Errorf("after the mend: got %s and the boots %s, want 131", status, r.countBoots())
		}
	})
}
