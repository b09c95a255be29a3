// Package serial connects the terminal to a host's serial console or to a container's main
// process.
package serial

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/charmbracelet/x/term"
	"github.com/muesli/cancelreader"

	"ringside/backends/bmc"
)

// Session is an interactive console. It is a tea.ExecCommand.
type Session struct {
	Context context.Context
	BMC     *bmc.Controller
	Take    bool

	terminal
}

// Run returns when the user presses ctrl+].
func (s *Session) Run() error {
	return s.lend("the serial console", "\x1d", func(in io.Reader, out io.Writer) error {
		return s.BMC.Console(s.Context, bmc.Serial{In: in, Out: out, Take: s.Take, Opened: func() {
			fmt.Fprintf(s.out, "\r\nSerial console of %s. Press ctrl+] to close it.\r\n", s.BMC.Host().Name)
		}})
	})
}

// terminal is the user's terminal.
type terminal struct {
	in  io.Reader
	out io.Writer
}

func (t *terminal) SetStdin(in io.Reader)   { t.in = in }
func (t *terminal) SetStdout(out io.Writer) { t.out = out }
func (t *terminal) SetStderr(io.Writer)     {}

type file interface{ Fd() uintptr }

// tidy resets any state that a host may have left behind: colours, a scroll region or a
// hidden cursor.
const tidy = "\x1b[m\x1b7\x1b[r\x1b8\x1b[?25h\r\n"

// lend calls the function use with the terminal in raw mode. Any key listed in leave ends
// the input, and the output is filtered.
func (t *terminal) lend(what, leave string, use func(in io.Reader, out io.Writer) error) error {
	in, ok := t.in.(file)
	if !ok || !term.IsTerminal(in.Fd()) {
		return errors.New(what + " needs a terminal")
	}
	before, err := term.MakeRaw(in.Fd())
	if err != nil {
		return fmt.Errorf("cannot switch the terminal to raw mode: %w", err)
	}
	defer func() { _ = term.Restore(in.Fd(), before) }()
	keys, err := cancelreader.NewReader(t.in)
	if err != nil {
		return fmt.Errorf("cannot read the keyboard: %w", err)
	}
	defer keys.Close()
	defer keys.Cancel()
	defer io.WriteString(t.out, tidy)
	return use(keyboard{keys, leave}, &filter{to: t.out})
}

// keyboard is an input that ends when any key listed in leave is pressed.
type keyboard struct {
	io.Reader
	leave string
}

func (k keyboard) Read(p []byte) (int, error) {
	n, err := k.Reader.Read(p)
	if i := bytes.IndexAny(p[:n], k.leave); i >= 0 {
		return i, io.EOF
	}
	return n, err
}
