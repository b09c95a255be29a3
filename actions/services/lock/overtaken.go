package lock

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// OvertakenGuard refuses to resume or roll back a deploy that was cut short, once a later one has built
// on what it left. Its steps would act on the later release.
func OvertakenGuard(w services.World) actions.Guard {
	check := func(ctx context.Context, env *actions.Env, plan *actions.Plan) actions.Answer {
		if !plan.Continues() || plan.Origin == nil || !isDeployCutShort(plan.Origin) {
			return actions.DoesNotApply
		}

		var found services.Findings
		for _, target := range plan.Targets {
			if target.Kind != fleet.KindService {
				continue
			}
			s, _ := env.Fleet.Service(target.Name) // the plan has found it
			later := findOvertaker(readRecordedHistory(ctx, w, s), plan.Origin)
			if later == "" { // a build may still have work on this service
				return actions.DoesNotApply
			}
			found.Add("run/overtaken", actions.Block, s.Name, "run %s has deployed it since this run stopped. To roll the live release back, run: %s; to dismiss this run: %s",
				sanitize.Line(later), advice.Action("service.rollback", target), advice.Command("runs dismiss", plan.ID))
		}
		return actions.FoundIfAny(found)
	}
	return actions.Guard{Name: "overtaken", Check: check, Asked: actions.BeforeLocks}
}

func isDeployCutShort(run *actions.RunRecord) bool {
	isDeploy := slices.Contains(GivesWay, run.Kind) && !run.Building()
	wasCutShort := run.Unfinished() || run.Dismissed() || run.WasOvertaken()
	return isDeploy && wasCutShort
}

// readRecordedHistory leaves out a silent engine, which must not block the way back.
func readRecordedHistory(ctx context.Context, w services.World, s fleet.Service) record.History {
	ctx, cancel := bound.Silence(ctx, livestate.AnswerLimit)
	defer cancel()

	if s.Machines != nil {
		has, _ := services.ReadMachines(ctx, w, s)
		return has.History
	}

	histories := make([]record.History, len(s.Engines))
	safe.Each("read the record of "+s.Name, s.Engines, safe.AllAtOnce, func(i int, name string) {
		if e, isConfigured := w.Engine(name); isConfigured {
			records, _ := e.Records(ctx)
			histories[i] = record.Gather(s.Name, nil, records).History
		}
	})
	return record.Merge(histories...)
}

// findOvertaker returns a later run whose own release has passed its watch, or "". A rollback or a failed
// deploy does not count: the colour that the first run has replaced may still have to be restored.
func findOvertaker(h record.History, run *actions.RunRecord) string {
	lastActive := run.Created
	for _, step := range run.Steps {
		if step.Acted && step.Started.After(lastActive) && !run.WasOvertaken() { // one that wakes up still tries a step
			lastActive = step.Started
		}
	}

	for _, o := range h.Outcomes {
		hasPassed := o.Trial == record.Watch && !o.Failed
		isLater := o.Release > run.ID && o.At > lastActive.UnixMilli()
		if hasPassed && isLater {
			return o.Run
		}
	}
	return ""
}
