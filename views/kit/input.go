package kit

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"charm.land/bubbles/v2/key"
	"charm.land/bubbles/v2/textinput"
	tea "charm.land/bubbletea/v2"
)

// Input is a single-line editor. It uses the bubbles package for editing but does its own
// drawing, because the bubbles cursor counts runes rather than columns and sends messages
// in order to blink. Input uses the terminal's own cursor instead.
type Input struct {
	Prompt      string
	Placeholder string
	History     string // inputs with the same one recall each other's lines; default: Prompt

	edit  textinput.Model
	theme *Theme
	left  int // horizontal scroll offset, in columns
	x     int // cursor column in the last View

	back int // how many lines ago the recalled one was entered

	altered   error // see Altered
	lineEnded bool  // the last input was a paste that ended with a line break
}

// inputMost is the maximum length of typed or pasted input. It is large enough for any
// name, path or reason, and small enough to process on every key press.
const inputMost = 1000

// NewInput returns an empty, unfocused input.
func NewInput(prompt, placeholder string) *Input {
	m := textinput.New()
	m.Prompt = ""
	m.SetVirtualCursor(false)
	m.CharLimit = inputMost
	// ctrl+v would run a clipboard program with no timeout, and terminals handle pasting
	// anyway.
	m.KeyMap.Paste = key.NewBinding(key.WithDisabled())
	return &Input{Prompt: prompt, History: strings.TrimSpace(prompt), Placeholder: placeholder, edit: m, theme: NewTheme(true, false)}
}

// Focus gives the input focus. It always returns nil, for the convenience of callers that
// collect commands.
func (i *Input) Focus() tea.Cmd { i.edit.Focus(); return nil }

// Blur removes focus, so that keys are ignored.
func (i *Input) Blur() { i.edit.Blur() }

// Focused reports whether the input has focus.
func (i *Input) Focused() bool { return i.edit.Focused() }

// Value returns the current text.
func (i *Input) Value() string { return i.edit.Value() }

// SetValue replaces the text, without truncating it, and moves the cursor to the end.
func (i *Input) SetValue(v string) {
	i.altered, i.lineEnded = checkOneLine(v), false
	v = oneLine(v)
	i.edit.CharLimit = max(inputMost, utf8.RuneCountInString(v))
	i.edit.SetValue(v)
	i.edit.CursorEnd()
}

// Restyle sets the theme.
func (i *Input) Restyle(t *Theme) { i.theme = t }

// Update handles editing keys and pastes, and ignores other messages.
func (i *Input) Update(msg tea.Msg) tea.Cmd {
	switch m := msg.(type) {
	case tea.PasteMsg:
		most := utf8.UTFMax * (inputMost + 1) // ignore the rest without scanning it
		text := m.Content[:min(len(m.Content), most)]
		if i.lineEnded && oneLine(text) != "" { // a paste may arrive in pieces
			text = "\n" + text
		}
		i.noteAlteration(text)
		msg = tea.PasteMsg{Content: oneLine(text)}
	case tea.KeyPressMsg:
		i.noteAlteration(m.Text)
		m.Text = oneLine(m.Text)
		msg = m
	default:
		return nil
	}

	i.edit, _ = i.edit.Update(msg)
	if i.Value() == "" {
		i.altered, i.lineEnded = nil, false
	}
	return nil
}

// Altered returns an error if the field could not keep its text as it was given. That does a
// search no harm, but such text must not be executed. The error stays until the field is emptied,
// since no smaller edit proves that the user has seen the difference.
func (i *Input) Altered() error { return i.altered }

var (
	errLines     = errors.New("several lines were pasted; ctrl+u clears")
	errInvisible = errors.New("has a tab or hidden character; ctrl+u clears")
	errTooLong   = fmt.Errorf("longer than %d characters; ctrl+u clears", inputMost)
)

// noteAlteration records what the field will lose of text that is about to be inserted.
func (i *Input) noteAlteration(text string) {
	i.lineEnded = strings.TrimRight(text, "\r\n") != text
	textFollows := i.edit.Position() < utf8.RuneCountInString(i.Value())
	switch {
	case i.altered != nil:
	case utf8.RuneCountInString(i.Value()+oneLine(text)) > i.edit.CharLimit:
		i.altered = errTooLong
	case i.lineEnded && textFollows:
		i.altered = errLines
	default:
		i.altered = checkOneLine(text)
	}
}

// checkOneLine returns an error if oneLine would remove more than the line break at the end.
func checkOneLine(text string) error {
	text = strings.TrimRight(text, "\r\n")
	switch {
	case strings.ContainsAny(text, "\r\n"):
		return errLines
	case oneLine(text) != text:
		return errInvisible
	}
	return nil
}

// oneLine trims trailing newlines and turns other newlines and tabs into spaces. It drops
// control characters, as well as format characters that can reorder or hide text.
func oneLine(s string) string {
	s = strings.ReplaceAll(strings.TrimRight(s, "\r\n"), "\r\n", "\n")
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n' || r == '\r' || r == '\t':
			return ' '
		case r == zeroWidthJoiner: // needed for emoji sequences
			return r
		case unicode.IsControl(r) || unicode.Is(unicode.Cf, r) || r == unicode.ReplacementChar:
			return -1
		}
		return r
	}, s)
}

const zeroWidthJoiner = '\u200d'

// View draws the prompt and text, exactly w columns wide.
func (i *Input) View(w int) string {
	prompt := Cut(i.Prompt, max(0, w-2), "")
	room := w - Width(prompt)
	i.x = Width(prompt)
	if room <= 0 {
		return Fit(prompt, w, false, "")
	}
	head := i.theme.Key.Paint(prompt)
	value := i.edit.Value()
	if value == "" {
		i.left = 0
		return head + i.theme.Dim.Paint(Fit(i.Placeholder, room, false, i.theme.Glyph.Ellipsis))
	}
	at := Width(string([]rune(value)[:i.edit.Position()]))
	full := ""
	if utf8.RuneCountInString(value) >= i.edit.CharLimit {
		full = Cut(fmt.Sprintf(" %s max %d characters", i.theme.Glyph.Warn, i.edit.CharLimit), room/2, i.theme.Glyph.Ellipsis)
		room -= Width(full)
	}
	// The cursor needs a column of its own, even at the end of the text.
	i.left = max(0, min(i.left, Width(value)-room+1))
	if at < i.left {
		i.left = at
	}
	if at >= i.left+room {
		i.left = at - room + 1
	}
	i.x += at - i.left
	return head + i.theme.Text.Paint(Fit(cutLeft(value, i.left), room, false, "")) + i.theme.Warn.Paint(full)
}

// Cursor returns the cursor position as of the last View, or nil if unfocused.
func (i *Input) Cursor() *tea.Cursor {
	if !i.Focused() {
		return nil
	}
	return tea.NewCursor(i.x, 0)
}
