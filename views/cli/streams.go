package cli

import (
	"io/fs"
	"os"

	"github.com/charmbracelet/x/term"

	"ringside/backends/base/secrets"
)

func isTerminal(stream any) bool {
	f, ok := FileOf(stream)
	return ok && term.IsTerminal(f.Fd())
}

// FileOf returns the file underlying a stream.
func FileOf(stream any) (*os.File, bool) {
	if w, ok := stream.(*secrets.Writer); ok {
		stream = w.To
	}
	f, ok := stream.(*os.File)
	return f, ok
}

// Flush writes buffered text that has no trailing newline, such as a prompt.
func Flush(stream any) error {
	if w, ok := stream.(*secrets.Writer); ok {
		return w.Flush()
	}
	return nil
}

// redirected reports whether a stream is a file or a pipe.
func redirected(stream any) bool {
	f, ok := FileOf(stream)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&fs.ModeCharDevice == 0
}
