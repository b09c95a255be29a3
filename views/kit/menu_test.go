package kit

import (
	"testing"

	tea "charm.land/bubbletea/v2"
)

func TestTypedTextPicksTheItemThatItMeans(t *testing.T) {
	releases := []Item{
		{ID: "20260109-182433", Title: "8ca41f0  Faster checkout"},
		{ID: "stable", Title: "stable  Fix the basket"},
		{ID: "stable-2", Title: "stable-2"},
		{ID: "1.9.2-rc1", Title: "1.9.2-rc1"},
	}
	options := MenuOptions{Filter: true, Typed: func(text string) Item { return Item{ID: text, Title: text} }}
	for text, want := range map[string]string{
		"faster":          "20260109-182433",
		"8ca4":            "20260109-182433",
		"20260109-182433": "20260109-182433",
		"stable":          "stable",
		"1.9.2":           "1.9.2",
		"fstr":            "fstr",
		"new":             "new",
	} {
		early, late := NewMenu("image", releases, options), NewMenu("image", nil, options)
		early.Update(tea.PasteMsg{Content: text})
		late.Update(tea.PasteMsg{Content: text})
		late.Update(MoreItems{Menu: late, Items: releases})

		if got, gotLate := early.current().ID, late.current().ID; got != want || gotLate != want {
			t.Errorf("%q selects %q, and %q if the list comes later; want %q", text, got, gotLate, want)
		}
	}
}
