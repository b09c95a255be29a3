package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Release identifies the code that ran on some data.
type Release struct {
	Version string `json:"version,omitempty"`
	Digest  string `json:"digest,omitempty"`
	Commit  string `json:"commit,omitempty"` // only if nothing else went into the image
	Name    string `json:"name,omitempty"`   // for people, if that is not Version
}

func (r Release) String() string {
	return sanitize.Line(cmp.Or(r.Name, r.Version, services.Short(r.Digest)))
}

// withCommit is for a release whose image may be gone, as with its server.
func (r Release) withCommit() string {
	if r.Commit == "" || r.Name != "" {
		return r.String()
	}
	return fmt.Sprintf("%s (commit %s)", r, sanitize.Line(r.Commit))
}

// is reports whether two releases of a service have the same code. In place, the digest is only that of the
// web container, which may be a stock proxy.
func (r Release) is(other Release, s fleet.Service) bool {
	sameCommit := r.Commit != "" && r.Commit == other.Commit
	sameImage := r.Digest != "" && r.Digest == other.Digest
	return sameCommit || r == other || (sameImage && !s.InPlace)
}

// readLiveRelease also returns the run that has deployed it. Both are zero if that is unknown.
func readLiveRelease(ctx context.Context, w services.World, s fleet.Service) (r Release, run string) {
	st := services.Look(ctx, w, s)
	if st.Live == "" {
		return r, ""
	}

	live := st.Colour(st.Live)
	running, _ := live.Release()
	r = Release{Version: running.Version, Digest: running.Digest, Name: running.Given}
	if recorded := live.Record(); recorded.Clean {
		r.Commit = recorded.Commit
	}
	return r, running.Run
}

// judgeFit says whether the live release is the one that wrote the backup's data, and what follows if not.
func (p *restoring) judgeFit(t *services.Findings, f *fleet.Fleet, s fleet.Service, live Release, from Manifest) {
	isKnown := from.Release != Release{} && live != Release{}
	hasItsJobs := !slices.ContainsFunc(slices.Collect(maps.Values(from.Jobs)), func(digest string) bool { return digest != from.Release.Digest })
	if p.Fits = isKnown && live.is(from.Release, s) && hasItsJobs; p.Fits {
		t.Add("restore/fits", actions.Note, s.Name, "the backup was made with the live release, %s", live)
		return
	}

	why := "cannot tell whether the live release works with the backup's data"
	switch {
	case isKnown && live.is(from.Release, s):
		why = "the backup's data was last migrated by a release other than the live release"
	case isKnown:
		why = fmt.Sprintf("the backup was made under release %s, and %s is live", from.Release.withCommit(), live)
	case from.Release != Release{}:
		why += ", which was made under release " + from.Release.withCommit()
	}

	if s.Has(fleet.Job) || s.InPlace {
		t.Lead("restore/other-release", s.Name, "%s: pages may fail until you deploy the backup's release, or migrate with: %s", why, services.RedeployLine(f, s))
	} else {
		t.Lead("restore/other-release", s.Name, "%s: unless it can use or migrate that data as it starts, deploy the backup's release", why)
	}
}
