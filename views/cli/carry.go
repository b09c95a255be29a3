package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/builds"
	"ringside/actions/hosts"
	"ringside/actions/planning/approval"
	"ringside/actions/planning/unreverted"
	"ringside/actions/running/verdict"
	"ringside/actions/services"
	"ringside/backends/base/proc"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/views/runs"
	"ringside/views/screen"
)

// Job is a plan about to be run.
type Job struct {
	Plan  *actions.Plan
	Asked []fleet.Target // the requested targets; the plan may omit some
	Run   string         // ID of the run to resume or roll back; "" for a new run
	Undo  bool
	Was   []actions.StepRecord // that run's steps before this attempt

	Diff []string // shown below the plan on a terminal

	warningsAccepted bool // by --accept, so they need no reason
	isSweep          bool // nobody has named its targets
}

func (j Job) title() string {
	switch {
	case j.Undo:
		return "roll back run " + j.Run + ": " + j.Plan.Title
	case j.Run != "":
		return "resume run " + j.Run + ": " + j.Plan.Title
	}
	return j.Plan.Title
}

func (a *App) isBlocked(p *actions.Plan) bool {
	return p.Refused() || (p.Blocked() && a.Flags.Override == "")
}

// CheckWouldStart returns the error with which a dry run ends if its plan could not start.
func (a *App) CheckWouldStart(p *actions.Plan) error {
	if a.isBlocked(p) {
		return ExitQuietly(ExitBlocked)
	}
	return a.CheckAccepted(p)
}

// CarryOut shows a plan, confirms it, runs it and reports progress and results.
func (a *App) CarryOut(ctx context.Context, env *actions.Env, j Job) error {
	if a.HandsOver() {
		return a.HandOver(j.forConsole())
	}
	blocked := a.isBlocked(j.Plan)
	if a.Flags.DryRun {
		if err := a.printDryRun(j); err != nil {
			return err
		}
		return cmp.Or(a.CheckWouldStart(j.Plan), ExitQuietly(ExitPlanned))
	}

	if !blocked && a.isStrictWith(j.Plan) {
		if err := a.CheckAccepted(j.Plan); err != nil {
			return err
		}
		j.warningsAccepted = true
	}
	ok, err := a.Prompt.confirm(ctx, j)
	if err != nil {
		return err
	}
	news := make(chan struct{}, 1)
	r := a.NewRunner(env, func() {
		select {
		case news <- struct{}{}:
		default:
		}
	})
	id, err := r.Start(ctx, j.Plan, ok)
	if errors.Is(err, actions.ErrNothingToDo) {
		a.Complain("%v", err)
		return a.PrintResults(SkippedRows(j.Asked))
	}
	if err != nil {
		return err
	}
	a.Log.Info("run", "id", id, "kind", j.Plan.Kind, "title", j.title(), "targets", len(j.Plan.Targets))
	if a.Flags.Detach && proc.IsDetached() {
		a.detach(r, id)
	}

	rec, err := newFollower(a.Output, r, id, j.Was).follow(ctx, news)
	a.Log.Info("run ended", "id", id, "status", rec.Status, "error", rec.Error)
	return a.reportEnd(ctx, j, rec, err)
}

// reportEnd prints the results of a run. err is its verdict.
func (a *App) reportEnd(ctx context.Context, j Job, rec actions.RunRecord, err error) error {
	if f := a.briefFailure(rec); f != nil {
		return a.reportFailure(j, rec, f)
	}

	var out error
	lines := verdict.Lines(&rec)
	if a.IsBrief() {
		lines = verdict.Brief(&rec)
	}
	if !a.Flags.Verbose {
		lines = slices.DeleteFunc(lines, verdict.IsDetail)
	}

	if rec.Kind == hosts.RunID && !j.Undo {
		outcomes, verdict := hosts.Outcomes(rec), strings.Join(verdict.Lines(&rec), "\n")
		for i := range outcomes {
			outcomes[i].Verdict = verdict
		}
		out = a.PrintOutcomes(outcomes)
	} else {
		rows := resultRows(j, a.trimForTable(rec))
		verdictSaysAll := len(lines) > 0 && (isPlainSuccess(rec, rows) || isCancelledRelease(rec))
		if a.IsBrief() && verdictSaysAll {
			lines[0] += " Run " + rec.ID + "."
			lines = append(lines, describeSkipped(rows)...)
		} else {
			out = a.PrintResults(rows)
		}
	}
	if rec.Status == actions.Sent {
		a.Complain("run %s: %s", rec.ID, rec.Error)
	}
	for _, line := range lines {
		a.tell(a.Names().NameParts(line))
	}
	a.suggest(rec)
	a.offerBuilt(rec)
	if err != nil {
		return err
	}
	return cmp.Or(out, a.leftBehind(ctx, rec))
}

// leftBehind returns an error if a run continued without some of its proxies. A script must
// not mistake that for success, since users of those proxies may still be on the other
// colour.
func (a *App) leftBehind(ctx context.Context, rec actions.RunRecord) error {
	skipped, leftOut := map[string]bool{}, map[fleet.Target]bool{}
	for _, s := range rec.Steps {
		if s.Target.Kind == fleet.KindProxy && s.Status == actions.Skipped {
			skipped[s.Target.Key()] = true
		}
		if s.Key == services.StepSwitch || s.Key == services.StepSwitchAgain {
			leftOut[s.Target] = s.Status == actions.Skipped && s.Error != ""
		}
	}
	if len(skipped) == 0 {
		return nil
	}
	late := slices.DeleteFunc(a.Stores.MissedSwitches(ctx), func(l actions.MissedSwitch) bool { return !skipped[l.Proxy.Key()] })
	if len(late) == 0 {
		for _, s := range rec.Steps {
			if leftOut[s.Target] { // the ledger did not take the missed switch
				return Exitf(ExitFailed, "the switch is incomplete on %s; once that is fixed, run: %s", s.Target.Name, a.settleLine(s.Target.Scope))
			}
		}
		return nil
	}
	var names []string
	for _, l := range late {
		names = append(names, l.Proxy.Name)
	}
	return Exitf(ExitFailed, "the switch to %s is incomplete on %s; once that is fixed, run: %s",
		late[0].Want, strings.Join(names, ", "), a.settleLine(late[0].Proxy.Scope))
}

// suggest prints the follow-up command for a finished run. It never runs that command.
func (a *App) suggest(rec actions.RunRecord) {
	n, ok := a.Actions.Next(rec)
	if !ok {
		return
	}
	a.Complain("%s\n  %s", n.Why, a.Actions.Advise(n).Line(a.SameFleet()))
}

// RunVerdict converts a run's outcome to an exit code and a hint about what to do next.
func RunVerdict(rec actions.RunRecord) error {
	switch {
	case rec.Dismissed():
		return Exitf(ExitCancelled, "run %s was %s", rec.ID, rec.Error)
	case rec.MissedItsTurn() && rec.Status == actions.Failed:
		return Exitf(ExitBlocked, "run %s was %s", rec.ID, rec.Error)
	case rec.HasOtherVersion() && !rec.Back && rec.Unfinished():
		return Exitf(ExitFailed, "%s", strings.Join(unreverted.ExplainOtherVersion(rec, nil), "\n"))
	case rec.MissedItsTurn():
		return Exitf(ExitBlocked, "run %s paused: %s\nto continue: %s", rec.ID, strings.Join(rec.Paused(), "; "), rec.Continuation())
	case isPausedAtHost(rec):
		return pausedAtHostError(rec)
	case rec.Paused() != nil:
		return pausedError(rec)
	case rec.Status == actions.Cancelled && verdict.HasGoneAllBack(&rec):
		return Exitf(ExitCancelled, "run %s was cancelled. %s", rec.ID, rec.Error)
	case rec.Status == actions.Interrupted && verdict.HasGoneAllBack(&rec):
		return Exitf(ExitCancelled, "run %s was interrupted. %s", rec.ID, rec.Error)
	case rec.Status == actions.Interrupted && rec.IsIrreversible():
		return Exitf(ExitCancelled, "run %s was interrupted and cannot be undone; to continue: %s", rec.ID, advice.Command("runs resume", rec.ID))
	case rec.Status == actions.Interrupted:
		return Exitf(ExitCancelled, "run %s was interrupted; to continue: %s; to undo it: %s", rec.ID, advice.Command("runs resume", rec.ID), advice.Command("runs rollback", rec.ID))
	case rec.Status == actions.Cancelled && !rec.CanUndo():
		return Exitf(ExitCancelled, "run %s was cancelled and has nothing that can be undone; to continue: %s", rec.ID, advice.Command("runs resume", rec.ID))
	case rec.Status == actions.Cancelled && slices.ContainsFunc(actions.LeftBy(&rec), actions.Left.IsOutOfPool):
		return Exitf(ExitCancelled, "run %s was cancelled with a host still drained; to finish the work and put it back: %s; to undo its finished steps: %s",
			rec.ID, advice.Command("runs resume", rec.ID), advice.Command("runs rollback", rec.ID))
	case rec.Status == actions.Cancelled:
		return Exitf(ExitCancelled, "run %s was cancelled; to undo its finished steps: %s", rec.ID, advice.Command("runs rollback", rec.ID))
	case rec.Status == actions.Failed:
		return Exitf(ExitFailed, "run %s failed: %s%s", rec.ID, rec.Error, describeWaysOn(rec))
	case rec.Status == actions.Succeeded && verdict.FindUsersFault(&rec) != "":
		return Exitf(ExitFailed, "run %s is done, but the site does not work: %s", rec.ID, verdict.FindUsersFault(&rec))
	case verdict.FindUsersFault(&rec) != "":
		return Exitf(ExitFailed, "run %s is rolled back, but the site does not work: %s", rec.ID, verdict.FindUsersFault(&rec))
	case rec.Status == actions.Succeeded && verdict.FindUsersDoubt(&rec) != "":
		return Exitf(ExitFailed, "run %s is done, but %s. Try the site's pages; to go back: %s", rec.ID, verdict.FindUsersDoubt(&rec), advice.Command("runs rollback", rec.ID))
	case verdict.FindUsersDoubt(&rec) != "":
		return Exitf(ExitFailed, "run %s has ended, but %s. To see what users get: %s", rec.ID, verdict.FindUsersDoubt(&rec), advice.Command("why", listServices(rec)...))
	case verdict.DescribeNotRestored(&rec) != nil:
		return Exitf(ExitFailed, "run %s is rolled back, except for the files without a backup; restore those by hand if you need to", rec.ID)
	case verdict.DescribeUndoneInUse(&rec) != nil:
		return Exitf(ExitFailed, "the rollback of run %s takes effect only once those daemons are restarted", rec.ID)
	}
	return nil
}

// listServices returns the name of a run's service, if it has one.
func listServices(rec actions.RunRecord) []string {
	if i := slices.IndexFunc(rec.Targets, func(t fleet.Target) bool { return t.Kind == fleet.KindService }); i >= 0 {
		return []string{rec.Targets[i].Name}
	}
	return nil
}

// describeWaysOn returns a line for each command that can take a failed run further.
func describeWaysOn(rec actions.RunRecord) string {
	undidItself := slices.ContainsFunc(rec.Steps, func(s actions.StepRecord) bool { return s.Status == actions.RolledBack })
	purpose := "to continue once that is fixed"
	if verdict.NeedsNewRelease(&rec) {
		purpose = "fix the cause and deploy again; if the release was not at fault"
	} else if undidItself && !rec.Back {
		purpose = "to retry the run"
	}

	// A resume at once would meet the stuck host again. "install retry" has been offered for all hosts.
	isStoppedReinstall := strings.HasPrefix(rec.Kind, "install.") && !rec.Back && verdict.CountSteps(&rec).NotStarted > 0
	if isStoppedReinstall {
		purpose = "if you retry only the failed hosts, continue afterwards with"
	}

	ways := ""
	if verdict.ContinuingHelps(&rec) {
		ways += fmt.Sprintf("\n%s: %s", purpose, rec.Continuation())
	}
	if verdict.UndoingHelps(&rec) {
		ways += fmt.Sprintf("\nto undo its steps: %s", advice.Command("runs rollback", rec.ID))
	}
	return ways + offerLog(rec)
}

// pausedError says what changed, and how to go on.
func pausedError(rec actions.RunRecord) error {
	if slices.ContainsFunc(rec.Steps, actions.StepRecord.HasPaused) {
		return Exitf(ExitFailed, "run %s paused:\n  %s\nto continue once that is fixed: %s\nto end it here: %s",
			rec.ID, strings.Join(rec.Paused(), "\n  "), advice.Command("runs resume", rec.ID), advice.Command("runs dismiss", rec.ID))
	}

	why := "new since the plan was made"
	if rec.PausedForLosses() {
		why = "this no longer works"
	}
	return Exitf(ExitFailed, "run %s paused; %s:\n  %s\n%s", rec.ID, why, strings.Join(rec.Paused(), "\n  "), describeWaysFromPause(rec))
}

func offerLog(rec actions.RunRecord) string {
	if !verdict.HasLog(&rec) {
		return ""
	}
	return "\nto read the whole log: " + runs.LogCommand(rec.ID).String()
}

func describeWaysFromPause(rec actions.RunRecord) string {
	ways := "to review that and continue: "
	if rec.PausedForLosses() {
		ways = "to continue once it is fixed, or to accept the failure: "
	}

	ways += advice.Command("runs resume", rec.ID).String()
	if rec.Back {
		ways = "to review that and continue: " + advice.Command("runs rollback", rec.ID).String()
	} else if verdict.UndoingHelps(&rec) {
		ways += "\nto undo it: " + advice.Command("runs rollback", rec.ID).String()
	}
	return ways + offerLog(rec)
}

// Review shows a colleague's request as its plan, and asks for the plan's confirmation.
func (a *App) Review(ctx context.Context, q actions.Request) error {
	j := Job{Plan: approval.AsPlan(q)}
	switch {
	case a.HandsOver():
		return a.HandOver(screen.RunAct{Run: q.ID, What: "review"})
	case a.Flags.DryRun:
		if err := a.printDryRun(j); err != nil {
			return err
		}
		return ExitQuietly(ExitPlanned)
	case !a.Flags.Yes && !a.Prompt.CanAsk():
		return Usagef("approving needs confirmation, but there is no terminal: read the plan with --dry-run, then add --yes")
	}
	if err := a.CheckAccepted(j.Plan); err != nil {
		return err
	}
	if a.printPlan(j); a.Flags.Yes {
		return nil
	}
	return a.Prompt.askForConfirmation(ctx, j)
}

// offerBuilt prints how to deploy the images that a run has pushed but not deployed.
func (a *App) offerBuilt(rec actions.RunRecord) {
	isBuilt := rec.Kind == builds.RunID && rec.Status == actions.Succeeded
	if !isBuilt || a.Fleet == nil || slices.ContainsFunc(rec.Targets, func(t fleet.Target) bool { return t.Kind == fleet.KindService }) {
		return
	}
	for _, t := range rec.Targets {
		b, _ := a.Builds.Find(t.Name)
		r, _ := a.Builds.Record(t.Name, rec.ID)
		for _, s := range builds.Services(a.Fleet, b) {
			a.Complain("to deploy it: %s deploy %s %s --swap", a.SameFleet(), s.Name, r.Pinned())
		}
	}
}
