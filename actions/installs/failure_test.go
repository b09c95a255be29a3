package installs

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
)

func TestAFailureIsSeenWhenItHappens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "anaconda", "dracut", "failed", "changed key")
		r.machines["h4"].forgetKey = "ssh-keygen -R h4"
		rec := r.ended(r.start(RunID, "h[1-4]", actions.Args{}))

		for i, want := range []string{"Anaconda has stopped", "emergency mode", "has reported a failure", "ssh-keygen -R h4"} {
			if got := rec.Steps[i].Error; !strings.Contains(got, want) || strings.Contains(got, "within") {
				t.Errorf("got %q, want %q before the limit", got, want)
			}
		}
		if got, want := r.record("h3").DescribeMachine(), "power on; SSH refuses connections"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}

		time.Sleep(time.Minute)
		if status := r.wait(r.start(RetryID, "h1", nil)); status != actions.Succeeded || r.countBoots() != "1111" {
			t.Errorf("after a later report: got %s and the boots %s, want no second one", status, r.countBoots())
		}
	})
}

func TestOnlyWholeLogsLetASilentHostBootAgain(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const stranger = `10.5.0.1 - - [%s] "GET /ks/a HTTP/1.1" 200 1`
		for _, meanwhile := range []string{"nothing", "rotation", "an unknown installer"} {
			r := newRig(t, "cable", "")
			r.machines["h1"].isUnplugged = true
			r.wait(r.start(RunID, "h[1-2]", actions.Args{}))
			time.Sleep(time.Minute)

			text, err := os.ReadFile(r.log)
			r.must(err)
			switch meanwhile {
			case "rotation":
				text = []byte(time.Now().Format(time.Stamp) + " dnsmasq[1]: started\n")
			case "an unknown installer":
				text = fmt.Appendf(text, stranger+"\n", time.Now().Format("02/Jan/2006:15:04:05 -0700"))
			}
			r.must(os.WriteFile(r.log, text, 0o600))

			plan, err := r.build(RetryID, "h1", nil)
			r.must(err)
			if plan.Refused() != (meanwhile != "nothing") {
				t.Errorf("after %s: got %v", meanwhile, plan.Findings)
			}
		}
	})
}

func TestNoKeyIsRecordedFromThePlanToTheMarker(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "")
		var got []bool
		look := func() { got = append(got, r.set.Store.AwaitsNewKey("h1")) }

		look()
		_, err := r.build(RunID, "h1", actions.Args{})
		r.must(err)
		look()
		run := r.start(RunID, "h1", actions.Args{})
		time.Sleep(36 * time.Second) // it has reported
		look()
		r.wait(run)
		look()

		if want := []bool{false, true, true, false}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
