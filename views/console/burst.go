package console

import (
	"encoding/hex"
	"slices"
	"strings"
	"unicode"

	tea "charm.land/bubbletea/v2"

	"ringside/keymap"
	"ringside/views/screen/logview"
)

// A burst is a few keys that arrive together without the terminal's marks of a paste. They may have
// been typed during a stall of the link, or be pasted all the same. So they move and filter, but never
// start or confirm anything. They reach Update as one paste, in hex, which keeps their control keys.
const (
	burstMark = "ringside-burst:"
	burstMost = 64 // bytes
)

// arrowBytes stand for the arrow keys in a burst. Text does not have these control characters.
var arrowBytes = map[string]byte{"\x1b[A": 0x1e, "\x1bOA": 0x1e, "\x1b[B": 0x1f, "\x1bOB": 0x1f}

var burstKeys = map[rune]rune{0x1e: tea.KeyUp, 0x1f: tea.KeyDown, '\r': tea.KeyEnter, '\n': tea.KeyEnter, '\t': tea.KeyTab, 0x7f: tea.KeyBackspace}

func encodeBurst(keys []byte) []byte {
	return []byte(pasteStart + burstMark + hex.EncodeToString(keys) + pasteEnd)
}

func decodeBurst(paste string) (keys string, isBurst bool) {
	encoded, isBurst := strings.CutPrefix(paste, burstMark)
	decoded, err := hex.DecodeString(encoded)
	return string(decoded), isBurst && err == nil
}

// replay presses the keys of a burst, up to the first that could do more than move or filter. The
// rest is pasted text.
func (m *model) replay(keys string) tea.Cmd {
	var cmds []tea.Cmd
	for i, r := range keys {
		key := tea.KeyPressMsg{Code: r, Text: string(r)}
		if code, isNamed := burstKeys[r]; isNamed {
			key = tea.KeyPressMsg{Code: code}
		} else if unicode.IsControl(r) {
			key = tea.KeyPressMsg{Code: r + 'a' - 1, Mod: tea.ModCtrl}
		}

		if !m.onlyMovesOrFilters(key.String()) {
			text := strings.NewReplacer("\x1e", "", "\x1f", "").Replace(keys[i:])
			return tea.Batch(append(cmds, m.paste(tea.PasteMsg{Content: text}))...)
		}
		cmds = append(cmds, m.key(key))
	}
	return tea.Batch(cmds...)
}

var burstBindings = []keymap.ID{
	keymap.Up, keymap.Down, keymap.PageUp, keymap.PageDown, keymap.First, keymap.Last,
	keymap.NextPage, keymap.NextPane, keymap.NextTab, keymap.Open, keymap.Filter, keymap.Search, keymap.SearchLogs, keymap.Palette,
}

func (m *model) onlyMovesOrFilters(key string) bool {
	id, _ := m.o.Keys.Lookup(m.nav.room().Scopes(), key)
	if m.touring != nil || id == keymap.Interrupt || id == keymap.Suspend {
		return false
	}

	if top := m.dialogs.top(); top != nil {
		switch top.Overlay.(type) {
		case *outputDialog, *logview.Page: // their prompts only search
			id, _ = m.o.Keys.Lookup([]keymap.Scope{keymap.Logs, keymap.Movement}, key)
			return top.Typing() || slices.Contains(burstBindings, id) && id != keymap.Palette
		}
		return false
	}
	if m.nav.room().Typing() {
		return m.filtering
	}

	_, isOwnCommand := m.typed.ownCommandOn(key)
	return !isOwnCommand && (slices.Contains(burstBindings, id) || isRoomKey(id))
}

func isRoomKey(id keymap.ID) bool { return strings.HasPrefix(string(id), string(keymap.GoTo(""))) }
