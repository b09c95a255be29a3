// Package swap holds the actions that move users from one colour of a service to the
// other: swap, rollback, and what is done with the colour that is left: retire. Settle
// makes proxies keep what they have live.
package swap

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/service"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/impact"
	"ringside/backends/traffic"
)

// Actions returns the actions, in the order of menus.
func Actions(w service.World) []actions.Action {
	return []actions.Action{
		(&way{World: w, id: "service.swap", verb: "swap", title: "Swap colours",
			help: "Send the users of a service to its other colour, watch it for a while, and keep the old colour for a rollback.", hold: true}).action(),
		(&way{World: w, id: "service.rollback", verb: "rollback", title: "Roll back",
			help: "Send the users of a service back to the colour that they had before, while it is kept running."}).action(),
		retire(w),
		settle(w),
	}
}

// way is one of the two directions in which users are moved.
type way struct {
	service.World
	id, verb, title, help string
	hold                  bool // whether the colour that is left is kept; else it is the way back
}

// Params are what a swap needs to be rebuilt.
type Params struct {
	Run      string         `json:"run"`
	Service  string         `json:"service"`
	From     fleet.Colour   `json:"from"`
	To       fleet.Colour   `json:"to"`
	Was      impact.Release `json:"was"`
	Will     impact.Release `json:"will"`
	Proxies  []string       `json:"proxies"`        // names, in their order
	Times    int            `json:"times"`          // previews at the gate
	Ways     []service.Way  `json:"ways,omitempty"` // in which they are made
	Verify   time.Duration  `json:"verify"`         // nanoseconds, as the other times
	Drain    time.Duration  `json:"drain"`
	Hold     time.Duration  `json:"hold"`
	Keep     []fleet.Target `json:"keep,omitempty"`    // containers that are kept for a rollback
	Release  []actions.Hold `json:"release,omitempty"` // holds that end
	By       string         `json:"by"`
	Takeover []string       `json:"takeover,omitempty"` // markers of dead runs
	Silent   []string       `json:"silent,omitempty"`   // proxies that did not answer when the plan was made
	Deaf     []string       `json:"deaf,omitempty"`     // engines that did not
	Partial  bool           `json:"partial,omitempty"`  // the new colour may lack some of its servers: an engine does not answer
	Back     bool           `json:"back,omitempty"`     // the way back: nothing that is broken stops it

	// Before is what each proxy had counted of the old colour when the plan was made. What
	// came later are answers to users; what came earlier may be previews and other releases.
	Before map[string]counted `json:"before,omitempty"`
}

func (a *way) action() actions.Action {
	return actions.Action{ID: a.id, Urgent: !a.hold, Verb: a.verb, Title: a.title, Help: a.help, Takes: fleet.KindService, Why: a.why, Build: a.build, Rebuild: a.rebuild}
}

// why judges from the state alone.
func (a *way) why(env *actions.Env, targets []fleet.Target) string {
	st := watched(env, targets)
	if st.Live == "" {
		return ""
	}
	if other := st.Colour(st.Live.Other()); other.Empty() && known(other) {
		return fmt.Sprintf("there is nothing in %s to %s to: deploy first", st.Live.Other(), a.verb)
	}
	return ""
}

// watched is a service as the state has it; empty when it is not known there.
func watched(env *actions.Env, targets []fleet.Target) impact.Service {
	for _, st := range impact.Services(env.Fleet, env.State()) {
		if len(targets) == 1 && st.Name == targets[0].Name {
			return st
		}
	}
	return impact.Service{}
}

func known(c *impact.ColourState) bool {
	for _, p := range c.Places {
		if !p.Known || p.Err != nil {
			return false
		}
	}
	return true
}

func (a *way) build(ctx context.Context, env *actions.Env, targets []fleet.Target, _ actions.Args) (*actions.Plan, error) {
	s, err := service.Find(env, targets[0])
	if err != nil {
		return nil, err
	}
	st := service.Now(ctx, env, a.World, s)
	if !a.hold {
		presume(ctx, env, &st)
	}
	var t service.Tell
	t.Proxies(st)
	if st.Live == "" {
		return nil, Undecided(a.verb, st, t.Findings)
	}
	t.Silent(st, actions.Warn, fmt.Sprintf("users who arrive there stay on %s until it is back; then ringside switches it", st.Live))
	to := st.Live.Other()
	if st.Colour(to).Empty() && known(st.Colour(to)) {
		return nil, fmt.Errorf("there is nothing to %s to, %w: users are on %s, and %s is empty. Deploy first: ringside deploy %s IMAGE", map[string]string{"swap": "swap", "rollback": "roll back"}[a.verb], actions.ErrNoWay, st.Live, to, s.Name)
	}
	p := Prepare(env, st, actions.NewID(env.Now()))
	p.Will, _ = st.Colour(to).Release()
	if !a.hold {
		p.Hold, p.Keep, p.Back = 0, nil, true
	}
	if p.Release, err = holdsOn(ctx, env, st.Colour(to)); err != nil && !p.Back {
		return nil, err
	}
	p.Partial = !known(st.Colour(to))
	judge(&t, st, p.Back)
	if p.Back {
		if next, ok := ahead(ctx, env, st); ok {
			forward(&t, st, next)
		}
	}
	if g := service.Gates(service.Runs(ctx, env, s))[p.Will.Run]; !p.Back && g != nil && g.Status == actions.Failed {
		t.Add("gate", actions.Warn, s.Name, "%s %s failed its gate at %s, and is tested again: %s", to, version(p.Will), g.Ended.Local().Format(time.DateTime), strings.TrimPrefix(g.Error, g.Name+": "))
	}
	if !p.Back {
		p.Ways = t.Gate(ctx, service.Without{World: a.World, Silent: p.Silent, Deaf: p.Deaf}, st.Service, actions.Warn)
	}
	p.Takeover = t.Locks(ctx, env, service.Without{World: a.World, Deaf: p.Deaf}, s)
	t.Findings = append(t.Findings, actions.Held(ctx, env, Around(env, s))...)
	plan, err := a.plan(env, s, p)
	if err == nil {
		plan.Findings = t.Findings
		if p.Back {
			plan.Findings = unblocked(t.Findings)
		}
	}
	return plan, err
}

// unblocked lets no broken or badly configured part block the way back: it only warns.
func unblocked(findings []actions.Finding) []actions.Finding {
	for i, f := range findings {
		if f.Level == actions.Block && (f.Guard == "proxy" || f.Guard == "digest" || f.Guard == "hold" && f.Subject == "") {
			findings[i].Level = actions.Warn
		}
	}
	return findings
}

// Undecided is the error of a plan for a service of which nobody knows what is live.
func Undecided(verb string, st service.Present, findings []actions.Finding) error {
	errs := []error{fmt.Errorf("%s: it cannot be done, and nothing was changed: what is live is not known: %s", verb, st.Why)}
	for _, f := range findings {
		if f.Level == actions.Block {
			errs = append(errs, fmt.Errorf("%s %s", f.Subject, f.Text))
		}
	}
	return errors.Join(errs...)
}

// Prepare makes the parameters of a swap away from the colour that is live.
func Prepare(env *actions.Env, st service.Present, run string) Params {
	p := Params{Run: run, Service: st.Name, From: st.Live, To: st.Live.Other(), Times: st.Gate.Times,
		Verify: st.Verify, Drain: st.Drain, Hold: st.Hold, By: env.Actor.User, Silent: st.Silent, Deaf: st.Deaf, Before: map[string]counted{}}
	p.Was, _ = st.Colour(p.From).Release()
	for _, x := range st.Proxies {
		p.Proxies = append(p.Proxies, x.Name)
		if x.View != nil {
			p.Before[x.Name] = countedBy(x.View.Side(p.From))
		}
	}
	for _, place := range st.Colour(p.From).Places {
		if c := place.Container; c != nil && c.State == docker.Running {
			p.Keep = append(p.Keep, service.ContainerTarget(st.Service.Service, place.Engine, c.ID, c.Name))
		}
	}
	return p
}

// judge tells what is to be known before users are moved to the colour that is not
// live and is up already. back: on the way back, part of it is better than nothing.
func judge(t *service.Tell, st service.Present, back bool) {
	from, to := st.Colour(st.Live), st.Colour(st.Live.Other())
	was, _ := from.Release()
	will, same := to.Release()
	t.Add("digest", actions.Note, st.Name, "users have %s; they will have %s", service.Holds(from.Colour, was), service.Holds(to.Colour, will))
	if was.Digest != "" && was.Digest == will.Digest {
		t.Add("digest", actions.Note, st.Name, "both colours have the same digest")
	}
	if !same {
		t.Add("digest", actions.Block, st.Name, "the engines have different releases in %s: deploy again, so that all users get the same", to.Colour)
	}
	if ok, why := to.Up(); !ok {
		level, serves := actions.Block, ""
		if up := serving(st, to); len(up) > 0 {
			serves = fmt.Sprintf("; %s would serve all users", strings.Join(up, ", "))
			if back {
				level = actions.Warn
			}
		}
		t.Add("health", level, st.Name, "%s is not ready for users: %s%s", to.Colour, why, serves)
	}
	Migrations(t, st.Service, to.Migration())
	t.Addresses(st.Service, to.Colour)
	t.Costs(st.Service)
}

// serving are the engines on which a colour is well, or, where none says so, the servers
// that a proxy finds up: containers go on running while their engine is silent.
func serving(st service.Present, c *impact.ColourState) (out []string) {
	if out = c.Serving(); len(out) > 0 || stopped(c) { // a proxy's checks lag behind
		return out
	}
	for _, p := range st.Proxies {
		if p.View == nil {
			continue
		}
		for _, s := range p.View.Side(c.Colour).Servers {
			if s.State == traffic.Up && !slices.Contains(out, s.Name) {
				out = append(out, s.Name)
			}
		}
	}
	return out
}

// Migrations tells whether there is a way back, and that there is none from what is
// live. contract: the release that becomes live contains a contract migration.
func Migrations(t *service.Tell, st impact.Service, contract bool) {
	if contract {
		t.Add("migration", actions.Warn, st.Name, "the new release contains a contract migration: once users are on it, an instant rollback is not safe")
	}
	if st.Colour(st.Live).Migration() {
		t.Add("migration", actions.Block, st.Name, "%s, which is live, came with a contract migration: what ran before it may not work any more", st.Live)
	}
}

// Around are the engines of a service, for holds on them or on where they are.
func Around(env *actions.Env, s fleet.Service) (out []fleet.Target) {
	for _, name := range s.Engines {
		if e, ok := env.Fleet.Engine(name); ok {
			out = append(out, impact.EngineTarget(e))
		}
	}
	return out
}

// holdsOn finds the holds on the containers of a colour.
func holdsOn(ctx context.Context, env *actions.Env, c *impact.ColourState) (out []actions.Hold, err error) {
	if env.Ledger == nil {
		return nil, nil
	}
	all, err := env.Ledger.Holds(ctx)
	if err != nil {
		return nil, err
	}
	ids := map[string]bool{}
	for _, p := range c.Places {
		if p.Container != nil {
			ids[p.Container.ID] = true
		}
	}
	for _, h := range all {
		if h.Target.Kind == fleet.KindContainer && ids[h.Target.ID] {
			out = append(out, h)
		}
	}
	return out, nil
}

func (a *way) rebuild(_ context.Context, env *actions.Env, raw json.RawMessage) (*actions.Plan, error) {
	var p Params
	if err := json.Unmarshal(raw, &p); err != nil {
		return nil, fmt.Errorf("its parameters cannot be read: %w", err)
	}
	s, err := service.Find(env, fleet.Target{Name: p.Service})
	if err != nil {
		return nil, err
	}
	return a.plan(env, s, p)
}

// plan makes the plan from its parameters alone.
func (a *way) plan(env *actions.Env, s fleet.Service, p Params) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	more, err := Steps(env, a.World, s, p, 1)
	if err != nil {
		return nil, err
	}
	locked := a.World
	if p.Back {
		locked = service.Without{World: locked, Deaf: p.Deaf}
	}
	return &actions.Plan{ID: p.Run, Kind: a.id, Urgent: p.Back, Sides: Sides(p), Restored: Restored(p), Params: raw, Targets: []fleet.Target{s.Target()}, Parallel: max(1, len(p.Silent)), Steps: append([]actions.Step{gate(a.World, s, p)}, more...),
		Title: fmt.Sprintf("%s %s from %s %s to %s %s", a.verb, s.Name, p.From, version(p.Was), p.To, version(p.Will)),
		Mutex: service.Lock{World: locked, Service: s, Takeover: p.Takeover, Back: p.Back}}, nil
}

// gate is what the new colour must pass: the whole gate, or on the way back a look.
func gate(w service.World, s fleet.Service, p Params) actions.Step {
	if !p.Back {
		g := service.Gate{World: service.Without{World: w, Silent: p.Silent}, Service: s, Colour: p.To, Digest: p.Will.Digest, Times: p.Times, Ways: p.Ways, Partial: p.Partial}
		return g.Step(0)
	}
	return (&moving{World: w, s: s, p: p}).upStep()
}

// Restored says where users are once their switch was undone.
func Restored(p Params) string {
	return strings.TrimSpace(fmt.Sprintf("Users are on %s %s", p.From, version(p.Was))) + "."
}

// Sides puts what users have beside what they will have.
func Sides(p Params) *actions.Sides {
	return service.Sides(service.Side{Title: "users have", Colour: p.From, Release: p.Was}, service.Side{Title: "users will have", Colour: p.To, Release: p.Will})
}

func version(r impact.Release) string {
	if r.Version != "" {
		return r.Version
	}
	return service.Short(r.Digest)
}
