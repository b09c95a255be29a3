package home

import (
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"

	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/kit/kittest"
	"ringside/views/screen"
)

// The filter applies to the rows of all panes. Keys affect only the matching rows, and esc
// restores the rest.
func TestFilter(t *testing.T) {
	s := home(picture(true), 80, 21, screen.Look{Theme: kit.NewTheme(true, false)})
	all := s.View()
	typed := func(text string) string {
		t.Helper()
		if s.Do(keymap.Filter); !s.Typing() {
			t.Fatal("/ opens no filter")
		}
		for _, k := range text {
			s.Type(kittest.Key(string(k)))
		}
		kittest.Check(t, s.View(), 80, 21)
		return kittest.Plain(s.View())
	}
	if v := typed("api"); !strings.Contains(v, "/ api") || !strings.Contains(v, "tokyo-1/api") || strings.Contains(v, "決済") {
		t.Errorf("filtered by api:\n%s", v)
	}
	if got := s.Selection(); len(got) != 1 || got[0].Name != "api" {
		t.Errorf("the cursor is on %v", got)
	}
	s.Type(kittest.Key("enter"))
	if v := kittest.Plain(s.View()); s.Typing() || !strings.Contains(v, "/ api") {
		t.Errorf("the filter that works is not shown:\n%s", v)
	}
	s.Refresh(picture(true))
	if v := kittest.Plain(s.View()); strings.Contains(v, "決済") {
		t.Errorf("new data takes the filter away:\n%s", v)
	}
	if !s.Back() || s.Back() {
		t.Error("esc does not clear the filter, or finds more to clear")
	}
	if s.View() != all {
		t.Errorf("not as before:\n%s", s.View())
	}
	if v := typed("nowhere"); !strings.Contains(v, "nothing matches the filter") || s.Selection() != nil {
		t.Errorf("without a match:\n%s", v)
	}
	s.Type(kittest.Key("esc"))
	s.Do(keymap.Filter)
	s.Type(tea.PasteMsg{Content: "api\n"})
	if v := kittest.Plain(s.View()); !strings.Contains(v, "/ api") {
		t.Errorf("pasted:\n%s", v)
	}
	for w := 1; w < 100; w += 9 {
		for h := 1; h < 30; h += 4 {
			s.Resize(w, h)
			kittest.Check(t, s.View(), w, h)
		}
	}
}
