package cli

import (
	"testing"

	"ringside/views/cli"
)

func TestSilentEngineHasNoCounts(t *testing.T) {
	cell := countCell(func(r cli.EngineRow) int { return r.Running })
	for reachable, want := range map[bool]string{true: "0", false: "?"} {
		if got := cell(cli.EngineRow{Reachable: reachable}).Text; got != want {
			t.Errorf("reachable %t: got %q, want %q", reachable, got, want)
		}
	}
}
