package rings

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/swift/ring"
)

// earlierRun is a change of the same cluster's rings that has begun.
type earlierRun struct {
	actions.RunRecord
	goal
}

// earlierRuns has the newest first.
type earlierRuns []earlierRun

func readEarlierRuns(ctx context.Context, env *actions.Env, cluster fleet.Target) (runs earlierRuns) {
	if env.Ledger == nil {
		return nil
	}

	for _, kind := range []string{Add, Drain, Remove} {
		records, _ := env.Ledger.Runs(ctx, actions.RunQuery{Kind: kind, Target: cluster.Key()}) // the guard of locks reports the error
		for _, record := range records {
			run := earlierRun{RunRecord: record}
			if slices.ContainsFunc(record.Steps, actions.StepRecord.Ran) && json.Unmarshal(record.Params, &run.goal) == nil {
				runs = append(runs, run)
			}
		}
	}
	slices.SortStableFunc(runs, func(a, b earlierRun) int { return strings.Compare(b.ID, a.ID) })
	return runs
}

// describeUnfinished names the changes that are paused, or whose process has died, for the plan of another.
func (runs earlierRuns) describeUnfinished(action string) (findings []actions.Finding) {
	redone := map[string]bool{}
	for _, run := range runs {
		if run.Status == actions.Succeeded {
			redone[run.Title] = true
		}
		if !run.Unfinished() || redone[run.Title] {
			continue
		}

		level, state, way := actions.Warn, "unfinished", "finish it first"
		if run.Paused() != nil {
			state = "paused"
		}
		if action == Remove && run.Paused() != nil { // that is how it gets rid of a dead disk
			level, way = actions.Note, "continue it afterwards"
		}

		resume := advice.Command("runs resume", run.ID)
		f := note("unfinished", "%q is %s; %s: %s", run.Title, state, way, resume)
		f.Level, f.Advice = level, resume
		findings = append(findings, f)
	}
	return findings
}

// recallWeight returns a disk's weight from before its unfinished or partial drains, or else the goal of its
// addition, or 0.
func (runs earlierRuns) recallWeight(ringName string, d ring.Device) (weight float64) {
	for _, run := range runs {
		disks := run.Disks[ringName]
		switch i := slices.IndexFunc(disks, func(x ring.Device) bool { return diskID(x) == diskID(d) }); {
		case i < 0:
		case run.Action == Drain && (run.Status != actions.Succeeded || run.Until != nil):
			weight = max(weight, disks[i].Weight)
		case run.Action == Add && weight == 0:
			return disks[i].Weight
		default:
			return weight
		}
	}
	return weight
}

// recallRings returns those that the latest run took a disk out of.
func (runs earlierRuns) recallRings(id string) (names []string) {
	for _, run := range runs {
		left := run.Replaced
		if run.endsInRemoval() {
			left = run.Disks
		}

		for name, disks := range left {
			if slices.ContainsFunc(disks, func(d ring.Device) bool { return diskID(d) == id }) {
				names = append(names, name)
			}
		}
		if names != nil {
			return slices.Sorted(slices.Values(names))
		}
	}
	return nil
}
