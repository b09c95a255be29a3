//go:build linux

package terminal

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// colour matches a style sequence that sets a colour.
var colour = regexp.MustCompile(`\x1b\[([0-9]+;)*([34][0-8]|9[0-7]|10[0-7])[;m]`)

// TestReducedModes checks every byte sent to the terminal.
func TestReducedModes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name          string
		env, args     []string
		ascii, colour bool
	}{
		{"as it is", nil, nil, false, true},
		{"NO_COLOR", []string{"NO_COLOR=1"}, nil, false, false},
		{"--no-color", nil, []string{"--no-color"}, false, false},
		{"--ascii", nil, []string{"--ascii"}, true, true},
		{"both", []string{"NO_COLOR=1"}, []string{"--ascii"}, true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			_, file := served(t, two())
			s := open(t, file, append(state(t), c.env...), c.args...)
			s.See("Attention")
			s.Press("3")
			s.See("web-1", "sorted by")
			s.Press("a")
			s.See("Restart container")
			s.Press("esc")
			s.Unsee("Restart container")
			s.Press("?")
			s.See("PgUp")
			s.Press("esc")
			s.Unsee("PgUp")
			s.Press(":")
			s.See("choose")
			s.Press("esc")
			s.Unsee("choose")
			s.Press("enter")
			s.See("[Overview]")
			s.Press("ctrl+c")
			if code := s.Exit(60 * time.Second); code != 0 {
				t.Errorf("exit code %d", code)
			}
			raw := s.Raw()
			if wide := strings.IndexFunc(raw, func(r rune) bool { return r > 127 }); (wide < 0) != c.ascii {
				t.Errorf("characters beyond ASCII: %q", raw[max(0, wide):min(len(raw), wide+40)])
			}
			if found := colour.FindString(raw); (found != "") != c.colour {
				t.Errorf("colours: %q", found)
			}
		})
	}
}

// TestCopyGoesThroughTheTerminal checks that the name is copied to the clipboard with OSC
// 52.
func TestCopyGoesThroughTheTerminal(t *testing.T) {
	t.Parallel()
	_, file := served(t, two())
	s := open(t, file, state(t))
	s.See("Attention")
	s.Press("3")
	s.See("api-1", "sorted by")
	s.Press("c")
	s.See("digest")
	s.Press("enter")
	s.See("OSC 52")
	// The toast may be drawn before the text is sent.
	for end := time.Now().Add(time.Minute); !slices.Contains(s.Strings(), "]52;c;YXBpLTE="); time.Sleep(10 * time.Millisecond) { // api-1
		if time.Now().After(end) {
			t.Fatalf("the terminal was sent %q", s.Strings())
		}
	}
}
