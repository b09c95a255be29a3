package images_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/registry"
	"ringside/backends/watch"
	"ringside/views/images"
	"ringside/views/screen"
	"ringside/views/screen/screentest"
)

type robot struct{ screentest.Robot[*robot] }

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// demo reads the demo's engines once.
func demo(t *testing.T) (*fleet.Fleet, *watch.Store) {
	l, err := lab.Start(lab.Options{Seed: 1, Engines: lab.Demo(), Now: func() time.Time { return now }})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	f, store := l.Fleet(), watch.NewStore()
	l.AddStock(f)
	f.Services = []fleet.Service{{Name: "web", Image: "team/web"}}
	fleet.Builds.Set(f, fleet.Build{Name: "web", Repository: "team/web"})
	set := docker.NewSet(f.Engines)
	defer set.Close()
	for _, e := range set.All() {
		images, err := e.Images(t.Context(), true)
		store.Put(fleet.Reading{Source: "images/" + e.Spec().Name, At: now, Facts: images, Err: err})
		volumes, err := e.Volumes(t.Context())
		store.Put(fleet.Reading{Source: "volumes/" + e.Spec().Name, At: now, Facts: volumes, Err: err})
	}
	return f, store
}

func TestPages(t *testing.T) {
	t.Parallel()
	f, store := demo(t)
	start := func(t *testing.T, kind string, w, h int) (*robot, *images.Screen) {
		r, s := &robot{}, images.New(kind)
		r.Start(t, r, s, func() screen.Snapshot { return screen.Snapshot{Fleet: f, State: store.State(), Now: now} }, w, h)
		return r, s
	}
	for _, size := range [][2]int{{80, 20}, {140, 36}} {
		t.Run(fmt.Sprint(size[0]), func(t *testing.T) {
			r, s := start(t, fleet.KindImage, size[0], size[1])
			r.Looks("images").ASCII()
			s.Show("base//CVE-2024-6387")
			r.Looks("trace").ASCII()
			if act := r.Press("D").Last().(screen.Act); act.Action != "build.rebuild" || len(act.Targets) != 1 || act.Targets[0].Name != "web" {
				t.Errorf("B: %+v", act)
			}
			r, _ = start(t, fleet.KindVolume, size[0], size[1])
			r.Looks("volumes").ASCII()
		})
	}

	r, _ := start(t, fleet.KindImage, 80, 20)
	r.Press("X")
	if act := r.Last().(screen.Act); act.Action != "image.remove" || len(act.Targets) != 1 {
		t.Errorf("X: %+v", act)
	}
	r.Press("i").See("Trace of", "no container uses this image", "debian:12.5", "Layers").Press("esc")
	r.Press("/").Text("engine:tokyo-test").Press("enter").See("ctrl+x frees 820.0 MB in 1 image.").Press("ctrl+x")
	for _, target := range r.Last().(screen.Act).Targets {
		if target.Scope != "tokyo-test" {
			t.Errorf("P takes %v, which the filter hides", target)
		}
	}
	store.Put(fleet.Reading{Source: "docker/tokyo-test", At: now, Err: errors.New("no answer")})
	r.Tick()
	r.See("cannot read tokyo-test").Miss("ctrl+x frees")
}

func TestTraceWrapsBetweenWords(t *testing.T) {
	t.Parallel()
	f, store := demo(t)
	r, s := &robot{}, images.New(fleet.KindImage)
	r.Start(t, r, s, func() screen.Snapshot { return screen.Snapshot{Fleet: f, State: store.State(), Now: now} }, 73, 20)
	s.Show("base//CVE-2024-6387")
	r.See("\n production")
}

// No engine has the base image, and no label refers to it.
func TestTraceOfABaseInARegistry(t *testing.T) {
	t.Parallel()
	l, err := lab.Start(lab.Options{Seed: 1, Sites: true, Engines: []lab.EngineOptions{{Name: "e", Site: "tokyo"}}})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	f, store := l.Fleet(), watch.NewStore()
	set, err := registry.NewSet(f)
	if err != nil {
		t.Fatal(err)
	}
	defer set.Close()
	digest, platforms, err := set.Registries()[0].Layers(t.Context(), "team/web", "1.9.2")
	if err != nil {
		t.Fatal(err)
	}
	app := &docker.Image{ID: "sha256:1", Tags: []string{"app:1"}, Layers: docker.Stack(append(platforms[0], "sha256:2")), Users: []*docker.Container{{Name: "on-top"}}}
	store.Put(fleet.Reading{Source: "images/e", At: now, Facts: &docker.Images{Engine: f.Engines[0], List: []*docker.Image{app}}})
	r, s := &robot{}, images.System(f, docker.NewSet(nil), set.Registries()).Screen(nil)
	r.Start(t, r, s, func() screen.Snapshot { return screen.Snapshot{Fleet: f, State: store.State(), Now: now} }, 80, 20)
	ask := s.Show(screen.TracePrefix + f.Registries[0].Address + "/team/web@" + digest)
	r.See("reading its layers")
	s.Update(ask())
	r.See("1 container of 1 service on 1 host has this base", "on-top").Miss("reading")
	s.Update(s.Show(screen.TracePrefix + f.Registries[0].Address + "/team/none@" + digest)())
	r.See("there may be more")
}
