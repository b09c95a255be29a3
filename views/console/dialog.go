package console

import (
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/views/kit"
	"ringside/views/screen"
)

// dialog is one layer on top of the screen.
type dialog struct {
	kit.Overlay
	answer func(result any) tea.Cmd
	alone  bool // opened without a keypress, so pending keys, even esc, are not meant for it
}

// refresher is a dialog that shows live data.
type refresher interface {
	Refresh(screen.Snapshot) tea.Cmd
}

// opener is a dialog that runs a command when it opens.
type opener interface{ Open() tea.Cmd }

// open shows a dialog. answer is called with its result, unless the result is nil.
func (m *model) open(o kit.Overlay, answer func(any) tea.Cmd) tea.Cmd {
	o.Restyle(m.look.Theme)
	m.dialogs = append(m.dialogs, dialog{Overlay: o, answer: answer})
	if op, ok := o.(opener); ok {
		return op.Open()
	}
	return nil
}

// openAlone is like open, for a dialog that was not triggered by a key.
func (m *model) openAlone(o kit.Overlay, answer func(any) tea.Cmd) tea.Cmd {
	cmd := m.open(o, answer)
	m.dialogs[len(m.dialogs)-1].alone = true
	return cmd
}

// top returns the focused dialog, or nil.
func (m *model) top() *dialog {
	if len(m.dialogs) == 0 {
		return nil
	}
	return &m.dialogs[len(m.dialogs)-1]
}

func (m *model) dialogUpdate(i int, msg tea.Msg) tea.Cmd {
	if i >= len(m.dialogs) {
		return nil
	}
	d := m.dialogs[i]
	cmd, result, done := d.Update(msg)
	if !done {
		return cmd
	}
	if j := slices.IndexFunc(m.dialogs, func(x dialog) bool { return x.Overlay == d.Overlay }); j >= 0 {
		m.dialogs = slices.Delete(m.dialogs, j, j+1)
	}
	if result == nil || d.answer == nil {
		return cmd
	}
	return tea.Batch(cmd, d.answer(result))
}
