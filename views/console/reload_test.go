package console

import (
	"testing"
	"time"

	"ringside/actions"
)

func TestReload(t *testing.T) {
	t.Parallel()
	wait := func(r *rig) { r.now = r.now.Add(2 * unattended); r.tick() }
	run := func(r *rig) { r.runner.runs = []actions.RunRecord{{Status: actions.Running}} }
	for name, c := range map[string]struct {
		changes string
		do      func(*rig)
		want    string // the screen to return to; "" for no reload
	}{
		"asked":              {"new: h2", func(r *rig) { r.press("3", "r") }, "containers"},
		"nothing new":        {"", func(r *rig) { r.press("r"); wait(r) }, ""},
		"unattended":         {"new: h2", wait, "home"},
		"in use":             {"new: h2", func(r *rig) { r.now = r.now.Add(time.Hour); r.press("j"); r.tick() }, ""},
		"not at home":        {"new: h2", func(r *rig) { r.press("3"); wait(r) }, ""},
		"with a dialog open": {"new: h2", func(r *rig) { r.press("?"); wait(r) }, ""},
		"while typing":       {"new: h2", func(r *rig) { r.home.typing = true; wait(r) }, ""},
		"during a run":       {"new: h2", func(r *rig) { run(r); r.press("r"); wait(r) }, ""},
	} {
		r := newRig(t, func(o *Options) { o.NewHosts = func() string { return c.changes } })
		c.do(r)
		got := ""
		if reload := r.reloading.Load(); reload != nil {
			got = reload.Screen
		}
		if got != c.want {
			t.Errorf("%s: reloads at %q, want %q", name, got, c.want)
		}
	}
}
