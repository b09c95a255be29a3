package console

import (
	"bytes"
	"io"
	"os"
	"runtime"
	"slices"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"
)

// pastes separates pasted text from keypresses for the whole console. Most terminals use
// bracketed paste. For the rest, pastes adds brackets around text that arrives faster than
// anyone can type. It also handles pasted text that tries to close its own bracket.
type pastes struct {
	marked bool      // inside the terminal's own paste brackets
	more   time.Time // input before this time continues a long paste
	half   []byte    // an incomplete sequence, saved for the next read
	now    func() time.Time
}

const (
	pasteStart = "\x1b[200~"
	pasteEnd   = "\x1b[201~"

	// pasteKeys is the number of distinct characters in one read that indicates a paste. A
	// slow link can deliver two keys together, and a held key repeats one character.
	pasteKeys = 3
	// typeAhead lists the keys that open a text field; what follows is input for that field.
	typeAhead = `/:\`
	// A paste of pasteLong bytes or more may arrive in pieces, up to pasteGap apart.
	pasteLong = 1000
	pasteGap  = 500 * time.Millisecond

	halfMost = 64 // maximum length of pastes.half
	markRoom = len(pasteStart) + len(pasteEnd) + halfMost + len(burstMark) + burstMost
)

// mark returns the input with brackets around pasted text. It adds at most markRoom bytes.
func (p *pastes) mark(in []byte) []byte {
	again := len(p.half) > 0
	in = slices.Concat(p.half, in)
	p.half = nil
	pasted := p.marked || p.now().Before(p.more)
	var text, rest []byte     // rest holds keys sent as escape sequences, and terminal replies
	var typed, replies []byte // the same, but with the arrows in their place among the text
	for left := in; len(left) > 0; {
		seq, _, n, state := ansi.DecodeSequence(left, ansi.NormalState, nil)
		if state != ansi.NormalState && !again && len(left) <= halfMost && (p.marked || len(left) > 2) { // a lone esc is a key
			p.half = bytes.Clone(left)
			in = in[:len(in)-len(left)]
			break
		}
		if string(seq) == "\x1bO" && len(left) > n { // an SS3 sequence includes the next letter
			n++
		}
		seq, left = left[:n], left[n:]
		switch {
		case string(seq) == pasteStart:
			p.marked, pasted = true, true
		case string(seq) == pasteEnd:
			p.marked = false
		case seq[0] != ansi.ESC:
			text = append(text, seq...)
			typed = append(typed, seq...)
		case !p.marked:
			rest = append(rest, seq...)
			if arrow, isArrow := arrowBytes[string(seq)]; isArrow {
				typed = append(typed, arrow)
			} else {
				replies = append(replies, seq...)
			}
		}
	}
	p.more = time.Time{}
	if !pasted && !burst(text) {
		return in
	}
	if !pasted && len(typed) <= burstMost {
		return append(encodeBurst(typed), replies...)
	}
	if len(text) >= pasteLong {
		p.more = p.now().Add(pasteGap)
	}
	var keys []byte
	if !pasted && bytes.IndexByte([]byte(typeAhead), text[0]) >= 0 {
		keys, text = text[:1], text[1:]
	}
	if len(text) == 0 {
		return rest
	}
	return slices.Concat(keys, []byte(pasteStart), text, []byte(pasteEnd), rest)
}

// burst reports whether text from a single read looks pasted rather than typed.
func burst(text []byte) bool {
	seen := map[rune]bool{}
	for _, r := range string(text[:min(len(text), pasteLong)]) {
		seen[r] = true
	}
	return len(seen) >= pasteKeys
}

func (p *pastes) read(from io.Reader, b []byte) (int, error) {
	n, err := from.Read(b[:max(1, len(b)-markRoom)])
	return copy(b, p.mark(b[:n])), err
}

// keys is an input that is not a terminal, such as a test's.
type keys struct {
	io.Reader
	pastes
}

func (k *keys) Read(b []byte) (int, error) { return k.read(k.Reader, b) }

// keyboard is terminal input. It embeds the file so that Bubble Tea can set the terminal
// mode.
type keyboard struct {
	*os.File
	pastes
}

func (k *keyboard) Read(b []byte) (int, error) { return k.read(k.File, b) }

// input returns the console's input, or nil to let Bubble Tea choose. Windows consoles
// distinguish keys from pasted text differently.
func input(o Options) io.Reader {
	p := pastes{now: time.Now}
	if o.In != nil {
		return &keys{o.In, p}
	}
	if runtime.GOOS == "windows" {
		return nil
	}
	if isTerminal(os.Stdin) {
		return &keyboard{os.Stdin, p}
	}
	tty, _, err := tea.OpenTTY()
	if err != nil {
		return nil // Bubble Tea will report the error
	}
	return &keyboard{tty, p}
}

// bare runs another program directly on the terminal, bypassing paste detection.
type bare struct{ tea.ExecCommand }

func (b bare) SetStdin(in io.Reader) {
	if k, ok := in.(*keyboard); ok {
		in = k.File
	}
	b.ExecCommand.SetStdin(in)
}
