package command

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringside/actions"
	"ringside/views/cli"
)

// Complete does without cobra's own command for this, which prints its errors over the screen.
func (s shell) Complete(ctx context.Context, words []string, begun string) (choices []actions.Choice) {
	inner, err := s.app.Within(nil, strings.NewReader(""), io.Discard, &cli.Pane{})
	if err != nil {
		return nil
	}
	defer inner.Close()

	root := tree(inner)
	c, rest, err := root.Find(familiar(root, words))
	if err != nil || slices.Contains(rest, "--") {
		return nil
	}

	c.SetContext(ctx)
	for _, candidate := range listCandidates(c, rest, begun) {
		if word, note, _ := strings.Cut(candidate, "\t"); strings.HasPrefix(word, begun) {
			choices = append(choices, actions.Choice{Value: word, Note: note})
		}
	}
	return choices
}

// listCandidates returns what may follow a command's arguments so far.
func listCandidates(c *cobra.Command, rest []string, begun string) (all []cobra.Completion) {
	_ = c.ParseFlags(rest) // the last flag may still lack its value
	if strings.HasPrefix(begun, "-") {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if _, usage := pflag.UnquoteUsage(f); !f.Hidden {
				all = append(all, cobra.CompletionWithDesc("--"+f.Name, usage))
			}
		})
		return all
	}

	complete := c.ValidArgsFunction
	if len(rest) == 0 {
		for _, sub := range c.Commands() {
			if sub.IsAvailableCommand() && !slices.Contains(needOwnProcess, pathOf(sub)) {
				all = append(all, cobra.CompletionWithDesc(sub.Name(), sub.Short))
			}
		}
	} else if name, isFlag := strings.CutPrefix(rest[len(rest)-1], "--"); isFlag && c.Flag(name) != nil && c.Flag(name).NoOptDefVal == "" {
		complete, _ = c.GetFlagCompletionFunc(name)
	}

	if complete != nil {
		operands, _ := complete(c, c.Flags().Args(), begun)
		all = append(all, operands...)
	}
	return all
}
