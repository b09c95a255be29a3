package containers

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
)

func TestListKeys(t *testing.T) {
	r := newRobot(t, newWorld(), nil, 140, 21)
	r.See("9 containers", "4 up", "1 unhealthy", "1 stale", "shanghai-1 stale 12s: timed out", "sorted by name")
	r.Press("/").Text("web").See("3/9 shown").Press("enter", "*").See("3 marked").Press("esc").See("9 containers", "3 marked")
	r.Press("/").Text("state:exited").See("2/9 shown", "3 marked") // marks survive the filter
	if got := len(r.screen.Selection()); got != 3 {
		t.Errorf("%d selected, want the 3 marked", got)
	}
	r.Press("enter")
	r.world.put("tokyo-1") // two of the marked ones are gone
	r.Tick()
	r.See("1 marked")
	if r.Press("esc", "esc"); r.screen.Back() {
		t.Error("there was something left to leave")
	}
	if got := len(r.screen.Selection()); got != 1 {
		t.Errorf("%d selected without marks, want the one under the cursor", got)
	}
	r.Press("/").Text("nothing like it").See("nothing matches the filter").Press("esc")
	r.Press("/").Text("colour:red").See("unknown field colour; fields: name state health").Press("esc")

	r.Press("o")
	r.Answer(kit.Item{ID: "restarts"})
	r.See("RST▼", "sorted by restarts").Press("O").See("RST▲")
	r.Press("z").See("by project").Press("z").See("by engine", "shanghai-1 (stale 12s)").Press("-").See("▸ ")
	if got := r.screen.Selection(); len(got) == 0 {
		t.Error("a heading selects none of its containers")
	}
}

func TestLookingNamesWhatIsOnScreen(t *testing.T) {
	r := newRobot(t, newWorld(), &fake{detail: testDetail()}, 80, 6) // room for three rows
	if got := r.screen.Looking(); len(got["docker/tokyo-1"]) != 1 || got["docker/tokyo-1"][0] != idOf("api") || len(got["docker/tokyo-2"]) != 0 {
		t.Errorf("looking at %v, want api: the others do not run", got)
	}
	r.Press("o")
	r.Answer(kit.Item{ID: "cpu"})
	if got := r.screen.Looking(); len(got["docker/tokyo-1"]) < 4 {
		t.Errorf("sorted by CPU, looking at %v, want everything that runs", got)
	}
	open(r)
	if got := r.screen.Looking(); len(got) != 1 || !slices.Equal(got["docker/tokyo-1"], []string{idOf("web-blue")}) {
		t.Errorf("in the detail, looking at %v", got)
	}
}

func TestActsNameTheirTargets(t *testing.T) {
	r := newRobot(t, newWorld(), nil, 80, 21)
	r.Press("X")
	if a, ok := r.Last().(screen.Act); !ok || a.Action != "container.stop" || len(a.Targets) != 1 || a.Targets[0].Name != "api" {
		t.Errorf("X asked for %#v", r.Last())
	}
	r.Press("l")
	if logs, ok := r.Last().(screen.Logs); !ok || len(logs) != 1 || logs[0].Name != "api" {
		t.Errorf("l asked for %#v", r.Last())
	}
	r.Press("a")
	if m, ok := r.Last().(screen.Menu); !ok || len(m.Targets) != 1 {
		t.Errorf("a asked for %#v", r.Last())
	}
	r.world.put("tokyo-1", container("api", "x", "1", func(c *docker.Container) { c.State = docker.Paused }))
	r.Tick()
	r.Press("Z")
	if a, ok := r.Last().(screen.Act); !ok || a.Action != "container.unpause" {
		t.Errorf("Z on a paused container asked for %#v", r.Last())
	}
	empty := newRobot(t, &world{store: newWorld().store, fleet: &fleet.Fleet{}, now: noon}, nil, 80, 21)
	empty.See("This page lists the containers").Press("X", "l", "e", "enter", "c")
	if toast, ok := empty.Last().(screen.Toast); !ok || !toast.Bad {
		t.Errorf("acts on nothing gave %#v", empty.Last())
	}
}

func TestCopy(t *testing.T) {
	r := newRobot(t, newWorld(), nil, 80, 21)
	for id, want := range map[string]string{"name": "api", "ID": idOf("api"), "image": "registry.tyo.example:5000/team/api:3.2.0",
		"docker command": "docker -H unix:///run/docker.sock logs -f --tail 100 api"} {
		r.Press("c")
		r.Answer(kit.Item{ID: id})
		if c, ok := r.Last().(screen.Copy); !ok || c.Text != want {
			t.Errorf("copy of %s gave %#v, want %q", id, r.Last(), want)
		}
	}
}

func TestShowGoesToASubject(t *testing.T) {
	r := newRobot(t, newWorld(), &fake{detail: testDetail()}, 80, 21)
	r.Press("/").Text("cron").Press("enter")
	open(r) // the filter hides it
	r.See("web-blue", "Overview")
	r.screen.Show("engine//tokyo-2")
	r.See("engine:tokyo-2", "2/9 shown")
	r.screen.Show("container/" + idOf("late"))
	r.Press("enter") // targets a container that has not appeared yet
	r.See("2/9 shown")
	r.world.put("tokyo-2", container("late", "x", "1", nil))
	r.Tick()
	r.See("late", "[Overview]")
}

func TestDetail(t *testing.T) {
	f := &fake{detail: testDetail()}
	r := newRobot(t, newWorld(), f, 80, 30)
	open(r)
	r.Press("left", "left", "left").See("command       '--token=********' 'serve all'", "read 12s ago").Press("tab", "tab", "tab", "tab").See("API_TOKEN=********", "PIN=********", "PATH=/bin", "masked: 2")
	r.Press("v").See("API_TOKEN=tok-12345", "secrets are visible").Press("v").See("API_TOKEN=********")
	r.Press("left", "left").See("[Inspect]", "API_TOKEN=********", "--token=********")
	if strings.Contains(r.Frame(), "tok-12345") {
		t.Error("the secret is on screen")
	}
	r.Press("right", "tab", "tab", "tab", "tab", "tab").See("[Processes]", "root", "--token=********")

	f.set(func(f *fake) { f.err = &fleet.Error{Where: "engine tokyo-1", Op: "inspect", Why: "timed out"} })
	r.world.now = noon.Add(time.Minute)
	r.Tick()
	r.Run(r.screen.Update(beat{r.screen.top().(*detail)}))
	r.See("read 1m ago, retrying: timed out")
	f.set(func(f *fake) { f.err = nil })
	r.Run(r.screen.Update(beat{r.screen.top().(*detail)}))
	r.See("read 1m ago") // the fake's detail has a timestamp of noon
	if strings.Contains(r.Frame(), "retrying") {
		t.Error("the error outlived the answer")
	}

	late := inspected{to: r.screen.top().(*detail), asked: 0, err: errors.New("late")}
	r.Run(r.screen.Update(late))
	if strings.Contains(r.Frame(), "late") {
		t.Error("a late answer was taken")
	}
	r.world.put("tokyo-1")
	r.Tick()
	r.See("removed; showing the last known state", "the container was removed")
	r.Press("esc").See("3 containers")
	r.Run(r.screen.Update(beat{late.to})) // for a view that was closed
}

func TestShellAsksAndRefuses(t *testing.T) {
	r := newRobot(t, newWorld(), &fake{}, 80, 21)
	says := func(want string) {
		t.Helper()
		if toast, ok := r.Last().(screen.Toast); !ok || !strings.Contains(toast.Text, want) {
			t.Errorf("got %#v, want %q", r.Last(), want)
		}
	}
	r.Press("e") // api, in production
	if o, ok := r.Last().(screen.Overlay); !ok {
		t.Fatalf("production was not asked about: %#v", r.Last())
	} else if o.Answer(nil) != nil {
		t.Error("no is taken for yes")
	} else if _, ok := o.Answer(true).(shellWanted); !ok {
		t.Error("yes opens no shell")
	}
	r.Press("down", "e")
	says("cron is exited")
	r.Press("*", "e")
	says("but 9 are marked")
	r.Press("esc")
	r.screen.Show("container/" + idOf("web-green"))
	r.Press("e")
	says("shanghai-1 does not answer")
	r.screen.ReadOnly = true
	r.screen.Show("container/" + idOf("api"))
	r.Press("e")
	says("read-only")
	r.Run(r.screen.Update(shellEnded{name: "api", code: 3}))
	says("exited with code 3")
	r.Run(r.screen.Update(shellEnded{name: "api", err: &fleet.Error{Where: "engine x", Why: "it has no shell"}}))
	says("cannot open a shell in api: it has no shell")
	run := &shellRun{in: strings.NewReader(""), out: &strings.Builder{}}
	if err := run.Run(); err == nil || !strings.Contains(err.Error(), "needs a terminal") {
		t.Errorf("a shell without a terminal: %v", err)
	}
}

func TestSecretLabels(t *testing.T) {
	labels := map[string]string{"traefik.password": `a"b`, "team": "shop", "config-hash": "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"}
	w := newWorld()
	d := testDetail()
	d.Labels = labels
	r := newRobot(t, w, &fake{detail: d}, 80, 40)
	r.screen.Show("container/" + idOf("web-blue"))
	r.Press("enter", "left", "left", "left").See("traefik.password=********", "team=shop", "config-hash=9f86")
	if r.Press("v"); !strings.Contains(r.Frame(), `a"b`) {
		t.Errorf("v does not show it:\n%s", r.Frame())
	}
}

func TestListHidesLeasesAndKeepsTheEndOfNames(t *testing.T) {
	t.Parallel()
	w := newWorld()
	w.put("tokyo-1", container("eval-lease-1", "x", "1", func(c *docker.Container) {
		c.State, c.Labels = docker.Created, map[string]string{docker.LabelSerial: "1"}
	}), container("photo-album-photo-album-thumbnails-2", "x", "1", func(*docker.Container) {}))
	if frame := newRobot(t, w, nil, 80, 24).Frame(); strings.Contains(frame, "eval-") || !strings.Contains(frame, "ils-2") {
		t.Error(frame)
	}
}
