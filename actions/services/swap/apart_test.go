package swap_test

import (
	"path/filepath"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/lab"
)

// apart starts a lab in which blue belongs on tokyo-1 and green on tokyo-2. If stray is
// set, tokyo-2 still has a blue container.
func apart(t *testing.T, stray bool) (*lab.Lab, *rig) {
	t.Helper()
	o := shape{}.options()
	o.Services[0].Colours = map[fleet.Colour][]string{fleet.Blue: {"tokyo-1"}, fleet.Green: {"tokyo-2"}}
	if !stray {
		o.Engines[1].Containers = nil
	}
	l, err := lab.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	r, err := open(t.Context(), l.Fleet(), filepath.Join(t.TempDir(), "ledger.db"), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.close)
	r.done(t, "service.deploy", actions.Args{"image": "2", "swap": "true"})
	return l, r
}

// With one colour on each engine, users can be moved off an engine that has died.
func TestRollbackFromDeadEngine(t *testing.T) {
	t.Parallel()
	l, r := apart(t, false)
	if got, want := r.picture(t), "live green, settled true; blue on tokyo-1: 1 exited; green on tokyo-2: 2 running; 1 holds"; got != want {
		t.Fatalf("got  %s\nwant %s", got, want)
	}
	l.Engine("tokyo-2").Stop()
	if got := said(r.build(t, "service.rollback", nil).Findings); !strings.Contains(got, "the release in green is unknown") {
		t.Errorf("the plan says:\n%s", got)
	}
	if rec := r.done(t, "service.rollback", nil); on(l) != "blue" || rec.Title != "rollback web from green to blue 1" {
		t.Errorf("%s: users are on %s", rec.Title, on(l))
	}
}

// A deploy would not replace a container on the other colour's engine, so users could get
// two releases. That blocks a deploy, but never a rollback.
func TestStrayColour(t *testing.T) {
	t.Parallel()
	_, r := apart(t, true)
	const stray = "tokyo-2/web-blue-1 may receive traffic"
	if p := r.build(t, "service.deploy", actions.Args{"image": "3"}); !p.Blocked() || !strings.Contains(said(p.Findings), stray) {
		t.Errorf("deploy:\n%s", said(p.Findings))
	}
	if p := r.build(t, "service.rollback", nil); p.Blocked() || !strings.Contains(said(p.Findings), stray) {
		t.Errorf("rollback:\n%s", said(p.Findings))
	}
}
