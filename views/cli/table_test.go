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

func TestConstantColumnsGoBeforeANameIsCut(t *testing.T) {
	for room, want := range map[int]string{44: "ENGINE app1", 80: "", 0: ""} {
		heads := []Head{{Title: "NAME", Flex: true}, {Title: "ENGINE"}, {Title: "STATE"}, {Title: "TAG"}}
		rows := [][]Cell{
			{{Text: "storefront-billing-worker-1"}, {Text: "app1"}, {Text: "running"}, {Text: "1"}},
			{{Text: "storefront-mail-worker-1"}, {Text: "app1"}, {Text: "running"}, {Text: "2"}},
		}
		heads, rows, dropped := dropConstantColumns(heads, rows, room)
		if got := strings.Join(dropped, ", "); got != want || isTooWide(heads, rows, room) {
			t.Errorf("in %d columns: dropped %q, want %q and whole names", room, got, want)
		}
	}
}
