// Package guards has the checks that concern every system: holds, locks, identity, approval, and what
// is lost when something goes down.
package guards

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// Common returns the checks that apply to every plan.
func Common() []actions.Guard {
	return []actions.Guard{
		{Name: "since", Check: checkLaterRuns, Asked: actions.BeforeLocks},
		{Name: "environment", Check: checkEnvironments, Asked: actions.AtPlanning},
		{Name: "count", Check: checkCount, Asked: actions.AtPlanning},
		{Name: "effects", Check: checkCommands, Asked: actions.AtPlanning},
		{Name: "hold", Check: checkHolds, Asked: actions.EveryStep},
		{Name: "address", Check: checkAddresses, Asked: actions.EveryStep},

		// The ledger enforces these two, from the start of a run to its end.
		{Name: "lock", Check: checkLocks, Asked: actions.WhileNarrowing},
		{Name: "team", Check: checkTeam, Asked: actions.WhileNarrowing},

		{Name: "overridden", Check: checkOverriders, Asked: actions.BeforeWave},
		{Name: "runs there", Check: checkLosses},
		{Name: "together", Check: checkJointLosses},
		{Name: "peers", Check: checkPeers},
		{Name: "unshared", Check: nameUnshared, Asked: actions.AtPlanning},
		{Name: "hardware", Check: nameHardwareFaults, Asked: actions.AtPlanning},
		{Name: "lapsed", Check: checkLapses, Asked: actions.AtPlanning},
		{Name: "carried", Check: checkCarriedHolds, Asked: actions.EveryStep},
		{Name: "compare", Check: checkStoppedWorking, Asked: actions.AtPlanning},
		{Name: "turn", Check: announceWait, Asked: actions.AtPlanning},
		{Name: "daemons", Check: nameDaemons, Asked: actions.AtPlanning},
		{Name: "restart", Check: checkRestarts, Asked: actions.AtPlanning},
		{Name: "paused", Check: namePausedRuns, Last: true},
		{Name: "approval", Check: checkApproval, Last: true},
	}
}

// checkCommands says that no guard can judge what a command does.
func checkCommands(_ context.Context, _ *actions.Env, p *actions.Plan) actions.Answer {
	if !slices.ContainsFunc(p.EffectsAhead(), func(e actions.Effect) bool { return e.Verb == actions.RunsCommand }) {
		return actions.DoesNotApply
	}
	return actions.Found(actions.NewFinding("effects/unknown", actions.Note, "", "the command's effects are unknown, so Ringside cannot check what it breaks"))
}

// checkEnvironments warns when a plan spans environments, which usually means that a filter
// matched more than intended.
func checkEnvironments(_ context.Context, _ *actions.Env, p *actions.Plan) actions.Answer {
	names := map[string][]string{}
	for _, t := range p.Targets {
		env := fleet.EnvironmentNames(t.Environment)[0]
		names[env] = append(names[env], t.String())
	}
	if len(names) < 2 {
		return actions.DoesNotApply
	}
	var parts []string
	for env, targets := range names {
		if env == "" {
			env = "an unknown environment"
		}
		parts = append(parts, fmt.Sprintf("%d in %s (%s)", len(targets), env, human.Few(targets, 3)))
	}
	slices.Sort(parts)

	level := actions.Warn
	if p.SpansEnvironments {
		level = actions.Note
	}
	return actions.Found(actions.Finding{Guard: "environment", Level: level, Text: fmt.Sprintf("the targets span %d environments: %s", len(names), strings.Join(parts, ", "))})
}

func checkCount(_ context.Context, _ *actions.Env, p *actions.Plan) actions.Answer {
	if len(p.Targets) <= actions.ManyTargets {
		return actions.DoesNotApply
	}
	return actions.Found(actions.Finding{Guard: "count", Level: actions.Note, Text: fmt.Sprintf("%d targets: check that all of them are intended", len(p.Targets))})
}

// checkTeam blocks new plans while the other bastions' locks and holds are unknown.
func checkTeam(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if env.Team == nil {
		return actions.DoesNotApply
	}
	s := env.Team.State(ctx)
	if s.Err == nil && s.Restore != nil && len(s.Restore.Missing) > 0 {
		return actions.Found(actions.NewFinding("team/restored", actions.Note, "", "the team's database was reset to an earlier state; "+s.Restore.Lacks()))
	}
	if s.Err == nil {
		return actions.Found().Or("team/read", "the team's locks and holds were read", s.At)
	}
	f := actions.NotChecked(actions.TeamUnread, "", fmt.Sprintf("other workstations may have locked a target or put it on hold, since %v", s.Err))
	if !p.Urgent && !p.Undo {
		f.Level = actions.Block
	}
	return actions.Found(f)
}
