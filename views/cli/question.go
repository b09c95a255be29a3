package cli

import (
	"context"
	"fmt"
	"strings"
)

// CanAsk reports whether someone is there to answer a question.
func (a *App) CanAsk() bool { return a.IsTerminal(a.In) && a.IsTerminal(a.Err) }

// Ask prints a prompt and returns the answer.
func (a *App) Ask(ctx context.Context, prompt string) (string, error) {
	fmt.Fprint(a.Err, prompt)
	answer, err := a.line(ctx)
	if err != nil {
		return "", Exitf(ExitCancelled, "no answer: %w", err)
	}
	return strings.TrimSpace(answer), nil
}
