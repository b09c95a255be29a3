package console

import (
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/views/kit"
	"ringside/views/screen"
)

// dialogStack holds the open dialogs. The last one has the focus.
type dialogStack struct {
	list    []dialog
	aside   aside
	reading reading

	o       *Options
	display *display
}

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
func (s *dialogStack) open(o kit.Overlay, answer func(any) tea.Cmd) tea.Cmd {
	o.Restyle(s.display.look.Theme)
	s.list = append(s.list, dialog{Overlay: o, answer: answer})
	if op, ok := o.(opener); ok {
		return op.Open()
	}
	return nil
}

// openAlone is like open, for a dialog that was not triggered by a key.
func (s *dialogStack) openAlone(o kit.Overlay, answer func(any) tea.Cmd) tea.Cmd {
	cmd := s.open(o, answer)
	s.list[len(s.list)-1].alone = true
	return cmd
}

// top returns the focused dialog, or nil.
func (s *dialogStack) top() *dialog {
	if len(s.list) == 0 {
		return nil
	}
	return &s.list[len(s.list)-1]
}

func (s *dialogStack) update(i int, msg tea.Msg) tea.Cmd {
	if i >= len(s.list) {
		return nil
	}
	d := s.list[i]
	cmd, result, done := d.Update(msg)
	if !done {
		return cmd
	}
	if j := slices.IndexFunc(s.list, func(x dialog) bool { return x.Overlay == d.Overlay }); j >= 0 {
		s.list = slices.Delete(s.list, j, j+1)
	}
	if result == nil || d.answer == nil {
		return cmd
	}
	return tea.Batch(cmd, d.answer(result))
}

// showsRun reports whether a plan dialog shows a run.
func (s *dialogStack) showsRun(run string) bool {
	for _, d := range s.list {
		if p, ok := d.Overlay.(*planDialog); ok && p.run == run {
			return true
		}
	}
	return false
}
