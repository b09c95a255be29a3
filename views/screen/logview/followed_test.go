package logview

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"ringside/actions/search"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/logs"
	"ringside/backends/watch"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/kit/kittest"
	"ringside/views/screen"
)

// viewer runs a page as the console does, on a simulated engine.
type viewer struct {
	*testing.T
	page     *Page
	engine   *lab.Engine
	searcher search.Searcher
	store    *watch.Store
	snap     screen.Snapshot
	messages chan tea.Msg
	sent     tea.Msg // the last one that was not for the page
}

func startViewer(t *testing.T, names ...string) *viewer {
	var specs []lab.ContainerSpec
	for _, name := range names {
		specs = append(specs, lab.ContainerSpec{Name: name, Policy: "always"})
	}
	l, err := lab.Start(lab.Options{Dir: t.TempDir(), Engines: []lab.EngineOptions{{Name: "one", Containers: specs}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	set := docker.NewSet(l.Fleet().Engines)
	t.Cleanup(func() { set.Close() })

	v := &viewer{T: t, engine: l.Engine("one"), store: watch.NewStore(), messages: make(chan tea.Msg, 100)}
	v.snap.Fleet = l.Fleet()
	v.searcher = search.Searcher{Fleet: v.snap.Fleet, Docker: set}
	v.readEngine()
	return v
}

func (v *viewer) readEngine() {
	v.searcher.Docker.All()[0].Read(v.Context(), v.store.Put)
	v.snap.State = v.store.State()
}

func (v *viewer) write(name string, from, to int) {
	for i := from; i < to; i++ {
		v.engine.Log(name, "stdout", fmt.Sprintf("GET /%d 200", i))
	}
}

func (v *viewer) options() Options {
	keys, _ := keymap.New(keymap.Table, nil)
	return Options{
		Life:     v.Context(),
		Searcher: func() search.Searcher { return v.searcher },
		Snapshot: func() *screen.Snapshot { return &v.snap },
		Keys:     keys,
		ActOn:    func([]fleet.Target, keymap.ID, string) tea.Cmd { return nil },
		HintsFor: func([]fleet.Target) []string { return nil },
	}
}

func (v *viewer) follow(names ...string) {
	var f Followed
	for _, name := range names {
		f.Subjects = append(f.Subjects, fleet.Target{Kind: fleet.KindContainer, Scope: "one", Name: name})
	}
	page, err := NewFollowing(v.options(), f)
	if err != nil {
		v.Fatal(err)
	}
	v.page = page
	v.Cleanup(page.Close)
	page.Restyle(page.theme)
	v.run(page.Open())
}

func (v *viewer) run(cmd tea.Cmd) {
	if cmd != nil {
		go func() { v.messages <- cmd() }()
	}
}

func (v *viewer) press(keys ...string) {
	for _, key := range keys {
		v.frame()
		cmd, _, _ := v.page.Update(kittest.Key(key))
		v.run(cmd)
	}
}

func (v *viewer) enter(key, text string) {
	v.press(key)
	v.press(strings.Split(text, "")...)
	v.press("enter")
}

func (v *viewer) frame() string {
	frame := v.page.View(100, 22)
	kittest.Check(v.T, frame, 100, 22)
	return ansi.Strip(frame)
}

func (v *viewer) until(what string, isDone func() bool) {
	v.Helper()
	for end := time.Now().Add(time.Minute); !isDone(); {
		if time.Now().After(end) {
			v.Fatalf("gave up on %s:\n%s", what, v.frame())
		}
		select {
		case msg := <-v.messages:
			if _, isProgress := msg.(progress); !isProgress && msg != nil {
				v.sent = msg
			}
			cmd, _, _ := v.page.Update(msg)
			v.run(cmd)
		case <-time.After(50 * time.Millisecond):
			v.readEngine()
			v.run(v.page.Refresh(v.snap))
		}
	}
}

func (v *viewer) await(texts ...string) {
	v.Helper()
	for _, text := range texts {
		v.until(text, func() bool { return strings.Contains(v.frame(), text) })
	}
}

func TestALogIsFollowedThroughAnOutageAndAReplacement(t *testing.T) {
	t.Parallel()
	v := startViewer(t, "web")
	v.write("web", 0, 3)
	v.follow("web")
	v.await("web  one  running", "GET /2 200", "following")

	v.engine.Stop()
	v.await("its engine does not answer")
	v.engine.Start()
	v.write("web", 3, 4)
	v.await("GET /3 200")
	if got := strings.Count(v.frame(), "GET /2 200"); got != 1 {
		t.Errorf("the last line before the outage is there %d times, want once:\n%s", got, v.frame())
	}

	v.engine.Remove("web")
	v.await("removed")
	v.engine.Add(lab.ContainerSpec{Name: "web", Policy: "always"})
	v.engine.Log("web", "stdout", `{"level":"info","msg":"ready","password":"hunter2x9"}`)
	v.await("now following the container", "INFO  ready")
	if v.press("v"); !strings.Contains(v.frame(), `"msg":"ready"`) || strings.Contains(v.frame(), "hunter2") {
		t.Errorf("got\n%s\nwant the raw line without its secret", v.frame())
	}
}

func TestMoreThanTwentyLogsAreMerged(t *testing.T) {
	t.Parallel()
	var names []string
	for i := range 25 {
		names = append(names, fmt.Sprint("web", i))
	}
	v := startViewer(t, names...)
	for i, name := range names {
		v.engine.Log(name, []string{"stdout", "stderr"}[i%2], "hello from "+name+".")
	}
	v.follow(names...)
	v.await("25 logs: web0, web1")
	v.enter("&", "hello")
	v.await("25 of ")
	v.press("m", "m")
	v.await("only stderr", "12 of ")
}

func TestOlderLinesAndASearchOfTheWholeLog(t *testing.T) {
	t.Parallel()
	v := startViewer(t, "web")
	v.write("web", 0, 2500)
	v.follow("web")
	v.await("GET /2499 200", "1000 lines")
	v.press("[")
	v.await("2000 lines", "GET /1499 200", "GET /1500 200", "paused")
	v.press("f")
	v.await("GET /2499 200", "following")

	v.enter("/", "/1235 |/1234 ")
	v.await("GET /1234 200", "2/2")
	v.press("N")
	v.await("1/2")

	v.press("esc")
	v.enter("/", "get /12 ")
	v.until("a search", func() bool { _, isOpened := v.sent.(screen.Overlay); return isOpened })
	r := v.sent.(screen.Overlay).Dialog.(*Page).request
	if r.Text != "get /12 " || !r.IgnoresCase || r.IsRegexp || fmt.Sprint(r.Targets) != "[container:one/web]" {
		t.Errorf("got %+v, want a search of web for that text in any case", r)
	}

	v.press("esc")
	v.enter("@", "x")
	v.await("not a time")
	v.press("esc")
	v.enter("@", "900d")
	v.await("GET /0 200", "paused")
}

func TestAPausedLogKeepsItsPlaceThroughAReload(t *testing.T) {
	t.Parallel()
	v := startViewer(t, "web")
	v.write("web", 0, 100)
	v.follow("web")
	v.await("GET /99 200")
	v.press("pgup")
	body := func() string { return strings.Join(strings.Split(v.frame(), "\n")[1:19], "\n") }
	want := body()

	before, reloaded := v.page.run, *v.snap.Fleet
	v.snap.Fleet = &reloaded
	v.write("web", 100, 101)
	v.until("the next line", func() bool {
		all := v.page.lines.all
		return v.page.progress.of != before && all[len(all)-1].Text == "GET /100 200"
	})
	if got := body(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestAPausedLogOutlastsAFlood(t *testing.T) {
	p := newTestPage(t)
	p.run = startFollowing(t.Context(), logs.Selection{})
	p.found = p.run.found
	p.followed = &Followed{Subjects: []fleet.Target{{Kind: fleet.KindHost, Name: "web1"}}}
	flood := func(from, to int) {
		for i := from; i < to; i++ {
			p.add("web", time.Hour-time.Duration(i)*time.Millisecond, fmt.Sprint("line ", i, "."))
		}
	}

	flood(0, 10)
	p.frame('f')
	flood(10, 3*maxLines)
	p.expect(p.frame(), []string{"line 9.", "paused", "20000 lines"}, []string{"line 59999."})
	p.expect(p.frame('f'), []string{"line 59999.", "following"}, []string{"line 9."})
}

func TestARemovedContainerHasNoLog(t *testing.T) {
	t.Parallel()
	v := startViewer(t, "web")
	_, err := NewFollowing(v.options(), Followed{Subjects: []fleet.Target{{Kind: fleet.KindContainer, Scope: "one", Name: "gone"}}})
	if want := "one/gone has been removed, and its log with it"; fmt.Sprint(err) != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestNameApart(t *testing.T) {
	at := func(engine, name string) *docker.Container { return &docker.Container{Engine: engine, Name: name} }
	for want, all := range map[string][]*docker.Container{
		"web db":                 {at("one", "web"), at("one", "db")},
		"web (green) web (blue)": {at("one", "web-green-1ma19wa4wxwbr"), at("two", "web-blue-1ma19wa4wxwbr")},
		"one/web two/web one/db": {at("one", "web"), at("two", "web"), at("one", "db")},
		"one/web-blue-1ma19wa4wxwbr one/web-blue-1ma29wa4wxwbr": {at("one", "web-blue-1ma19wa4wxwbr"), at("one", "web-blue-1ma29wa4wxwbr")},
	} {
		if got := strings.Join(NameApart(new(fleet.Fleet), all), " "); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestSaveWritesNothingOver(t *testing.T) {
	noon := time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)
	t.Chdir(t.TempDir())
	lines := []kit.LogLine{{At: noon, Text: "one"}, {At: noon, Source: "web", Err: true, Text: "two"}, {At: noon, Note: true, Text: "restarted"}}
	var paths []string
	for range 2 {
		p, err := screen.SaveFile("../web:注 1.log", formatLog(lines))
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, p)
	}
	if paths[0] == paths[1] || !strings.HasSuffix(paths[0], "/.._web___1.log") || !strings.HasSuffix(paths[1], "-2.log") {
		t.Errorf("saved to %q", paths)
	}
	got, _ := os.ReadFile(paths[0])
	want := "2026-11-23T12:00:00.000000000Z one\n2026-11-23T12:00:00.000000000Z web stderr two\n2026-11-23T12:00:00.000000000Z ringside: restarted\n"
	if info, _ := os.Stat(paths[0]); string(got) != want || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, content %q", info.Mode(), got)
	}
}

func TestTheFrameOfFollowedLogs(t *testing.T) {
	web := &logs.ContainerFeed{Title: "web", Container: &docker.Container{}}
	worker := &logs.ContainerFeed{Title: "worker", Container: &docker.Container{}}
	p := newTestPage(t)
	p.followed = &Followed{Subjects: []fleet.Target{{Kind: fleet.KindService, Name: "shop"}}}
	p.run.selection.Store(&logs.Selection{Feeds: []logs.Feed{web, worker}})
	p.lines.pane.SetWrap(true)

	noon := time.Date(2026, 11, 23, 12, 0, 0, 0, time.Local)
	for i, l := range []logs.Line{
		{Log: web.Log(), Text: "GET /orders?token=hunter2x9 200"},
		{Log: worker.Log(), Text: `{"level":"warn","msg":"slow query","ms":812}`},
		{Log: web.Log(), Text: "ERROR " + strings.Repeat("the database has refused the connection; ", 2), IsStderr: true},
		logs.Event{Log: web.Log(), Change: logs.Restarted}.Note(),
		{Log: web.Log(), Text: "listening on :8080"},
	} {
		l.At = noon.Add(time.Duration(i) * time.Second)
		p.found.Add(l)
	}
	kittest.Golden(t, "followed", p.frame())
}
