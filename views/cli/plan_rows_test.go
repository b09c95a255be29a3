package cli

import (
	"slices"
	"strings"
	"testing"

	"ringside/actions"
)

func TestANarrowTerminalHidesNothingOfAPlan(t *testing.T) {
	const warning = "its own team/web:2 is deployed, but the registry may have a newer one: connection refused"
	rows := []planRow{
		{Type: "finding", Level: "warn", Target: "tokyo-1", Text: warning},
		{Type: "step", Target: "tokyo-1/web-green-1mb4gvk5mcaj5", Text: "remove the volume uploads", Final: "its files are lost"},
	}

	// A width of 0 is a pipe.
	for width, wantLines := range map[int]int{0: 3, 140: 3, 80: 6} {
		var out strings.Builder
		a := &Output{flags: &Flags{}, pane: &Pane{Width: width}}
		a.Out, a.IsTerminal = &out, func(any) bool { return false }
		if err := Emit(a, rows, planColumns); err != nil {
			t.Fatal(err)
		}

		words := strings.Join(strings.Fields(out.String()), " ")
		isWhole := strings.Contains(words, warning) && strings.Contains(words, "uploads (cannot be undone: its files are lost)")
		if !isWhole || strings.Count(out.String(), "\n") != wantLines {
			t.Errorf("width %d: want every word, on %d lines; got:\n%s", width, wantLines, &out)
		}
	}
}

func TestAMixedWaveKeepsTheOrderOfItsSteps(t *testing.T) {
	var rows []planRow
	for _, step := range strings.Fields("a/hold a/reboot a/return b/hold b/drain b/reboot b/return") {
		target, key, _ := strings.Cut(step, "/")
		rows = append(rows, planRow{Type: "step", Key: key, Target: target})
	}

	var got []string
	for _, r := range foldWaves(&actions.Plan{Waves: true, Steps: make([]actions.Step, actions.ManyTargets+1)}, rows) {
		got = append(got, r.Key)
	}
	if want := []string{"hold", "drain", "reboot", "return"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestANarrowTerminalNamesATargetOnce(t *testing.T) {
	columns := FoldTargets(&Output{pane: &Pane{Width: 80}}, planColumns)
	for text, want := range map[string]string{"stop web1": "stop web1", "needs web10": "web1: needs web10"} {
		if got := columns[1].Cell(planRow{Target: "web1", Text: text}).Text; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for _, width := range []int{0, 140} {
		if got := FoldTargets(&Output{pane: &Pane{Width: width}}, planColumns); got[1].Title != "TARGET" {
			t.Errorf("at width %d, the targets have no column", width)
		}
	}
}

func TestNameInAnAsideIsNotTheSubject(t *testing.T) {
	columns := FoldTargets(&Output{pane: &Pane{Width: 80}}, []Column[string]{
		{Cell: TextCell(func(string) string { return "e/web" })},
		{Wrap: true, Cell: TextCell(func(text string) string { return text })},
	})
	const text = "not updated (2 s earlier: update e/web to web:2)"
	if got, want := columns[0].Cell(text).Text, "e/web: "+text; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
