package actions

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"ringside/backends/fleet"
)

// Loss is what a run broke on a host. It stands until a run finds it mended or accepts it, or its run
// is rolled back and leaves nothing to restart.
type Loss struct {
	Run, Kind, Title string
	Params           json.RawMessage // of the run
	Things           []string        // such as "unit app"; nil for all that worked
	Good             string          // the host's last good reading
}

// StandingLosses returns the losses by host.
func StandingLosses(runs []RunRecord) map[string][]Loss {
	type onHost struct{ run, host string }
	mended := map[onHost]bool{}
	for _, run := range runs {
		for i := range run.Steps {
			for _, earlier := range run.Steps[i].Notes[NoteMended] {
				mended[onHost{earlier, run.Steps[i].Target.Name}] = true
			}
		}
	}

	losses := map[string][]Loss{}
	for _, run := range runs {
		for i := range run.Steps {
			s := &run.Steps[i]
			hasLoss := s.Notes[NoteLost] != nil && s.Target.Kind == fleet.KindHost
			isUndone := run.Back && s.Status != Failed && s.Notes[NoteOwed] == nil && s.Notes[NoteDown] == nil
			if hasLoss && !isUndone && !mended[onHost{run.ID, s.Target.Name}] {
				losses[s.Target.Name] = append(losses[s.Target.Name], run.LossAt(i))
			}
		}
	}
	return losses
}

// LossAt returns what the notes of a step say is lost.
func (r *RunRecord) LossAt(step int) Loss {
	notes := r.Steps[step].Notes
	return Loss{Run: r.ID, Kind: r.Kind, Title: r.Title, Params: r.Params, Things: notes[NoteLost], Good: strings.Join(notes[NoteWorked], "")}
}

// ReadLosses returns the StandingLosses of all runs.
func ReadLosses(ctx context.Context, l Ledger) (map[string][]Loss, error) {
	if l == nil {
		return nil, nil
	}

	const recent = 50
	runs, err := l.Runs(ctx, RunQuery{Limit: recent})
	if err != nil || len(runs) < recent {
		return StandingLosses(runs), err
	}

	runs, err = AddLastingRuns(ctx, l, runs)
	return StandingLosses(runs), err
}

// PutBrokenFirst moves the hosts that have a standing loss to the front, so that the next attempt
// begins where the last one did harm.
func PutBrokenFirst[H any](ctx context.Context, l Ledger, hosts []H, nameOf func(H) string) error {
	losses, err := ReadLosses(ctx, l)
	slices.SortStableFunc(hosts, func(a, b H) int { return len(losses[nameOf(b)]) - len(losses[nameOf(a)]) })
	return err
}

// LostHardware begins the name of a lost thing that is a part of the machine. Its host may still serve.
const LostHardware = "hardware"

// LostLogin is the lost thing of a host that does not answer, so that nothing else is known of it.
const LostLogin = "access to SSH"
