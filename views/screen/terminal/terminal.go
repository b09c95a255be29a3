// Package terminal lends the user's terminal to a program in a container, or to their shell.
package terminal

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/charmbracelet/x/term"
	"github.com/muesli/cancelreader"

	"ringside/backends/docker"
)

type file interface{ Fd() uintptr }

// Lend prints banner and calls use with the terminal in raw mode, so that the program gets
// every key. It restores the terminal afterwards.
func Lend(ctx context.Context, keyboard io.Reader, screen io.Writer, banner string, use func(docker.ShellOptions) error) error {
	in, isFile := keyboard.(file)
	out, isScreen := screen.(file)
	if !isFile || !isScreen || !term.IsTerminal(in.Fd()) || !term.IsTerminal(out.Fd()) {
		return errors.New("a shell needs a terminal for input and output, but ringside is not running in one")
	}
	fmt.Fprint(screen, banner)
	before, err := term.MakeRaw(in.Fd())
	if err != nil {
		return fmt.Errorf("cannot switch the terminal to raw mode: %w", err)
	}
	defer func() { _ = term.Restore(in.Fd(), before) }()
	keys, err := cancelreader.NewReader(keyboard)
	if err != nil {
		return fmt.Errorf("cannot read the keyboard: %w", err)
	}
	defer keys.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return use(docker.ShellOptions{
		Stdin: keys, Stdout: screen, Resized: Resizes(ctx),
		Size: func() (uint16, uint16) {
			w, h, err := term.GetSize(out.Fd())
			if err != nil {
				return 80, 24
			}
			return uint16(w), uint16(h)
		},
	})
}
