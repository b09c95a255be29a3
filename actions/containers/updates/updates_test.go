package updates

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/registry"
	synced "ringside/backends/registry"
)

const repository = "registry.example/team/app"

// world is two engines and a registry.
type world struct {
	*Checker
	lab      *lab.Lab
	library  *registry.Library
	registry *registry.Registry
}

func newWorld(t *testing.T) *world {
	l, err := lab.Start(lab.Options{Engines: []lab.EngineOptions{{Name: "a"}, {Name: "b"}}})
	if err != nil {
		t.Fatal(err)
	}
	w := &world{lab: l, library: registry.NewLibrary()}
	if w.registry, err = registry.Start(w.library, registry.Options{Name: "r"}); err != nil {
		t.Fatal(err)
	}

	set := docker.NewSet(l.Fleet().Engines)
	w.Checker = NewChecker(set, &fleet.Fleet{Registries: []fleet.Registry{{Name: "r", Address: w.registry.Address(), Names: []string{"registry.example"}, PlainHTTP: true}}})
	t.Cleanup(func() { w.Close(); set.Close(); w.registry.Stop(); l.Close() })
	return w
}

func (w *world) push(tag, created string, platforms ...string) string {
	built := w.library.Build(registry.Image{Name: tag, Created: created, Platforms: platforms, Layers: func(string) []registry.Layer { return nil }})
	w.registry.Push("team/app", tag, built)
	return built.Digest
}

// current returns a container whose image is the registry's.
func (w *world) current(t *testing.T, engine, tag string) *docker.Container {
	ref := repository + ":" + tag + "@" + w.push(tag, "", "linux/amd64")
	w.lab.Engine(engine).AddImage(lab.ImageSpec{Ref: ref})
	e, _ := w.engines.Engine(engine)
	id, _, err := e.Image(t.Context(), ref)
	if err != nil {
		t.Fatal(err)
	}
	return &docker.Container{Engine: engine, Image: repository, Tag: tag, ImageID: id}
}

func (w *world) thousand(t *testing.T) (containers []*docker.Container) {
	for tag := range 50 {
		containers = append(containers, w.current(t, "a", fmt.Sprint(tag)), w.current(t, "b", fmt.Sprint(tag)))
	}
	return slices.Repeat(containers, 10)
}

func TestOneRequestForEachTag(t *testing.T) {
	w := newWorld(t)
	for _, r := range w.Check(t.Context(), w.thousand(t)) {
		if r.Status != Current {
			t.Fatalf("%s is %s (%v), want current", r.Ref, r.Status, r.Err)
		}
	}
	if got := w.registry.Counts(); got.Total() != 50 || got.Requests["manifest HEAD"] != 50 {
		t.Errorf("got %v, want 50 HEAD requests", got.Requests)
	}
}

func TestARateLimitEndsTheCheck(t *testing.T) {
	w := newWorld(t)
	containers := w.thousand(t)
	w.registry.Refuse("manifest HEAD", http.StatusTooManyRequests, time.Hour, 1000)

	for _, r := range slices.Concat(w.Check(t.Context(), containers), w.Check(t.Context(), containers)) {
		if r.Status != Unknown {
			t.Fatalf("%s is %s, want unknown", r.Ref, r.Status)
		}
	}
	if got := w.registry.Counts(); got.Total() > lanes {
		t.Errorf("got %v, want at most %d requests", got.Requests, lanes)
	}
}

func TestDifferentIsNotNewer(t *testing.T) {
	w := newWorld(t)
	c := w.current(t, "a", "1")
	for _, row := range []struct {
		year, platform string
		want           Status
	}{{"2199", "linux/amd64", Newer}, {"2001", "linux/amd64", Older}, {"1980", "linux/amd64", Different}, {"2199", "linux/s390x", Unknown}} {
		w.push("1", row.year+"-01-01T00:00:00Z", "linux/arm64", row.platform)
		if got := w.Check(t.Context(), []*docker.Container{c})[0]; got.Status != row.want {
			t.Errorf("%v: got %s (%v)", row, got.Status, got.Err)
		}
	}

	c.Pinned = true
	if got := w.Check(t.Context(), []*docker.Container{c})[0].Status; got != Pinned {
		t.Errorf("got %s, want pinned", got)
	}
}

func TestASyncAgreesOnWhatIsOutdated(t *testing.T) {
	w := newWorld(t)
	w.fleet.Engines = w.lab.Fleet().Engines
	e, _ := w.engines.Engine("a")
	c, err := e.Get(t.Context(), w.lab.Engine("a").Add(lab.ContainerSpec{Name: "app", Image: repository + ":1"}))
	if err != nil {
		t.Fatal(err)
	}
	own, _ := e.LineageOf(t.Context(), c.ImageID)

	for other, want := range map[string]synced.RunState{"linux/arm64": synced.Runs, "linux/s390x": synced.RunsMoved} {
		digest := w.push("1", "2199-01-01T00:00:00Z", "linux/amd64", other)
		if want == synced.Runs { // the lab's engines and registries build different layers
			w.described.Store(digest+" "+own.Platform, own)
		}

		tags := []*synced.Repository{{Name: "team/app", Checked: time.Now(), Tags: []synced.Tag{{Name: "1", Source: digest}}}}
		f := synced.NewFacts("s", synced.Side{Registry: "r"}, synced.Side{}, tags, func(_, _ string) bool { return true })
		f.Current = w.FindCurrent(t.Context(), f)
		if got := synced.Join([]*synced.Facts{f}, w.fleet.Registries, []synced.Running{{ID: c.ID, Image: c.Image, Tag: c.Tag, Digest: c.Digest}}); got[0].State != want {
			t.Errorf("got %s, want %s", got[0].State, want)
		}
	}
}
