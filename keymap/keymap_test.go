package keymap

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestTheTableHasNoConflicts(t *testing.T) {
	if _, faults := New(Table, nil); len(faults) > 0 {
		t.Fatal(errors.Join(faults...))
	}
}

// A global key must not be shadowed by accident: intentional exceptions are listed.
func TestNoScopeHidesAGlobalKey(t *testing.T) {
	global := map[string]ID{}
	for _, b := range Table {
		if b.Scope == Global {
			for _, k := range b.Keys {
				global[k] = b.ID
			}
		}
	}
	for _, b := range Table {
		if b.Scope == Global {
			continue
		}
		for _, k := range b.Keys {
			if g, ok := global[k]; ok {
				t.Errorf("%s: key %q of %s hides %s", b.Scope, k, b.ID, g)
			}
		}
	}
}

func TestOverrides(t *testing.T) {
	m, faults := New(Table, map[string][]string{"refresh": {"F5", "ctrl+r"}, "list.mark": {"ctrl+x"}})
	if faults != nil {
		t.Fatal(faults)
	}
	for key, want := range map[string]ID{"f5": Refresh, "ctrl+r": Refresh, "ctrl+x": Mark} {
		if got, _ := m.Lookup([]Scope{Containers, List, Movement}, key); got != want {
			t.Errorf("%s means %q, want %q", key, got, want)
		}
	}
	if _, ok := m.Lookup([]Scope{List}, "r"); ok {
		t.Error("the default key still works after an override")
	}
	if m.Key(Refresh) != "f5" {
		t.Errorf("label %q", m.Key(Refresh))
	}
}

// A configuration that a release accepted stays valid, and its keys do what they did.
func TestOverridesSurviveAnUpgrade(t *testing.T) {
	for _, c := range []struct {
		id, key string
		place   []Scope
		want    ID
		yielded int
	}{
		{"go.power", "f9", []Scope{Home}, "go.machines", 0},
		{"container.stop", "X", []Scope{Containers}, "container.stop", 0},      // its default, which power.off shares on Home
		{"power.off", "X", []Scope{HomeContainer}, "container.stop", 0},        // likewise
		{"power.boot", "=", []Scope{Power}, "power.boot", 0},                   // a newer default in an outer scope
		{"refresh", "=", []Scope{Power}, "refresh", 1},                         // in the same scope
		{"list.mark_range", "$", []Scope{HostSSH, List}, "list.mark_range", 1}, // in an inner scope
		{"power.on", "e", []Scope{HostSSH, Power}, "power.on", 1},              // since two pages merged
		{"container.stop", "z", []Scope{Containers}, "container.stop", 1},      // a default that has moved
		{"registries.copy", "X", []Scope{Tags}, "registries.copy", 2},
		{"list.group", "b", []Scope{Containers}, "list.group", 0}, // back to its released default
	} {
		m, faults := New(Table, map[string][]string{c.id: {c.key}})
		if faults != nil {
			t.Errorf("%s: %s: %v", c.id, c.key, faults)
		} else if got, _ := m.Lookup(c.place, c.key); got != c.want || len(m.Yielded()) != c.yielded {
			t.Errorf("%s: %s means %s; %q", c.id, c.key, got, m.Yielded())
		}
	}
	later := append(slices.Clone(Table), Binding{ID: "images.later", Scope: Images, Keys: []string{"f9"}})
	m, faults := New(later, map[string][]string{"images.prune": {"f9"}})
	if faults != nil {
		t.Fatal(faults)
	}
	if got, _ := m.Lookup([]Scope{Images}, "f9"); got != "images.prune" || m.Key("images.later") != "" {
		t.Errorf("f9 means %s", got)
	}
}

func TestBadOverridesAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		over map[string][]string
		want string
	}{
		"conflict":    {map[string][]string{"list.mark": {"/"}}, `key "/" is bound to both list.filter and list.mark in lists`},
		"hides":       {map[string][]string{"container.stop": {"/"}}, `key "/" is bound to both container.stop and list.filter in containers`},
		"hides all":   {map[string][]string{"container.stop": {"q"}}, `is bound to both container.stop and quit`},
		"hides old":   {map[string][]string{"images.prune": {"q"}}, `is bound to both images.prune and quit`},
		"both names":  {map[string][]string{"go.power": {"f8"}, "go.machines": {"f9"}}, `go.power is an older name for go.machines`},
		"unknown":     {map[string][]string{"lists.mark": {"x"}}, `did you mean "list.mark"?`},
		"no key":      {map[string][]string{"list.mark": {"spacebar"}}, `"spacebar" is not a key`},
		"no modifier": {map[string][]string{"list.mark": {"hyper+x"}}, `"hyper" is not a modifier`},
	} {
		_, faults := New(Table, c.over)
		if err := errors.Join(faults...); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}

func TestInnerScopesWin(t *testing.T) {
	m, _ := New([]Binding{
		{ID: "a", Scope: "in", Keys: []string{"x"}},
		{ID: "b", Scope: "out", Keys: []string{"x", "y"}},
		{ID: "c", Scope: Global, Keys: []string{"z"}, Hint: 1},
	}, nil)
	if id, _ := m.Lookup([]Scope{"in", "out"}, "x"); id != "a" {
		t.Errorf("x means %q", id)
	}
	if id, _ := m.Lookup([]Scope{"in", "out"}, "z"); id != "c" {
		t.Errorf("z means %q", id)
	}
	in := m.In("in", "out")
	if len(in) != 3 || len(in[1].Keys) != 1 || in[1].Keys[0] != "y" {
		t.Errorf("shadowed key still listed: %v", in)
	}
	if h := m.Hints("in"); len(h) != 1 || h[0].ID != "c" {
		t.Errorf("hints %v", h)
	}
}

func TestNormal(t *testing.T) {
	for in, want := range map[string]string{" ": "space", "PgDown": "pgdown", "shift+ctrl+A": "ctrl+shift+a", "G": "G", "ctrl++": "ctrl++", "+": "+", "東": "東"} {
		if got, err := Normal(in); err != nil || got != want {
			t.Errorf("Normal(%q) = %q, %v; want %q", in, got, err, want)
		}
	}
}

func TestKeysThatNeverArriveArePointedOut(t *testing.T) {
	m, faults := New(Table, map[string][]string{"help": {"shift+q", "ctrl+i", "f1"}})
	if faults != nil {
		t.Fatal(faults)
	}
	if got := m.Yielded(); len(got) != 2 || got[0] != "help may not work with shift+q, which most terminals send as Q" {
		t.Errorf("%q", got)
	}
}
