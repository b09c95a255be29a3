package console

import (
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/proc"
	"ringside/backends/base/secrets"
	"ringside/views/screen"
)

// copy puts text on the clipboard using OSC 52, which reaches the user's terminal across
// any number of hops. Because tmux drops OSC 52 by default, the text is also sent through
// tmux when running inside it. The toast names the method, because there is no way to know
// whether the terminal accepted OSC 52.
func (m *model) copy(c screen.Copy) tea.Cmd {
	c.Text = secrets.Mask(c.Text)
	if m.o.Getenv("TMUX") == "" {
		return tea.Batch(tea.SetClipboard(c.Text), m.toasts.show(screen.Toast{Text: c.What + " copied through the terminal (OSC 52)"}))
	}
	return tea.Batch(tea.SetClipboard(c.Text), func() tea.Msg {
		ctx, cancel := withDeadline()
		defer cancel()
		cmd := proc.Command(ctx, "tmux", "load-buffer", "-w", "-")
		cmd.Stdin = strings.NewReader(c.Text)
		if err := cmd.Run(); err != nil {
			return screen.Toast{Bad: true, Text: c.What + " sent to the terminal (OSC 52); tmux refused it: " + oneLine(err)}
		}
		return screen.Toast{Text: c.What + " copied through tmux and the terminal"}
	})
}
