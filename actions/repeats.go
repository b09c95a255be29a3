package actions

import (
	"context"
	"errors"
	"slices"
	"time"

	"ringside/backends/base/safe"
)

// Limits on looking at a run's finished steps. A step that is missed is admitted at its turn.
const (
	repeatsLimit  = 5 * time.Second
	repeatsAtOnce = DefaultParallel
)

// showRepeats finds what a run took down and somebody has brought back. A resume takes it down
// again, so the plan must say that, and the guards must judge those steps.
func (p *Plan) showRepeats(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, repeatsLimit)
	defer cancel()

	var wg safe.Group
	turns := make(chan struct{}, repeatsAtOnce)
	repeats := make([]bool, len(p.Steps))
	for i, s := range p.Steps {
		neverRepeated := p.Recorded[i].Ran() && (s.Once || s.Detached)
		ceded := p.Recorded[i].Notes[NoteTakenOver] != nil
		mayRepeat := p.PhaseOf(i) != Ahead && !neverRepeated && !ceded
		if !mayRepeat || !slices.ContainsFunc(s.Effects, Effect.Interrupts) {
			continue
		}

		turns <- struct{}{}
		wg.Go("look at "+s.Name, func() {
			defer func() { <-turns }()
			done, seen := s.Done(ctx)
			repeats[i] = !done && (seen == nil || errors.As(seen, new(Observed)))
		})
	}
	wg.Wait()

	var found []Finding
	for i, s := range p.Steps {
		if repeats[i] {
			p.Recorded[i].Status = Pending
			found = append(found, NewFinding("resume/repeats", Warn, s.Target.String(),
				"its step is repeated, because it is no longer in effect; to leave it as it is, make a new plan for the other targets"))
		}
	}
	p.Findings = append(p.Findings, Fold(found)...)
}
