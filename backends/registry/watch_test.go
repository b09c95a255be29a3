package registry

import (
	"context"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"ringside/backends/fleet"
	lab "ringside/backends/lab/registry"
)

func (r *rig) sync(change func(*fleet.Sync)) *Sync {
	r.Helper()
	spec := fleet.Sync{Name: "tyo-sha", From: "tokyo", To: "shanghai", Repositories: []string{"team/*"}, Referrers: true}
	if change != nil {
		change(&spec)
	}
	s, err := NewSync(spec, r.from, r.to)
	if err != nil {
		r.Fatal(err)
	}
	return s
}

// states formats facts as "team/web 1=equal 2=missing; …".
func states(f *Facts) string {
	var out []string
	for _, r := range f.Repositories {
		line := r.Name
		if r.Target != r.Name {
			line += ">" + r.Target
		}
		for _, t := range r.Tags {
			line += " " + t.Name + "=" + string(t.State)
		}
		out = append(out, line)
	}
	return strings.Join(out, "; ")
}

func (r *rig) compare(s *Sync) *Facts {
	r.Helper()
	f, err := s.Compare(r.ctx)
	if err != nil {
		r.Fatal(err)
	}
	return f
}

func TestCompare(t *testing.T) {
	r := newRig(t, lab.Options{Page: 3}, lab.Options{Page: 2})
	one := r.push("team/web", "1.9.1", kib)
	r.b.Push("team/web", "1.9.1", one)
	r.push("team/web", "1.10.0", kib)
	r.b.Push("team/web", "1.10.0", one)
	r.push("team/web", "1.10.1", kib)
	r.b.Push("team/web", "old", one)
	r.b.Push("team/gone", "1", one)
	for i := range 5 {
		r.push(fmt.Sprintf("team/r%d", i), "1", kib)
	}
	r.push("other/x", "1", kib)
	for _, reg := range []*lab.Registry{r.a, r.b} {
		reg.Push("team/web", "sha256-"+strings.Repeat("0", 64)+".sig", one) // does not belong to any image here
	}
	r.a.Push("team/web", "sha256-"+one.Digest[7:]+".sig", one)

	r.reset()
	f := r.compare(r.sync(nil))
	nobodys := " sha256-" + strings.Repeat("0", 64) + ".sig=equal" // included because there is no tag filter
	wants(t, "all", states(f), "team/gone 1=extra; team/r0 1=missing; team/r1 1=missing; team/r2 1=missing; team/r3 1=missing; team/r4 1=missing; "+
		"team/web 1.9.1=equal 1.10.0=moved 1.10.1=missing old=extra"+nobodys+" sha256-"+one.Digest[7:]+".sig=missing")
	wants(t, "counts", f.Counts, Counts{Equal: 2, Missing: 7, Moved: 1, Extra: 2})
	// Expect one HEAD request per tag for each side that has it, and one referrers request
	// per image that both sides have.
	wants(t, "source", r.a.Counts().Requests, "map[catalog:3 manifest HEAD:10 referrers:1 tags:8]") // team/web has two pages
	wants(t, "target", r.b.Counts().Requests, "map[catalog:1 manifest HEAD:5 tags:8]")
	wants(t, "requests", f.Requests, 36)

	f = r.compare(r.sync(func(s *fleet.Sync) {
		s.Tags, s.Repositories = []string{">=1.10"}, []string{"team/web"}
		s.Rename, s.Referrers = []fleet.Rename{{From: "team/*", To: "mirror/*"}}, false
	}))
	wants(t, "range, renamed", states(f), "team/web>mirror/web 1.10.0=missing 1.10.1=missing")

	r.reset()
	f = r.compare(r.sync(func(s *fleet.Sync) {
		s.Tags, s.Repositories = []string{"1.9.1", "none"}, []string{"team/web", "team/gone"}
	}))
	wants(t, "named", states(f), "team/gone; team/web 1.9.1=equal sha256-"+one.Digest[7:]+".sig=missing")
	wants(t, "only signatures, and whether a repository is gone, are looked for in a list", r.a.Counts().Requests, "map[manifest HEAD:5 referrers:1 tags:3]")
}

func TestCompareTroubles(t *testing.T) {
	r := newRig(t, lab.Options{NoCatalog: true}, lab.Options{})
	one := r.push("team/web", "1", kib)
	r.b.Push("team/web", "1", one)
	_, err := r.sync(nil).Compare(r.ctx)
	if fleet.TroubleOf(err) != NoLogin || !strings.Contains(err.Error(), "list them without wildcards") {
		t.Errorf("no catalog: %v", err)
	}
	named := r.sync(func(s *fleet.Sync) { s.Repositories = []string{"team/web"} })
	end := r.b.Refuse("manifest HEAD", http.StatusForbidden, 0, -1)
	f := r.compare(named)
	wants(t, "one tag cannot be read", states(f), "team/web 1=unknown")
	if why := f.Repositories[0].Tags[0].Why; !strings.Contains(why, "registry shanghai: look up team/web:1: not allowed") {
		t.Error(why)
	}
	end()
	r.b.Stop()
	if _, err := named.Compare(r.ctx); fleet.TroubleOf(err) != Refused || !strings.Contains(err.Error(), "registry shanghai: list the tags of team/web") {
		t.Errorf("target is down: %v", err)
	}
}

// collect runs a source and keeps its readings.
type collect struct {
	mu    sync.Mutex
	all   []fleet.Reading
	stop  func()
	t     *rig
	names map[string]fleet.Reading
}

func (r *rig) watch(s *Sync) *collect {
	c := &collect{t: r, names: map[string]fleet.Reading{}}
	ctx, cancel := context.WithCancel(r.ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.Watch(ctx, func(x fleet.Reading) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.all = append(c.all, x)
			c.names[x.Source] = x
		})
	}()
	c.stop = func() {
		cancel()
		<-done
	}
	r.Cleanup(c.stop)
	return c
}

// last returns the latest reading of a source.
func (c *collect) last(source string) fleet.Reading {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.names[source]
}

// swept waits for facts that meet a condition. It skips the progress reports of a slow
// first sweep.
func (c *collect) swept(what string, ok func(*Facts) bool) (f *Facts) {
	c.t.Helper()
	c.t.until(what, func() bool {
		f, _ = c.last("registry/tyo-sha").Facts.(*Facts)
		return f != nil && !f.Swept.IsZero() && (ok == nil || ok(f))
	})
	return f
}

func TestWatch(t *testing.T) {
	t.Parallel()
	r := newRig(t, lab.Options{}, lab.Options{})
	one := r.push("team/web", "1", kib)
	r.b.Push("team/web", "1", one)
	r.push("team/web", "2", kib)
	s := r.sync(nil)
	c := r.watch(s)
	f := c.swept("first look", nil)
	wants(t, "first", states(f), "team/web 1=equal 2=missing")
	two, _ := f.Find("team/web", "2")
	if !two.Older || two.Since.IsZero() || !f.LastMatch.IsZero() || f.Swept.IsZero() || f.Next.Before(f.Swept) || s.Latest() != f {
		t.Errorf("%+v %+v", two, f)
	}

	r.copy(s.Copier(f), "team/web", "2")
	r.push("team/web", "3", kib)
	s.Touched("team/web")
	f = c.swept("touched", func(f *Facts) bool { _, found := f.Find("team/web", "3"); return found })
	wants(t, "after a copy", states(f), "team/web 1=equal 2=equal 3=missing")
	if three, _ := f.Find("team/web", "3"); three.Older || !f.LastMatch.IsZero() {
		t.Errorf("%+v", three)
	}
	r.copy(s.Copier(f), "team/web", "3")
	s.Refresh()
	f = c.swept("everything is there", func(f *Facts) bool { return f.Counts.Behind() == 0 })
	if f.LastMatch.IsZero() {
		t.Error("the match was not seen")
	}

	// A failed sweep preserves each tag's Since.
	before, _ := f.Find("team/web", "3")
	r.b.Stop()
	s.Refresh()
	r.until("the failure", func() bool { return fleet.TroubleOf(c.last("registry/tyo-sha").Err) == Refused })
	if err := r.b.Resume(); err != nil {
		t.Fatal(err)
	}
	if after, _ := c.swept("it is back", nil).Find("team/web", "3"); after != before {
		t.Errorf("%+v, before %+v", after, before)
	}
}

// A watched sync reports what its copies send, and then stops reporting.
func TestActivity(t *testing.T) {
	t.Parallel()
	r := newRig(t, lab.Options{}, lab.Options{})
	r.push("team/web", "1", 500*kib)
	s := r.sync(nil)
	c := r.watch(s)
	r.copy(s.Copier(c.swept("first look", nil)), "team/web", "1")
	r.until("the last report", func() bool {
		a, _ := c.last("registry/tyo-sha/activity").Facts.(*Activity)
		return a != nil && a.Transfers == nil && a.Rate == 0 && a.Sent >= 6*500*kib
	})
}

// Two transfers run at 1 MB/s each for two seconds.
func TestActivityRate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := newActivity("s")
		both := []*Transfer{a.begin(Transfer{Size: 2 << 20, State: Sending}), a.begin(Transfer{Size: 2 << 20, State: Sending})}
		reports := make(chan *Activity)
		go a.watch(t.Context(), "s", func(x fleet.Reading) {
			select {
			case reports <- x.Facts.(*Activity):
			case <-t.Context().Done():
			}
		})
		for left := 2*time.Second - activityEvery; left >= 0; left -= activityEvery {
			synctest.Wait()
			for _, tr := range both {
				a.update(tr, func(tr *Transfer) { tr.Done += 256 * kib })
			}
			if got := <-reports; got.Rate != 2<<20 || len(got.Transfers) != 2 || got.ETA != left {
				t.Errorf("with %v left: %+v", left, got)
			}
		}
		a.end(both[0])
		a.end(both[1])
		last := <-reports
		for last.Rate > 0 {
			last = <-reports
		}
		if last.Transfers != nil || last.Sent != 4<<20 || fmt.Sprint(last.History) != fmt.Sprint([]float64{2 << 20, 2 << 20, 0}) {
			t.Errorf("at the end: %+v", last)
		}
	})
}

// BenchmarkSweep compares 5,000 equal tags in 200 repositories.
func BenchmarkSweep(b *testing.B) {
	lib := lab.NewLibrary()
	var regs []*lab.Registry
	for _, name := range []string{"tokyo", "shanghai"} {
		reg, err := lab.Start(lib, lab.Options{Name: name})
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(reg.Stop)
		regs = append(regs, reg)
	}
	for i := range 200 {
		for j := range 25 {
			repository, tag := fmt.Sprintf("team/r%03d", i), fmt.Sprintf("1.%d.0", j)
			built := lib.Build(lab.Image{Name: repository + tag, Platforms: twoPlatforms, Layers: func(string) []lab.Layer { return []lab.Layer{{Name: "x", Size: 10}} }})
			regs[0].Push(repository, tag, built)
			regs[1].Push(repository, tag, built)
		}
	}
	spec := func(r *lab.Registry) fleet.Registry {
		return fleet.Registry{Name: r.Name(), Address: r.Address(), PlainHTTP: true, Concurrency: fleet.DefaultConcurrency}
	}
	s, err := NewSync(fleet.Sync{Name: "s", Repositories: []string{"team/*"}, Referrers: true}, New(spec(regs[0]), nil), New(spec(regs[1]), nil))
	if err != nil {
		b.Fatal(err)
	}
	var f *Facts
	w := &watcher{Sync: s, byName: map[string]*Repository{}, report: func(r fleet.Reading) { f, _ = r.Facts.(*Facts) }}
	for b.Loop() {
		for _, r := range regs {
			r.Reset()
		}
		if _, err := w.all(context.Background()); err != nil {
			b.Fatal(err)
		}
	}
	if f.Counts.Equal != 5000 {
		b.Fatal(f.Counts)
	}
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	b.ReportMetric(float64(f.Requests), "requests")
	b.ReportMetric(float64(regs[0].Counts().Requests["manifest HEAD"]+regs[1].Counts().Requests["manifest HEAD"])/10000, "HEADs/side/tag")
	b.ReportMetric(float64(max(regs[0].Counts().Peak, regs[1].Counts().Peak)), "at-a-time")
	w.byName, w.latest, f = nil, nil, nil
	runtime.GC()
	runtime.ReadMemStats(&after)
	b.ReportMetric(float64(int64(before.HeapAlloc)-int64(after.HeapAlloc))/1e6, "MB-kept")
}
