package screen

import (
	"fmt"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/views/kit"
)

// Clip is one choice in the copy menu, with a line for each item that has a value.
type Clip struct {
	Key, Title string
	Lines      []string
	Long       bool // too long to preview next to the title
}

// ClipOf describes how to get one Clip's value from a T.
type ClipOf[T any] struct {
	Key, Title string
	Text       func(T) string // returns "" if the item has no value
	Long       bool
}

// Clips returns the copy menu's choices for things.
func Clips[T any](things []T, of []ClipOf[T]) []Clip {
	out := make([]Clip, len(of))
	for i, c := range of {
		out[i] = Clip{Key: c.Key, Title: c.Title, Long: c.Long}
		for _, t := range things {
			if line := c.Text(t); line != "" {
				out[i].Lines = append(out[i].Lines, line)
			}
		}
	}
	return out
}

// AskCopy opens the copy menu and copies the chosen value.
func AskCopy(t *kit.Theme, title string, clips []Clip) tea.Cmd {
	menu := make([]kit.Item, len(clips))
	texts := map[string]string{}
	for i, c := range clips {
		texts[c.Title] = strings.Join(c.Lines, "\n")
		menu[i] = kit.Item{ID: c.Title, Key: c.Key, Title: c.Title}
		switch {
		case len(c.Lines) == 0:
			menu[i].Why = "not available"
		case len(c.Lines) > 1:
			menu[i].Note = fmt.Sprintf("%d lines", len(c.Lines))
		case !c.Long:
			menu[i].Note = kit.Middle(c.Lines[0], 30, t.Glyph.Ellipsis)
		}
	}
	return Send(Overlay{Dialog: kit.NewMenu("Copy from "+title, menu, kit.MenuOptions{Filter: len(menu) > 9}), Answer: func(result any) tea.Msg {
		if it, ok := result.(kit.Item); ok {
			return Copy{What: it.ID, Text: texts[it.ID]}
		}
		return nil
	}})
}
