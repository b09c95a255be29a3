package actions

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Guard checks a plan against all systems before it runs.
type Guard struct {
	Name  string
	Check func(ctx context.Context, env *Env, plan *Plan) Answer

	// Advises marks a slow guard that never blocks a plan. It runs when a plan is built, but
	// not again when the plan starts.
	Advises bool
	// Strict lists the values of Finding.Guard whose warnings, like any block, stop a plan that was
	// shown without such a warning about their subject.
	Strict []string
	// Races marks a quick guard that looks at other runs. It runs once more when the run holds its
	// locks, so that of two runs that start at the same moment, at least one sees the other.
	Races bool
}

func (g Guard) blocks() bool { return !g.Advises }

// Answer is what a guard says about a plan: that it does not apply, or what it found, checked
// and could not check. The zero value says that nothing was checked.
type Answer struct {
	Findings []Finding // including what was not checked; see NotChecked
	Checks   []Check

	outside bool
}

// DoesNotApply is the answer for a plan that cannot do the harm that a guard looks for, and
// for a system that the fleet does not configure.
var DoesNotApply = Answer{outside: true}

// Check is something that a guard looked at and found in order.
type Check struct {
	ID   string    // as in a finding
	Text string    // the evidence: "no engine runs there"
	At   time.Time // when the oldest fact behind it was read
}

// Found returns an answer with the given findings.
func Found(findings ...Finding) Answer { return Answer{Findings: findings} }

// Or returns the answer, or the given check if there is no finding.
func (a Answer) Or(id, evidence string, at time.Time) Answer {
	if len(a.Findings) == 0 {
		a.Checks = append(slices.Clip(a.Checks), Check{id, evidence, at})
	}
	return a
}

// Join returns the answers for the parts of a plan as one.
func Join(guard string, parts ...Answer) Answer {
	all := DoesNotApply
	for _, a := range parts {
		a = a.complete(guard)
		all = Answer{append(all.Findings, a.Findings...), append(all.Checks, a.Checks...), all.outside && a.outside}
	}
	return all
}

// complete turns silence into a finding.
func (a Answer) complete(guard string) Answer {
	if !a.outside && len(a.Findings)+len(a.Checks) == 0 {
		return Found(NotChecked(guard+"/silent", "", "the check "+guard+" gave no answer"))
	}
	return a
}

// NotChecked returns the finding for something that a guard could not see. why should also say
// what would let it see. The plan decides the level.
func NotChecked(id, subject, why string) Finding {
	f := NewFinding(id, Warn, subject, why)
	f.Unchecked = true
	return f
}

// weigh sets the level of what was not checked: it blocks a plan that destroys something, and is
// never in the way of one that goes back. A guard's own block stays.
func (p *Plan) weigh(findings []Finding) {
	level := Warn
	switch {
	case p.Urgent || p.Undo:
		level = Note
	case p.Destroys():
		level = Block
	}
	for i, f := range findings {
		if f.Unchecked && f.Level != Block {
			findings[i].Level = level
		}
	}
}

// Destroys reports whether the plan has a destructive step ahead of it.
func (p *Plan) Destroys() bool {
	for i, s := range p.Steps {
		if s.Destroys && (i >= len(p.Recorded) || p.Recorded[i].Status != Succeeded) {
			return true
		}
	}
	return false
}

// ask runs the selected guards. If which is nil, it runs them all.
func (r *Registry) ask(ctx context.Context, env *Env, p *Plan, which func(Guard) bool) (findings []Finding, checks []Check) {
	for _, g := range r.guards {
		if which == nil || which(g) {
			a := g.Check(ctx, env, p).complete(g.Name)
			findings, checks = append(findings, a.Findings...), append(checks, a.Checks...)
		}
	}
	p.weigh(findings)
	return Fold(findings), checks
}

// Recheck asks the guards again about a plan that may have been waiting for confirmation. The user
// has not seen what appeared in the meantime, so neither the confirmation nor an override covers it.
func (r *Registry) Recheck(ctx context.Context, env *Env, p *Plan) error {
	return r.recheck(ctx, env, p, Guard.blocks)
}

func (r *Registry) recheck(ctx context.Context, env *Env, p *Plan, which func(Guard) bool) error {
	findings, _ := r.ask(OneReading(ctx), env, p, which)
	for _, f := range findings {
		strict := f.Level == Warn && !f.Unchecked && slices.ContainsFunc(r.guards, func(g Guard) bool { return slices.Contains(g.Strict, f.Guard) })
		shown := func(old Finding) bool {
			return old == f || strict && old.Level >= Warn && old.Guard == f.Guard && old.Subject == f.Subject
		}
		if (strict || f.Level == Block) && !slices.ContainsFunc(p.Findings, shown) {
			return fmt.Errorf("%w; new since the plan was made: %s: %s", ErrBlocked, f.Subject, f.Text)
		}
	}
	return nil
}

// Topic returns what the check is about, for a summary: "holds".
func (c Check) Topic() string {
	guard, _, _ := strings.Cut(c.ID, "/")
	return cmp.Or(topics[guard], guard)
}

var topics = map[string]string{"hold": "holds", "lock": "locks", "partitions": "Swift", "sandbox": "sandboxes", "running": "running containers",
	"live": "live colour", "back": "old colour", "empty": "hosts in use", "marker": "markers", "sync": "syncs"}
