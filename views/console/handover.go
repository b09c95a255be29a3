package console

import (
	"fmt"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/secrets"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// handoverMsg opens the handover notes.
type handoverMsg struct{}

// handover shows the notes for the next shift.
func (m *model) handover() tea.Cmd {
	snap, partial := m.overview.snap, ""
	if m.overview.heard < len(m.overview.sources) {
		partial = fmt.Sprintf("\n**Incomplete:** only %d of %d sources have been read, so problems may be missing.\n", m.overview.heard, len(m.overview.sources))
	}

	o := *m.o
	return func() tea.Msg {
		ctx, cancel := withDeadline()
		defer cancel()
		notes, err := o.Handover(ctx, snap)
		if err != nil {
			return screen.Toast{Bad: true, Text: "cannot write the handover notes: " + oneLine(err)}
		}
		title, rest, _ := strings.Cut(secrets.Mask(notes), "\n")
		return screen.Overlay{Dialog: &notesDialog{text: title + "\n" + partial + rest, keys: o.Keys, pane: kit.NewTextPane()}}
	}
}

// notesDialog shows Markdown that the user can scroll and copy.
type notesDialog struct {
	text  string
	keys  *keymap.Map
	pane  *kit.TextPane
	theme *kit.Theme
	width int // of the lines in pane
}

func (d *notesDialog) Cursor() *tea.Cursor     { return nil }
func (d *notesDialog) Typing() bool            { return false }
func (d *notesDialog) Question() *kit.Question { return nil }

func (d *notesDialog) Restyle(t *kit.Theme) {
	d.theme, d.width = t, 0
	d.pane.Restyle(t)
}

func (d *notesDialog) Update(msg tea.Msg) (cmd tea.Cmd, result any, done bool) {
	key, ok := msg.(tea.KeyPressMsg)
	if !ok {
		return nil, nil, false
	}
	switch id, _ := d.keys.Lookup([]keymap.Scope{keymap.List, keymap.Movement}, key.String()); id {
	case keymap.Back, keymap.Quit:
		return nil, nil, true
	case keymap.Copy:
		return screen.Send(screen.Copy{What: "the handover notes", Text: d.text}), nil, false
	default:
		lists.MoveText(d.pane, id)
	}
	return nil, nil, false
}

func (d *notesDialog) View(w, h int) string {
	if width := max(10, min(w-4, 110)); width != d.width {
		d.width = width
		d.pane.SetLines(d.lines())
	}
	d.pane.Resize(d.width, max(1, h-3))
	body := strings.Split(d.pane.View(), "\n")
	for len(body) > 1 && d.pane.Position() == "all" && strings.TrimSpace(body[len(body)-1]) == "" {
		body = body[:len(body)-1]
	}
	return d.theme.Dialog("Handover notes", d.pane.Position(), body, w, h, d.keys.Key(keymap.Copy), "copy as Markdown", "↑↓", "scroll", d.keys.Key(keymap.Back), "close")
}

// lines wraps the notes, and shows their headings in bold.
func (d *notesDialog) lines() (out []string) {
	for line := range strings.SplitSeq(strings.TrimSpace(d.text), "\n") {
		if strings.HasPrefix(line, "#") {
			out = append(out, d.theme.Strong.Paint(strings.TrimLeft(line, "# ")))
			continue
		}
		wrapped := strings.Join(kit.Wrap(strings.ReplaceAll(line, "**", ""), d.width-2), "\n  ")
		out = append(out, strings.Split(wrapped, "\n")...)
	}
	return out
}
