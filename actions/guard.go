package actions

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Guard judges the remaining effects of any plan by the present state.
type Guard struct {
	Name  string
	Check func(ctx context.Context, env *Env, plan *Plan) Answer

	// Asked says when. Every guard is asked AtPlanning; zero means EveryWave.
	Asked Moments
	// NextWaveOnly marks a guard that sends a request to each target. While a run is under way,
	// it sees only the wave that is about to start.
	NextWaveOnly bool
	// Last marks a guard that reads the other guards' findings in the plan.
	Last bool
}

// Moments is a set of points in the life of a run.
type Moments uint8

// The moments at which guards are asked.
const (
	AtPlanning  Moments = 1 << iota
	BeforeLocks         // the plan is confirmed, and nothing is recorded yet
	AfterLocks          // of two runs that start together, at least one sees the other now
	BeforeWave
	BeforeStep
	WhileNarrowing // Registry.Safe looks for the targets that nothing blocks

	EveryWave = AfterLocks | BeforeWave
	EveryStep = BeforeLocks | EveryWave | BeforeStep // for guards that read only ledger and configuration
)

func (g Guard) isAskedAt(now Moments) bool { return (cmp.Or(g.Asked, EveryWave)|AtPlanning)&now != 0 }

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

// Ask returns the answers of the guards that are due now, except the Last ones. They judge by env.State.
func (r *Registry) Ask(ctx context.Context, env *Env, p *Plan, now Moments) (findings []Finding, checks []Check) {
	for _, g := range r.guards {
		if g.Last || !g.isAskedAt(now) {
			continue
		}

		judged := p
		if g.NextWaveOnly && p.Underway() {
			if stages := p.stagesAhead(); stages != nil {
				judged = p.Only(stages[0]...)
			}
		}

		answer := r.askOne(ctx, env, g, judged)
		findings = append(findings, answer.Findings...)
		checks = append(checks, answer.Checks...)
	}

	p.weigh(findings)
	return Fold(findings), checks
}

func (r *Registry) askOne(ctx context.Context, env *Env, g Guard, p *Plan) Answer {
	own := *env
	own.Actions = r
	return g.Check(ctx, &own, p).complete(g.Name)
}

// distrustFor is longer than a console takes to poll all its sources again.
const distrustFor = 5 * time.Minute

// DistrustState makes the next plans read the fleet themselves. The runner has seen something that
// the last plan did not show, and another plan from the same snapshot would be stopped for it too.
func (r *Registry) DistrustState() { r.outdatedAt.Store(new(time.Now())) }

// Check completes a plan with the answers of all guards, and the confirmation that they call for.
func (r *Registry) Check(ctx context.Context, env *Env, p *Plan) {
	p.Fleet = env.Fleet
	p.DeriveComparison()
	if env.Read != nil {
		known := env.State()
		if at := r.outdatedAt.Load(); at != nil && time.Since(*at) < distrustFor {
			known = nil
		}
		env = env.ReadFor(ctx, p, known)
	}

	findings, checks := r.Ask(ctx, env, p, AtPlanning)
	p.weigh(p.Findings)
	p.Findings, p.Checks = append(p.Findings, findings...), checks

	if HasFinding(p.Findings, "hold/held") { // two guards look for holds, and one has found some
		p.Checks = slices.DeleteFunc(p.Checks, func(c Check) bool { return strings.HasPrefix(c.ID, "hold/") })
	}

	for _, g := range r.guards {
		if g.Last {
			p.Findings = append(p.Findings, r.askOne(ctx, env, g, p).Findings...)
		}
	}

	p.markAccepted()
	p.Conclude()
}

// ReadFor returns an Env whose state has a new reading of what the plan puts at risk. Sources that
// are in known are not read again. ctx must be from OneReading.
func (env *Env) ReadFor(ctx context.Context, p *Plan, known *watch.State) *Env {
	targets := p.AtRisk()
	if env.Read == nil || targets == nil {
		return env
	}

	// Other runs come first: what one of them finishes meanwhile is then in the reading.
	for _, other := range OtherRuns(ctx, env, p) {
		targets = append(targets, TargetsOf(other.Effects, func(e Effect) bool { return e.Is(TakesDown, fleet.KindInstance) })...)
	}
	reading := env.Read(ctx, targets, known)
	state := env.State().With(reading)

	fresh := *env
	fresh.State = func() *watch.State { return state }
	return &fresh
}

// Topic returns what the check is about, for a summary: "holds".
func (c Check) Topic() string {
	guard, _, _ := strings.Cut(c.ID, "/")
	return cmp.Or(topics[guard], guard)
}

var topics = map[string]string{"hold": "holds", "together": "other runs", "lock": "locks", "partitions": "Swift", "sandbox": "sandboxes", "running": "running containers",
	"live": "live colour", "back": "old colour", "empty": "hosts in use", "marker": "markers", "sync": "syncs"}

// FoundIfAny is the answer of a guard that has nothing to say unless it finds something.
func FoundIfAny(findings []Finding) Answer {
	if len(findings) == 0 {
		return DoesNotApply
	}
	return Found(findings...)
}

type readingKey struct{}

// OneReading returns a context under which a team's ledger asks its database only once, however
// many guards ask the ledger.
func OneReading(ctx context.Context) context.Context {
	return context.WithValue(ctx, readingKey{}, new(sync.Map))
}

// ReadOnce calls read, unless ctx is from OneReading and has its result.
func ReadOnce[T any](ctx context.Context, key any, read func() T) T {
	if known, ok := ctx.Value(readingKey{}).(*sync.Map); ok {
		once, _ := known.LoadOrStore(key, sync.OnceValue(read))
		return once.(func() T)()
	}
	return read()
}
