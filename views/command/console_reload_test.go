package command

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/labtest"
	"ringside/backends/watch"
	"ringside/keymap"
	"ringside/views/cli"
	"ringside/views/console"
	"ringside/views/kit"
	"ringside/views/screen"
)

// followedFiles is a console's generations without its screen, on an engine and two BMCs.
type followedFiles struct {
	*generations
	t      *testing.T
	dir    string
	config string
}

func followFiles(t *testing.T) *followedFiles {
	labtest.Slow(t)
	l, err := lab.Start(lab.Options{Seed: 1, Hosts: bmc.Many(2), Engines: []lab.EngineOptions{engine("dev", "development", spec("web"))}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })

	f := &followedFiles{t: t, dir: t.TempDir(), config: string(fleet.Starter(l.Fleet()))}
	env := map[string]string{"HOME": f.dir, "XDG_STATE_HOME": f.dir, "RINGSIDE_SHARED": f.dir, "RINGSIDE_CONFIG": f.write("ringside.yaml", f.config)}
	a := newApp(cli.Options{Out: io.Discard, Err: io.Discard, Getenv: func(name string) string { return env[name] }, Signals: make(chan os.Signal)})
	if _, err = a.Load(); err == nil {
		f.generations, err = startGenerations(t.Context(), a, 0)
	}
	if err != nil {
		t.Fatal(err)
	}

	f.settleTime = 0
	t.Cleanup(func() { f.close(); a.Close() })
	return f
}

func (f *followedFiles) write(name, text string) string {
	path := filepath.Join(f.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		f.t.Fatal(err)
	}
	return path
}

// reload appends a line to the configuration, and returns once what is unused has been closed.
func (f *followedFiles) reload(line string) console.FileState {
	f.config += "\n" + line
	f.write("ringside.yaml", f.config)
	f.Shown(f.Check(f.t.Context()))
	defer f.closing.Wait()
	return f.Check(f.t.Context())
}

// It is not parallel, since it counts the whole process.
func TestAHundredReloadsLeakNothing(t *testing.T) {
	f := followFiles(t)
	count := func() (goroutines, files int) {
		open, _ := os.ReadDir("/dev/fd") // empty on Windows
		return runtime.NumGoroutine(), len(open)
	}
	awaitReadings := func() {
		for !f.latest().options.Store.State().Heard("docker/dev") {
			time.Sleep(10 * time.Millisecond)
		}
	}
	awaitReadings()
	f.reload("#")
	goroutines, files := count()

	reloads := 100
	if testing.Short() {
		reloads = 10
	}
	for range reloads {
		f.reload("#")
		awaitReadings()
	}
	if open, state := f.current(); len(open) != 1 || state.Edition != reloads+1 {
		t.Fatalf("got %d open generations and %+v, want one after %d reloads", len(open), state, reloads+1)
	}

	const inFlux = 40 // at the first count, a generation may not have connected yet
	for end := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		nowGoroutines, nowFiles := count()
		growth := fmt.Sprintf("from %d goroutines and %d files to %d and %d", goroutines, files, nowGoroutines, nowFiles)
		if nowGoroutines <= goroutines+inFlux && nowFiles <= files+inFlux {
			t.Log(growth)
			return
		}
		if time.Now().After(end) {
			t.Fatal(growth)
		}
	}
}

func TestARunOutlivesItsConfiguration(t *testing.T) {
	t.Parallel()
	f := followFiles(t)
	first := f.latest()
	request, _ := first.options.Shell.Run(t.Context(), strings.Fields("containers stop web --read-timeout 1m"), io.Discard, 80)
	act, _ := request.Plan.(screen.Act)
	plan, err := first.app.Actions.Build(t.Context(), first.options.Env, act.Action, act.Targets, act.Args)
	if err != nil {
		t.Fatal(err)
	}

	reloaded, stop := make(chan struct{}), plan.Steps[0].Do
	plan.Steps[0].Do = func(ctx context.Context, p actions.Progress) error { <-reloaded; return stop(ctx, p) }
	id, err := first.Start(t.Context(), plan, actions.Approval{Confirmed: true})
	if err != nil {
		t.Fatal(err)
	}

	now := f.reload("#").Loaded
	if live := now.Runner.Live(); !now.Runner.Busy() || len(live) != 1 || live[0].Actor.Session != now.Env.Actor.Session {
		t.Errorf("after the reload, the console has the runs %+v", live)
	}
	close(reloaded)
	if run, err := first.runner.Wait(t.Context(), id); run.Status != actions.Succeeded {
		t.Errorf("got %s (%s, %v), want success", run.Status, run.Error, err)
	}
}

func TestTheLastGoodConfigurationStays(t *testing.T) {
	t.Parallel()
	f := followFiles(t)
	f.write("more.yaml", "hosts: [{name: one}]")
	good := f.reload("include: [more.yaml]").Loaded

	for _, text := range []string{"hosts: [{name: one", "hosts: [{nmae: one}]\n", "keys: {no.such: [x]}\n\n"} {
		f.write("more.yaml", text)
		_, code := good.Shell.Run(t.Context(), []string{"check"}, io.Discard, 80)
		if state := f.Check(t.Context()); state.Broken == "" || state.Loaded != good || code != cli.ExitUsage {
			t.Errorf("%q: got %+v and exit code %d, want the old fleet, an error and 2", text, state, code)
		}
	}

	f.write("more.yaml", "hosts: [{name: another-one}]")
	state := f.Check(t.Context())
	if _, isKnown := state.Loaded.Fleet.Host("another-one"); !isKnown || state.Broken != "" || state.Changed != "more.yaml" {
		t.Errorf("got %+v, want the mended file loaded", state)
	}
}

func (w *demoWorld) checkEveryPageKeepsItsPlace(t *testing.T) {
	keys, _ := console.ReadKeys(w.Fleet)
	newRoom := func(a *cli.App, i int) *screen.Room {
		r := rooms(a.Systems(), w.Stores.Timeline(), func() {})[i]
		r.Restyle(screen.Look{Theme: kit.NewTheme(true, false), Keys: keys})
		r.Resize(80, 21)
		return r
	}
	describe := func(r *screen.Room) string {
		names, at := r.Pages()
		return fmt.Sprint(names[at], r.Scopes(), r.Selection())
	}

	snap := screen.NewPainter(w.Fleet, w.Systems()).Paint(w.whole, screen.Ledger{}, w.now)
	empty := newApp(cli.Options{Getenv: w.Getenv})
	nothing := screen.NewPainter(&fleet.Fleet{}, empty.Systems()).Paint(&watch.State{}, screen.Ledger{}, w.now)

	for i := range screen.RoomNames {
		pages, _ := newRoom(w.App, i).Pages()
		for page := range pages {
			for _, pressed := range [][]keymap.ID{{keymap.Down, keymap.Mark, keymap.Mark}, {keymap.Down, keymap.Open}} {
				old := newRoom(w.App, i)
				old.Refresh(snap)
				old.Turn(page)
				for _, id := range pressed {
					old.Do(id)
				}

				want, heir := describe(old), newRoom(w.App, i)
				if heir.Inherit(old, snap); describe(heir) != want {
					t.Errorf("after %v: got %.200s, want %.200s", pressed, describe(heir), want)
				}

				last := newRoom(empty, i) // all that was shown has left the configuration
				last.Inherit(heir, nothing)
				if lines := strings.Count(last.View(), "\n") + 1; lines != 21 {
					t.Errorf("%s without its fleet has %d lines, want 21", want, lines)
				}
				last.Close()
			}
		}
	}
}

func TestASourceThatIsDownKeepsItsLastState(t *testing.T) {
	read := time.Unix(1000, 0)
	failed := read.Add(time.Minute)
	earlier := &console.Options{Store: watch.NewStore(), Fleet: &fleet.Fleet{Engines: []fleet.Engine{{Name: "same"}, {Name: "moved"}, {Name: "gone"}}}}
	for _, e := range earlier.Fleet.Engines {
		earlier.Store.Put(fleet.Reading{Source: "docker/" + e.Name, At: read, Facts: "last"})
		earlier.Store.Put(fleet.Reading{Source: "docker/" + e.Name, At: failed, Err: io.EOF})
	}

	store := watch.NewStore()
	edited := &fleet.Fleet{Engines: []fleet.Engine{{Name: "same", Where: fleet.Position{Line: 9}}, {Name: "moved", Address: "unix:///other"}}}
	inheritFailures(store, edited, earlier)

	want := []watch.Entry{{Source: "docker/same", Facts: "last", At: read, Err: io.EOF, Since: failed, Heard: true, Polled: failed}}
	if got := slices.Collect(store.State().All()); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAFirstConfigurationIsLoaded(t *testing.T) {
	t.Parallel()
	f := &followedFiles{t: t, dir: t.TempDir()}
	env := map[string]string{"HOME": f.dir, "XDG_CONFIG_HOME": f.dir, "XDG_STATE_HOME": f.dir, "RINGSIDE_SHARED": f.dir}
	const hosts = "hosts: [{name: web1}]\n"
	env["RINGSIDE_CONFIG"] = f.write("other.yaml", hosts)
	getenv := func(name string) string { return env[name] }
	a := newApp(cli.Options{Out: io.Discard, Err: io.Discard, Getenv: getenv, Signals: make(chan os.Signal)})
	_, err := a.Load()
	if err == nil {
		a.Fleet.File = "" // as if discovered, but without this machine's engines
		delete(env, "RINGSIDE_CONFIG")
		f.generations, err = startGenerations(t.Context(), a, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.close(); a.Close() })

	path := fleet.UserFile(getenv)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ written, loaded string }{{"[", ""}, {"staging", "staging"}, {"production", "production"}} {
		f.write(strings.TrimPrefix(path, f.dir), hosts+"environment: "+step.written)
		state := f.Check(t.Context())
		if got := state.Loaded.Fleet.Environment; got != step.loaded || (state.Broken != "") != (got == "") {
			t.Errorf("%+v: got the environment %q and the error %q", step, got, state.Broken)
		}
	}
}
