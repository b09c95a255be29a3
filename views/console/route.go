package console

import "ringside/keymap"

// layer is a part of the console that can receive a key.
type layer uint8

const (
	nowhere layer = iota
	toDialog
	toInput
	toScreen
	toConsole
)

// place describes the current keyboard focus.
type place struct {
	Dialog bool // a dialog is open
	Typing bool // one of the screen's text inputs has focus
	Scopes []keymap.Scope
}

// route decides which layer gets a key: the top dialog, the focused input, the screen or the
// console, in that order. own reports whether a binding is the console's. Interrupt and
// Suspend go to the console even from an input or a dialog.
func route(keys *keymap.Map, p place, key string, own func(keymap.ID) bool) (layer, keymap.ID) {
	id, known := keys.Lookup(p.Scopes, key)
	switch {
	case known && id == keymap.Interrupt, known && id == keymap.Suspend && len(key) > 1:
		return toConsole, id
	case p.Dialog:
		return toDialog, ""
	case p.Typing:
		return toInput, ""
	case !known:
		return nowhere, ""
	case own(id):
		return toConsole, id
	}
	return toScreen, id
}
