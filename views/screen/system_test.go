package screen

import (
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/views/screen/summary"
)

// A system is rejected if it omits a required field or claims something that belongs to
// another system.
func TestSystemsAreComplete(t *testing.T) {
	whole := System{Name: "power", Room: "machines", Kinds: []string{fleet.KindHost, fleet.KindRack}, Details: []string{fleet.KindHost},
		Screen:   func(func()) Screen { return nil },
		Home:     HomePane{Read: func(Snapshot) summary.Content { return summary.Content{} }},
		Problems: func(*Snapshot) []problem.Problem { return nil },
		Read:     func(*Snapshot, func(string)) {}}
	if err := (Systems{whole}).Check(); err != nil {
		t.Error(err)
	}
	for lack, forget := range map[string]func(*System){
		"Name": func(s *System) { s.Name = "" }, "Room": func(s *System) { s.Room = "kitchen" }, "Kinds": func(s *System) { s.Kinds = nil }, "Items or Screen": func(s *System) { s.Screen = nil },
		"Home": func(s *System) { s.Home.Read = nil }, "Problems": func(s *System) { s.Problems = nil }, "Read": func(s *System) { s.Read = nil },
		"Sources":           func(s *System) { s.Items, s.About = func(*Snapshot) []Item { return nil }, "x" },
		"Verb in action a":  func(s *System) { s.Actions = []actions.Action{{ID: "a"}} },
		"Build in action a": func(s *System) { s.Actions = []actions.Action{{ID: "a", Verb: "a", Title: "A"}} },
	} {
		s := whole
		forget(&s)
		if err := (Systems{s}).Check(); err == nil || !strings.Contains(err.Error(), "has no "+lack) {
			t.Errorf("without %s: %v", lack, err)
		}
	}
	if err := (Systems{whole, whole}).Check(); err == nil || !strings.Contains(err.Error(), "no Name of its own") {
		t.Errorf("two systems with one name: %v", err)
	}
	other := whole
	other.Name = "hosts"
	if err := (Systems{whole, other}).Check(); err == nil || !strings.Contains(err.Error(), "both power and hosts claim") {
		t.Errorf("two systems with one kind: %v", err)
	}
	for kind, want := range map[string]Go{
		fleet.KindHost: {Screen: "power", Subject: "host//a", Open: "detail"}, fleet.KindRack: {Screen: "power", Subject: "rack//a"}, "moon": {},
	} {
		if got := (Systems{whole}).Locate(fleet.Target{Kind: kind, Name: "a"}); got != want {
			t.Errorf("%s leads to %+v", kind, got)
		}
	}
}
