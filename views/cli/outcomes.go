package cli

import (
	"slices"
	"strings"

	plans "ringside/actions/hosts"
	"ringside/views/hosts"
)

// PrintOutcomes prints a command's results. It fails unless the command succeeded on every
// host.
func (w *Output) PrintOutcomes(outcomes []plans.Outcome) error {
	if w.flags.Output == "table" {
		w.Printf("%s\n", strings.Join(hosts.Outputs(w.Theme(), outcomes), "\n"))
	} else if err := Emit(w, outcomes, nil); err != nil {
		return err
	}
	if slices.ContainsFunc(outcomes, func(o plans.Outcome) bool { return o.State != plans.Succeeded }) {
		return ExitQuietly(ExitFailed)
	}
	return nil
}
