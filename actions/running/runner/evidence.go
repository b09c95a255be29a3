package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/evidence"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
)

// mostOutputs limits what a step keeps of the programs that fail in it.
const mostOutputs = 8

// collecting returns a context in which evidence goes to step i.
func (x *run) collecting(ctx context.Context, i int) context.Context {
	return evidence.WithKeeper(ctx, func(o evidence.Output) {
		x.mu.Lock()
		defer x.mu.Unlock()
		if x.outputs == nil {
			x.outputs = map[int][]evidence.Output{}
		}
		kept := append(x.outputs[i], o)
		x.outputs[i] = kept[max(0, len(kept)-mostOutputs):]
	})
}

// takeOutput returns the output that a step's error quotes, or else its latest, and forgets the others.
func (x *run) takeOutput(i int, why error) (chosen evidence.Output) {
	x.mu.Lock()
	defer x.mu.Unlock()
	defer delete(x.outputs, i)

	for _, chosen = range x.outputs[i] {
		if why != nil && chosen.Quoted != "" && strings.Contains(why.Error(), chosen.Quoted) {
			break
		}
	}
	return chosen
}

// noteFailure records with a failed step what its program said last, and whether a resume can help.
func (x *run) noteFailure(i int, why error, o evidence.Output) {
	s := x.plan.Steps[i]
	o.Lines = cleanLines(o.Lines)
	x.change(i, func(r *actions.StepRecord) {
		last := lastLinesOf(o)
		if last == nil {
			last = redact.Lines(evidence.Output{Lines: r.Output[min(r.ForwardLines, len(r.Output)):]}.Last())
		}
		if last != nil {
			r.Notes = r.Notes.With(actions.NoteLastLines, slices.Clone(last)...)
		}
		if c := o.Unread; c.Name != "" {
			r.Notes = r.Notes.With(actions.NoteUnreadLog, c.Engine, sanitize.Line(c.Name))
		}
		if o.Quoted != "" {
			reason := strings.TrimPrefix(strings.Replace(why.Error(), o.Quoted, "", 1), s.Name+": ")
			r.Notes = r.Notes.With(actions.NoteReason, redact.Free(sanitize.Line(reason)))
		}

		if errors.Is(why, actions.ErrStale) {
			r.Notes = r.Notes.With(actions.NoteStale, "yes")
		}
		if isNeverRepeated := s.Once && s.Begun == nil; isNeverRepeated && r.Acted && !x.undo {
			r.Notes = r.Notes.With(actions.NoteSpent, "yes")
		}
	})

	if s.Together == "" {
		x.saveOutput(i, o)
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.unsaved = append(x.unsaved, stepOutput{i, o}) // users must not wait for the ledger
}

// lastLinesOf shortens each stack trace, which would push its error out of sight.
func lastLinesOf(o evidence.Output) []string {
	const shownFrames = 2

	var lines []string
	frames := 0
	for _, line := range o.Lines {
		if frames++; !evidence.IsStackFrame(line) {
			frames = 0
		}
		if frames > shownFrames+1 {
			lines[len(lines)-1] = fmt.Sprintf("    (%d more frames)", frames-shownFrames)
		} else {
			lines = append(lines, line)
		}
	}

	o.Lines = lines
	return o.Last()
}

type stepOutput struct {
	step int
	evidence.Output
}

func cleanLines(raw []string) (lines []string) {
	for _, line := range raw {
		lines = append(lines, secrets.MaskCopied(sanitize.Line(line)))
	}
	lines = redact.Lines(lines) // before the cut, which could leave the start of a secret
	for i, line := range lines {
		if len(line) > maxLine {
			lines[i] = strings.ToValidUTF8(line[:maxLine], "") + "..."
		}
	}
	return lines
}

// saveOutput stores a step's log. Without the note, no view offers it.
func (x *run) saveOutput(i int, o evidence.Output) {
	if len(o.Lines) > 0 && (&progress{run: x, index: i}).SaveLog(o.Lines) == nil {
		x.change(i, func(r *actions.StepRecord) { r.Notes = r.Notes.With(actions.NoteLog, sanitize.Line(o.Source)) })
	}

	if o.More != nil {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.partial = append(x.partial, stepOutput{i, o})
	}
}

// completeLogs replaces the logs of which only the last lines had arrived. It waits for them only
// once users are back, since otherwise somebody may be waiting to roll back.
func (x *run) completeLogs() {
	usersAreBack := x.returned && len(x.standing) == 0
	for _, o := range x.partial {
		if hasArrived := len(o.More) > 0; !hasArrived && !usersAreBack {
			continue
		}
		select {
		case lines := <-o.More:
			x.saveOutput(o.step, evidence.Output{Source: o.Source, Lines: cleanLines(lines)})
		case <-x.ctx.Done():
		}
	}
	x.partial = nil
}

// concludeFailures completes the records of the steps that failed within a group, once all steps have ended.
func (x *run) concludeFailures() {
	for _, o := range x.unsaved {
		x.saveOutput(o.step, o.Output)
		if x.returned && len(x.standing) == 0 {
			x.change(o.step, func(r *actions.StepRecord) { r.Notes = r.Notes.With(actions.NoteReturned, "yes") })
		}
		x.recordLater(o.step)
	}
	x.unsaved, x.outputs = nil, nil
	x.completeLogs()
}

// ReportWait implements actions.Conductor.
func (c conductor) ReportWait(answer string) {
	answer = redact.Free(sanitize.Line(answer))
	c.run.mu.Lock()
	s := c.run.rec.Steps[c.index]
	c.run.mu.Unlock()
	if s.Status == actions.Running && s.Saw != answer {
		c.run.change(c.index, func(r *actions.StepRecord) { r.Saw = answer })
	}
}
