// Package serial lends the terminal to a host's serial console.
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

	in  io.Reader
	out io.Writer
}

func (s *Session) SetStdin(in io.Reader)   { s.in = in }
func (s *Session) SetStdout(out io.Writer) { s.out = out }
func (s *Session) SetStderr(io.Writer)     {}

// tidy undoes what a host may have left behind: colours, a scroll region, a hidden cursor.
const tidy = "\x1b[m\x1b7\x1b[r\x1b8\x1b[?25h\r\n"

// Run returns when the user presses ctrl+].
func (s *Session) Run() error {
	in, ok := s.in.(interface{ Fd() uintptr })
	if !ok || !term.IsTerminal(in.Fd()) {
		return errors.New("the serial console needs a terminal")
	}
	before, err := term.MakeRaw(in.Fd())
	if err != nil {
		return fmt.Errorf("cannot switch the terminal to raw mode: %w", err)
	}
	defer func() { _ = term.Restore(in.Fd(), before) }()
	keys, err := cancelreader.NewReader(s.in)
	if err != nil {
		return fmt.Errorf("cannot read the keyboard: %w", err)
	}
	defer keys.Close()
	defer keys.Cancel()
	defer io.WriteString(s.out, tidy)
	return s.BMC.Console(s.Context, bmc.Serial{In: keyboard{keys}, Out: &filter{to: s.out}, Take: s.Take, Opened: func() {
		fmt.Fprintf(s.out, "\r\nSerial console of %s. Press ctrl+] to leave.\r\n", s.BMC.Host().Name)
	}})
}

// keyboard ends at ctrl+].
type keyboard struct{ io.Reader }

func (k keyboard) Read(p []byte) (int, error) {
	n, err := k.Reader.Read(p)
	if i := bytes.IndexByte(p[:n], 0x1d); i >= 0 {
		return i, io.EOF
	}
	return n, err
}
