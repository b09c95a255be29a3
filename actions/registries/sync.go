// Package registries implements the registry actions: run a sync, copy a tag, and delete tags.
//
// A plan is built in two phases: look reads the current state of both registries into
// Params, including digests, and plan derives the steps from Params alone. That lets a
// killed run be rebuilt from its record. A run copies the image that its plan showed, even
// if the tag has moved since.
package registries

import (
	"context"
	"fmt"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/registry"
)

// Registries looks up syncs and registries by name. It is implemented by registry.Set.
type Registries interface {
	Sync(name string) (*registry.Sync, bool)
	Registry(name string) (*registry.Registry, bool)
}

// Actions returns the sync and tag actions in menu order.
func Actions(r Registries) []actions.Action {
	return []actions.Action{runAction(r), copyAction(r), deleteAction(r)}
}

// Limits for a plan and its steps.
const (
	lookLimit   = 10 * time.Minute // for a full comparison of one sync
	tagLimit    = time.Minute      // for a copied tag to show; somebody may have pushed over it
	copyLimit   = 24 * time.Hour   // for one image over a slow link; a stalled transfer fails much sooner
	deleteLimit = 2 * time.Minute
	createLimit = time.Minute
	tagsAtOnce  = 4 // lets other copies prepare while one is uploading
)

// SplitTag splits the name of a tag target, such as "team/web:1.9.2" or "team/web@sha256:…".
func SplitTag(name string) (repository, tag string, err error) {
	repository, tag, ok := strings.Cut(name, "@")
	if !ok {
		last := strings.LastIndexByte(name, '/') + 1
		i := strings.IndexByte(name[last:], ':')
		if i < 0 {
			return "", "", fmt.Errorf("%q has no tag: use REPOSITORY:TAG", name)
		}
		repository, tag = name[:last+i], name[last+i+1:]
	}
	if repository == "" || tag == "" || (ok || strings.Contains(tag, ":")) && !registry.IsDigest(tag) {
		return "", "", fmt.Errorf("%q is not REPOSITORY:TAG", name)
	}
	return repository, tag, nil
}

// digestIs returns a check that the tag points at digest.
func digestIs(r *registry.Registry, repository, tag, digest string) func(context.Context) (bool, error) {
	return func(ctx context.Context) (bool, error) {
		now, err := r.Digest(ctx, repository, tag)
		switch {
		case registry.IsMissing(err):
			return false, actions.Observed("the tag does not exist")
		case err != nil:
			return false, err
		case now != digest:
			return false, actions.Observed("the tag points to " + registry.Short(now))
		}
		return true, nil
	}
}

// bytesOf reports progress summed over all transfers.
func bytesOf(pr actions.Progress) func(registry.Transfer) {
	by := map[string]registry.Transfer{}
	return func(t registry.Transfer) {
		by[t.Repository+" "+t.Digest] = t
		var done, total int64
		for _, t := range by {
			total += t.Size
			if t.State.Over() {
				done += t.Size
			} else {
				done += t.Done
			}
		}
		pr.Amount(done, total, "bytes")
	}
}

// logWaits makes a step log what it is waiting for.
func logWaits(ctx context.Context, pr actions.Progress) context.Context {
	return registry.OnWait(ctx, func(text string) { pr.Detail("%s", text) })
}

// NoteSent is how many bytes a copy has sent, without the layers that the target had. It is stored with runs.
const NoteSent = "sent"

// tell logs the result of a copy.
func tell(pr actions.Progress, r registry.Result) {
	pr.Note(actions.Notes{NoteSent: {fmt.Sprint(r.Sent)}})
	if r.Equal && r.Manifests == 0 {
		pr.Detail("the target already has it: %s", registry.Short(r.Digest))
		return
	}
	line := fmt.Sprintf("%s: %s sent in %s", registry.Short(r.Digest), human.Size(r.Sent), human.Count(r.Blobs, "blob"))
	if r.Mounted > 0 {
		line += fmt.Sprintf(", %s mounted from other repositories", human.Size(r.MountedBytes))
	}
	if r.Present > 0 {
		line += fmt.Sprintf(", %s already there", human.Size(r.PresentBytes))
	}
	pr.Detail("%s; %d + %d requests", line, r.SourceRequests, r.TargetRequests)
	if r.Retries > 0 {
		pr.Log("%s retried, %s sent twice", human.Count(r.Retries, "transfer"), human.Size(r.Wasted))
	}
	if r.SourceMoved {
		pr.Log("the tag changed at the source during the copy")
	}
}

// nothing returns the error for a plan with no steps.
func nothing(verb string, why []string) error {
	return fmt.Errorf("%s: %w: %s", verb, actions.ErrNothingToDo, strings.Join(why, "; "))
}

// why returns err's message without its leading "registry ".
func why(err error) string {
	return strings.TrimPrefix(sanitize.Line(err.Error()), "registry ")
}
