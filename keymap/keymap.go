// Package keymap holds the table of key bindings: each binding's name, scope and
// description. Help, hints, the palette and the docs are generated from it. It does not
// depend on any screen: a binding's ID is only a name.
package keymap

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// ID identifies a binding, such as "list.down" or "container.stop".
type ID string

// Scope is a part of the UI in which a binding is active. A key is looked up in the scopes
// of the focused view, innermost first, and then in Global.
type Scope string

// Binding is one row of the table.
type Binding struct {
	ID    ID
	Scope Scope
	Keys  []string // Bubble Tea key names, such as "ctrl+p", "pgdown" or "?"
	Short string   // for the hint line, such as "filter"
	Help  string   // for the help dialog: starts with a verb, at most 40 columns
	Hint  int      // position in the hint line, from 1; 0 means help only
}

// Map is a validated table: no key is bound twice within a scope.
type Map struct {
	bindings []Binding
	index    map[Scope]map[string]ID
	yielded  []string
}

// Conflict is the error for a key that is bound twice in the same scope.
type Conflict struct {
	Key    string
	Scope  Scope
	First  ID
	Second ID
}

func (c Conflict) Error() string {
	return fmt.Sprintf("key %q is bound to both %s and %s in %s; change one of them under keys:", c.Key, c.First, c.Second, c.Scope)
}

// New applies the user's overrides (binding ID to keys) to table and validates the result.
// An empty list removes a binding's keys. New returns all errors, not just the first.
func New(table []Binding, overrides map[string][]string) (*Map, []error) {
	chosen, faults := readOverrides(table, overrides)
	m := &Map{bindings: slices.Clone(table), index: map[Scope]map[string]ID{}}
	for i, b := range table {
		if keys, ok := chosen[b.ID]; ok {
			m.bindings[i].Keys = keys
			for _, k := range keys {
				if as := arrivesAs(k); as != k {
					m.note(unsent(b.ID, k, as))
				}
			}
		}
	}
	m.preferUsersKeys(table)
	for _, b := range m.bindings {
		if m.index[b.Scope] == nil {
			m.index[b.Scope] = map[string]ID{}
		}
		for _, k := range b.Keys {
			if first, taken := m.index[b.Scope][k]; taken && first != b.ID {
				faults = append(faults, Conflict{k, b.Scope, first, b.ID})
				continue
			}
			m.index[b.Scope][k] = b.ID
		}
	}
	if len(faults) > 0 {
		return nil, faults
	}
	return m, nil
}

// readOverrides validates the overrides, and returns them by ID.
func readOverrides(table []Binding, overrides map[string][]string) (chosen map[ID][]string, faults []error) {
	chosen = map[ID][]string{}
	for _, name := range slices.Sorted(maps.Keys(overrides)) {
		id := ID(name)
		if !slices.ContainsFunc(table, func(b Binding) bool { return b.ID == id }) {
			faults = append(faults, fmt.Errorf("keys: unknown binding %q%s", name, nearest(name, table)))
			continue
		}
		chosen[id] = nil
		for _, k := range overrides[name] {
			n, err := Normal(k)
			if err != nil {
				faults = append(faults, fmt.Errorf("keys: %s: %w", name, err))
				continue
			}
			chosen[id] = append(chosen[id], n)
		}
	}
	return chosen, faults
}

// preferUsersKeys lets each key that the user has added to a binding win in every view that has the binding.
func (m *Map) preferUsersKeys(table []Binding) {
	for i, b := range m.bindings {
		for _, key := range b.Keys {
			if slices.Contains(table[i].Keys, key) {
				continue // the table shadows a few keys on purpose, such as tab
			}
			for _, place := range ScopeSets {
				if view := append(slices.Clip(place), Global); slices.Contains(view, b.Scope) {
					m.claim(table, view, b, key)
				}
			}
		}
	}
}

// claim takes a key from the defaults that would hide winner in a view, whose scopes are innermost first.
// The bindings of outer scopes keep it for their other views.
func (m *Map) claim(table []Binding, view []Scope, winner Binding, key string) {
	for i, other := range m.bindings {
		depth := slices.Index(view, other.Scope)
		if depth < 0 || other.ID == winner.ID || !slices.Contains(other.Keys, key) {
			continue
		}

		switch {
		case depth > slices.Index(view, winner.Scope):
			m.note(lost(other.ID, key, winner.Scope, winner.ID))
		case slices.Contains(table[i].Keys, key):
			m.bindings[i].Keys = slices.DeleteFunc(slices.Clone(other.Keys), func(k string) bool { return k == key })
			m.note(lost(other.ID, key, other.Scope, winner.ID))
		}
	}
}

func (m *Map) note(text string) {
	if !slices.Contains(m.yielded, text) {
		m.yielded = append(m.yielded, text)
	}
}

func lost(id ID, key string, scope Scope, to ID) string {
	return fmt.Sprintf("%s has no key %q in %s, because %s uses it", id, key, scope, to)
}

// arrivesAs returns the key that most terminals send when the given one is pressed.
func arrivesAs(key string) string {
	if letter, ok := strings.CutPrefix(key, "shift+"); ok && len(letter) == 1 && letter != strings.ToUpper(letter) {
		return strings.ToUpper(letter)
	}
	return cmp.Or(map[string]string{"ctrl+i": "tab", "ctrl+m": "enter", "ctrl+[": "esc"}[key], key)
}

func unsent(id ID, key, as string) string {
	return fmt.Sprintf("%s may not work with %s, which most terminals send as %s", id, key, as)
}

// Yielded describes the default keys that gave way to the user's, and the user's that may never arrive.
func (m *Map) Yielded() []string { return m.yielded }

// Lookup returns the binding for key in scopes, innermost first. Global is always searched
// last.
func (m *Map) Lookup(scopes []Scope, key string) (ID, bool) {
	for _, s := range append(slices.Clip(scopes), Global) {
		if id, ok := m.index[s][key]; ok {
			return id, true
		}
	}
	return "", false
}

// In returns the bindings in the given scopes, in table order, with Global last. It omits
// bindings whose keys are all shadowed by an inner scope.
func (m *Map) In(scopes ...Scope) []Binding {
	var out []Binding
	taken := map[string]bool{}
	for _, s := range append(slices.Clip(scopes), Global) {
		var mine []string
		for _, b := range m.bindings {
			if b.Scope != s || len(b.Keys) == 0 {
				continue
			}
			b.Keys = slices.DeleteFunc(slices.Clone(b.Keys), func(k string) bool { return taken[k] })
			if len(b.Keys) > 0 {
				out = append(out, b)
				mine = append(mine, b.Keys...)
			}
		}
		for _, k := range mine {
			taken[k] = true
		}
	}
	return out
}

// Hints returns the bindings for a view's hint line, sorted by Hint.
func (m *Map) Hints(scopes ...Scope) []Binding {
	out := slices.DeleteFunc(m.In(scopes...), func(b Binding) bool { return b.Hint == 0 })
	slices.SortStableFunc(out, func(a, b Binding) int { return a.Hint - b.Hint })
	return out
}

// Key returns the label of a binding's first key, or "" if it is unbound.
func (m *Map) Key(id ID) string {
	for _, b := range m.bindings {
		if b.ID == id && len(b.Keys) > 0 {
			return Label(b.Keys[0])
		}
	}
	return ""
}

// All returns the whole table, for the docs.
func (m *Map) All() []Binding { return m.bindings }

var labels = map[string]string{"up": "↑", "down": "↓", "left": "←", "right": "→", "pgup": "PgUp", "pgdown": "PgDn"}

// Label returns the display name of a key.
func Label(key string) string {
	if l, ok := labels[key]; ok {
		return l
	}
	return key
}

var named = map[string]bool{"up": true, "down": true, "left": true, "right": true, "pgup": true, "pgdown": true, "home": true,
	"end": true, "enter": true, "esc": true, "tab": true, "space": true, "backspace": true, "delete": true, "insert": true,
	"f1": true, "f2": true, "f3": true, "f4": true, "f5": true, "f6": true, "f7": true, "f8": true, "f9": true, "f10": true, "f11": true, "f12": true}

// Normal validates a key name and returns it in the form that Bubble Tea uses.
func Normal(key string) (string, error) {
	if key == " " {
		return "space", nil
	}
	parts := strings.Split(key, "+")
	base := parts[len(parts)-1]
	if base == "" && strings.HasSuffix(key, "+") { // the plus key itself
		base, parts = "+", append(parts[:len(parts)-2:len(parts)-2], "+")
	}
	if len(parts) == 1 {
		if len([]rune(base)) == 1 || named[strings.ToLower(base)] {
			if named[strings.ToLower(base)] {
				base = strings.ToLower(base)
			}
			return base, nil
		}
		return "", fmt.Errorf("%q is not a key; use a character, a name such as pgdown or f5, or ctrl+x, alt+x, shift+tab", key)
	}
	base = strings.ToLower(base)
	if !named[base] && len([]rune(base)) != 1 {
		return "", fmt.Errorf("%q is not a key", key)
	}
	mods := map[string]bool{}
	for _, m := range parts[:len(parts)-1] {
		m = strings.ToLower(m)
		if m != "ctrl" && m != "alt" && m != "shift" {
			return "", fmt.Errorf("%q: %q is not a modifier; use ctrl, alt or shift", key, m)
		}
		mods[m] = true
	}
	out := ""
	for _, m := range []string{"ctrl", "alt", "shift"} {
		if mods[m] {
			out += m + "+"
		}
	}
	return out + base, nil
}

func nearest(id string, table []Binding) string {
	tail := id[strings.LastIndexByte(id, '.')+1:]
	for _, b := range table {
		if strings.HasSuffix(string(b.ID), "."+tail) {
			return fmt.Sprintf(" (did you mean %q?)", b.ID)
		}
	}
	return "; see `ringside help keys`"
}
