package swift

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/swift"
	"ringside/views/kit"
	"ringside/views/screen"
)

// askWhatToLocate shows the answer of "swift locate".
func (s *Screen) askWhatToLocate() {
	if s.o == nil || s.o.Rings == nil {
		return
	}
	s.prompt.Open(s.look.Theme, kit.PromptOptions{
		Title: "locate",
		Hint:  "AUTH_a/container/object, a path on a disk, or RING PARTITION",
		Enter: func(text string) (tea.Cmd, error) {
			if text = strings.TrimSpace(text); text == "" {
				return nil, errors.New("enter something to locate")
			}
			return screen.Send(makeLocateCommand(s.o, text)), nil
		},
	})
}

// makeLocateCommand takes a path or a partition, after the name of a ring or a policy if there is one.
func makeLocateCommand(o *swift.Overview, text string) screen.Command {
	words := screen.Command{"swift", "locate", "--cluster", o.Cluster.Name}
	first, rest, hasMore := strings.Cut(text, " ")
	if _, isRing := o.Policy(first); isRing && hasMore {
		words = append(words, "--ring", first)
		text = strings.TrimSpace(rest)
	}

	if _, err := strconv.Atoi(text); err == nil {
		return append(words, "--partition", text)
	}
	return slices.Concat(words, screen.Command{"--", text})
}
