package kit

import tea "charm.land/bubbletea/v2"

// Overlay is a dialog on top of a screen. The console keeps a stack of overlays and sends
// keys and pastes only to the top one.
type Overlay interface {
	// Update handles a message. If done is true, the overlay is closed and result is passed
	// to whoever opened it. A nil result means that nothing was chosen.
	Update(tea.Msg) (cmd tea.Cmd, result any, done bool)
	// View draws the dialog at its natural size, up to w×h.
	View(w, h int) string
	// Cursor returns the position of the text cursor within View, or nil.
	Cursor() *tea.Cursor
	// Typing reports whether a text field has focus. Pastes go only to text fields.
	Typing() bool
	// Question returns the question that a single key would answer now, or nil if no key has
	// serious consequences. Distinct questions have distinct pointers.
	Question() *Question
	// Restyle is called before the first View and when the theme changes.
	Restyle(*Theme)
}

// Question is a prompt whose answer starts or stops something. The console drops keys until
// the user has had time to read the question, so that keys meant for something else cannot
// answer it.
type Question struct {
	Letters string // valid answer keys; any other letter suggests unrelated typing
	Early   bool   // keys are still ignored, and the dialog hides its hints
	Read    bool   // keys are accepted, even after the dialog returns to the front
}
