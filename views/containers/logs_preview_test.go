package containers

import (
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/lab"
	"ringside/backends/watch"
)

func TestTheSideLogFollowsCursorAndReplacement(t *testing.T) {
	w := newWorld()
	r := newRobot(t, w, &fake{log: []docker.LogLine{{At: noon, Text: `{"level":"info","msg":"ready"}`}}}, 180, 30)
	r.Fresh = func() { w.now = w.now.Add(time.Second) }
	r.Await("the first log", "─ api ─", "INFO  ready")
	r.Press("down", "v")
	r.Await("the next log, raw", "─ cron ─", `"msg":"ready"`)

	w.put("tokyo-2", container("cron", "cron", "6", func(c *docker.Container) { c.ID = idOf("next") }),
		container("cron", "cron", "5", func(c *docker.Container) { c.Name = docker.KeptName(c.Name, c.ID) }))
	r.Await("the replacement", "now following the container "+shortID(idOf("next")))
	if got := r.screen.Selection()[0]; got.ID != idOf("next") {
		t.Errorf("the cursor is on %s, want the new cron", got)
	}

	if r.screen.Pause(); r.screen.list().side.logs != nil {
		t.Error("a hidden log is still followed")
	}
}

func TestTheListAsksOnlyOnDemandOrAtItsInterval(t *testing.T) {
	for _, every := range []time.Duration{0, time.Hour} {
		l, err := lab.Start(lab.Options{Engines: []lab.EngineOptions{{Name: "one", Containers: []lab.ContainerSpec{{Name: "web", Image: "web:1"}}}}})
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		l.Push("web:1")

		w := &world{fleet: l.Fleet(), store: watch.NewStore(), now: time.Now()}
		w.fleet.Engines[0].CheckImages = every
		set := docker.NewSet(w.fleet.Engines)
		defer set.Close()
		r := newRobot(t, w, nil, 80, 24)
		r.screen.images.engines = set
		set.All()[0].Read(t.Context(), w.store.Put)

		r.Await("the list", "web")
		if asked := r.screen.images.checker != nil; asked != (every > 0) {
			t.Fatalf("every %v: asked is %t", every, asked)
		} else if !asked {
			r.Press("N")
		}
		r.Await("the mark", "▲1", "1 outdated")
	}
}
