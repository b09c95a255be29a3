package serial

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/charmbracelet/x/term"

	"ringside/backends/docker"
)

// Attacher connects to a container's main process. It is implemented by docker.Engine.
type Attacher interface {
	AttachTo(ctx context.Context, id string, a docker.Attachment) error
}

// Attachment is a session with a container's main process. It is a tea.ExecCommand.
type Attachment struct {
	Context  context.Context
	Engine   Attacher
	ID, Name string
	Cut      bool // set by Run if the session ended without the user detaching

	terminal
}

// Run returns when the user presses ctrl+] or ctrl+c, or when the process exits. ctrl+c is
// never sent, because it would stop most containers.
func (s *Attachment) Run() error {
	return s.lend("attach", "\x1d\x03", func(in io.Reader, out io.Writer) error {
		keys := &watched{Reader: in}
		err := s.Engine.AttachTo(s.Context, s.ID, docker.Attachment{In: keys, Out: out, Size: s.size, Opened: func(input bool) {
			takes := "It does not accept input."
			if input {
				takes = "What you type goes to its main process."
			}
			fmt.Fprintf(s.out, "\r\nAttached to %s. %s\r\nPress ctrl+] or ctrl+c to detach; it keeps running.\r\n", s.Name, takes)
		}})
		if s.Cut = err == nil && !keys.ended.Load(); s.Cut {
			fmt.Fprintf(s.out, "\r\n%s.", s.Ended())
		}
		return err
	})
}

// Ended returns the message for a session that was cut off.
func (s *Attachment) Ended() string {
	return s.Name + " closed the connection; its main process may have exited"
}

// watched is a reader that records when the user's input ends.
type watched struct {
	io.Reader
	ended atomic.Bool
}

func (w *watched) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	w.ended.Store(err != nil)
	return n, err
}

func (s *Attachment) size() (width, height uint16) {
	w, h, err := term.GetSize(s.in.(file).Fd())
	if err != nil {
		return 80, 24
	}
	return uint16(w), uint16(h)
}
