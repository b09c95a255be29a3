package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/hosts"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/views/kit"
)

// A run that has finished no step for firstWait says what it is waiting for, and repeats
// that every nextWait.
const (
	firstWait = 10 * time.Second
	nextWait  = 30 * time.Second
)

// WaitLines keeps a long step from looking like a hang, in a terminal or in a job's log.
type WaitLines struct {
	told  time.Time
	isCut bool // at the terminal's edge, so the last answer comes first
}

// Next returns a line about the step that has run longest, or "" if none is due.
func (w *WaitLines) Next(rec actions.RunRecord, now time.Time) string {
	if rival := rec.WaitsFor(); rival != "" {
		return w.repeatRival(rival, now)
	}

	var oldest *actions.StepRecord
	running := 0
	for i := range rec.Steps {
		s := &rec.Steps[i]
		switch {
		case s.Status != actions.Running && now.Sub(s.Ended) < firstWait:
			return ""
		case s.Status != actions.Running, s.Target.Kind == fleet.KindBuild: // a build prints its own log
			continue
		case s.Target == actions.Turns && slices.ContainsFunc(rec.Steps[i+1:], func(o actions.StepRecord) bool { return o.Status == actions.Running && o.Started.After(s.Started) }):
			continue // it waits for those
		case oldest == nil || s.Started.Before(oldest.Started):
			oldest = s
		}
		running++
	}
	if oldest == nil || now.Sub(oldest.Started) < firstWait || w.told.After(oldest.Started) && now.Sub(w.told) < nextWait {
		return ""
	}
	w.told = now
	verb, name := string(actions.Running), oldest.Name
	if oldest.Undoing {
		verb = "undoing"
		name = "undoing: " + name
	}
	if w.isCut && oldest.Saw != "" && oldest.Unit != "bytes" {
		return fmt.Sprintf("waiting %s: %s (%s)", kit.Age(now.Sub(oldest.Started)), oldest.Saw, name)
	}

	line := fmt.Sprintf("%-9s %s  %s", verb, oldest.Name, kit.Age(now.Sub(oldest.Started)))
	if running > 1 {
		line += fmt.Sprintf(" (and %d more)", running-1)
	}
	switch n := len(oldest.Output); {
	case oldest.Unit == "bytes" && oldest.Total > 0:
		line += ": " + human.Size(oldest.Done) + " of " + human.Size(oldest.Total)
	case oldest.Unit == "bytes" && oldest.Done > 0:
		line += ": " + human.Size(oldest.Done)
		if oldest.Target.Kind == fleet.KindHost { // a command or a change runs there
			line += " of output"
		}
	case n > 0 && rec.Kind != hosts.RunID: // a command's output is printed at the end
		line += ": " + oldest.Output[n-1]
		if oldest.Saw != "" {
			line += "; now: " + oldest.Saw
		}
	case oldest.Saw != "":
		line += ": " + oldest.Saw
	}
	return line
}

func (w *WaitLines) repeatRival(rival string, now time.Time) string {
	if w.told.IsZero() { // the follower has just named it
		w.told = now
	}
	if now.Sub(w.told) < nextWait {
		return ""
	}

	w.told = now
	return "still waiting for " + rival
}

// TellWaits returns a context in which a long wait for a registry or for a plan is printed.
func (w *Output) TellWaits(ctx context.Context) context.Context {
	var said time.Time
	ctx = actions.WatchPlanning(ctx, func(text string) {
		if time.Since(said) >= 5*time.Second {
			said = time.Now()
			w.Complain("%s", text)
		}
	})
	return registry.OnWait(ctx, func(text string) { w.Complain("%s", text) })
}
