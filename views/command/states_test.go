package command

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/charmbracelet/x/ansi"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/keymap"
	"ringside/views/home"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// A fault that only makes a reading wait is left out: it ends like the one that kills the same system.
var waitingFault = regexp.MustCompile(`^(hang|slow|silence|flood|limit)/`)

func TestNoScreenShowsACriticalSubjectAsWell(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	w := startDemoWorld(t)

	faults := slices.DeleteFunc(slices.Clone(w.lab.Faults()), func(f lab.Fault) bool { return waitingFault.MatchString(f.ID) })
	checked := map[string]bool{}                  // by kind
	for _, isFatal := range []bool{false, true} { // a dead engine would hide the faults of its containers
		for _, fault := range faults {
			if strings.HasPrefix(fault.ID, "kill/") != isFatal {
				continue
			}
			if err := fault.Toggle(); err != nil {
				t.Fatalf("%s: %v", fault.ID, err)
			}
		}

		snap, err := snapshot(t.Context(), w.App, w.Fleet)
		if err != nil {
			t.Fatal(err)
		}
		lines := drawEveryPage(t, w.Systems(), *snap)
		for _, subject := range listSubjects(w.Systems(), snap) {
			if snap.States().SignOf(subject) == summary.Bad {
				checked[subject.Kind] = true
				expectNotWell(t, subject, slices.Concat(lines["home"], lines[w.Systems().Locate(subject).Screen]))
			}
		}
	}

	for _, kind := range []string{fleet.KindContainer, fleet.KindEngine, fleet.KindHost, fleet.KindService} {
		if !checked[kind] {
			t.Errorf("no %s had a critical problem", kind)
		}
	}
}

// drawEveryPage returns the lines of each screen, by its name. The screens are tall enough for all rows.
func drawEveryPage(t *testing.T, systems screen.Systems, snap screen.Snapshot) map[string][]string {
	pages := map[string]screen.Screen{"home": home.New(systems)}
	for _, y := range systems {
		if y.Extend != nil {
			pages[y.Joins] = y.Extend(pages[y.Joins], func() {})
		} else {
			pages[y.Name] = y.Screen(func() {})
		}
	}

	keys, _ := keymap.New(keymap.Table, nil)
	lines := map[string][]string{}
	for name, page := range pages {
		t.Cleanup(page.Close)
		page.Resize(140, 600)
		page.Restyle(screen.Look{Keys: keys, Theme: kit.NewTheme(true, false)})
		page.Refresh(snap)
		lines[name] = strings.FieldsFunc(ansi.Strip(page.View()), func(r rune) bool { return r == '\n' || r == '│' })
	}
	return lines
}

// expectNotWell looks at the rows that name a subject in their first columns.
func expectNotWell(t *testing.T, subject fleet.Target, lines []string) {
	t.Helper()
	const firstColumns = 3

	for _, line := range lines {
		words := strings.Fields(line)
		isItsRow := slices.Contains(words[:min(len(words), firstColumns)], subject.Name) && strings.Contains(line, subject.Scope)
		soundsWell := slices.ContainsFunc(words, func(word string) bool { return word == "●" || word == "healthy" || word == "ok" })
		if isItsRow && soundsWell && !strings.Contains(line, "✗") {
			t.Errorf("the %s %s has a critical problem, but is shown as: %s", subject.Kind, subject, strings.Join(words, " "))
		}
	}
}
