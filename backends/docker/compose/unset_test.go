package compose

import (
	"fmt"
	"strings"
	"testing"
)

func TestUnsetVariablesAreOneNote(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		unset []string
		live  Variables
		want  string
	}{
		"a first release":   {[]string{"A", "B"}, Variables{}, "unset 2 the variables A, B are not set, so they are empty"},
		"as in the live":    {[]string{"A", "B"}, Variables{Set: []string{}, Unset: []string{"A", "B"}}, "still-unset 0 the variables A, B are not set, as in"},
		"new in the file":   {[]string{"A", "B"}, Variables{Set: []string{}, Unset: []string{"A"}}, "unset 0 the variables A, B are"},
		"lost":              {[]string{"A", "B"}, Variables{Set: []string{"B"}, Unset: []string{"A"}}, "unset 2 loses B, which the live release has: the variables A, B are"},
		"after 0.8":         {[]string{"A"}, Variables{Unset: []string{"A"}}, "still-unset 0 the variable A is"},
		"unknown to 0.8":    {[]string{"A", "B"}, Variables{Unset: []string{"A"}}, "unset 2"},
		"a new password":    {[]string{"A", "hunter2"}, Variables{Set: []string{}, Unset: []string{"A"}}, "unset 2 the variables A, and one in lowercase are"},
		"the same password": {[]string{"hunter2"}, Variables{Set: []string{}, Unnamed: 1}, "still-unset 0 a lowercase variable is"},
	} {
		var all Variables
		for _, one := range c.unset {
			all.Add(new(reader).listVariables([]string{one}))
		}
		notes := all.NoteUnset(c.live)
		if len(notes) != 1 {
			t.Fatalf("%s: got %v, want one note", name, notes)
		}
		if got := fmt.Sprintf("%s %d %s", notes[0].Key, notes[0].Risk, notes[0].Text); !strings.HasPrefix(got, c.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %q, want it to begin with %q", name, got, c.want)
		}
	}
}
