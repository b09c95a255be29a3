package lists

import (
	tea "charm.land/bubbletea/v2"

	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// move handles id if it moves a table's cursor or marks rows, and reports whether it did.
func move(t *kit.Table, id keymap.ID) bool {
	do, ok := moves[id]
	if ok {
		do(t)
	}
	return ok
}

var moves = map[keymap.ID]func(*kit.Table){
	keymap.Up:       func(t *kit.Table) { t.Move(-1) },
	keymap.Down:     func(t *kit.Table) { t.Move(1) },
	keymap.PageUp:   func(t *kit.Table) { t.Page(-1) },
	keymap.PageDown: func(t *kit.Table) { t.Page(1) },
	keymap.First:    func(t *kit.Table) { t.Jump(false) },
	keymap.Last:     func(t *kit.Table) { t.Jump(true) },
	keymap.Left:     func(t *kit.Table) { t.Scroll(-1) },
	keymap.Right:    func(t *kit.Table) { t.Scroll(1) },
	keymap.Mark:     func(t *kit.Table) { t.Mark() },
	keymap.MarkTo:   func(t *kit.Table) { t.MarkTo() },
	keymap.MarkAll:  func(t *kit.Table) { t.MarkAll() },
}

// MoveText handles id if it scrolls or wraps a text pane, and reports whether it did.
func MoveText(p *kit.TextPane, id keymap.ID) bool {
	do, ok := textMoves[id]
	if ok {
		do(p)
	}
	return ok
}

// DoText handles the keys of a page of text: movement and copying.
func DoText(p *kit.TextPane, id keymap.ID) tea.Cmd {
	if MoveText(p, id) || id != keymap.Copy {
		return nil
	}
	return screen.Send(screen.Copy{What: "the page", Text: p.Text()})
}

var textMoves = map[keymap.ID]func(*kit.TextPane){
	keymap.Up:       func(p *kit.TextPane) { p.Move(-1) },
	keymap.Down:     func(p *kit.TextPane) { p.Move(1) },
	keymap.PageUp:   func(p *kit.TextPane) { p.Page(-1) },
	keymap.PageDown: func(p *kit.TextPane) { p.Page(1) },
	keymap.First:    func(p *kit.TextPane) { p.Jump(false) },
	keymap.Last:     func(p *kit.TextPane) { p.Jump(true) },
	keymap.Left:     func(p *kit.TextPane) { p.Scroll(-1) },
	keymap.Right:    func(p *kit.TextPane) { p.Scroll(1) },
	keymap.Next:     func(p *kit.TextPane) { p.Next(1) },
	keymap.Previous: func(p *kit.TextPane) { p.Next(-1) },
	keymap.Wrap:     func(p *kit.TextPane) { p.SetWrap(!p.Wrapped()) },
}

// MoveTyping handles the movement keys that a filter input does not use, and reports
// whether it handled key. Keys use Bubble Tea's names.
func MoveTyping(t *kit.Table, key string) bool { return move(t, typed[key]) }

var typed = map[string]keymap.ID{"up": keymap.Up, "down": keymap.Down, "pgup": keymap.PageUp, "pgdown": keymap.PageDown}
