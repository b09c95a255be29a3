package screen

import (
	"ringside/actions"
	"ringside/views/kit"
)

// StatusLook returns the glyph and style for the status of a run or step.
func StatusLook(t *kit.Theme, s actions.Status) (string, kit.Style) {
	switch s {
	case actions.Running:
		return t.Glyph.Busy, t.Busy
	case actions.Succeeded:
		return t.Glyph.Good, t.Good
	case actions.Failed:
		return t.Glyph.Bad, t.Bad
	case actions.Cancelled, actions.Interrupted, actions.Sent:
		return t.Glyph.Warn, t.Warn
	case actions.StepPaused:
		return t.Glyph.Paused, t.Warn
	case actions.RolledBack:
		return t.Glyph.Paused, t.Busy
	}
	return t.Glyph.Off, t.Off
}
