package summary

import (
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Outline returns the plan's phases or applications, or else its waves, or else its steps.
func Outline(p *actions.Plan) (entries []string) {
	if isForReview(p) && p.Request.Shown.Outline != nil {
		return sanitize.All(slices.Clone(p.Request.Shown.Outline))
	}

	steps := stepsAhead(p)
	switch {
	case slices.ContainsFunc(steps, hasHeading):
		for _, s := range steps {
			isJob := slices.ContainsFunc(p.Moves, func(m actions.Move) bool { return slices.Contains(m.Jobs, s.Heading) })
			if stays := p.Undo && isJob; !stays && hasHeading(s) && !slices.Contains(entries, s.Heading) {
				entries = append(entries, s.Heading)
			}
		}
	case p.Waves && len(p.Targets) > 1:
		entries = listWaves(steps)
	default:
		for _, s := range steps {
			if s.Undo != nil || !p.Undo {
				entries = append(entries, s.Name)
			}
		}
	}

	if onlyRepeatsTitle := len(entries) == 1 && entries[0] == p.Title; onlyRepeatsTitle && !p.Undo {
		return nil
	}
	if p.Undo {
		for i := range entries {
			entries[i] = "undo: " + entries[i]
		}
	}
	return sanitize.All(entries)
}

func hasHeading(s actions.Step) bool { return s.Heading != "" }

func listWaves(steps []actions.Step) (entries []string) {
	var waves [][]string
	for i, s := range steps {
		if i == 0 || s.Stage != steps[i-1].Stage {
			waves = append(waves, nil)
		}
		waves[len(waves)-1] = append(waves[len(waves)-1], s.Target.String())
	}

	for i, names := range waves {
		label := fmt.Sprint("wave ", i+1)
		if len(waves) == 1 {
			label = "one wave"
		}
		entries = append(entries, label+": "+fleet.Fold(slices.Compact(names)))
	}
	return entries
}
