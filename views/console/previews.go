package console

import (
	"slices"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/keymap"
	"ringside/views/screen"
)

// restTime is longer than the gap between the repeats of a held key.
const restTime = 150 * time.Millisecond

// The choice of the user is kept like the history of a prompt.
const (
	previewSetting = "setting: preview"
	previewOn      = "on"
	previewOff     = "off"
)

// previews decides whether lists preview their selection, and when those follow the cursor.
type previews struct {
	screen.Previews
	moves int
}

// restedMsg comes restTime after the move with that number.
type restedMsg int

var cursorKeys = []keymap.ID{keymap.Up, keymap.Down, keymap.PageUp, keymap.PageDown, keymap.Mark}

// noteKey holds the preview back if the key moves the cursor of a list.
func (p *previews) noteKey(id keymap.ID, scopes []keymap.Scope) tea.Cmd {
	p.Moving = !p.Hidden && slices.Contains(cursorKeys, id) && slices.Contains(scopes, keymap.List)
	if !p.Moving {
		return nil
	}

	p.moves++
	return after(restTime, restedMsg(p.moves))
}

func (p *previews) rest(move restedMsg) {
	if int(move) == p.moves {
		p.Moving = false
	}
}

func (m *model) togglePreviews() tea.Cmd {
	choice := previewOff
	if m.previews.Hidden {
		choice = previewOn
	}

	m.prompts.Add(previewSetting, choice)
	m.applyPreviewSetting()
	return m.nav.room().Refresh(m.overview.snap)
}

// applyPreviewSetting goes by the user's last choice, or else by the size of the terminal.
func (m *model) applyPreviewSetting() {
	hidden := m.display.w < 80 || m.display.h < 24
	if choices := m.prompts.Lines(previewSetting); len(choices) > 0 {
		hidden = choices[len(choices)-1] == previewOff
	}

	if hidden != m.previews.Hidden {
		m.previews.Hidden = hidden
		m.restyle()
	}
}
