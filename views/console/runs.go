package console

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/monitoring/watcher"
	"ringside/actions/running/runner"
	"ringside/actions/running/verdict"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/views/kit"
	"ringside/views/screen"
)

// runAct handles an action on a run. Cancelling asks first; resuming and rolling back show
// the plan again for confirmation.
func (pl *planner) runAct(a screen.RunAct) tea.Cmd {
	runner := pl.o.Runner
	switch a.What {
	case "cancel":
		ask := kit.NewAsk("Cancel this run?", "Running steps are stopped and no new steps start.\nFinished steps are kept.", "cancel the run", "keep running")
		return pl.dialogs.open(ask, func(any) tea.Cmd {
			return func() tea.Msg { runner.Cancel(a.Run); return nil }
		})
	case "resume":
		return pl.openRun(a.Run, operation{title: "resume run " + a.Run, retitle: titledAfter("resume"), command: pl.commandLine("runs", "resume", a.Run)})
	case "rollback":
		return pl.openRun(a.Run, operation{title: "roll back run " + a.Run, retitle: titledAfter("roll back"), command: pl.commandLine("runs", "rollback", a.Run), undo: true})
	case "dismiss":
		return pl.dismiss(a.Run)
	case "review", "decline":
		return pl.requestAct(a)
	case "logs":
		return pl.readRunLogs(a.Run)
	}
	return nil
}

// titledAfter names a run by its title, once its plan is made again.
func titledAfter(verb string) func(*actions.Plan) string {
	return func(p *actions.Plan) string { return verb + ": " + p.Title }
}

func (pl *planner) dismiss(id string) tea.Cmd {
	ask := kit.NewAsk("Dismiss this run?", "It is no longer listed as a problem. Nothing is undone:\nanything it drained or stopped stays that way.", "dismiss", "keep it")
	return pl.dialogs.open(ask, func(any) tea.Cmd {
		env := pl.o.Env
		return func() tea.Msg {
			ctx, cancel := withDeadline()
			defer cancel()

			run, err := env.Ledger.Run(ctx, id)
			if err == nil {
				err = runner.Dismiss(ctx, env, run, "")
			}
			if err != nil {
				return screen.Toast{Bad: true, Text: "not dismissed: " + oneLine(err)}
			}
			return screen.Toast{Text: "dismissed: " + run.Title}
		}
	})
}

// announceUnwatched says what became of the runs that went on without a terminal. The unfinished
// ones get a dialog instead.
func (pl *planner) announceUnwatched(runs []actions.RunRecord) tea.Cmd {
	var cmds []tea.Cmd
	for _, r := range slices.DeleteFunc(runs, actions.RunRecord.Unfinished) {
		cmds = append(cmds, pl.toasts.show(screen.Toast{Bad: r.Status == actions.Failed, Text: fmt.Sprintf("in the background, %s: %s", r.Status, pl.o.Fleet.NameParts(r.Title))}))
	}
	return tea.Batch(cmds...)
}

// readRunLogs reads a run including its logs, which the list of runs omits.
func (pl *planner) readRunLogs(id string) tea.Cmd {
	ledger := pl.o.Env.Ledger
	if ledger == nil {
		return nil
	}
	return func() tea.Msg {
		ctx, cancel := withDeadline()
		defer cancel()
		run, err := ledger.Run(ctx, id)
		if err != nil {
			return screen.Toast{Bad: true, Text: "cannot read the logs: " + oneLine(err)}
		}
		return screen.RunLogs{Run: run}
	}
}

// openRun opens the plan dialog for a run in the ledger.
func (pl *planner) openRun(id string, op operation) tea.Cmd {
	return pl.openOperation(func() operation { return pl.continueRun(id, op) })
}

func (pl *planner) continueRun(id string, op operation) operation {
	o := *pl.o
	op.start = o.Runner.Start
	op.next = o.Registry.Next
	op.build = func(ctx context.Context) (*actions.Plan, []actions.StepRecord, error) {
		if o.Env.Ledger == nil {
			return nil, nil, actions.ErrNoLedger
		}
		run, err := o.Env.Ledger.Run(ctx, id)
		if err != nil {
			return nil, nil, err
		}
		p, err := runner.Rebuild(ctx, o.Env, o.Registry, run, op.undo)
		if err != nil && run.HasOtherVersion() { // the dialog shows an error as one paragraph
			return nil, nil, errors.New(strings.ReplaceAll(err.Error(), "\n", "; "))
		} else if err != nil {
			return nil, nil, err
		}
		return p, p.Recorded, nil
	}
	return op
}

// announceEnds shows a toast for each of this process's runs that ended in the background.
func (pl *planner) announceEnds() tea.Cmd {
	var cmds []tea.Cmd
	for _, r := range pl.overview.snap.Runs {
		switch {
		case r.Actor.Session != pl.o.Env.Actor.Session || pl.announced[r.ID]:
		case r.Alive && !r.Status.Final() && r.Status != actions.Interrupted:
			cmds = append(cmds, pl.announceAlarms(r))
		case pl.overview.snap.Now.Sub(r.Ended) > time.Minute, pl.dialogs.showsRun(r.ID), pl.nav.showsRun(r), pl.o.Tour != nil && pl.o.Tour.Owns(r.ID):
			pl.noteEnd(r)
		default:
			pl.noteEnd(r)
			bad := r.Status != actions.Succeeded && r.Status != actions.RolledBack
			text := fmt.Sprintf("%s: %s", r.Title, r.Status)
			if f := verdict.FailureOf(&r); f != nil {
				text += ", " + f.Causes[0].Why
			} else if bad && r.Error != "" {
				text += ", " + r.Error
			}
			if outages := verdict.DescribeOutages(&r); outages != nil {
				bad = true
				text += ". " + outages[0]
			}
			cmds = append(cmds, pl.toasts.show(screen.Toast{Bad: bad, Text: pl.o.Fleet.NameParts(text)}))
			if next, ok := pl.o.Registry.Next(r); ok && !pl.o.ReadOnly {
				cmds = append(cmds, pl.suggest(r, next))
			}
		}
	}
	return tea.Batch(cmds...)
}

// announceAlarms shows a toast when the live site of a deploy in the background begins to fail.
func (pl *planner) announceAlarms(r actions.RunRecord) tea.Cmd {
	text := strings.Join(verdict.Alarms(&r), " ")
	if text == "" || pl.announced[text] || pl.dialogs.showsRun(r.ID) || pl.nav.showsRun(r) {
		return nil
	}
	pl.announced[text] = true
	return pl.toasts.show(screen.Toast{Bad: true, Text: text})
}

// noteEnd reads the hosts again after a run on some of them. Otherwise a cured problem would stay
// until their next reading.
func (pl *planner) noteEnd(r actions.RunRecord) {
	pl.announced[r.ID] = true
	onHosts := slices.ContainsFunc(r.Targets, func(t fleet.Target) bool { return t.Kind == fleet.KindHost })
	if set := pl.o.Set; set != nil && onHosts {
		safe.Go("refresh the hosts", func() { set.Refresh(survey.Name) })
	}
}

// suggest offers the follow-up to a background run, such as forcing off hosts that did not
// shut down. Accepting only builds the plan.
func (pl *planner) suggest(r actions.RunRecord, next actions.Next) tea.Cmd {
	return pl.dialogs.openAlone(kit.NewAsk(r.Title, next.Why, "plan it", "not now"), func(any) tea.Cmd {
		return pl.act(screen.Act{Action: next.Action, Targets: next.Targets, Args: next.Args})
	})
}

// unfinishedMsg delivers the runs that a console left unfinished, and those that went on without it.
type unfinishedMsg struct{ runs, unwatched []actions.RunRecord }

// findUnfinished looks in the ledger for runs whose process is gone.
func (pl *planner) findUnfinished() tea.Cmd {
	ledger := pl.o.Env.Ledger
	if ledger == nil {
		return nil
	}
	return func() tea.Msg {
		ctx, cancel := withDeadline()
		defer cancel()
		runs, err := ledger.Runs(ctx, actions.RunQuery{Unfinished: true, Limit: watcher.RecentRuns})
		if err != nil {
			return screen.Toast{Bad: true, Text: "cannot read the run history: " + oneLine(err)}
		}
		return unfinishedMsg{runs, pl.o.Unwatched.Take(ctx, ledger)}
	}
}

func (pl *planner) offerUnfinished(runs []actions.RunRecord) tea.Cmd {
	if len(runs) == 0 || pl.o.ReadOnly {
		return nil
	}
	return pl.dialogs.openAlone(&unfinishedDialog{runs: runs, now: pl.o.Env.Now, question: kit.Question{Letters: "kjubdl"}}, nil)
}

// unfinishedDialog lists unfinished runs, one per line.
type unfinishedDialog struct {
	runs  []actions.RunRecord
	at    int
	theme *kit.Theme
	now   func() time.Time

	question kit.Question
}

func (d *unfinishedDialog) Restyle(t *kit.Theme) { d.theme = t }
func (d *unfinishedDialog) Cursor() *tea.Cursor  { return nil }
func (d *unfinishedDialog) Typing() bool         { return false }

func (d *unfinishedDialog) Question() *kit.Question { return &d.question }

// Update handles the choice for the selected run. The dialog stays open until every run is
// handled or the user postpones the rest.
func (d *unfinishedDialog) Update(msg tea.Msg) (cmd tea.Cmd, result any, done bool) {
	key, ok := msg.(tea.KeyPressMsg)
	if !ok {
		return nil, nil, false
	}
	what := ""
	switch key.String() {
	case "up", "k":
		d.at = max(0, d.at-1)
	case "down", "j":
		d.at = min(len(d.runs)-1, d.at+1)
	case "u":
		what = "resume"
	case "b":
		what = "rollback"
	case "d":
		what = "dismiss"
	case "esc", "l":
		return nil, nil, true
	}
	if what == "" {
		return nil, nil, false
	}
	run := d.runs[d.at]
	d.runs = append(d.runs[:d.at:d.at], d.runs[d.at+1:]...)
	d.at = max(0, min(d.at, len(d.runs)-1))
	return screen.Send(screen.RunAct{Run: run.ID, What: what}), nil, len(d.runs) == 0
}

// unfinishedShown is the number of runs visible at a time.
const unfinishedShown = 6

// View draws the list around the cursor.
func (d *unfinishedDialog) View(w, h int) string {
	t, now := d.theme, d.now()
	lines := []string{"Ringside exited during these runs. Finished steps are kept.", "A run continues only if you resume it.", ""}
	if slices.ContainsFunc(d.runs, func(r actions.RunRecord) bool { return r.Paused() != nil }) {
		lines[0] = "These runs paused or were interrupted. Finished steps are kept."
	}
	top := max(0, d.at-unfinishedShown+1)
	for i := top; i < min(len(d.runs), top+unfinishedShown); i++ {
		r := d.runs[i]
		cursor := " "
		if i == d.at {
			cursor = t.Focus.Paint(t.Glyph.Cursor)
		}
		lines = append(lines, fmt.Sprintf("%s %s  %s", cursor, t.Strong.Paint(r.Title),
			t.Dim.Paint(fmt.Sprintf("%s, by %s, %s ago", verdict.CountSteps(&r).Short(), r.Actor.User, screen.Since(r.Created, now)))))
	}
	if n := len(d.runs) - top - unfinishedShown; n > 0 {
		lines = append(lines, t.Dim.Paint(fmt.Sprintf("  %s %d more", t.Glyph.Ellipsis, n)))
	}
	keys := []string{"u", "resume", "b", "roll back", "d", "dismiss", "esc", "later"}
	if len(d.runs) > 0 {
		switch run := d.runs[d.at]; {
		case run.HasOtherVersion():
			lines[1] = "This run cannot be resumed, because " + run.DescribeVersion() + "."
			keys = keys[2:]
		case run.IsIrreversible():
			keys = []string{"u", "resume", "d", "dismiss", "esc", "later"}
		}
	}
	if d.question.Early {
		keys = nil
	}
	return t.Dialog(human.Count(len(d.runs), "unfinished run"), "", append(lines, ""), w, h, keys...)
}
