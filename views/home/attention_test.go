package home

import (
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/causes"
	"ringside/actions/monitoring/notices"
	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/monitoring/rules/powerrules"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/kit/kittest"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// outage returns a fleet in which sw054 has lost power, taking its engine down.
func outage() screen.Snapshot {
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "sw054", BMC: &fleet.BMC{Address: "192.0.2.1"}}}, Engines: []fleet.Engine{{Name: "tokyo-1", Host: "sw054"}}}
	store := watch.NewStore()
	store.Put(fleet.Reading{Source: "bmc/sw054", At: noon, Facts: &bmcstate.Facts{Power: bmcstate.Off, Was: bmcstate.On, Changed: noon.Add(-2 * time.Minute)}})
	s := screen.Snapshot{Fleet: f, State: store.State(), Now: noon}
	s.Problems = append(powerrules.Problems(f, s.State, nil, nil, noon),
		problem.Problem{ID: "docker/unreachable/tokyo-1", Severity: problem.Critical, Subject: fleet.Target{Kind: fleet.KindEngine, Name: "tokyo-1"}, Text: "does not answer"},
		problem.Problem{ID: "other", Severity: problem.Warning, Subject: fleet.Target{Kind: fleet.KindSync, Name: "tyo-sha"}, Text: "is behind"})
	causes.Explain(f, s.Problems)
	s.Problems = causes.GroupUnderPowerLoss(f, s.Problems, nil, []deployed.Service{{Service: fleet.Service{Name: "web", Engines: []string{"tokyo-1", "tokyo-2"}}}})
	return s
}

func TestEffectsAreFoldedUnderTheirCause(t *testing.T) {
	t.Parallel()
	keys, _ := keymap.New(keymap.Table, nil)
	s := home(outage(), 80, 21, screen.Look{Theme: kit.NewTheme(true, false), Keys: keys})
	s.plain = append(s.plain, screen.System{Actions: []actions.Action{{Takes: fleet.KindHost}}}) // must not hide the power keys
	lines := strings.Split(kittest.Plain(s.View()), "\n")
	for i, want := range []string{"2 problems", "U power on", "└ web has lost 1 of its 2 engines · tokyo-1 does not answer", "it was on, and no Ringside run changed it"} {
		if !strings.Contains(lines[i], want) {
			t.Errorf("line %d lacks %q: %s", i, want, lines[i])
		}
	}
	if id, _ := keys.Lookup(s.Scopes(), "U"); id != keymap.ActOn {
		t.Errorf("U means %q on the cause", id)
	}
	for _, step := range []struct {
		key  keymap.ID
		want string
	}{{keymap.Down, "tyo-sha"}, {keymap.Up, "sw054"}} {
		if s.Do(step.key); s.Selection()[0].Name != step.want || s.focused().folded(s.focused().table.Cursor()) {
			t.Errorf("%s selects %v, want %s", step.key, s.Selection(), step.want)
		}
	}
}

func TestALongLastErrorIsShownOnceAndWhole(t *testing.T) {
	t.Parallel()
	snap := outage()
	snap.Problems = []problem.Problem{{
		ID:        "loop",
		Severity:  problem.Critical,
		Subject:   fleet.Target{Kind: fleet.KindContainer, Scope: "tokyo-1", Name: "sender"},
		Text:      "crash loop",
		Why:       "it exits after every start",
		LastError: "panic: sender: cannot reach queue: dial tcp 192.0.2.4:5672: connect: connection refused",
	}}

	for _, width := range []int{80, 200} {
		view := kittest.Plain(home(snap, width, 21, screen.Look{Theme: kit.NewTheme(true, false)}).View())
		for _, part := range []string{"last error: panic: sender", "192.0.2.4:5672:", "connection refused", "it exits"} {
			if got := strings.Count(view, part); got != 1 {
				t.Errorf("%d columns show %q %d times, want once:\n%s", width, part, got, view)
			}
		}
	}
}

func TestGraphsFillALargeScreen(t *testing.T) {
	t.Parallel()
	s := home(outage(), 200, 57, screen.Look{Theme: kit.NewTheme(true, false)})
	kittest.Check(t, s.View(), 200, 57)

	draw := func(_ *kit.Theme, _, h int) []string { return slices.Repeat([]string{"bars"}, h) }
	s.contents[0].Graphs = []summary.Graph{{Title: "shop", Draw: draw}}
	s.arrange()
	kittest.Check(t, s.View(), 200, 57)
	if got := strings.Count(s.View(), "bars"); got < 40 {
		t.Errorf("got a graph of %d lines, want all that are spare:\n%s", got, kittest.Plain(s.View()))
	}
}

func TestPointFocusesAPane(t *testing.T) {
	t.Parallel()
	s := home(powered(picture(true)), 80, 21, screen.Look{Theme: kit.NewTheme(true, false)})
	if column, _ := s.Point(60, s.shelves[0].height+2); column != 55 || s.focused().screen != "containers" {
		t.Errorf("the pointer is in %q, column %d", s.focused().screen, column)
	}
}

func TestRebootDueOffersWaves(t *testing.T) {
	t.Parallel()
	snap := screen.Snapshot{Fleet: &fleet.Fleet{}, State: watch.NewStore().State(), Now: noon}
	var reports []*hostrules.Report
	for _, name := range []string{"db", "sw1", "sw2"} {
		snap.Fleet.Hosts = append(snap.Fleet.Hosts, fleet.Host{Name: name})
		reports = append(reports, &hostrules.Report{Host: fleet.Host{Name: name},
			Findings: []survey.Finding{{Kind: survey.KindKernel, Key: "asked", Level: survey.Warning, Text: "reboot due"}}})
	}
	snap.Problems = hostrules.Problems(reports, nil)
	keys, _ := keymap.New(keymap.Table, nil)
	s := home(snap, 80, 21, screen.Look{Theme: kit.NewTheme(true, false), Keys: keys})
	if text := kittest.Plain(s.View()); !strings.Contains(text, "W reboot in waves") {
		t.Fatal(text)
	}
	id, _ := keys.Lookup(s.Scopes(), "W")
	if act, _ := s.Do(id)().(screen.Act); act.Action != "hosts.maintain" || len(act.Targets) != 3 {
		t.Errorf("W sends %+v", act)
	}
}

// A hold lowers a critical fault to a warning, in every pane.
func TestAProblemHasOneSign(t *testing.T) {
	t.Parallel()
	for held, want := range map[string]string{"": "✗ sw054", "new fan": "! sw054"} {
		f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "sw054", BMC: &fleet.BMC{Address: "192.0.2.1"}}}}
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "bmc/sw054", At: noon, Facts: &bmcstate.Facts{Power: bmcstate.On, Health: bmcstate.Critical}})
		s := screen.Snapshot{Fleet: f, State: store.State(), Now: noon}
		s.Problems = powerrules.Problems(f, s.State, nil, map[string]string{"sw054": held}, noon)
		if view := kittest.Plain(home(s, 140, 37, screen.Look{Theme: kit.NewTheme(true, false)}).View()); strings.Count(view, want) != 2 {
			t.Errorf("want %q in Attention and Machines:\n%s", want, view)
		}
	}
}

func TestAClickBelowTheExplanationFindsItsRow(t *testing.T) {
	t.Parallel()
	s := home(outage(), 80, 21, screen.Look{Theme: kit.NewTheme(true, false)})
	findRow := func() int {
		return slices.IndexFunc(strings.Split(s.View(), "\n"), func(line string) bool { return strings.Contains(line, "tyo-sha") })
	}

	clicked := findRow()
	_, rise := s.Point(10, clicked)
	s.Do(keymap.Down)
	if rise == 0 || findRow() != clicked-rise {
		t.Errorf("got a rise of %d from line %d, but the row is now on line %d", rise, clicked, findRow())
	}
}

func TestAStopIsAQuietLineWithItsKey(t *testing.T) {
	t.Parallel()
	keys, _ := keymap.New(keymap.Table, nil)
	nginx := fleet.Target{Kind: fleet.KindUnit, Scope: "sw054", Name: "nginx"}
	snap := outage()
	snap.Problems = nil
	snap.Notices = notices.DescribeStops([]notices.Stop{{Target: nginx, State: "stopped", Advice: advice.Action("units.start", nginx)}}, nil)

	s := home(snap, 80, 21, screen.Look{Theme: kit.NewTheme(true, false), Keys: keys})
	for _, want := range []string{"1 stopped", "sw054/nginx", "J start", "to get an alert"} {
		if got := kittest.Plain(s.View()); !strings.Contains(got, want) {
			t.Errorf("want %q in\n%s", want, got)
		}
	}

	id, _ := keys.Lookup(s.Scopes(), "J")
	if act, _ := s.Do(id)().(screen.Act); act.Action != "units.start" || !slices.Equal(act.Targets, []fleet.Target{nginx}) {
		t.Errorf("J: got %+v, want to start nginx", act)
	}
}
