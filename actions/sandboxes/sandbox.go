// Package sandboxes implements the sandbox plans. A plan is only a proposal: each of its
// steps rereads the lease and acts on its current state.
package sandboxes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/instances"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/sandbox"
)

// Action IDs.
const (
	UpID     = "sandbox.up"
	ExtendID = "sandbox.extend"
	DoneID   = "sandbox.done"
	SleepID  = "sandbox.sleep"
	WakeID   = "sandbox.wake"
	DropID   = "sandbox.drop"
	ReapID   = "sandbox.reap"
)

// verb is an action on existing sandboxes.
type verb struct {
	actions.Action
	// plan completes the item for one sandbox and adds findings. It returns false to skip the
	// sandbox.
	plan func(*planner, *sandbox.Sandbox, *item) bool
	step func(sandbox.Handle, item) actions.Step
	// wide means that the verb reads every place that has sandboxes, in order to count the
	// owner's sandboxes.
	wide bool
	// harmless means that the verb is not destructive.
	harmless bool
	// outcome opens the summary of a plan that has no effects to tell it.
	outcome string
}

// Actions returns the sandbox actions. They are declared before a fleet is loaded, so set
// is a function.
func Actions(set func() *sandbox.Set) []actions.Action {
	out := []actions.Action{upAction(set)}
	for _, v := range []verb{extend, done, sleep, wake, drop, reap} {
		a := v.Action
		a.Takes, a.Many = fleet.KindSandbox, true
		a.Build = func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			return v.build(&planner{ctx: ctx, env: env, set: set(), args: args}, targets)
		}
		a.Rebuild = actions.Rebuilding(func(_ context.Context, _ *actions.Env, p params) (*actions.Plan, error) {
			return v.assemble(set(), p)
		})
		out = append(out, a)
	}
	return out
}

// params holds a plan's parameters as stored in the ledger.
type params struct {
	Items []item `json:"items"`
}

// item is one sandbox in a plan.
type item struct {
	Target  fleet.Target   `json:"target"`
	ID      string         `json:"id"`
	Touches []fleet.Target `json:"touches,omitempty"` // its place and containers, which may be on hold
	Ends    time.Time      `json:"ends"`              // at planning time
	To      time.Time      `json:"to,omitzero"`       // for extend: the new end time
	Chore   sandbox.Chore  `json:"chore,omitempty"`   // reap

	Instance *instances.Review `json:"instance,omitempty"`
}

// planner holds a plan's inputs and findings.
type planner struct {
	ctx  context.Context
	env  *actions.Env
	set  *sandbox.Set
	args actions.Args

	sandbox.Survey
	findings []actions.Finding
	doomed   []*sandbox.Sandbox // sandboxes that the plan deletes
}

func (b *planner) survey(places []sandbox.Provider) {
	b.Survey = b.set.Survey(b.ctx, places)
}

// say adds a finding. It returns false, for callers that skip the sandbox.
func (b *planner) say(key string, level actions.Level, s *sandbox.Sandbox, format string, args ...any) bool {
	b.findings = append(b.findings, actions.Finding{Guard: "sandbox", Key: key, Level: level, Subject: s.Target().String(), Text: fmt.Sprintf(format, args...)})
	return false
}

// others warns if the sandbox belongs to someone else who may still need it. A job's
// sandbox also belongs to the account that runs the job.
func (b *planner) others(s *sandbox.Sandbox) {
	isOurs := isOwner(b.env.Actor, s.Owner) || s.Job != "" && s.By == b.env.Actor.User
	if now := b.set.Now(); !isOurs && s.Usable(now) == nil {
		b.say("owner", actions.Warn, s, "belongs to %s, whose lease runs for another %s", s.Owner, left(s.Ends, now))
	}
}

// isOwner also accepts the person behind a shared account.
func isOwner(a actions.Actor, owner string) bool {
	return owner == a.User || owner != "" && owner == a.Person
}

// left returns the time until t in human-readable form.
func left(t, now time.Time) string {
	if d := t.Sub(now); d >= time.Minute {
		return human.Span(d.Round(time.Minute))
	}
	return human.Span(t.Sub(now))
}

func stamp(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

func (v verb) build(b *planner, targets []fleet.Target) (*actions.Plan, error) {
	var places []sandbox.Provider
	if v.wide {
		places = b.set.Used()
	}
	for _, t := range targets {
		p, err := b.set.Provider(t.Scope)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(places, p) {
			places = append(places, p)
		}
	}
	b.survey(places)
	var p params
	for _, t := range targets {
		if b.Facts[t.Scope] == nil && v.ID != ReapID {
			return nil, errors.Join(b.Silent...)
		}
	}
	for _, s := range b.Sandboxes {
		it := item{Target: s.Target(), ID: s.ID, Touches: touches(s), Ends: s.Ends}
		if slices.ContainsFunc(targets, func(t fleet.Target) bool { return t.Scope == s.RunsOn.Name && t.Name == s.Name }) && v.plan(b, s, &it) {
			p.Items = append(p.Items, it)
		}
	}
	if len(p.Items) == 0 {
		return nil, nothing(b.findings)
	}
	b.inventory()
	plan, err := v.assemble(b.set, p)
	if err == nil {
		plan.Findings = actions.Fold(b.findings)
		err = b.locate(plan, p.Items)
	}
	return plan, err
}

// nothing returns the error for an empty plan. A warning among the findings means that the
// request could not be fulfilled.
func nothing(findings []actions.Finding) error {
	err, why := actions.ErrNothingToDo, ""
	for _, f := range actions.Fold(findings) {
		why += "; " + f.Subject + ": " + f.Text
		if f.Level > actions.Note {
			err = actions.ErrNoWay
		}
	}
	return fmt.Errorf("%w%s", err, why)
}

// touches returns the targets whose holds also protect the sandbox.
func touches(s *sandbox.Sandbox) []fleet.Target {
	out := []fleet.Target{s.RunsOn}
	for _, p := range s.Parts {
		if p.Kind != sandbox.Network && p.Kind != sandbox.Image {
			t := s.RunsOn
			t.Kind, t.Scope, t.Name = p.Kind, s.RunsOn.Name, p.Name
			if p.Kind != sandbox.Volume {
				t.ID = p.ID
			}
			out = append(out, t)
		}
	}
	return out
}

// stepLimit allows for slow stops and large volumes.
const stepLimit = 10 * time.Minute

func (v verb) assemble(set *sandbox.Set, p params) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	// A failure in one sandbox must not prevent the others from being processed.
	plan := &actions.Plan{Kind: v.ID, Params: raw, Parallel: 4, StopAt: len(p.Items) + 1, Harmless: v.harmless, Outcome: v.outcome}
	for _, it := range p.Items {
		place, err := set.Provider(it.Target.Scope)
		if err != nil {
			return nil, err
		}
		h := sandbox.Handle{Set: set, Provider: place, ID: it.ID}
		step := v.step(h, it)
		guardInstance(&step, h, it)
		step.Target, step.Timeout = it.Target, stepLimit
		if v.ID != ExtendID { // a hold on an engine or a container also covers its sandbox
			step.AddEffectsBothWays(actions.Changes.On(it.Touches...)...)
		}
		plan.Targets, plan.Steps = append(plan.Targets, it.Target), append(plan.Steps, refreshing(set, step))
	}
	if v.ID == SleepID && slices.ContainsFunc(p.Items, item.mayLoseByStop) {
		plan.Outcome = "The sandbox stops, and does not answer until you wake it. Data on its local disks is lost."
	}
	plan.Title = v.Verb + " " + human.Count(len(p.Items), "sandbox")
	if len(p.Items) == 1 {
		plan.Title = v.Verb + " sandbox " + p.Items[0].Target.Name
	}
	return plan, err
}

// refreshing makes the console show the effect of a step without waiting for the next poll.
func refreshing(set *sandbox.Set, step actions.Step) actions.Step {
	for _, f := range []*func(context.Context, actions.Progress) error{&step.Do, &step.Undo} {
		if do := *f; do != nil {
			*f = func(ctx context.Context, p actions.Progress) error {
				defer set.Refresh(step.Target.Scope)
				return do(ctx, p)
			}
		}
	}
	return step
}

// holds returns a step check that reports whether the sandbox meets a condition. If the
// sandbox no longer exists, the check returns the value of gone.
func holds(h sandbox.Handle, gone bool, condition func(*sandbox.Sandbox) bool) func(context.Context) (bool, error) {
	return func(ctx context.Context) (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, sandbox.ReadLimitOf(h.Provider))
		defer cancel()
		s, _, err := h.Read(ctx)
		if errors.Is(err, sandbox.ErrGone) {
			return gone, nil
		}
		return err == nil && condition(s), err
	}
}

// changing returns a step action that changes a sandbox's lease, unless the sandbox is
// being deleted.
func changing(h sandbox.Handle, change func(*sandbox.Sandbox)) func(context.Context, actions.Progress) error {
	return func(ctx context.Context, _ actions.Progress) error {
		_, err := h.Update(ctx, func(s *sandbox.Sandbox, _ *sandbox.Facts) error {
			if s.Deleting {
				return actions.NothingDone(sandbox.ErrDeleting)
			}
			change(s)
			return nil
		})
		return err
	}
}
