package console

import (
	"context"
	"os"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/term"

	"ringside/backends/base/safe"
	tty "ringside/views/screen/terminal"
)

// followSize sends each new size of a terminal. Bubble Tea does so too, but it may start to listen
// only after the first frame. A resize before that would leave the screen garbled until the next.
func followSize(ctx context.Context, screen *os.File, send func(tea.Msg)) {
	resized := tty.Resizes(ctx)
	var last tea.WindowSizeMsg
	last.Width, last.Height, _ = term.GetSize(screen.Fd())

	safe.Go("follow the terminal's size", func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-resized:
			}

			width, height, err := term.GetSize(screen.Fd())
			isKnown := err == nil && width > 0 && height > 0
			if size := (tea.WindowSizeMsg{Width: width, Height: height}); isKnown && size != last {
				last = size
				send(size)
			}
		}
	})
}
