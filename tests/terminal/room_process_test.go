//go:build linux

package terminal

import (
	"strings"
	"testing"
	"time"

	"ringside/views/console/ptytest"
)

func TestTheDemosMainPagesUseTheirRoom(t *testing.T) {
	t.Parallel()
	const width, height = 140, 40
	s := ptytest.Open(t, ptytest.Options{Env: state(t)}, binary(t), "demo")
	moment(s, "Try this", "all OK")
	s.Press("esc")
	s.Unsee("Try this")
	s.Resize(width, height)

	for key, texts := range map[string][]string{
		"1": {"[1 Home]", "Activity", "Requests per second"},
		"2": {"[2 Machines]", "Sensors  read", "Inlet Temp"},
		"3": {"[3 Containers]", " up "},
		"4": {"[4 Swift]", "a node, above its disks", "Capacity"},
		"5": {"[5 Registries]", "REPOSITORY", "Last copies"},
		"6": {"[6 Services]", "Requests per second", "Releases"},
		"7": {"[7 Runs]", "Steps"},
	} {
		s.Press(key)
		moment(s, texts...)
		s.Until(texts[0]+" with at most a quarter of its rows empty", time.Minute, func(screen string) bool {
			return strings.Contains(screen, texts[0]) && height-countFilledRows(screen) <= height/4
		})
	}
}

// countFilledRows does not count a row that has only the sides of frames.
func countFilledRows(screen string) (n int) {
	for row := range strings.SplitSeq(screen, "\n") {
		if strings.Trim(row, " │") != "" {
			n++
		}
	}
	return n
}
