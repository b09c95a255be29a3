package changes

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/change"
)

// IDs of the actions.
const (
	PreviewID = "changes.preview"
	ApplyID   = "changes.apply"
	RestartID = "units.restart"
	StopID    = "units.stop"
)

// params holds everything needed to rebuild the plan. The files are already on the hosts, so
// the local directory may change in the meantime.
type params struct {
	ID       string       `json:"id"` // identifies the run and its jobs on the hosts
	Created  time.Time    `json:"created"`
	Change   fleet.Change `json:"change"`
	Revision string       `json:"revision"`
	Waves    [][]string   `json:"waves"`
	Groups   []foreseen   `json:"groups"`
	StopAt   int          `json:"stop_at"`

	Settle time.Duration `json:"settle,omitempty"`
	Strict bool          `json:"strict,omitempty"` // see hostStep
	Facts  bool          `json:"facts,omitempty"`  // see change.Order
}

// foreseen is the preview result for a group of hosts, without diffs.
type foreseen struct {
	Hosts   []string        `json:"hosts"`
	Effects []change.Effect `json:"effects"`
}

func (p *params) effects(host string) []change.Effect {
	for _, g := range p.Groups {
		if slices.Contains(g.Hosts, host) {
			return g.Effects
		}
	}
	return nil
}

// Actions returns the actions on changes and units. set returns the loaded fleet's changes.
func Actions(set func() *Set) []actions.Action {
	return []actions.Action{previewAction(set), {
		ID: ApplyID, Verb: "apply", Title: "Apply a change", Help: "Apply a previewed change: one host first, then in waves.", Takes: fleet.KindChange, Local: true,
		Args: slices.Concat([]actions.Arg{hostsArg}, pacing, []actions.Arg{partialArg}),
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			return set().build(ctx, env, targets[0].Name, args)
		},
		Rebuild: func(ctx context.Context, env *actions.Env, raw json.RawMessage) (*actions.Plan, error) {
			var p params
			if err := json.Unmarshal(raw, &p); err != nil {
				return nil, err
			}
			earlier, err := recorded(ctx, env, p.ID, p.Created)
			if err != nil {
				return nil, err
			}
			plan, err := set().plan(env, &p, earlier)
			if err == nil {
				plan.Findings = nil // they say which host goes first, but a rollback ends with it
			}
			return plan, err
		},
		Next: next,
	}, start.action(set), restart.action(set), reload.action(set), stop.action(set)}
}

// recorded returns a run's step for each host. It fails if the hosts may have discarded the run's jobs.
func recorded(ctx context.Context, env *actions.Env, id string, created time.Time) (map[string]actions.StepRecord, error) {
	if env.Now().Sub(created) > ssh.JobsKept {
		return nil, fmt.Errorf("it is older than %s, so the hosts may no longer have a record of it", human.Span(ssh.JobsKept))
	}
	rec, err := env.Ledger.Run(ctx, id)
	return actions.ByTarget(rec.Steps, rec.Kind), err
}

var hostsArg = actions.Arg{Name: "hosts", Help: "only these hosts, as a range (default: all of the change's hosts)"}

var partialArg = actions.Arg{Name: "partial", Flag: true, Help: "accept a preview that does not show everything, as when Ansible's dry run stops at a failed task"}

// choose returns a change and the subset of its hosts named by hostsArg.
func (s *Set) choose(name string, args actions.Args) (*change.Store, []fleet.Host, error) {
	b, err := s.Store(name)
	if err != nil {
		return nil, nil, err
	}
	if args["hosts"] == "" {
		return b, b.Hosts, nil
	}
	only, err := fleet.Expand(args["hosts"])
	if err != nil {
		return nil, nil, &actions.ArgumentError{Err: err}
	}
	return b, among(b.Hosts, only), nil
}

func among(hosts []fleet.Host, names []string) []fleet.Host {
	return slices.DeleteFunc(slices.Clone(hosts), func(h fleet.Host) bool { return !slices.Contains(names, h.Name) })
}

// current reads the state that Judge needs.
func current(ctx context.Context, env *actions.Env, b *change.Store) (*change.Facts, change.Situation, error) {
	f, err := b.Facts(ctx)
	if err != nil {
		return nil, change.Situation{}, err
	}
	at, err := Present(ctx, env, b)
	return f, at, err
}

func (s *Set) build(ctx context.Context, env *actions.Env, name string, args actions.Args) (*actions.Plan, error) {
	b, hosts, err := s.choose(name, args)
	if err != nil {
		return nil, err
	}
	f, at, err := current(ctx, env, b)
	if err != nil {
		return nil, err
	}
	p := &params{ID: actions.NewID(env.Now()), Created: env.Now(), Change: b.Change, Revision: f.Revision, StopAt: budget(args),
		Settle: b.Change.Settling(), Facts: f.Files.NeedsFacts()}
	at.Partial = args[partialArg.Name] == "true"
	p.Strict = !at.Partial
	var findings []actions.Finding
	var ready []string
	say := func(key string, level actions.Level, g change.Group, text string) {
		findings = append(findings, actions.Finding{Guard: "preview", Key: key, Level: level, Subject: fleet.Fold(g.Hosts), Text: text})
	}
	for _, g := range b.Judge(f, hosts, at) {
		switch g.State {
		case change.Ready:
			say("changes", actions.Note, g, g.Says)
			for _, w := range g.Warnings {
				say("warning", actions.Warn, g, w)
			}
			findings = append(findings, lastingFindings(fleet.Fold(g.Hosts), g.Effects, b.Units[g.Hosts[0]])...)
			effects := g.Effects
			for i := range effects {
				effects[i].Diff = nil
			}
			ready, p.Groups = append(ready, g.Hosts...), append(p.Groups, foreseen{g.Hosts, effects})
		case change.Current, change.Held:
			say("unchanged", actions.Note, g, g.Says)
		default:
			say("left-out", actions.Warn, g, "left out: "+g.Says)
		}
	}
	if ready == nil {
		return nil, fmt.Errorf("no host is ready for %s: a host needs a preview that shows changes and is less than %s old", name, human.Span(change.Fresh))
	}
	p.Waves = pace(env, among(hosts, ready), args, func(host string) bool {
		return slices.ContainsFunc(p.effects(host), func(e change.Effect) bool { return e.Kind == change.Restart || e.Kind == change.Stop })
	})
	plan, err := s.plan(env, p, nil)
	if err != nil {
		return nil, err
	}
	if why := s.unverified(ctx, f); why != "" {
		plan.Findings = append(plan.Findings, actions.Finding{Guard: "verification", Level: actions.Block, Subject: name, Text: why})
	}
	if unsent := f.Files.Unsent; unsent != nil {
		findings = append(findings, actions.NewFinding("preview/unsent", actions.Note, name, "not sent, because Git ignores them: "+human.Few(unsent, 3)))
	}
	plan.Findings = slices.Concat(plan.Findings, playbookFindings(f, p.Waves), findings)
	return plan, nil
}

func (s *Set) unverified(ctx context.Context, f *change.Facts) string {
	if !fleet.IsProduction(f.Change.Environment) {
		return ""
	}
	var others []*change.Facts
	for _, b := range s.Stores {
		if !fleet.IsProduction(b.Change.Environment) {
			if o, err := b.Facts(ctx); err == nil {
				others = append(others, o)
			}
		}
	}
	if change.Verified(f, others) {
		return ""
	}
	return "revision " + change.Short(f.Revision) + " has not been applied cleanly in verification, with the same arguments; apply it there first"
}

// waves returns a plan with a step for each host. The first host is the canary.
func (s *Set) waves(waves [][]string, earlier map[string]actions.StepRecord, step func(h *ssh.Host, canary bool, was actions.StepRecord) actions.Step) (*actions.Plan, error) {
	plan := &actions.Plan{Waves: true}
	for stage, wave := range waves {
		plan.Parallel = max(plan.Parallel, len(wave))
		for _, name := range wave {
			h, ok := s.hosts[name]
			if !ok {
				return nil, fmt.Errorf("%s has no SSH address", name)
			}
			was := earlier[name]
			x := step(h.Host, stage == 0, was)
			x.Target, x.Stage, x.Detached = impact.HostTarget(h.Spec()), stage, true
			x.AddEffectsBothWays(actions.Effect{Verb: actions.Changes, Target: x.Target, Identity: actions.ViaSSH(h.Spec())})
			x.Done = func(context.Context) (bool, error) { return was.Status == actions.Succeeded, nil }
			plan.Targets, plan.Steps = append(plan.Targets, x.Target), append(plan.Steps, x)
		}
	}
	if len(waves) > 1 {
		plan.Findings = []actions.Finding{{Guard: "waves", Level: actions.Note, Text: waves[0][0] + " goes first, then the rest in " + human.Count(len(waves)-1, "wave")}}
	}
	return plan, nil
}

func (s *Set) plan(env *actions.Env, p *params, earlier map[string]actions.StepRecord) (*actions.Plan, error) {
	b, err := s.Store(p.Change.Name)
	if err != nil {
		return nil, err
	}
	waves := map[string]*wave{} // by host
	for i, hosts := range p.Waves {
		w := newWave(b, p.Change, p.ID, fmt.Sprint("wave", i), p.Facts)
		for _, host := range hosts {
			waves[host] = w
		}
	}
	var delegates []fleet.Target
	plan, err := s.waves(p.Waves, earlier, func(h *ssh.Host, canary bool, was actions.StepRecord) actions.Step {
		x := &hostStep{set: s, env: env, store: b, run: NewRun(b, h, p.Revision, p.ID, p.effects(h.Spec().Name)), effects: p.effects(h.Spec().Name), canary: canary, was: was}
		x.run.Change, x.settle, x.strict = p.Change, p.Settle, p.Strict
		if p.Change.Playbook != "" {
			waves[x.name()].add(x)
		}
		for _, d := range x.delegates() {
			delegates = append(delegates, impact.HostTarget(d.run.Host.Spec()))
		}
		return actions.Step{Name: "apply on " + h.Spec().Name, Timeout: limit(p.Change) + p.Settle, Do: x.do, Undo: x.undo, Undone: x.undone,
			Effects: x.declareEffects(), UndoEffects: []actions.Effect{{Verb: actions.Changes, Target: impact.HostTarget(h.Spec()), Detail: x}}}
	})
	if err != nil {
		return nil, err
	}
	plan.ID, plan.Kind, plan.StopAt = p.ID, ApplyID, p.StopAt
	plan.Title = fmt.Sprintf("apply %s %s to %s", p.Change.Name, change.Short(p.Revision), where(plan.Targets))
	plan.Waiting = p.Change.Playbook != "" // a wave starts when all its steps have
	for _, t := range delegates {
		if !slices.Contains(plan.Targets, t) {
			plan.Targets = append(plan.Targets, t)
		}
	}
	plan.Params, err = json.Marshal(p)
	return plan, err
}

func where(hosts []fleet.Target) string {
	if len(hosts) == 1 {
		return hosts[0].Name
	}
	return human.Count(len(hosts), "host")
}

// NewRun returns the run that applies a change to a host. The run backs up the files named
// in the preview and the files of the change's units.
func NewRun(b *change.Store, h *ssh.Host, revision, id string, effects []change.Effect) change.Run {
	r := change.Run{Change: b.Change, Revision: revision, Host: h, ID: id, Several: len(b.Hosts) > 1}
	for _, e := range effects {
		r.Become = r.Become || e.Become && e.Host == ""
		if e.Kind == change.File && e.Host == "" {
			r.Keep = append(r.Keep, e.Name)
		}
	}
	for _, u := range b.Fed(h.Spec().Name) {
		r.Patterns = append(r.Patterns, u.Files...)
	}
	return r
}

// next offers to stop any units that the run started despite a hold. If there are none, it
// offers to restart those that a rollback left stopped, or else the pending restarts.
func next(rec actions.RunRecord) (actions.Next, bool) {
	for _, x := range []struct{ note, action, why string }{
		{actions.NoteStarted, StopID, "the change started %s despite a hold"},
		{actions.NoteDown, RestartID, "the files are restored, but the change left %s stopped"},
		{actions.NoteOwed, RestartID, "the old configuration is still in use by %s"},
	} {
		n := actions.Next{Action: x.action, Args: actions.Args{}}
		for _, s := range rec.Steps {
			for _, unit := range s.Notes[x.note] {
				n.Targets = append(n.Targets, UnitTarget(fleet.Host{Name: s.Target.Name, Site: s.Target.Site, Environment: s.Target.Environment}, unit))
			}
		}
		if n.Why = fmt.Sprintf(x.why, human.Count(len(n.Targets), "unit")); n.Targets != nil {
			return n, true
		}
	}
	return actions.Next{}, false
}
