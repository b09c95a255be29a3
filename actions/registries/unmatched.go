package registries

import (
	"context"
	"errors"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/registry"
)

// An entry that finds nothing at the source is no warning, since that would hold up the other entries.
const (
	findingUnmatched = "sync/unmatched"
	fixUnmatched     = "correct the sync's entry, or push the images"
)

// leadingNote returns a note that is printed under --yes too.
func leadingNote(id, subject, text string) actions.Finding {
	f := actions.NewFinding(id, actions.Note, subject, text)
	f.Leads = true
	return f
}

// noteSpared names the extra tags of a repository that the source may have lost.
func noteSpared(f *registry.Facts, r *registry.Repository, tags []string) actions.Finding {
	return leadingNote("delete/spared", f.To.Registry+"/"+r.Target,
		"keeps "+human.Few(tags, 3)+": "+f.From.Registry+" has no tag of this repository that the sync selects, so these may be the last copies")
}

// unmatchedStep is always left out, so that the run does not end as a full success.
func unmatchedStep(p syncParams) actions.Step {
	leaveOut := func(context.Context) error { return actions.LeftOut(errors.New(p.Unmatched + "; " + fixUnmatched)) }
	return actions.Step{
		Target:   p.Target,
		Key:      "unmatched",
		Name:     "copy the other entries of " + p.Name,
		Requires: []actions.Precondition{{Text: "the source has images for them", Holds: leaveOut}},
		Done:     func(context.Context) (bool, error) { return false, nil },
		Do:       stays,
		Undo:     stays,
		Undone:   gone,
	}
}
