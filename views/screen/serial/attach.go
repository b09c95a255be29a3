package serial

import (
	"context"
	"fmt"
	"io"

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

	terminal
}

// Run returns when the user presses ctrl+] or ctrl+c, or when the process exits. ctrl+c is
// never sent, because it would stop most containers.
func (s *Attachment) Run() error {
	return s.lend("attach", "\x1d\x03", func(in io.Reader, out io.Writer) error {
		return s.Engine.AttachTo(s.Context, s.ID, docker.Attachment{In: in, Out: out, Size: s.size, Opened: func(input bool) {
			keys := "It takes no input."
			if input {
				keys = "What you type goes to its main process."
			}
			fmt.Fprintf(s.out, "\r\nAttached to %s. %s\r\nPress ctrl+] or ctrl+c to leave; it keeps running.\r\n", s.Name, keys)
		}})
	})
}

func (s *Attachment) size() (width, height uint16) {
	w, h, err := term.GetSize(s.in.(file).Fd())
	if err != nil {
		return 80, 24
	}
	return uint16(w), uint16(h)
}
