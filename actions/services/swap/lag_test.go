package swap_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
)

// The service's repositories at its two sites.
const (
	tokyo    = "registry.tyo.example:5000/team/web"
	shanghai = "registry.sha.example:5000/team/web"
)

// newSites returns a lab with an engine and a registry at each of two sites, linked by the
// sync tyo-sha. 1.9.2 is missing from Shanghai.
func newSites(t *testing.T, s shape) *lab.Lab {
	t.Helper()
	o := s.options()
	o.Sites = true
	o.Engines[1].Name, o.Engines[1].Site = "shanghai-1", "shanghai"
	for i, repository := range []string{tokyo, shanghai} {
		c := &o.Engines[i].Containers[0]
		c.Image = repository + ":1.9.1"
		c.Labels[fleet.LabelImage] = tokyo + ":1.9.1"
	}
	web := &o.Services[0]
	web.Engines, web.Image, web.Images = []string{"tokyo-1", "shanghai-1"}, tokyo, map[string]string{"shanghai": shanghai}
	l, err := lab.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// has returns the digest of a tag in a site's registry, or "" if absent.
func has(l *lab.Lab, site, tag string) string {
	d, _ := l.Registry(site).Digest("team/web", tag)
	return d
}

// If the image is missing from a site's registry, the plan names the sync that copies it
// and, if requested, runs that sync first.
func TestRegistryLag(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	l := newSites(t, shape{keepsOld: true})
	_, r := stage(t, l.Fleet())
	p := r.build(t, "service.deploy", actions.Args{"image": "1.9.2"})
	if want := "block registry: shanghai-1 team/web:1.9.2 is not in shanghai yet: sync tyo-sha can copy it first: deploy with sync (--sync)"; !strings.Contains(said(p.Findings), want) {
		t.Errorf("no %q in\n%s", want, said(p.Findings))
	}

	args := actions.Args{"image": "1.9.2", "sync": "true", "swap": "true"}
	p = r.build(t, "service.deploy", args)
	if want := "note registry: shanghai-1 team/web:1.9.2 is not in shanghai yet: sync tyo-sha copies it first"; !strings.Contains(said(p.Findings), want) || p.Blocked() {
		t.Errorf("no %q in\n%s", want, said(p.Findings))
	}
	if s := p.Steps[0]; s.Name != "copy team/web:1.9.2 to shanghai" || s.Stage >= p.Steps[1].Stage {
		t.Errorf("the first step is %d %s, the next %d %s", s.Stage, s.Name, p.Steps[1].Stage, p.Steps[1].Name)
	}
	stop := r.load(t)
	rec := r.done(t, "service.deploy", args)
	if st := r.look(t); st.Live != fleet.Green || !st.Settled() {
		t.Errorf("live is %q", st.Live)
	}
	want := has(l, "tokyo", "1.9.2")
	if got := has(l, "shanghai", "1.9.2"); got != want || want == "" {
		t.Errorf("shanghai has %q, tokyo %q", got, want)
	}
	for _, p := range r.look(t).Green.Engines {
		if p.Container == nil || p.Container.Digest != want {
			t.Errorf("%s runs %+v, want %s", p.Engine, p.Container, want)
		}
	}
	if res := stop(); res.Failed+res.Cut+res.IdleClosed > 0 {
		t.Errorf("%v, first %s", res, res.First)
	}
	// A rollback leaves the image in place.
	id, err := r.Rollback(t.Context(), rec.ID, confirmed)
	complete(t, r, r.ended(t, id, err), actions.RolledBack)
	if got := has(l, "shanghai", "1.9.2"); got != want {
		t.Errorf("rolled back: shanghai has %q", got)
	}
	// Nothing is missing now, so requesting the sync adds no step.
	p = r.build(t, "service.deploy", args)
	if strings.HasPrefix(p.Steps[0].Name, "copy") || strings.Contains(said(p.Findings), "registry:") {
		t.Errorf("%s\n%s", p.Steps[0].Name, said(p.Findings))
	}
}

// This test covers other kinds of registry lag: a moved tag, a service whose only site
// lacks the image, an unreachable source, and an image that no sync copies.
func TestRegistryLagFindings(t *testing.T) {
	for name, c := range map[string]struct {
		before func(l *lab.Lab, r *rig)
		image  string // default 1.9.2
		sync   bool
		want   string // finding or error
		first  string // step
	}{
		"moved": {image: "1.9.1", sync: true, before: func(l *lab.Lab, _ *rig) { l.Push(tokyo + ":1.9.1") },
			want: "note registry: shanghai-1 team/web:1.9.1 is still sha256 ", first: "copy team/web:1.9.1 to shanghai (replaces sha256:08e40baa70f4)"},
		"moved, without sync": {image: "1.9.1", before: func(l *lab.Lab, _ *rig) { l.Push(tokyo + ":1.9.1") },
			want: " in tokyo: sync tyo-sha can copy it first: deploy with sync (--sync)"},
		"moved, the lagging engine first": {image: "1.9.1", sync: true, before: func(l *lab.Lab, r *rig) {
			l.Push(tokyo + ":1.9.1")
			slices.Reverse(r.fleet.Services[0].Engines)
		}, want: "note registry: shanghai-1 team/web:1.9.1 is still sha256 ", first: "copy team/web:1.9.1 to shanghai (replaces sha256:08e40baa70f4)"},
		"only in shanghai": {sync: true, before: func(_ *lab.Lab, r *rig) { r.fleet.Services[0].Engines = []string{"shanghai-1"} },
			want: "note registry: shanghai-1 team/web:1.9.2 is not in shanghai yet: sync tyo-sha copies it first", first: "copy team/web:1.9.2 to shanghai"},
		"source is silent": {before: func(l *lab.Lab, _ *rig) { l.Registry("tokyo").Stop() },
			want: "block registry: shanghai-1 " + shanghai + ":1.9.2 is not in its registry yet (registry.sha.example:5000): sync first, or push it there; cannot tell if a sync copies it: sync tyo-sha: "},
		"not in the sync": {before: func(_ *lab.Lab, r *rig) { r.fleet.Syncs = nil },
			want: "block registry: shanghai-1 " + shanghai + ":1.9.2 is not in its registry yet (registry.sha.example:5000): sync first, or push it there"},
		"nowhere": {image: "missing", sync: true, want: "error: deploy: no engine can pull " + tokyo + ":missing; nothing was changed"},
		"sync is held": {sync: true, before: func(_ *lab.Lab, r *rig) {
			s := fleet.Target{Kind: fleet.KindSync, Name: "tyo-sha", Site: "shanghai"}
			r.led.Hold(context.Background(), actions.Hold{Target: s, By: "aoi", Why: "line is full", Since: r.env.Now()})
		}, want: "block hold: tyo-sha put on hold by aoi", first: "copy team/web:1.9.2 to shanghai"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newSites(t, shape{})
			_, r := stage(t, l.Fleet())
			if c.before != nil {
				c.before(l, r)
			}
			args := actions.Args{"image": c.image}
			if c.image == "" {
				args["image"] = "1.9.2"
			}
			if c.sync {
				args["sync"] = "true"
			}
			p, err := r.reg.Build(t.Context(), r.env, "service.deploy", []fleet.Target{r.s.Target()}, args)
			if err != nil {
				if got := "error: " + err.Error(); !strings.Contains(got, c.want) || c.first != "" {
					t.Errorf("got\n%s\nwant %s", got, c.want)
				}
				return
			}
			if !strings.Contains(said(p.Findings), c.want) {
				t.Errorf("got\n%s\nwant %s", said(p.Findings), c.want)
			}
			if first := p.Steps[0].Name; c.first != "" && first != c.first || c.first == "" && strings.HasPrefix(first, "copy") {
				t.Errorf("the first step is %q, want %q", first, c.first)
			}
		})
	}
}

// An image's environment label is read from the registry before it is pulled or copied.
func TestStampInRegistry(t *testing.T) {
	l := newSites(t, shape{environment: "production", releases: map[string]lab.Release{tokyo + ":1.9.2": {Labels: map[string]string{fleet.LabelEnvironment: "verification"}}}})
	_, r := stage(t, l.Fleet())
	for _, engines := range [][]string{{"tokyo-1", "shanghai-1"}, {"shanghai-1"}} {
		r.fleet.Services[0].Engines = engines
		p := r.build(t, "service.deploy", actions.Args{"image": "1.9.2", "sync": "true"})
		if want := "block stamp: " + tokyo + ":1.9.2 the image is labelled for verification, but this is production"; !p.Blocked() || !strings.Contains(said(p.Findings), want) {
			t.Errorf("%v: no %q in\n%s", engines, want, said(p.Findings))
		}
	}
}

// A deploy killed before or after the sync's copy resumes without resending data. If it is
// rolled back, only the image remains.
func TestRegistryLagKilled(t *testing.T) {
	labtest.Slow(t)
	if labtest.Apart(t) {
		return
	}
	t.Setenv("RINGSIDE_TEST_IMAGE", "1.9.2")
	there := strings.NewReplacer("tokyo-2", "shanghai-1", "1 running", "1.9.1 running", "2 running", "1.9.2 running").Replace
	sample := labtest.OneIn(3)
	for _, f := range fates {
		if sample.Skips() {
			continue
		}
		t.Run(f.point+"/"+f.way, func(t *testing.T) {
			l := newSites(t, shape{keepsOld: true})
			dir, r := stage(t, l.Fleet())
			if first := r.build(t, "service.deploy", argsOf("service.deploy")).Steps[0].Name; first != "copy team/web:1.9.2 to shanghai" {
				t.Fatalf("the first step is %s", first)
			}
			killAndGoOn(t, dir, r, "service.deploy", f.point+" 0", f.way, there(atFirst), there(swapped))
			want := 5 // manifests: an index, two platforms, a signature, and that signature's signature
			if f == (fate{"before", "rollback"}) {
				want = 0
			}
			if n := l.Registry("shanghai").Counts().Requests["manifest PUT"]; n != want || (has(l, "shanghai", "1.9.2") != "") != (want > 0) {
				t.Errorf("%d manifests were sent, want %d; shanghai has %q", n, want, has(l, "shanghai", "1.9.2"))
			}
		})
	}
}
