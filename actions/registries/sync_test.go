package registries_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/reading/record"
	"ringside/actions/registries"
	"ringside/actions/running/runner"
	"ringside/actions/running/runner/runnertest"
	"ringside/actions/store/ledger"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	lab "ringside/backends/lab/registry"
	"ringside/backends/registry"
	"ringside/backends/watch"
)

// rig is two lab registries, a sync between them, and a runner.
type rig struct {
	*testing.T
	*runnertest.Runner
	lib     *lab.Library
	a, b    *lab.Registry
	f       *fleet.Fleet
	set     *registry.Set
	reg     *actions.Registry
	env     *actions.Env
	ran     []*docker.Container
	records []docker.Record
}

func newRig(t *testing.T, o lab.Options, change func(*fleet.Sync)) *rig {
	t.Helper()
	r := &rig{T: t, lib: lab.NewLibrary()}
	start := func(o lab.Options) *lab.Registry {
		x, err := lab.Start(r.lib, o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(x.Stop)
		return x
	}
	r.a, r.b = start(lab.Options{Name: "tokyo"}), start(o)
	r.f = &fleet.Fleet{Engines: []fleet.Engine{{Name: "e1"}}, Syncs: []fleet.Sync{{Name: "tyo-sha", From: "tokyo", To: "shanghai", Environment: "development", Repositories: []string{"team/*"}, Referrers: true}}}
	for name, x := range map[string]*lab.Registry{"tokyo": r.a, "shanghai": r.b} {
		r.f.Registries = append(r.f.Registries, fleet.Registry{Name: name, Site: name, Address: x.Address(), Names: []string{name + ".example"}, PlainHTTP: true,
			Environment: "development", Concurrency: fleet.DefaultConcurrency, Streams: fleet.DefaultStreams})
	}
	if change != nil {
		change(&r.f.Syncs[0])
	}
	set, err := registry.NewSet(r.f)
	if err != nil {
		t.Fatal(err)
	}
	led, err := ledger.Open(t.Context(), filepath.Join(t.TempDir(), "ledger.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { led.Close() })
	r.set = set
	r.env = &actions.Env{Fleet: r.f, State: r.state, Ledger: led, Actor: ledger.SelfAs("command", ""), Now: time.Now}
	r.reg = actions.NewRegistry(append(guards.Common(), registries.Guards(set)...)...)
	r.reg.Add(registries.Actions(set)...)
	r.Runner = runnertest.New(r.env, r.reg, runner.Options{})
	return r
}

// state returns what the engines would report.
func (r *rig) state() *watch.State {
	store := watch.NewStore()
	store.Put(fleet.Reading{Source: "docker/e1", At: time.Now(), Facts: &docker.Facts{Engine: "e1", Containers: r.ran, Records: r.records}})
	return store.State()
}

func (r *rig) build(repository, tag string) lab.Built {
	return r.lib.Build(lab.Image{Name: repository + ":" + tag, Platforms: []string{"linux/amd64", "linux/arm64"}, Layers: func(p string) []lab.Layer {
		return []lab.Layer{{Name: "base " + p, Size: 300 << 10}, {Name: repository + tag + p, Size: 300 << 10}}
	}})
}

func (r *rig) push(repository, tag string) lab.Built {
	b := r.build(repository, tag)
	r.a.Push(repository, tag, b)
	return b
}

func (r *rig) sync() fleet.Target { return r.f.SyncTarget(r.f.Syncs[0]) }

func (r *rig) tag(registry, name string) fleet.Target {
	return fleet.Target{Kind: fleet.KindTag, Scope: registry, Name: name, Environment: "development"}
}

func (r *rig) plan(id string, args actions.Args, targets ...fleet.Target) *actions.Plan {
	r.Helper()
	p, err := r.reg.Build(r.Context(), r.env, id, targets, args)
	if err != nil {
		r.Fatalf("%s: %v", id, err)
	}
	return p
}

// run runs a plan to completion.
func (r *rig) run(p *actions.Plan) actions.RunRecord {
	r.Helper()
	id, err := r.Start(r.Context(), p, actions.Approval{Confirmed: true, Reason: "test", Override: "test"})
	if err != nil {
		r.Fatal(err)
	}
	return r.wait(id)
}

func (r *rig) waitUntil(what string, holds func() bool) {
	r.Helper()
	for end := time.Now().Add(time.Minute); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			r.Fatalf("waited a minute until %s; its counts are %+v", what, r.b.Counts())
		}
	}
}

func (r *rig) wait(id string) actions.RunRecord {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), 60*time.Second)
	defer cancel()
	rec, err := r.Wait(ctx, id)
	if err != nil {
		r.Fatal(err)
	}
	return rec
}

func steps(p *actions.Plan) string {
	var out []string
	for _, s := range p.Steps {
		out = append(out, s.Name)
	}
	return strings.Join(out, "; ")
}

func findings(p *actions.Plan) string {
	var out []string
	for _, f := range p.Findings {
		out = append(out, fmt.Sprintf("%s %s: %s", f.Level, f.Subject, f.Text))
	}
	return strings.Join(out, "\n")
}

func wants(t *testing.T, what string, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%s:\n got %v\nwant %v", what, got, want)
	}
}

func (r *rig) is(reg *lab.Registry, name, digest string) {
	r.Helper()
	repository, tag, _ := strings.Cut(name, ":")
	if d, _ := reg.Digest(repository, tag); d != digest {
		r.Errorf("%s/%s is %q, want %q", reg.Name(), name, d, digest)
	}
	if b := reg.Broken(); b != nil {
		r.Errorf("broken: %v", b)
	}
}

func TestRun(t *testing.T) {
	r := newRig(t, lab.Options{Name: "shanghai"}, nil)
	one, two := r.push("team/web", "1"), r.push("team/web", "2")
	old := r.build("team/api", "old")
	r.b.Push("team/api", "1", old)
	api := r.push("team/api", "1")
	r.b.Push("team/web", "1", one)

	p := r.plan("sync.run", nil, r.sync())
	wants(t, "title", p.Title, "sync tyo-sha: copy 2 tags")
	wants(t, "steps", steps(p), "copy team/api:1 to shanghai (replaces sha256:6a186aa4f887); copy team/web:2 to shanghai")
	p = r.plan("sync.run", actions.Args{"repository": "team/w*", "image-tag": ">=2"}, r.sync())
	wants(t, "narrowed", steps(p), "copy team/web:2 to shanghai")
	p = r.plan("sync.run", actions.Args{"only": "team/api:1, team/web:1,team/web:9"}, r.sync())
	wants(t, "named", steps(p), "copy team/api:1 to shanghai (replaces sha256:6a186aa4f887)")
	if _, err := r.reg.Build(t.Context(), r.env, "sync.run", []fleet.Target{r.sync()}, actions.Args{"only": "team/api:1,team/web"}); err == nil || !strings.Contains(err.Error(), `"team/web" has no tag: use REPOSITORY:TAG`) {
		t.Errorf("a list with a name that is no tag: %v", err)
	}
	if _, err := r.reg.Build(t.Context(), r.env, "sync.run", []fleet.Target{r.sync()}, actions.Args{"image-tag": "1", "repository": "team/web"}); !errors.Is(err, actions.ErrNothingToDo) || !strings.Contains(err.Error(), "tyo-sha: 1 tag up to date") {
		t.Errorf("nothing to do: %v", err)
	}

	rec := r.run(r.plan("sync.run", nil, r.sync()))
	wants(t, "status", rec.Status, actions.Succeeded)
	r.is(r.b, "team/web:2", two.Digest)
	r.is(r.b, "team/api:1", api.Digest)
	if out := strings.Join(rec.Steps[1].Output, "\n"); !strings.Contains(out, "MB sent in 4 blobs, 600.0 kB mounted from other repositories") && !strings.Contains(out, "sent in 4 blobs") || rec.Steps[1].Total < 1200<<10 || rec.Steps[1].Done != rec.Steps[1].Total {
		t.Errorf("step: %+v", rec.Steps[1])
	}

	// A rollback deletes new tags and restores moved ones.
	id, err := r.Rollback(t.Context(), rec.ID, actions.Approval{Confirmed: true, Reason: "test"})
	if err != nil {
		t.Fatal(err)
	}
	wants(t, "rolled back", r.wait(id).Status, actions.RolledBack)
	r.is(r.b, "team/web:2", "")
	r.is(r.b, "team/web:1", one.Digest)
	r.is(r.b, "team/api:1", old.Digest)
}

// Signatures added after a copy, and signatures of signatures, are found automatically,
// regardless of which registry supports listing referrers.
func TestLateSignatures(t *testing.T) {
	for _, target := range []lab.Options{{}, {NoReferrers: true}} {
		target.Name = "shanghai"
		r := newRig(t, target, func(s *fleet.Sync) { s.Tags = []string{"1", "2"} })
		img := lab.Image{Name: "x", Platforms: []string{"linux/amd64"}, Layers: func(string) []lab.Layer { return nil }}
		r.a.Push("team/web", "1", r.lib.Build(img))
		wants(t, "image", r.run(r.plan("sync.run", nil, r.sync())).Status, actions.Succeeded)
		img.Signed = true
		signed := r.lib.Build(img)
		r.a.Push("team/web", "1", signed)
		p := r.plan("sync.run", actions.Args{"image-tag": "1"}, r.sync())
		wants(t, "steps", len(p.Steps), 1)
		rec := r.run(p)
		wants(t, "signature", rec.Status, actions.Succeeded)
		for _, d := range signed.Referrers() {
			r.is(r.b, "team/web:"+d, d)
		}
		if _, err := r.reg.Build(t.Context(), r.env, "sync.run", []fleet.Target{r.sync()}, nil); !errors.Is(err, actions.ErrNothingToDo) {
			t.Errorf("again: %v", err)
		}
		id, err := r.Rollback(t.Context(), rec.ID, actions.Approval{Confirmed: true, Reason: "test"})
		if err != nil {
			t.Fatal(err)
		}
		wants(t, "the way back", r.wait(id).Status, actions.RolledBack)
	}
}

// Before anything is copied, a missing repository is created if possible, and reported if
// not.
func TestRooms(t *testing.T) {
	r := newRig(t, lab.Options{Name: "shanghai", Projects: true}, nil)
	one := r.push("team/web", "1")
	p := r.plan("sync.run", nil, r.sync())
	wants(t, "steps", steps(p), "create project team at shanghai; copy team/web:1 to shanghai")
	rec := r.run(p)
	wants(t, "status", rec.Status, actions.Succeeded)
	r.is(r.b, "team/web:1", one.Digest)
	id, err := r.Rollback(t.Context(), rec.ID, actions.Approval{Confirmed: true, Reason: "test"})
	if err != nil {
		t.Fatal(err)
	}
	wants(t, "the way back", r.wait(id).Status, actions.RolledBack)

	r = newRig(t, lab.Options{Name: "shanghai", NoCreate: true}, nil)
	r.push("team/web", "1")
	r.push("team/api", "1")
	const why = "shanghai/team/web does not accept pushes; skipped: not found: The repository with name 'team/web' does not exist in the registry with id '1' (create it first)"
	if _, err := r.reg.Build(t.Context(), r.env, "sync.run", []fleet.Target{r.sync()}, actions.Args{"repository": "team/web"}); err == nil || !strings.Contains(err.Error(), why) {
		t.Errorf("nothing can be copied: %v", err)
	}
	r.b.Push("team/api", "0", one)
	p = r.plan("sync.run", nil, r.sync())
	wants(t, "steps", steps(p), "copy team/api:1 to shanghai")
	wants(t, "findings", findings(p), "warn "+strings.Replace(why, " does not", ": does not", 1))
}

// An unreadable repository produces one finding, however many tags it has.
func TestUnreadable(t *testing.T) {
	r := newRig(t, lab.Options{Name: "shanghai"}, nil)
	for i := range 5 {
		r.push("team/web", fmt.Sprint(i))
	}
	defer r.b.Refuse("tags", 403, 0, -1)()
	_, err := r.reg.Build(t.Context(), r.env, "sync.run", []fleet.Target{r.sync()}, nil)
	if err == nil || !strings.Contains(err.Error(), "tyo-sha/team/web 5 tags cannot be compared and will not be copied: 0, 1, 2 and 2 more: registry shanghai: list the tags of team/web: not allowed") {
		t.Errorf("nothing can be read: %v", err)
	}
}

// A registry rejecting one tag does not stop the others.
func TestRefusedTags(t *testing.T) {
	r := newRig(t, lab.Options{Name: "shanghai"}, func(s *fleet.Sync) { s.Platforms = nil })
	for i := range 8 {
		r.push("team/web", fmt.Sprint(i))
	}
	p := r.plan("sync.run", nil, r.sync())
	for i := range 4 {
		r.a.Lose("team/web", r.build("team/web", fmt.Sprint(i)).Layers()[1])
	}
	rec := r.run(p)
	wants(t, "copied", fmt.Sprint(rec.Status, r.b.Tags("team/web")), "failed[4 5 6 7]")

	r = newRig(t, lab.Options{Name: "shanghai"}, func(s *fleet.Sync) { s.Platforms = []string{"linux/arm64"} })
	r.push("team/web", "1")
	rec = r.run(r.plan("sync.run", nil, r.sync()))
	var err error
	if why := rec.Steps[0].Error; !strings.Contains(why, "it only accepts images with all their platforms (remove \"platforms:\" from the sync") {
		t.Errorf("an index with a part missing: %s", why)
	}

	r = newRig(t, lab.Options{Name: "shanghai", Partial: true}, func(s *fleet.Sync) { s.Platforms = []string{"linux/arm64"} })
	r.push("team/web", "1")
	wants(t, "taken", r.run(r.plan("sync.run", nil, r.sync())).Status, actions.Succeeded)
	wants(t, "with a part missing", r.b.Broken(), "[team/web:1]")
	r.f.Syncs[0].Platforms = nil
	if r.set, err = registry.NewSet(r.f); err != nil {
		t.Fatal(err)
	}
	r.reg = actions.NewRegistry()
	r.reg.Add(registries.Actions(r.set)...)
	r.Runner = runnertest.New(r.env, r.reg, runner.Options{})
	wants(t, "the rest", r.run(r.plan("sync.run", actions.Args{"deep": "true"}, r.sync())).Status, actions.Succeeded)
	wants(t, "whole", r.b.Broken(), "[]")
}

// A run copies the images that its plan showed.
func TestRunCopiesWhatWasSeen(t *testing.T) {
	r := newRig(t, lab.Options{Name: "shanghai"}, nil)
	one := r.push("team/web", "1")
	p := r.plan("sync.run", nil, r.sync())
	r.a.Push("team/web", "1", r.build("team/web", "newer"))
	rec := r.run(p)
	wants(t, "status", rec.Status, actions.Succeeded)
	r.is(r.b, "team/web:1", one.Digest)
	if out := strings.Join(rec.Steps[0].Output, "\n"); !strings.Contains(out, "changed at the source during the copy") {
		t.Errorf("output: %s", out)
	}
}

// A cancelled sync leaves only complete images, and resuming it copies the rest.
func TestCancelAndResume(t *testing.T) {
	r := newRig(t, lab.Options{Name: "shanghai"}, func(s *fleet.Sync) { s.Bandwidth = 2 << 20 })
	for i := range 4 {
		r.push("team/web", fmt.Sprint(i))
	}
	held, release := context.WithCancel(t.Context())
	defer release()
	r.b.OnRequest(func(kind string) int {
		if kind == "manifest PUT" { // the run cannot end before it is cancelled
			<-held.Done()
		}
		return 0
	})
	id, err := r.Start(t.Context(), r.plan("sync.run", nil, r.sync()), actions.Approval{Confirmed: true})
	if err != nil {
		t.Fatal(err)
	}
	r.waitUntil("the target has the first bytes", func() bool { return r.b.Counts().Up >= 500<<10 })
	r.Cancel(id)
	release()
	rec := r.wait(id)
	if rec.Status != actions.Cancelled {
		t.Errorf("the run ended as %s", rec.Status)
	}
	// The target may still be storing layers that were sent whole. A resume would send them again.
	r.waitUntil("the target is idle", r.b.IsIdle)
	if b := r.b.Broken(); b != nil {
		t.Errorf("broken: %v", b)
	}
	if id, err = r.Resume(t.Context(), id, actions.Approval{Confirmed: true}); err != nil {
		t.Fatal(err)
	}
	wants(t, "resumed", r.wait(id).Status, actions.Succeeded)
	const least = (2 + 4*2) * 300 << 10
	if sent := r.b.Counts().Up; sent > least+300<<10+100<<10 { // allow one extra layer, plus manifests
		t.Errorf("%d bytes in all, and %d had to be sent", sent, least)
	}
}

func TestTheLastGoodCopyIsNotDeleted(t *testing.T) {
	for _, tags := range [][]string{nil, {"1"}} {
		r := newRig(t, lab.Options{Name: "shanghai"}, func(s *fleet.Sync) { s.DeleteExtra, s.Tags = 2, tags })
		r.b.Push("team/web", "1", r.push("team/web", "1"))
		r.a.Refuse("manifest HEAD", http.StatusNotFound, 0, -1)
		r.a.Refuse("manifest GET", http.StatusNotFound, 0, -1)

		_, err := r.reg.Build(t.Context(), r.env, "sync.run", []fleet.Target{r.sync()}, actions.Args{"delete-extra": "true"})
		if err == nil || !strings.Contains(err.Error(), "cannot serve") {
			t.Errorf("tags %v: got %v, want no plan, and the tag named as unknown", tags, err)
		}
	}
}

func TestDeleteExtra(t *testing.T) {
	r := newRig(t, lab.Options{Name: "shanghai"}, func(s *fleet.Sync) { s.DeleteExtra = 2 })
	one := r.push("team/web", "1")
	r.a.Push("team/web", "2", one)
	r.a.Push("team/web", "3", one)
	for _, tag := range []string{"1", "2", "3", "old1", "old2", "old3"} {
		r.b.Push("team/web", tag, one)
	}
	p := r.plan("sync.run", actions.Args{"delete-extra": "true"}, r.sync())
	wants(t, "too many", findings(p), "block tyo-sha: 3 tags would be deleted, but delete_extra allows 2 at a time: check that the source is complete")
	r.b.Untag("team/web", "old3")
	r.ran = []*docker.Container{{Engine: "e1", Name: "web", State: docker.Running, Environment: "verification", Image: "shanghai.example/team/web", Tag: "old1"}}
	p = r.plan("sync.run", actions.Args{"delete-extra": "true"}, r.sync())
	wants(t, "still run", findings(p), "warn shanghai/team/web:old1: in use by e1/web: they keep running but cannot be recreated; deploy another tag first")
	wants(t, "deleted", r.run(p).Status, actions.Succeeded)
	wants(t, "left", r.b.Tags("team/web"), "[1 2 3]")
	r.is(r.b, "team/web:1", one.Digest)

	r = newRig(t, lab.Options{Name: "shanghai"}, nil)
	r.b.Push("team/web", "old", r.push("team/web", "1"))
	_, err := r.reg.Build(t.Context(), r.env, "sync.run", []fleet.Target{r.sync()}, actions.Args{"delete-extra": "true"})
	if err == nil || !strings.Contains(err.Error(), "its delete_extra is not set") {
		t.Errorf("not allowed: %v", err)
	}
}

func TestCopyTag(t *testing.T) {
	r := newRig(t, lab.Options{Name: "shanghai"}, nil)
	one, two := r.push("team/web", "1"), r.push("team/web", "2")
	for to, at := range map[string]string{"live": "tokyo/team/web:live", "mirror/web:1": "tokyo/mirror/web:1", "shanghai/team/web:1": "shanghai/team/web:1"} {
		p := r.plan("tag.copy", actions.Args{"to": to}, r.tag("tokyo", "team/web:1"))
		wants(t, "to", p.Targets[0], at)
		rec := r.run(p)
		wants(t, to, rec.Status, actions.Succeeded)
		reg, name, _ := strings.Cut(at, "/")
		r.is(map[string]*lab.Registry{"tokyo": r.a, "shanghai": r.b}[reg], name, one.Digest)
	}
	p := r.plan("tag.copy", actions.Args{"to": "live"}, r.tag("tokyo", "team/web:2"))
	wants(t, "another image", findings(p), "warn tokyo/team/web:live: exists: its current image ("+registry.Short(one.Digest)+") will lose this tag")
	rec := r.run(p)
	r.is(r.a, "team/web:live", two.Digest)
	id, err := r.Rollback(t.Context(), rec.ID, actions.Approval{Confirmed: true, Reason: "test"})
	if err != nil {
		t.Fatal(err)
	}
	wants(t, "rolled back", r.wait(id).Status, actions.RolledBack)
	r.is(r.a, "team/web:live", one.Digest)
	if _, err := r.reg.Build(t.Context(), r.env, "tag.copy", []fleet.Target{r.tag("tokyo", "team/web:1")}, actions.Args{"to": "live"}); !errors.Is(err, actions.ErrNothingToDo) {
		t.Errorf("the same: %v", err)
	}
}

func TestDeleteTags(t *testing.T) {
	r := newRig(t, lab.Options{Name: "shanghai", NoTagDelete: true}, nil)
	one := r.push("team/web", "1")
	r.b.Push("team/web", "1", one)
	r.b.Push("team/web", "live", one)
	r.ran = []*docker.Container{{Engine: "e1", Name: "web", State: docker.Running, Environment: "production", Image: "shanghai.example/team/web", Tag: "1"}}
	s, _ := r.set.Sync("tyo-sha")
	watched(t, s)
	p := r.plan("tag.delete", nil, r.tag("shanghai", "team/web:1"), r.tag("shanghai", "team/web:none"))
	wants(t, "findings", findings(p), "block shanghai/team/web:1: in use by e1/web: they keep running but cannot be recreated; deploy another tag first\n"+
		"note shanghai/team/web:none: does not exist\nnote shanghai/team/web:1: sync tyo-sha will copy it back from tokyo: delete it there too")
	rec := r.run(p)
	wants(t, "status", rec.Status, actions.Succeeded)
	r.is(r.b, "team/web:1", "")
	r.is(r.b, "team/web:live", one.Digest)
	id, err := r.Rollback(t.Context(), rec.ID, actions.Approval{Confirmed: true, Reason: "test", Override: "test"})
	if err != nil {
		t.Fatal(err)
	}
	wants(t, "rolled back", r.wait(id).Status, actions.RolledBack)
	r.is(r.b, "team/web:1", one.Digest)

	for name, want := range map[string]string{"team/web": "has no tag", "team/web@" + one.Digest: "would delete all of its tags"} {
		if _, err := r.reg.Build(t.Context(), r.env, "tag.delete", []fleet.Target{r.tag("shanghai", name)}, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestDeleteFindsUsersByAnyName(t *testing.T) {
	r := newRig(t, lab.Options{Name: "shanghai"}, nil)
	one := r.build("team/web", "1")
	r.b.Push("team/web", "1", one)
	r.b.Push("team/web", "latest", one)
	first, latest := r.tag("shanghai", "team/web:1"), r.tag("shanghai", "team/web:latest")
	blocks := func(tags ...fleet.Target) int {
		return strings.Count(findings(r.plan("tag.delete", nil, tags...)), "block ")
	}

	const image = "shanghai.example/team/web"
	c := &docker.Container{Engine: "e1", Name: "web", State: docker.Running, Environment: "production", Image: image, Digest: one.Digest, Pinned: true}
	r.ran = []*docker.Container{c}
	wants(t, "by digest, and a tag stays", blocks(first), 0)
	wants(t, "by digest, and no tag stays", blocks(first, latest), 1) // folded into one line

	c.Image, c.Tag, c.Pinned = "localhost/ringside/shop/web", "1-0123456789ab", false
	for ending, want := range map[string]int{"": 1, ":1": 1, ":2": 0, "@" + one.Digest: 1} {
		layout := &record.Layout{Members: []record.Member{{Name: "web", Named: image + ending, Image: c.Image + ":" + c.Tag}}}
		history := record.History{Releases: []record.Release{{Run: "1", Colour: fleet.Blue, Layout: layout}}}
		r.records = []docker.Record{{Service: "shop", Text: history.Label()}}
		wants(t, "in place as web"+ending, blocks(first, latest), want)
	}

	c.Image, c.Tag, c.State = image, "1", docker.Exited
	wants(t, "stopped", findings(r.plan("tag.delete", nil, first)),
		"note shanghai/team/web:1: used by the stopped e1/web: a start or a rollback will depend on the engine's copy of the image")
}

func TestCopyToAnAddressIsRefused(t *testing.T) {
	r := newRig(t, lab.Options{Name: "shanghai"}, nil)
	_, err := r.reg.Build(t.Context(), r.env, "tag.copy", []fleet.Target{r.tag("tokyo", "team/web:1")}, actions.Args{"to": "shanghai.example:5000/team/web:1"})
	if err == nil || !strings.Contains(err.Error(), "is an address") {
		t.Errorf("got %v", err)
	}
}

// watched runs a sync's source until its first report.
func watched(t *testing.T, s *registry.Sync) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.Watch(ctx, func(fleet.Reading) {})
	}()
	for end := time.Now().Add(60 * time.Second); s.Latest() == nil; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("waited a minute for the first look")
		}
	}
	cancel()
	<-done
}

func TestSplitTag(t *testing.T) {
	digest := "sha256:" + strings.Repeat("0", 64)
	for text, want := range map[string]string{"team/web:1.9": "team/web 1.9", "web:1": "web 1", "team/web@" + digest: "team/web " + digest} {
		r, tag, err := registries.SplitTag(text)
		wants(t, text, fmt.Sprint(r, " ", tag, err), want+"<nil>")
	}
	for _, bad := range []string{"team/web", "", ":1", "web:", "web@x", "host:5000/web"} {
		if r, tag, err := registries.SplitTag(bad); err == nil {
			t.Errorf("%q is %q %q", bad, r, tag)
		}
	}
}

func TestASyncSaysWhatItReplaces(t *testing.T) {
	r := newRig(t, lab.Options{Name: "shanghai"}, nil)
	r.push("team/web", "1")
	for _, c := range []struct {
		year              string
		fromSource, warns bool
	}{{"2020", false, false}, {"2030", false, true}, {"2031", true, false}} {
		other := r.lib.Build(lab.Image{Name: c.year, Created: c.year + "-01-01T00:00:00Z", Platforms: []string{"linux/amd64"}, Layers: func(string) []lab.Layer { return nil }})
		r.b.Push("team/web", "1", other)
		if c.fromSource {
			r.a.Push("team/web", "2", other)
		}

		p := r.plan("sync.run", nil, r.sync())
		if !strings.Contains(p.Steps[0].Name, "replaces") || actions.HasFinding(p.Findings, "overwrite/newer") != c.warns {
			t.Errorf("%+v: got %q and %v", c, p.Steps[0].Name, p.Findings)
		}
	}
}
