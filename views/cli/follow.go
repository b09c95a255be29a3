package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"ringside/actions"
	"ringside/actions/custom"
	"ringside/actions/hosts"
	"ringside/actions/planning/livestate"
	"ringside/actions/running/runner"
	"ringside/actions/running/verdict"
	"ringside/actions/services/oneoff"
	"ringside/backends/base/human"
	"ringside/backends/base/redact"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/views/kit"
)

// follower prints the progress of one run, and stops it on a signal.
type follower struct {
	out    *Output
	runner *runner.Runner
	run    string

	// What has been printed.
	stepEnds   map[int]time.Time
	buildLines map[int]string
	siteLines  map[string]bool
	comparing  string
	rival      string
	nextWave   time.Time
	waits      WaitLines
	progress   progressLine
}

// newFollower returns a follower that leaves out the steps of an earlier execution.
func newFollower(out *Output, r *runner.Runner, run string, earlier []actions.StepRecord) *follower {
	f := &follower{out: out, runner: r, run: run, progress: progressLine{out: out}, stepEnds: map[int]time.Time{}, buildLines: map[int]string{}}
	f.siteLines = map[string]bool{}
	for _, line := range verdict.AllClears(&actions.RunRecord{Steps: earlier}) {
		f.siteLines[line] = true
	}
	f.waits.isCut = out.IsBrief()
	for _, s := range earlier {
		f.stepEnds[s.Index] = s.Ended
	}
	return f
}

// follow prints each step as it finishes, until the run ends. A signal cancels the run or
// stops it at a safe point; either outcome is recorded.
func (f *follower) follow(ctx context.Context, news <-chan struct{}) (actions.RunRecord, error) {
	// Without a terminal, a lost SSH session only closes the pipes. The run continues with no
	// output.
	pipes := make(chan os.Signal, 1)
	signal.Notify(pipes, syscall.SIGPIPE)
	defer signal.Stop(pipes)

	ended := make(chan struct{})
	safe.Go("wait for the run", func() { _, _ = f.runner.Wait(context.Background(), f.run); close(ended) })
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	defer f.progress.erase()

	for stop := ctx.Done(); ; {
		select {
		case now := <-tick.C:
			f.printWait(f.record(), now)
		case <-news:
			f.printNews(f.record())
		case <-stop:
			stop = nil
			f.halt(context.Cause(ctx))
		case <-ended:
			f.printNews(f.record())
			rec, err := f.runner.Wait(context.Background(), f.run)
			return rec, errors.Join(err, RunVerdict(rec))
		}
	}
}

func (f *follower) record() actions.RunRecord {
	for _, rec := range f.runner.Live() {
		if rec.ID == f.run {
			return rec
		}
	}
	return actions.RunRecord{}
}

func (f *follower) printWait(rec actions.RunRecord, now time.Time) {
	if line := f.waits.Next(rec, now); line != "" && !oneoff.Is(rec.Kind) { // its command has the screen
		f.printProgress(rec, f.out.Glyphs().Busy+" "+line)
	}
}

// printProgress prints a line that matters only until the next.
func (f *follower) printProgress(rec actions.RunRecord, line string) {
	sharesTerminal := oneoff.Is(rec.Kind) || slices.Contains(slices.Collect(maps.Values(custom.IDs)), rec.Kind)
	switch {
	case !f.out.IsBrief():
		f.out.tell(line)
	case !sharesTerminal:
		f.progress.show(f.out.Names().NameParts(line))
	}
}

func (f *follower) printNews(rec actions.RunRecord) {
	f.printSiteLines(f.out.Glyphs().Bad, verdict.Alarms(&rec))
	f.printSiteLines(f.out.Glyphs().Good, verdict.AllClears(&rec))
	f.printSteps(rec)
	f.printBuilds(rec)

	if rival := rec.WaitsFor(); rival != "" && rival != f.rival {
		f.rival = rival
		f.progress.erase()
		f.out.tell(fmt.Sprintf("%s waiting up to %s for %s; --override skips the wait", f.out.Glyphs().Paused, human.Span(actions.LongestWait), rival))
	}

	if rec.Comparing != "" && rec.Comparing != f.comparing {
		f.printProgress(rec, fmt.Sprintf("%s comparing %s with before", f.out.Glyphs().Busy, rec.Comparing))
	}
	f.comparing = rec.Comparing

	if rec.Resting.After(f.nextWave) {
		f.nextWave = rec.Resting
		f.printProgress(rec, fmt.Sprintf("%s the next wave starts at %s", f.out.Glyphs().Paused, f.nextWave.Local().Format(time.TimeOnly)))
	}
}

// printSiteLines prints those that are new.
func (f *follower) printSiteLines(sign string, lines []string) {
	for _, line := range lines {
		if !f.siteLines[line] {
			f.siteLines[line] = true
			f.progress.erase()
			f.out.tell(sign + " " + line)
		}
	}
}

// printSteps prints the steps that finished since the last call.
func (f *follower) printSteps(rec actions.RunRecord) {
	g := f.out.Glyphs()
	signs := map[actions.Status]string{actions.Succeeded: g.Good, actions.Skipped: g.Off, actions.Failed: g.Bad,
		actions.Cancelled: g.Off, actions.RolledBack: g.Good, actions.Sent: g.Warn}
	for _, s := range rec.Steps {
		sign, over := signs[s.Status]
		if !over || s.Ended.IsZero() || s.Ended.Equal(f.stepEnds[s.Index]) || recordsPause(s) {
			continue
		}
		f.stepEnds[s.Index] = s.Ended
		line := fmt.Sprintf("%s %-9s %s", sign, s.Status, s.Name)
		if d := s.Ended.Sub(s.Started); !s.Started.IsZero() {
			line += fmt.Sprintf("  %.1fs", d.Seconds())
		}
		if s.Status == actions.Failed && f.out.sumsUpFailures(rec) {
			f.printFailedStep(rec, s, line)
			continue
		}
		if s.Error != "" {
			line += ": " + s.Why()
		}

		output := f.outputToShow(rec, s)
		repeatsItself := f.out.IsBrief() && s.Status == actions.RolledBack && !rec.Back // the failure says what came back
		if isRoutine := sign != g.Warn && s.Error == "" && (len(output) == 0 || repeatsItself); isRoutine {
			f.printProgress(rec, line)
			continue
		}

		f.progress.erase()
		f.out.tell(f.out.Names().NameParts(line))
		for _, o := range output {
			f.out.tell("    " + o)
		}
	}
}

// printFailedStep names a failure only once the run goes on without it. The end has the reason.
func (f *follower) printFailedStep(rec actions.RunRecord, s actions.StepRecord, line string) {
	if !slices.ContainsFunc(rec.Steps, func(o actions.StepRecord) bool { return o.Status == actions.Running && !o.Undoing }) {
		delete(f.stepEnds, s.Index)
		return
	}
	f.progress.erase()
	f.out.tell(line)
}

// outputToShow returns the lines to print under a finished step. "ringside runs show" has them all.
func (f *follower) outputToShow(rec actions.RunRecord, s actions.StepRecord) []string {
	isShownElsewhere := rec.Kind == hosts.RunID || oneoff.Is(rec.Kind)
	isFromEarlier := s.Undoing && s.Final != "" // from the execution that acted
	if isShownElsewhere || isFromEarlier {
		return nil
	}

	output := s.Output[min(s.ForwardLines, len(s.Output)):]
	if last := s.Notes[actions.NoteLastLines]; s.Status == actions.Failed && last != nil {
		if s.Target.Kind == fleet.KindBuild {
			return last
		}
		news := notAmong(last, slices.Concat([]string{s.Error}, s.Output, redact.Lines(s.Output)))
		if s.Notes[actions.NoteJudgedBack] != nil { // its undo has ended, and was printed then
			return news
		}
		return slices.Concat(output, news)
	}

	isCrowded := len(rec.Steps) > actions.ManyTargets && !f.out.flags.Verbose
	hasUnknownRemarks := f.runner == nil && (!isCrowded || s.Notes[actions.NoteRemarked] != nil) // only the run's process has them apart
	if (isCrowded || f.out.IsBrief()) && s.Status != actions.Failed && !hasUnknownRemarks {
		output = s.Remarks
	}

	if s.Target.Kind == fleet.KindBuild { // its log was shown while it ran
		return output[max(0, len(output)-5):]
	}
	return output
}

// notAmong returns all the lines, unless each of them is part of a text that is printed anyway.
func notAmong(lines, printed []string) []string {
	all := strings.Join(printed, "\n")
	if slices.ContainsFunc(lines, func(line string) bool { return !strings.Contains(all, line) }) {
		return lines
	}
	return nil
}

// printBuilds prints the last output line of each running build, if it is new, with the
// elapsed time.
func (f *follower) printBuilds(rec actions.RunRecord) {
	for _, s := range rec.Steps {
		if n := len(s.Output); s.Target.Kind == fleet.KindBuild && s.Status == actions.Running && n > 0 && s.Output[n-1] != f.buildLines[s.Index] {
			f.buildLines[s.Index] = s.Output[n-1]
			f.printProgress(rec, fmt.Sprintf("%s %4s  %s", f.out.Glyphs().Busy, kit.Age(time.Since(s.Started)), s.Output[n-1]))
		}
	}
}

// halt cancels a run, or interrupts it and lets its running steps finish.
func (f *follower) halt(cause error) {
	f.progress.erase()
	for _, line := range verdict.DescribeJobsLeft(new(f.record())) { // a second signal leaves no time for the verdict
		defer f.out.tell(line)
	}
	if errors.Is(cause, errCancelled) {
		f.runner.Cancel(f.run)
		f.out.Complain("cancelling run %s; press ctrl-c again to quit now", f.run)
		return
	}
	now, cancel := context.WithCancel(context.Background())
	cancel()
	_ = f.runner.Interrupt(now) // returns immediately; ensures the message below is accurate
	safe.Go("interrupt the run", func() {
		ctx, cancel := context.WithTimeout(context.Background(), SafePoint)
		defer cancel()
		if err := f.runner.Interrupt(ctx); err != nil {
			f.out.Complain("%v", err)
		}
	})
	f.out.Complain("interrupted: run %s will start no new steps and will stop at a safe point", f.run)
	for _, line := range verdict.UsersSoFar(new(f.record())) { // a CI job may be killed before the verdict
		f.out.tell(line)
	}
}

// followPace is how often the ledger is read for a run of another process.
const followPace = 500 * time.Millisecond

// Follow prints a run of any process as its own command does, and returns that command's result.
// A signal only ends the watching.
func (a *App) Follow(ctx context.Context, rec actions.RunRecord) error {
	f := newFollower(a.Output, nil, rec.ID, nil)
	defer f.progress.erase()
	for f.printNews(rec); rec.Alive; f.printNews(rec) {
		f.printWait(rec, time.Now())
		_ = retry.Sleep(ctx, followPace) // the reading fails too

		limited, cancel := context.WithTimeout(ctx, livestate.ReadLimit)
		now, err := a.Stores.Ledger().Run(limited, rec.ID)
		cancel()
		switch {
		case ctx.Err() != nil:
			return Exitf(ExitCancelled, "run %s continues; to stop it: %s", rec.ID, advice.Command("runs cancel", rec.ID))
		case err != nil:
			return fmt.Errorf("cannot follow run %s, which may still be running: %w", rec.ID, err)
		}
		rec = now
	}

	f.progress.erase()
	if rec.Unfinished() {
		rec.Status = actions.Interrupted
		for i, s := range rec.Steps {
			if s.Status == actions.Running && !s.HasPaused() { // its process was killed
				rec.Steps[i].Status = actions.Interrupted
			}
		}
	}
	a.Unwatched().Forget(rec.ID)
	return a.reportEnd(ctx, Job{Undo: rec.Back}, rec, RunVerdict(rec))
}
