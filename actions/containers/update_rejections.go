package containers

import (
	"context"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// An engine keeps a record of each image that was rolled back on it, for those who cannot read the run.
const (
	rejectionPrefix = "ringside-record-image-"
	keptRejections  = 50
)

// rejection says why updates skip an image.
type rejection struct {
	image  string
	volume string
	attempt
}

// readRejections returns those of an engine, newest first.
func readRejections(ctx context.Context, e *docker.Engine) (all []rejection, _ error) {
	records, err := e.Records(ctx)
	if docker.IsNotFound(err) || docker.IsDenied(err) { // an API without volumes has no record either
		return nil, nil
	}

	for _, r := range records {
		if r.Service != "" || !strings.HasPrefix(r.Volume, rejectionPrefix) {
			continue
		}
		h, _ := record.Parse(r.Text) // one that cannot be read names no image
		for _, o := range h.Outcomes {
			all = append(all, rejection{o.Release, r.Volume, attempt{outcome: undone, run: o.Run}})
		}
	}
	return all, err
}

// findRejection looks for an image in the engine's record and in the ledger.
func (b *recreateBuilder) findRejection(ctx context.Context, engine, image string) (_ attempt, found bool, _ error) {
	if image == "" {
		return attempt{}, false, nil
	}
	if own, found := b.history.rejected()[image]; found {
		return own, true, nil
	}

	e, _ := b.engines.Engine(engine)
	all, err := readRejections(ctx, e)
	if i := slices.IndexFunc(all, func(r rejection) bool { return r.image == image }); i >= 0 {
		return all[i].attempt, true, nil
	}
	return attempt{}, false, err
}

// judgeRetry tells a plan that installs a rejected image all the same.
func (b *recreateBuilder) judgeRetry(ctx context.Context, d *draft) {
	earlier, found, err := b.findRejection(ctx, d.Old.Scope, d.Offered)
	d.Retries = found

	switch text := "retries an image that " + earlier.fate(); {
	case err != nil:
		b.findings = append(b.findings, actions.NotChecked("image/record-unread", d.Old.String(), "somebody may have rolled its new image back: "+fleet.Reason(err)))
	case found && earlier.outcome == undone:
		d.tell("image/rejected", actions.Warn, text)
	case found:
		b.findings = append(b.findings, leadingNote("image/rejected", d.Old.String(), text))
	}
}

// rejectImage records a person's rollback. By then the old container is back, so nobody waits for it.
func (x recreating) rejectImage(ctx context.Context, pr actions.Progress, fresh *docker.Container) {
	wasInstalled := fresh.State != docker.Created || !x.Running
	if !x.p.Undo || x.p.Origin == nil || x.Offered == "" || !wasInstalled {
		return
	}

	ctx, cancel := bound.Silence(ctx, readLimit)
	defer cancel()
	x.dropRejections(ctx, pr)

	verdict := record.Outcome{Release: x.Offered, Run: x.p.Origin.ID, Trial: record.Rollback, Failed: true, At: time.Now().UnixMilli()}
	text := record.History{Outcomes: []record.Outcome{verdict}}.Label()
	if err := x.e.AddRecord(ctx, docker.Record{Volume: rejectionPrefix + actions.NewID(time.Now()), Text: text}); err != nil {
		pr.Log("warning: the updates of other accounts may install this image again: %v", err)
	}
}

// acceptingImage makes the step that installs a rejected image end its rejection.
func (x recreating) acceptingImage(step actions.Step) actions.Step {
	install := step.Do
	step.Do = func(ctx context.Context, pr actions.Progress) error {
		err := install(ctx, pr)
		if err == nil && (x.Retries || x.p.Continues()) {
			x.dropRejections(ctx, pr)
		}
		return err
	}
	return step
}

// dropRejections removes those of the new image, and makes room for one more.
func (x recreating) dropRejections(ctx context.Context, pr actions.Progress) {
	all, err := readRejections(ctx, x.e)
	for i, r := range all {
		if err == nil && (r.image == x.Offered || i >= keptRejections-1) {
			err = x.e.RemoveVolume(ctx, r.volume)
		}
	}
	if err != nil {
		pr.Detail("the engine's record of rolled back images was not updated: %v", err)
	}
}
