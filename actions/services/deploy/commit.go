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
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/build"
	"ringside/backends/fleet"
)

// checkCommit returns the release's commit, and warns if a checkout is older than what is live. Whoever
// names a tag means that very release, however old it is.
func checkCommit(ctx context.Context, f *facts) (own record.Origin, findings services.Findings) {
	live := f.findLiveCommit()
	checkout, fromCheckout := f.findCheckout()
	if fromCheckout {
		var err error
		own.Commit, own.Committed, err = checkout.Head(ctx)
		if err != nil && live.Commit != "" {
			findings.Lead("differs/unknown-commit", f.service.Name, "cannot tell if this is older than the live commit %.7s: %v", live.Commit, err)
		}
	} else {
		own.Commit, own.Committed = f.findImageCommit()
	}
	findings.Include(compareWithLiveCommit(ctx, f, own))
	return own, findings
}

// compareWithLiveCommit names the commits that a release adds or drops.
func compareWithLiveCommit(ctx context.Context, f *facts, own record.Origin) (findings services.Findings) {
	live := f.findLiveCommit()
	if own.Commit == "" || live.Commit == "" || own.Commit == live.Commit {
		return nil
	}
	checkout, fromCheckout := f.findCheckout()

	text := fmt.Sprintf("commit %.7s becomes %.7s", live.Commit, own.Commit)
	isOlder := own.Committed.Before(live.Committed)
	switch {
	case !checkout.IsWhole(ctx):
	case !fromCheckout:
		if dropped, added, err := checkout.Compare(ctx, live.Commit, own.Commit); err == nil {
			text += describeCommits(dropped, added)
		}
	default:
		// Outside production, a newer commit that replaces the live one is usually its rebase.
		mayLoseWork := !own.Committed.After(cmp.Or(live.Committed, f.live.At)) || fleet.IsProduction(f.service.Environment)
		switch dropped, added, err := checkout.Compare(ctx, live.Commit, own.Commit); {
		case err != nil:
			if mayLoseWork {
				findings.Add("differs/older-commit", actions.Warn, f.service.Name,
					"the live commit %.7s is not in this repository, so %.7s may lack its changes; fetch and merge it, or, if it was squashed or rebased, deploy once with --accept differs/older-commit", live.Commit, own.Commit)
				return findings
			}
			text += "; this checkout does not have the live commit"
			isOlder = false
		case dropped != nil:
			text += describeCommits(dropped, added)
			isOlder = isOlder || added == nil
			if mayLoseWork && !isOlder {
				findings.Add("differs/older-commit", actions.Warn, f.service.Name,
					"would undo live work: %s; merge %.7s, or, if it was squashed or rebased, deploy once with --accept differs/older-commit", text, live.Commit)
				return findings
			}
		default:
			text += describeCommits(nil, added)
			isOlder = false
		}
	}

	isRebuildForUsers := f.args[services.ArgRebuild] == "true" && fleet.IsProduction(f.service.Environment)
	switch {
	case fromCheckout && isOlder:
		findings.Add("differs/older-commit", actions.Warn, f.service.Name, "would undo newer work: %s; run git pull first", text)
	case isRebuildForUsers:
		findings.Add("differs/other-commit", actions.Warn, f.service.Name, "the rebuild would also release other work: %s; to get only fresh bases, first run git checkout %.7s", text, live.Commit)
	default:
		findings.Lead("differs/commit", f.service.Name, "%s", text)
	}
	return findings
}

// describeCommits continues a sentence about a new commit: `, which adds 1 commit (4f2a9c1 "Add gift cards")`.
func describeCommits(dropped, added []build.Commit) string {
	var changes []string
	if dropped != nil {
		changes = append(changes, "drops "+nameCommits(dropped, "live commit"))
	}
	if added != nil {
		changes = append(changes, "adds "+nameCommits(added, "commit"))
	}
	if changes == nil {
		return ""
	}
	return ", which " + strings.Join(changes, " and ")
}

func nameCommits(commits []build.Commit, noun string) string {
	const mostNamed = 5
	names := make([]string, len(commits))
	for i, c := range commits {
		names[i] = fmt.Sprintf(`%.7s "%s"`, c.ID, sanitize.Line(c.Subject))
	}
	return human.Count(len(commits), noun) + " (" + human.Few(names, mostNamed) + ")"
}

// findCheckout returns the directory that decides what is deployed, unless the user has named an image.
func (f *facts) findCheckout() (_ build.Checkout, decides bool) {
	if f.want.unbuilt != nil && !f.service.FromCompose {
		return build.Checkout(f.want.unbuilt.Dir), true
	}

	dir := fleet.SplitFiles(f.service.Compose.File)[0]
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		dir = filepath.Dir(dir)
	}
	return build.Checkout(dir), f.want.unbuilt != nil || f.args["image"] == deployed.ComposeImage
}

func (f *facts) findLiveCommit() record.Origin {
	live := f.liveColour()
	origin := live.Record().Origin
	for _, at := range live.Engines {
		if lead := at.Lead(); lead != nil {
			origin.Commit = cmp.Or(origin.Commit, builtFrom(lead.Labels))
		}
	}
	return origin
}

func (f *facts) findImageCommit() (commit string, made time.Time) {
	for _, r := range f.state.History.Releases {
		isSameImage := r.Digest == f.release.Digest && (r.Digest != "" || r.Version == f.release.Version)
		if r.Commit != "" && isSameImage {
			return r.Commit, r.Committed
		}
	}
	return cmp.Or(builtFrom(f.supply.labels), builtFrom(f.onEngines[0].labels)), time.Time{}
}

// builtFrom returns the commit of an image that Ringside has built. In any other, the label may be the base image's.
func builtFrom(labels map[string]string) string {
	commit := strings.TrimSuffix(labels[fleet.LabelRevision], "-dirty")
	if labels[fleet.LabelBuild] == "" || !build.IsCommit(commit) {
		return ""
	}
	return commit
}
