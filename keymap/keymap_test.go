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
			if g, ok := global[k]; ok && g != b.ID && b.ID != ExtendSandbox { // that one is older than Zoom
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

func TestTheUsersKeyWins(t *testing.T) {
	containers := []Scope{Containers, List, Movement}
	for _, c := range []struct{ id, key, note string }{
		{"list.mark", "/", `list.filter has no key "/" in lists, because list.mark uses it`},
		{"container.stop", "/", `list.filter has no key "/" in containers, because container.stop uses it`},
		{"container.stop", "q", `quit has no key "q" in containers, because container.stop uses it`},
		{"list.group", "X", `container.stop has no key "X" in containers, because list.group uses it`},
		{"refresh", "/", `list.filter has no key "/" in lists, because refresh uses it`},
	} {
		m, faults := New(Table, map[string][]string{c.id: {c.key}})
		if faults != nil {
			t.Errorf("%s on %s: %v", c.id, c.key, faults)
		} else if got, _ := m.Lookup(containers, c.key); got != ID(c.id) || !slices.Contains(m.Yielded(), c.note) {
			t.Errorf("%s means %s, with the notes %q; want %s, and %q", c.key, got, m.Yielded(), c.id, c.note)
		}
	}
}

func TestADefaultStaysInOtherViews(t *testing.T) {
	m, _ := New(Table, map[string][]string{"container.stop": {"q"}})
	if got, _ := m.Lookup([]Scope{Power, List, Movement}, "q"); got != Quit {
		t.Errorf("among the machines, q means %q, want %s", got, Quit)
	}
}

// On Home, container.stop and power.off share X.
func TestRepeatingADefaultChangesNothing(t *testing.T) {
	m, _ := New(Table, map[string][]string{"power.off": {"X", "f9"}})
	if got, _ := m.Lookup([]Scope{HomeContainer, HomeActs}, "X"); got != "container.stop" || m.Yielded() != nil {
		t.Errorf("X means %s, with the notes %q; want container.stop, and none", got, m.Yielded())
	}
}

func TestBadOverridesAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		over map[string][]string
		want string
	}{
		"conflict":    {map[string][]string{"list.mark": {"f9"}, "list.filter": {"f9"}}, `key "f9" is bound to both list.filter and list.mark in lists`},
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
