package deploy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/running/verdict"
	"ringside/actions/services"
	"ringside/backends/fleet"
)

// Listed is one entry in the list of a service's releases.
type Listed struct {
	deployed.Release
	Commit  string
	Ending  string // one of the constants below, or the state after a failed trial: "gate failed"
	Why     string // it has failed
	Again   string // the image argument that deploys it again, or ""
	WhyOnce string // why Again is empty
}

// How a release has ended, unless it has failed a trial.
const (
	EndingLive      = "live"
	endingDeploying = "deploying"
	endingIdle      = "idle"
	endingReplaced  = "replaced"
	endingNotLive   = "not live" // nothing shows that it has ever had users
	endingFailed    = "failed"
	endingUnknown   = "unknown"
)

// HasFailed reports whether the release has failed its deploy or a trial.
func (l Listed) HasFailed() bool {
	return !slices.Contains([]string{EndingLive, endingDeploying, endingIdle, endingReplaced, endingNotLive, endingUnknown}, l.Ending)
}

// ListReleases returns what the engines and the runs know of a service's releases, newest first.
func ListReleases(st deployed.Service, runs []actions.RunRecord) (all []Listed) {
	st.History = record.Merge(st.History, services.HistoryIn(runs, st.Service), record.History{Releases: listDeployedBy(runs, st.Service)})
	st.History = historyWithColours(st)

	for _, r := range st.History.Releases {
		l := Listed{Release: deployed.Recorded(r), Commit: r.Commit}
		if l.Name() == "" {
			continue
		}
		l.findEnding(st, r, runs)
		l.findImage(st, r)
		all = append(all, l)
	}
	return all
}

// listDeployedBy includes the releases that have failed before they reached an engine's record.
func listDeployedBy(runs []actions.RunRecord, s fleet.Service) (all []record.Release) {
	isService := func(t fleet.Target) bool { return t.Key() == s.Target().Key() }
	for _, run := range runs {
		if r, isDeploy := releaseOfRun(run); isDeploy && r.Run == run.ID && slices.ContainsFunc(run.Targets, isService) {
			all = append(all, services.RecordOf(r, ""))
		}
	}
	return all
}

// historyWithColours adds the releases that only their containers know.
func historyWithColours(st deployed.Service) record.History {
	var running record.History
	for _, c := range fleet.Colours {
		if r, _ := st.Colour(c).Release(); r.Version != "" && st.History.Release(r.Run) == nil {
			running.Releases = append(running.Releases, services.RecordOf(r, c))
		}
	}
	return record.Merge(st.History, running)
}

func (l *Listed) findEnding(st deployed.Service, r record.Release, runs []actions.RunRecord) {
	isIn := func(c fleet.Colour) bool {
		held, _ := st.Colour(c).Release()
		return held.Run == r.Run && held.Name() != ""
	}
	var run actions.RunRecord
	if i := slices.IndexFunc(runs, func(run actions.RunRecord) bool { return run.ID == r.Run }); i >= 0 {
		run = runs[i]
	}
	outcomes := slices.DeleteFunc(slices.Clone(st.History.Outcomes), func(o record.Outcome) bool { return o.Release != r.Run })
	failure := record.History{Outcomes: outcomes}.Failure(r.Run, "")
	hadUsers := r.SwappedBy != "" || slices.ContainsFunc(outcomes, func(o record.Outcome) bool { return o.Trial != record.Gate })

	switch live := cmp.Or(st.Live, st.LiveWhereRead()); {
	case live != "" && isIn(live):
		l.Ending = EndingLive
	case run.Alive:
		l.Ending = endingDeploying
	case failure != nil:
		l.Ending = failure.Trial.State()
		l.Why = cmp.Or(failure.Why, explainFailure(&run))
	case hadUsers && live != "":
		l.Ending = endingReplaced
	case run.Status == actions.Failed, run.Status == actions.RolledBack:
		l.Ending = endingFailed
		l.Why = explainFailure(&run)
	case live == "":
		l.Ending = endingUnknown
	case isIn(live.Other()):
		l.Ending = endingIdle
	default:
		l.Ending = endingNotLive
	}
}

func explainFailure(run *actions.RunRecord) string {
	if failure := verdict.FailureOf(run); failure != nil {
		return failure.Causes[0].Why
	}
	return run.Error
}

func (l *Listed) findImage(st deployed.Service, r record.Release) {
	isBuilt := deployed.IsOwnTag(r.Version)
	switch {
	case isBuilt && st.InPlace && l.Ending == EndingLive:
		l.Again = deployed.LiveImage
	case isBuilt && st.InPlace && r.Layout != nil:
		l.Again = r.Run
	case isBuilt && st.InPlace:
		l.WhyOnce = WhyNotStored
	default:
		l.Again = deployed.ImageArgument(st.History, r)
		if l.Again == "" {
			l.WhyOnce = "its tag may have moved, and its digest is not recorded"
		}
	}

	if l.Again == "" && (isBuilt || l.Commit != "") {
		l.WhyOnce += "; " + AdviseBuildingAgain(r)
	}
}

// WhyNotStored says why a release without a layout cannot be deployed in place again.
const WhyNotStored = "the server does not keep its images and files"

// AdviseBuildingAgain says how to replace a release that is gone.
func AdviseBuildingAgain(r record.Release) string {
	switch {
	case r.Commit == "":
		return "its commit is not recorded, so restore its sources, and deploy those"
	case strings.Contains(r.Name, "-dirty"):
		return fmt.Sprintf("run git checkout %.7s, redo the changes that were not committed, and deploy that", r.Commit)
	}
	return fmt.Sprintf("run git checkout %.7s, and deploy that", r.Commit)
}

// Label returns the release's name and the subject of its commit.
func (l Listed) Label() string { return strings.TrimSpace(l.Name() + "  " + l.Subject) }
