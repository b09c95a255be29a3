package evidence

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestTheLastMegabyteIsKeptInWholeLines(t *testing.T) {
	var tail Tail
	for i := range 300_000 {
		fmt.Fprintln(&tail, "line", i)
	}

	var kept []string
	Keep(WithKeeper(t.Context(), func(o Output) { kept = o.Lines }), Output{Lines: tail.Lines()})
	text := strings.Join(kept, "\n")
	if len(text) > MaxSize || len(text) < MaxSize-20 || !strings.HasPrefix(text, "line ") || !strings.HasSuffix(text, "line 299999") {
		t.Errorf("kept %d bytes, from %q to %q", len(text), kept[0], kept[len(kept)-1])
	}
}

func TestABuildEndsAtItsFailedStep(t *testing.T) {
	lines := []string{"#7 0.2 cart.ts: not a number", "#7 ERROR: exit code: 2", "------", "Dockerfile:3", "ERROR: failed to solve"}
	if got := (Output{Lines: lines, IsBuild: true}).Last(); !slices.Equal(got, lines[:2]) {
		t.Errorf("got %q, want %q", got, lines[:2])
	}
}
