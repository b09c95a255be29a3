package console

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/problem"
	"ringside/actions/store/ledger"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/keymap"
	"ringside/views/holds"
	"ringside/views/home"
	"ringside/views/power"
	"ringside/views/screen"
)

func TestResolve(t *testing.T) {
	t.Parallel()
	found := func(kind, scope, name, id string, addresses ...string) entry {
		return new(finder).foundEntry("", screen.Found{Name: name, Target: fleet.Target{Kind: kind, Scope: scope, Name: name, ID: id}, Addresses: addresses})
	}
	entries := []entry{
		newEntry("Home", "room", nil),
		found("host", "", "sw089", "", "10.0.0.89", "2001:db8::89", "mgmt-89.bmc.example", ""),
		found("host", "", "sw008", "", "10.0.0.8"),
		found("host", "", "10", ""),
		found("engine", "", "tokyo-1", "", "tcp://10.0.0.8:2376"),
		found("engine", "", "tokyo-2", "", "ssh://ops@docker2.example"),
		found("engine", "", "local", "", "unix:///var/run/docker.sock"),
		found("container", "tokyo-1", "api", "3f9c2ab81d04aa"),
		found("container", "tokyo-2", "api", "77aa00bb11cc22"),
	}
	for text, want := range map[string]string{
		"sw089":                                 "sw089",
		"SW089.tyo.example.":                    "sw089",
		"sw089.tyo.example:9100":                "sw089",
		`instance="sw089.tyo.example:9100",`:    "sw089",
		"http://sw089:9100/metrics?format=text": "sw089",
		"ops@sw089":                             "sw089",
		"10.0.0.89:6200":                        "sw089",
		"[2001:DB8:0::89]:9100":                 "sw089",
		"2001:db8::89":                          "sw089",
		"mgmt-89.bmc.example":                   "sw089",
		"10.0.0.8":                              "sw008 tokyo-1",
		"10.0.0.8:2376":                         "tokyo-1",
		"docker2.example:9323":                  "tokyo-2",
		"api":                                   "tokyo-1/api tokyo-2/api",
		"tokyo-2/api":                           "tokyo-2/api",
		"3f9c2a":                                "tokyo-1/api",
		"docker://77aa00bb11cc22":               "tokyo-2/api",
		"3f9":                                   "",
		"10.0.0.9":                              "",
		"sw08":                                  "",
		"/var/log":                              "",
		":9100":                                 "",
		"home":                                  "",
		"":                                      "",
	} {
		var got []string
		indexes, _ := resolve(entries, text)
		for _, i := range indexes {
			got = append(got, entries[i].target.String())
		}
		if s := strings.Join(got, " "); s != want {
			t.Errorf("%q: got %q, want %q", text, s, want)
		}
	}
}

// engineSource stands in for an engine whose readings the test supplies.
type engineSource struct {
	watch.Source
	name string
}

func (s engineSource) Name() string { return "docker/" + s.name }

func TestOpenWaitsUntilTheSubjectIsUnambiguous(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		subject, key        string
		afterOne, afterBoth string // the key of the open item
	}{
		{subject: "aaaaaa", afterOne: "container/aaaaaaaa", afterBoth: "container/aaaaaaaa"},
		{subject: "db", afterBoth: "container/aaaaaaaa"},
		{subject: "api"},
		{subject: "nowhere"},
		{subject: "aaaaaa", key: "down"},
	} {
		r := newRig(t, func(o *Options) {
			o.Open, o.Systems[0].Sources = c.subject, []watch.Source{engineSource{name: "one"}, engineSource{name: "two"}}
		})
		r.run(r.Init())
		r.tick()
		r.sees("still reading")
		if c.key != "" {
			r.press(c.key)
		}
		report := func(engine string, list ...*docker.Container) string {
			r.o.Store.Put(fleet.Reading{Source: "docker/" + engine, At: noon, Facts: &docker.Facts{Engine: engine, Containers: list}})
			r.tick()
			return r.other.shown
		}
		one := report("one", &docker.Container{Engine: "one", Name: "db", ID: "aaaaaaaa"}, &docker.Container{Engine: "one", Name: "api", ID: "bbbbbbbb"})
		both := report("two", &docker.Container{Engine: "two", Name: "api", ID: "cccccccc"})
		if one != c.afterOne || both != c.afterBoth || (both == "") != (len(r.dialogs.list) == 1) {
			t.Errorf("%+v: opened %q, then %q; %d dialogs", c, one, both, len(r.dialogs.list))
		}
	}
}

func (r *rig) write(text string) {
	for _, c := range text {
		r.press(strings.Replace(string(c), " ", "space", 1))
	}
}

func TestOperatorWords(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]string{
		"reboot":           "restart tokyo-1/web",
		"reboot web-00007": "restart tokyo-1/web-00007",
		"stop web-00007":   "stop tokyo-1/web-00007",
		"hold tokyo-1":     "hold tokyo-1",
		"silence":          "silence NAME",
		"certificate":      "certificates",
		"1m83c113":         "run 1m83c113px7xz",
	} {
		r := newRig(t)
		fill(r.o.Store, 10)
		r.runner.runs = []actions.RunRecord{{ID: "1m83c113px7xz", Title: "swap web", Status: actions.Succeeded}}
		r.tick()
		r.press(":")
		r.write(query)
		if found := r.dialogs.top().Overlay.(*palette).found; len(found) == 0 || found[0].title != want {
			t.Errorf("%q: got %+v, want %q first", query, found, want)
		}
	}
}

// onCall returns a console with the real Home and Holds pages, a real ledger, and one
// critical problem: sw002 lost power.
func onCall(t *testing.T, readOnly bool) *rig {
	l, err := ledger.Open(t.Context(), filepath.Join(t.TempDir(), "state", "ledger.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	r := newRig(t, func(o *Options) {
		o.ReadOnly, o.Env.Ledger, o.Env.Actor.User = readOnly, l, "mika"
		o.Fleet.Hosts = []fleet.Host{{Name: "sw002", Site: "tokyo", BMC: &fleet.BMC{Address: "192.0.2.2"}}}
		o.Systems = screen.Systems{power.System(bmc.NewSet(&fleet.Fleet{}))}
		o.Rooms = []*screen.Room{screen.NewRoom("home", home.New(o.Systems)), screen.NewRoom("runs", holds.New(o.Systems))}
	})
	r.now = time.Now() // the ledger uses the real clock to expire entries
	r.o.Store.Put(fleet.Reading{Source: "bmc/sw002", At: r.now, Facts: &bmcstate.Facts{Host: "sw002", Power: bmcstate.Off, Was: bmcstate.On, Changed: r.now.Add(-time.Minute)}})
	r.tick()
	return r
}

func TestAcknowledgeAndRelease(t *testing.T) {
	t.Parallel()
	r := onCall(t, false)
	r.sees("1 critical")
	r.press("!")
	r.write("PSU ordered")
	r.press("enter", "enter")
	r.tick()
	r.sees("1 ack", "[ack]", "acknowledged by mika: PSU ordered")
	if r.overview.critical != 0 || strings.Contains(r.header(), r.display.look.Theme.Glyph.Good) {
		t.Errorf("an acknowledged problem is neither critical nor fine: %s", r.header())
	}
	r.press("7")
	r.sees("PSU ordered", "mika", "in 8 h", "still open")
	r.press("x", "y")
	r.tick()
	r.sees("1 critical", "0 holds")
}

func TestHoldFromHome(t *testing.T) {
	t.Parallel()
	r := onCall(t, false)
	r.press("=", "enter")
	r.sees("a reason is required")
	r.write("disk swap")
	r.press("enter", "enter")
	host := []fleet.Target{{Kind: fleet.KindHost, Name: "sw002"}}
	if f := guards.Held(t.Context(), r.o.Env, host); len(f) != 1 || f[0].Level != actions.Block || !strings.Contains(f[0].Text, "disk swap") {
		t.Fatalf("the hold does not block plans: %+v", f)
	}
	r.tick()
	r.press("7")
	r.sees("sw002", "disk swap", "in 2 h")
	r.press("x", "y")
	if f := guards.Held(t.Context(), r.o.Env, host); len(f) != 0 {
		t.Errorf("still blocked after the release: %+v", f)
	}
}

func TestHoldable(t *testing.T) {
	t.Parallel()
	r := newRig(t, func(o *Options) { o.Fleet.Hosts = []fleet.Host{{Name: "sw001"}, {Name: "sw002"}} })
	for target, want := range map[fleet.Target]string{
		{Kind: fleet.KindEngine, Name: "tokyo-1"}:                    "engine//tokyo-1",
		{Kind: fleet.KindUnit, Scope: "sw001", Name: "swiftd"}:       "unit/sw001/swiftd",
		{Kind: fleet.KindVolume, Scope: "tokyo-1", Name: "data"}:     "volume/tokyo-1/data",
		{Kind: fleet.KindDevice, Scope: "objects", Name: "sw002/d1"}: "host//sw002",
		{Kind: problem.KindHosts, Name: "sw[001-002]"}:               "host//sw001 host//sw002",
		{Kind: fleet.KindSite, Name: "sw[001-002]"}:                  "",
		{Kind: fleet.KindService, Name: "web"}:                       "service//web",
	} {
		var got []string
		for _, h := range r.notes.holdable(target) {
			got = append(got, h.Key())
		}
		if s := strings.Join(got, " "); s != want {
			t.Errorf("%+v: got %q, want %q", target, s, want)
		}
	}
}

func TestReadOnlyRefusesNotes(t *testing.T) {
	t.Parallel()
	r := onCall(t, true)
	r.press(r.o.Keys.Key(keymap.Hold), r.o.Keys.Key(keymap.Acknowledge))
	r.send(screen.Releases{{Ack: &actions.Ack{Problem: "any"}}})
	r.sees("cannot hold", "cannot acknowledge", "cannot remove")
	if len(r.dialogs.list) > 0 {
		t.Error("a form is open")
	}
}

func TestGoToFindsARowOfAnotherRoomByWhatItShows(t *testing.T) {
	t.Parallel()
	r := newRig(t, func(o *Options) {
		o.SpareRooms = func() []*screen.Room { return o.Systems.Rooms(&fakeScreen{name: "home"}, nil, func() {}) }
		o.Rooms = o.SpareRooms()
	})
	r.o.Store.Put(fleet.Reading{Source: docker.SourceOf("tokyo-1"), At: noon, Facts: &docker.Facts{Engine: "tokyo-1", Containers: []*docker.Container{
		{ID: "1", Engine: "tokyo-1", Name: "api", State: docker.Running, Image: "api", Tag: "1.0"},
		{ID: "2", Engine: "tokyo-1", Name: "web", State: docker.Running, Image: "web", Tag: "cc0cc5d"},
	}}})
	r.tick()

	r.press(":", "c", "c", "0")
	r.sees("in Containers")
	r.press("enter")
	if got := r.nav.selection(); len(got) != 1 || got[0].ID != "2" {
		t.Errorf("got the selection %v, want web", got)
	}
}
