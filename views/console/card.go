package console

import (
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/views/console/tour"
	"ringside/views/kit"
)

// cardKey opens a tour's card, wherever the key is otherwise unbound. When the card
// is open, it plays the tour.
const cardKey = "t"

// card is a tour's "Try this" welcome dialog. Its result is the scenes to play, or a key
// intended for the screen behind it.
type card struct {
	scenes []tour.Scene
	at     int // the line after the scenes selects the whole tour
	theme  *kit.Theme
}

// cardMsg opens the card.
type cardMsg struct{}

func (m *model) openCard() tea.Cmd {
	return m.dialogs.open(&card{scenes: m.o.Tour.Scenes, at: m.nextScene}, func(result any) tea.Cmd {
		if key, ok := result.(tea.KeyPressMsg); ok {
			return m.key(key)
		}
		scenes, _ := result.([]tour.Scene)
		m.play(scenes)
		return nil
	})
}

func (c *card) Restyle(t *kit.Theme)    { c.theme = t }
func (c *card) Cursor() *tea.Cursor     { return nil }
func (c *card) Typing() bool            { return false }
func (c *card) Question() *kit.Question { return nil }

func (c *card) Update(msg tea.Msg) (cmd tea.Cmd, result any, done bool) {
	key, ok := msg.(tea.KeyPressMsg)
	if !ok {
		return nil, nil, false
	}
	all := c.scenes
	wholeTour := slices.DeleteFunc(slices.Clone(all), func(s tour.Scene) bool { return !s.IsInTour })
	switch k := key.String(); k {
	case "up", "k":
		c.at = max(0, c.at-1)
	case "down", "j":
		c.at = min(len(all), c.at+1)
	case "esc":
		return nil, nil, true
	case cardKey:
		return nil, wholeTour, true
	case "enter":
		if c.at == len(all) {
			return nil, wholeTour, true
		}
		return nil, all[c.at : c.at+1], true
	default:
		for i, s := range all {
			if strings.EqualFold(s.Key, k) {
				return nil, all[i : i+1], true
			}
		}
		return nil, key, true
	}
	return nil, nil, false
}

// Widths of the card's lines and titles.
const (
	cardWidth = 66
	cardTitle = 29
)

func (c *card) View(w, h int) string {
	t, lines := c.theme, []string{""}
	line := func(i int, key, title, promise string) {
		cursor, style := " ", t.Text
		if i == c.at {
			cursor, style = t.Focus.Paint(t.Glyph.Cursor), t.Strong
		}
		text := cursor + " " + t.Key.Paint(key) + "  " + style.Paint(kit.Fit(title, cardTitle, false, "")) + t.Dim.Paint(promise)
		lines = append(lines, kit.Fit(text, min(cardWidth, w-4), false, t.Glyph.Ellipsis))
	}
	for i, s := range c.scenes {
		line(i, s.Key, s.Title, s.Promise)
	}
	lines = append(lines, "")
	line(len(c.scenes), cardKey, "Play the tour", "five minutes; space continues")
	return t.Dialog("Try this", "everything here is safe to break", append(lines, ""), w, h, "enter", "play", "esc", "explore on your own")
}
