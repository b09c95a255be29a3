package kit

import (
	"slices"
)

import tea "charm.land/bubbletea/v2"

// Ask is a yes/no dialog. Its result is true for yes and nil otherwise. Focus starts on no,
// so that a stray enter does nothing.
type Ask struct {
	title, body, yes, no string
	other                []string // the key and label of a third answer, or nil

	onYes    bool
	question Question
	theme    *Theme
}

// NewAsk returns a dialog whose buttons are labelled yes and no.
func NewAsk(title, body, yes, no string) *Ask {
	return &Ask{title: title, body: body, yes: yes, no: no, question: Question{Letters: "yYnN"}, theme: NewTheme(true, false)}
}

// Offer adds a third answer, whose result is its key.
func (a *Ask) Offer(key, label string) {
	a.other = []string{key, label}
	a.question.Letters += key
}

// Restyle sets the theme.
func (a *Ask) Restyle(t *Theme) { a.theme = t }

// Cursor returns nil, since there is no text input.
func (a *Ask) Cursor() *tea.Cursor { return nil }

// Typing returns false, since there is no text input.
func (a *Ask) Typing() bool { return false }

// Question returns the dialog's only question.
func (a *Ask) Question() *Question { return &a.question }

// Update handles y, n, the arrow keys, tab, enter and esc.
func (a *Ask) Update(msg tea.Msg) (cmd tea.Cmd, result any, done bool) {
	k, ok := msg.(tea.KeyPressMsg)
	if !ok {
		return nil, nil, false
	}
	if a.other != nil && k.String() == a.other[0] {
		return nil, a.other[0], true
	}

	switch k.String() {
	case "y", "Y":
		return nil, true, true
	case "n", "N", "esc":
		return nil, nil, true
	case "left", "right", "tab", "shift+tab":
		a.onYes = !a.onYes
	case "enter":
		if a.onYes {
			return nil, true, true
		}
		return nil, nil, true
	}
	return nil, nil, false
}

// View draws the question.
func (a *Ask) View(w, h int) string {
	lines := Wrap(a.body, min(w-4, 64))
	button := func(text string, on bool) string {
		if on {
			return a.theme.Match.Paint("[" + a.theme.Glyph.More + " " + text + " ]")
		}
		return "[  " + text + " ]"
	}
	buttons := button(a.no, !a.onYes) + "  " + button(a.yes, a.onYes)
	keys := slices.Concat(a.other, []string{"y", a.yes, "n", a.no})
	if a.question.Early {
		buttons, keys = spaces(Width(buttons)), nil
	}
	return a.theme.Dialog(a.title, "", append(lines, "", buttons), w, h, keys...)
}
