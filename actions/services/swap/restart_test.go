package swap_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
	"ringside/backends/lab/labtest"
)

// policies lists the release, state and restart policy of the service's containers on tokyo-1.
func (r *rig) policies(t *testing.T) string {
	t.Helper()
	e, _ := r.world.Engine("tokyo-1")
	list, err := e.Labelled(t.Context(), fleet.LabelService+"=web")
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, c := range list {
		out = append(out, fmt.Sprint(deployed.ReleaseOf(c).Version, " ", c.State, " ", c.Policy))
	}
	slices.Sort(out)
	return strings.Join(out, ", ")
}

// A replaced container never starts by itself, and gets its policy back with a rollback.
func TestReplacedContainersStayStopped(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	_, r := newLab(t, shape{})
	if err := os.WriteFile(r.s.Compose.File, []byte("services:\n  web: {image: team/web, ports: [\"8080\"], network_mode: bridge, restart: always}\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	want := func(when, policies string) {
		t.Helper()
		if got := r.policies(t); got != policies {
			t.Fatalf("%s: %s; want %s", when, got, policies)
		}
	}
	r.done(t, "service.deploy", actions.Args{"image": "2"})
	third := r.done(t, "service.deploy", actions.Args{"image": "3"})
	want("after 3 replaced 2", "1 running unless-stopped, 2 exited no, 3 running always")
	id, err := r.Rollback(t.Context(), third.ID, confirmed)
	r.ended(t, id, err)
	want("after the rollback", "1 running unless-stopped, 2 running always")

	// A container that was replaced without losing its policy is found in the live colour too.
	r.done(t, "service.deploy", actions.Args{"image": "3", "swap": "true"})
	e, _ := r.world.Engine("tokyo-1")
	if err := e.SetPolicy(t.Context(), r.look(t).Green.Engines[0].Others[0].ID, "always"); err != nil {
		t.Fatal(err)
	}
	r.done(t, "service.deploy", actions.Args{"image": "2"})
	want("after the next deploy", "1 exited no, 2 exited no, 2 running always, 3 running always")
}
