//go:build !linux

package accounts

import (
	"context"
	"errors"
)

// board is implemented only on Linux, whose kernel reports who has locked a file.
type board struct{}

func newBoard(string) *board { return &board{} }

var errLinux = errors.New("sharing locks between accounts is supported only on Linux")

func (*board) checkPosting(context.Context) error           { return errLinux }
func (*board) put(context.Context, string, post) error      { return errLinux }
func (*board) remove(context.Context, string) error         { return errLinux }
func (*board) all(context.Context) ([]post, error)          { return nil, errLinux }
func (*board) past(context.Context) ([]post, error)         { return nil, errLinux }
func (*board) readOwn(context.Context, string) (post, bool) { return post{}, false }
func (*board) take(context.Context, post, func(post) bool) (func(), error) {
	return nil, errLinux
}

func (*board) writeNote(context.Context, []string, []byte) error  { return errLinux }
func (*board) readNote(context.Context, []string) ([]byte, error) { return nil, nil } // no account can have written one
