package builds

import (
	"ringside/actions/problem"
	"ringside/backends/build"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Problems reports failed builds. A killed build is reported as an unfinished run.
func Problems(f *fleet.Fleet, state *watch.State) (out []problem.Problem) {
	facts, e := build.Latest(state)
	if e.Err != nil {
		return []problem.Problem{{ID: problem.BuildTrouble.Of("unread"), System: "builds", Severity: problem.Warning, Subject: fleet.Target{Kind: fleet.KindBuild, Name: "builds"},
			Text: "cannot read the build records", Why: fleet.Short(e.Err), Do: "check Ringside's state directory"}}
	}
	for _, b := range fleet.Builds.Of(f) {
		if facts == nil || len(facts.Records[b.Name]) == 0 {
			continue
		}
		if r := facts.Records[b.Name][0]; r.State == build.Failed {
			out = append(out, problem.Problem{ID: problem.BuildTrouble.Of(r.Build), System: "builds", Severity: problem.Warning, Subject: b.Target(), Scope: build.Source,
				Since: r.Ended, Text: "no new image: the last build failed", Why: r.Error, Do: "read its log, fix the cause and build again"})
		}
	}
	return out
}
