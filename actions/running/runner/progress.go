package runner

import (
	"context"
	"fmt"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
)

// progress implements Progress for one running step. It updates memory immediately and the
// ledger at most once a second.
type progress struct {
	run        *run
	index      int
	unrecorded bool      // the step must not wait for the ledger
	closed     bool      // guarded by run.mu; the step has ended, so ignore further updates
	written    time.Time // guarded by run.mu
}

// Limits on a step's output.
const (
	maxLines = 200
	maxLine  = 4 << 10 // bytes
)

// Log implements Progress.
func (p *progress) Log(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	p.change(func(s *actions.StepRecord) {
		s.Output = appendLines(s.Output, text)
		s.Remarks = appendLines(s.Remarks, text)
		if s.Notes[actions.NoteRemarked] == nil {
			s.Notes = s.Notes.With(actions.NoteRemarked, "yes")
		}
	})
}

func (p *progress) Detail(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	p.change(func(s *actions.StepRecord) { s.Output = appendLines(s.Output, text) })
}

func appendLines(lines []string, text string) []string {
	for line := range strings.Lines(text) {
		lines = appendLine(lines, strings.TrimSuffix(line, "\n"))
	}
	return lines
}

// Note implements Progress.
func (p *progress) Note(n actions.Notes) {
	p.change(func(s *actions.StepRecord) {
		earlier := s.Notes
		s.Notes = verdict.KeepOutages(n.WithComparisonOf(earlier).WithDrainsOf(earlier), earlier)
		for _, lasting := range []string{actions.NoteDeadline, actions.NoteRemarked} {
			if earlier[lasting] != nil && n[lasting] == nil {
				s.Notes = s.Notes.With(lasting, earlier[lasting]...)
			}
		}
	})
}

// AmendNotes changes a running step's notes, and records them at once, so that they outlast a kill. It must
// return before the step's Do does. Outside a run it does nothing.
func AmendNotes(pr actions.Progress, amend func(actions.Notes) actions.Notes) {
	p, isOfRun := pr.(*progress)
	if !isOfRun {
		return
	}

	p.run.mu.Lock()
	p.written = time.Time{}
	p.run.mu.Unlock()
	p.change(func(s *actions.StepRecord) { s.Notes = amend(s.Notes) })
}

// Amount implements Progress.
func (p *progress) Amount(done, total int64, unit string) {
	p.change(func(s *actions.StepRecord) { s.Done, s.Total, s.Unit = done, total, sanitize.Line(unit) })
}

// SaveLog implements Progress.
func (p *progress) SaveLog(lines []string) error {
	if lost := p.run.unrecorded(); lost != nil {
		return lost
	}
	ctx, cancel := context.WithTimeout(context.Background(), ledgerTimeout)
	defer cancel()
	return p.run.r.env.Ledger.SaveLog(ctx, p.run.id, p.index, lines)
}

func (p *progress) change(f func(*actions.StepRecord)) {
	x := p.run
	now := x.r.env.Now()
	x.mu.Lock()
	if p.closed {
		x.mu.Unlock()
		return
	}
	f(&x.rec.Steps[p.index])
	s := x.rec.Steps[p.index]
	x.pic = nil
	due := !p.unrecorded && x.broken == nil && now.Sub(p.written) >= time.Second
	if due {
		p.written = now
	}
	x.mu.Unlock()
	x.r.changed()
	if due {
		_ = x.record(s) // on failure, the run stores the error and stops after this step
	}
}

func (p *progress) close() {
	p.run.mu.Lock()
	p.closed = true
	p.run.mu.Unlock()
}

// appendLine appends a sanitized line, dropping the oldest lines if there are too many.
// Snapshots share the backing array, which is only ever written past their length.
func appendLine(lines []string, line string) []string {
	line = secrets.MaskCopied(sanitize.Line(line))
	if len(line) > maxLine {
		line = strings.ToValidUTF8(line[:maxLine], "") + "..."
	}
	if len(lines) >= maxLines {
		lines = append([]string{"... earlier lines dropped"}, lines[maxLines/2:]...)
	}
	return append(lines, line)
}
