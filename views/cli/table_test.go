package cli

import (
	"strings"
	"testing"
)

func TestASqueezedSentenceGoesBelowItsRow(t *testing.T) {
	heads := []Head{{Title: "TARGET"}, {Title: "ERROR", Flex: true, wrap: true}}
	rows := [][]Cell{{{Text: strings.Repeat("n", 60)}, {Text: strings.Repeat("word ", 40)}}}
	for room, want := range map[int]int{80: 1, 140: -1, 0: -1} {
		if got := findSqueezedColumn(heads, Fit(heads, rows, room), rows); got != want {
			t.Errorf("in %d columns, column %d goes below, want %d", room, got, want)
		}
	}
}
