package installs

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/install"
	"ringside/backends/watch"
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
		r.wait(r.start(RunID, "h[1-5]", actions.Args{"erase": "h[1-5]"}))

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
		r.wait(r.start(RunID, "h[2-3]", actions.Args{"erase": "h[2-3]"}))
		again := r.start(RunID, "h[1-3]", actions.Args{"erase": "h[1-3]"})
		r.wait(again)
		if got := r.countBoots(); got != "020" {
			t.Errorf("after two attempts: got the boots %s, want 020", got)
		}

		r.with("h2", func(m *machine) { m.fault = "" })
		if status := r.wait(r.start(RetryID, "h[1-3]", actions.Args{"erase": "h[1-3]"})); status != actions.Succeeded || r.countBoots() != "131" {
			t.Errorf("after the mend: got %s and the boots %s, want 131", status, r.countBoots())
		}
	})
}

// Promise (data): A reinstall erases no further running host once one has failed, whichever it is.
func TestALaterFailureStopsAReinstallAndOneCommandContinuesIt(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRunningRig(t, "", "failed", "", "")
		args := actions.Args{"erase": "h[1-4]", "wave": "1"}
		run := r.ended(r.start(RunID, "h[1-4]", maps.Clone(args)))
		if got := r.countBoots(); got != "1100" || run.Status != actions.Failed {
			t.Fatalf("got %s and the boots %s, want a failure and 1100", run.Status, got)
		}
		if state, step := r.record("h3").State(false), run.Steps[2]; state != install.Untouched || step.Status != actions.NotStarted || step.Acted {
			t.Errorf("h3: got the state %s and the step %+v, want it untouched", state, step)
		}

		next, _ := r.registry.Next(run)
		if next.Action != RetryID || len(next.Targets) != 3 || next.Args["erase"] != "h[2-4]" || next.Args["wave"] != "1" {
			t.Fatalf("got the advice %+v, want a retry of h[2-4], one at a time", next)
		}

		killed := run
		killed.Steps = slices.Clone(run.Steps)
		killed.Steps[2].Status = actions.Running // as a resume leaves a host that it does not reach
		if same, _ := r.registry.Next(killed); same.Args["erase"] != "h[2-4]" {
			t.Errorf("after a kill: got the advice %+v, want a retry of h[2-4]", same)
		}

		if r.wait(r.start(RetryID, "h[2-4]", next.Args)); r.countBoots() != "1200" {
			t.Fatalf("with the same fault: got the boots %s, want 1200", r.countBoots())
		}

		r.with("h2", func(m *machine) { m.fault = "" })
		if status := r.wait(r.start(RetryID, "h[1-4]", args)); status != actions.Succeeded || r.countBoots() != "1311" {
			t.Errorf("after the fix: got %s and the boots %s, want 1311", status, r.countBoots())
		}
	})
}

func TestARetryWaitsForAHostThatIsStuckAfterItsInstall(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRunningRig(t, "changed key", "", "")
		args := actions.Args{"erase": "h[1-3]"}
		r.wait(r.start(RunID, "h[1-3]", maps.Clone(args)))
		if r.wait(r.start(RetryID, "h[1-3]", args)); r.countBoots() != "100" {
			t.Errorf("got the boots %s, want 100", r.countBoots())
		}
	})
}

func TestAResumedReinstallExpectsNewKeys(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRunningRig(t, "failed", "", "key")
		run := r.ended(r.start(RunID, "h[1-3]", actions.Args{"erase": "h[1-3]"}))
		r.with("h2", func(m *machine) { m.forgetKey = "ssh-keygen -R h2" })

		plan, err := runner.Rebuild(t.Context(), r.env, r.registry, run, false)
		r.must(err)
		for _, id := range []string{"host key/recorded", "host key/unknown"} {
			if !actions.HasFinding(plan.Findings, id) {
				t.Errorf("got %v, want %s", plan.Findings, id)
			}
		}
	})
}

// Promise (data): A hypervisor is not erased while it has a guest in any state, or while its guests are unknown.
func TestAHypervisorWithGuestsIsNotErased(t *testing.T) {
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "h1"}}}
	fleet.Clouds.Set(f, fleet.Cloud{Name: "kvm", Host: "h1"})

	for want, reading := range map[string]fleet.Reading{
		"":                    {Facts: &cloud.Facts{}},
		"empty/guests":        {Facts: &cloud.Facts{Instances: cloud.List{Items: []cloud.Instance{{ID: "1", Name: "db", State: cloud.Stopped}}}}},
		"empty/guests-unread": {Err: errors.New("refused")},
	} {
		store := watch.NewStore()
		reading.Source, reading.At = cloud.SourceOf("kvm"), time.Now()
		store.Put(reading)

		got := ""
		for _, found := range findGuests(f, store.State(), []string{"h1"}) {
			got += found.ID()
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
