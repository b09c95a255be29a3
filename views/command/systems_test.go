package command

import (
	"strings"
	"testing"
)

func TestIncompleteEntriesAreRefused(t *testing.T) {
	t.Parallel()
	a := newApp(Options{})
	for want, spoil := range map[string]func(*system){
		"has no Problems":          func(s *system) { s.Problems = nil },
		"both commands and a":      func(s *system) { s.status = nil },
		"commands and a status":    func(s *system) { s.commands = nil },
		"no system has a chooser":  func(s *system) { s.choosers = nil },
		"takes a moon, but no sys": func(s *system) { s.Actions[0].Takes = "moon" },
	} {
		entries := a.entries()
		spoil(&entries[0])
		if err := checkEntries(entries); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
