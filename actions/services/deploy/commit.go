package deploy

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/base/human"
	"ringside/backends/build"
	"ringside/backends/fleet"
)

// judgeCommit records the release's commit, and warns if a checkout is older than what is live. Whoever
// names a tag means that very release, however old it is.
func (l differenceCheck) judgeCommit(ctx context.Context) {
	own, live := &l.p.Origin, l.findLiveCommit()
	checkout, fromCheckout := l.findCheckout()
	if fromCheckout {
		var err error
		own.Commit, own.Committed, err = checkout.Head(ctx)
		if err != nil && live.Commit != "" {
			l.Lead("differs/unknown-commit", l.s.Name, "cannot tell if this is older than the live commit %.8s: %v", live.Commit, err)
		}
	} else {
		own.Commit, own.Committed = l.findImageCommit()
	}
	if own.Commit == "" || live.Commit == "" || own.Commit == live.Commit {
		return
	}

	text := fmt.Sprintf("commit %.8s becomes %.8s", live.Commit, own.Commit)
	isOlder := own.Committed.Before(live.Committed)
	if fromCheckout && checkout.IsWhole(ctx) {
		switch dropped, added, err := checkout.Distance(ctx, live.Commit, own.Commit); {
		case err != nil:
			text += "; this checkout does not have the live commit"
			isOlder = !own.Committed.After(cmp.Or(live.Committed, l.p.Was.At)) || fleet.IsProduction(l.s.Environment)
		case dropped > 0:
			text += fmt.Sprintf(", which lacks %s and adds %d", human.Count(dropped, "live commit"), added)
			isOlder = isOlder || added == 0
		default:
			text, isOlder = text+", which adds "+human.Count(added, "commit"), false
		}
	}

	if fromCheckout && isOlder {
		l.Add("differs/older-commit", actions.Warn, l.s.Name, "would undo newer work: %s; run git pull first", text)
	} else {
		l.Lead("differs/commit", l.s.Name, "%s", text)
	}
}

// findCheckout returns the directory that decides what is deployed, unless the user has named an image.
func (l differenceCheck) findCheckout() (_ build.Checkout, decides bool) {
	if l.want.unbuilt != nil && !l.s.FromCompose {
		return build.Checkout(l.want.unbuilt.Dir), true
	}

	dir := fleet.SplitFiles(l.s.Compose.File)[0]
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		dir = filepath.Dir(dir)
	}
	return build.Checkout(dir), l.want.unbuilt != nil || l.args["image"] == ComposeImage
}

func (l differenceCheck) findLiveCommit() record.Origin {
	live := l.st.Colour(l.st.Live)
	origin := live.Record().Origin
	for _, at := range live.Engines {
		if lead := at.Lead(); lead != nil {
			origin.Commit = cmp.Or(origin.Commit, builtFrom(lead.Labels))
		}
	}
	return origin
}

func (l differenceCheck) findImageCommit() (commit string, made time.Time) {
	for _, r := range l.st.History.Releases {
		if r.Commit != "" && r.Digest == l.p.Release.Digest {
			return r.Commit, r.Committed
		}
	}
	return cmp.Or(builtFrom(l.labels), builtFrom(l.found[0].labels)), time.Time{}
}

// builtFrom returns the commit of an image that Ringside has built. In any other, the label may be the base image's.
func builtFrom(labels map[string]string) string {
	commit := strings.TrimSuffix(labels[fleet.LabelRevision], "-dirty")
	if labels[fleet.LabelBuild] == "" || !build.IsCommit(commit) {
		return ""
	}
	return commit
}
