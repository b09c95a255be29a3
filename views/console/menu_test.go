package console

import (
	"slices"
	"testing"

	"ringside/actions"
	"ringside/actions/power"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/screen"
)

// placed is a screen with the given keys.
type placed struct {
	*fakeScreen
	scopes []keymap.Scope
}

func (p *placed) Scopes() []keymap.Scope { return p.scopes }

// One menu stands in for all menus: it has an action for every binding, and some actions
// with no binding. It is opened on every screen.
func TestMenuKeysNeverContradictDirectKeys(t *testing.T) {
	t.Parallel()
	here := &placed{fakeScreen: &fakeScreen{name: "home"}}
	r := newRig(t, func(o *Options) {
		o.Rooms, o.Registry = []*screen.Room{screen.NewRoom("home", here)}, actions.NewRegistry()
		ids := []keymap.ID{"x.remove", "x.open", "x.copy"}
		for _, b := range keymap.Table {
			ids = append(ids, b.ID)
		}
		for _, id := range ids {
			if _, known := o.Registry.Get(string(id)); !known {
				o.Registry.Add(actions.Action{ID: string(id), Verb: string(id), Takes: fleet.KindHost})
			}
		}
	})
	for _, here.scopes = range keymap.ScopeSets {
		for _, it := range r.menus.items([]fleet.Target{{Kind: fleet.KindHost, Name: "sw001"}}) {
			own := r.o.Keys.Key(keymap.ID(it.ID))
			direct, _ := r.o.Keys.Lookup(r.nav.room().Scopes(), own)
			switch {
			case it.Key != "" && (it.Key != own || direct != "" && string(direct) != it.ID):
				t.Errorf("%s: the menu has %q for %s", here.scopes[0], it.Key, it.ID)
			case it.Key == "" && string(direct) == it.ID:
				t.Errorf("%s: the menu lacks %q for %s", here.scopes[0], own, it.ID)
			}
		}
	}
}

func TestMenuKeyFollowsAToggle(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.home.selection = []fleet.Target{container("paused", "")}
	r.press("a", "Z")
	if kind := r.topPlan().plan.Kind; kind != "container.unpause" {
		t.Errorf("Z planned %s", kind)
	}
}

func TestAHostsMenuIsGroupedAndHasNoEntryTwice(t *testing.T) {
	t.Parallel()
	r := newRig(t, func(o *Options) { o.Registry.Add(power.Actions(nil)...) })
	host := []fleet.Target{{Kind: fleet.KindHost, Name: "sw001"}}
	seen := map[string]bool{}
	for _, a := range r.plans.builtIn(fleet.KindHost) {
		title := menuTitle(a, len(host))
		if seen[title] || !slices.Contains(groupOrder, a.Menu.Group) {
			t.Errorf("%s: %q is there twice, or has no group", a.ID, title)
		}
		seen[title] = true
	}
}

func TestEveryHoldableKindTakesTheKey(t *testing.T) {
	t.Parallel()
	for _, kind := range screen.HoldableKinds {
		r := newRig(t)
		r.home.selection = []fleet.Target{{Kind: kind, Name: "web", Site: "tokyo"}}
		r.press("=", "x", "enter")
		r.sees("web on hold")
	}
}

func TestTheMenuRemovesAHold(t *testing.T) {
	t.Parallel()
	r := onCall(t, false)
	r.press("=", "x", "enter")
	r.tick()

	for _, c := range []struct {
		answer string
		left   int
	}{{"n", 1}, {"y", 0}} {
		r.press("a")
		r.sees("Remove 1 hold")
		r.press("end", "enter")
		r.sees("hold on sw002 by mika: x")
		r.press(c.answer)
		r.tick()
		if got := len(r.overview.snap.Holds); got != c.left {
			t.Fatalf("after %s: got %d holds, want %d", c.answer, got, c.left)
		}
	}
}
