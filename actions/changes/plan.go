package changes

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/planning/peers"
	"ringside/actions/running/drains"
	"ringside/actions/running/health"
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
	Tolerant bool         `json:"tolerant,omitempty"` // see actions.Comparing

	Options change.Options `json:"options,omitzero"`

	Settle time.Duration `json:"settle,omitempty"`
	Strict bool          `json:"strict,omitempty"` // see hostStep
	Facts  bool          `json:"facts,omitempty"`  // see change.Order

	Canaries int      `json:"canaries,omitempty"` // how many of the waves are; at least the first
	LeftOut  []string `json:"left_out,omitempty"` // hosts that were asked for, and are held or unfit

	// A playbook has these in place of Waves.
	Batches []change.Batch `json:"batches,omitempty"`
	Plays   []string       `json:"plays,omitempty"`  // their names
	Shares  bool           `json:"shares,omitempty"` // hosts may read what others have gathered or set

	Owed map[string][]string `json:"owed,omitempty"` // by host: the units that needed a restart before the run, and that it leaves alone

	Drains drains.Servers `json:"drains,omitempty"`
	Pools  drains.Servers `json:"pools,omitempty"` // also those that no wave drains

	peers       peers.Groups
	drainRule   drainRule // only in a new plan
	drainNotes  []actions.Finding
	restarts    *undoRestarts
	broken      []string // the hosts that earlier runs have broken
	brokeClient bool     // an earlier execution of the run has
	nested      bool     // the steps run within a step of another run, so the runner does not judge them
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
		Args: slices.Concat([]actions.Arg{hostsArg}, pacing, []actions.Arg{partialArg, unchangedArg}, optionArgs),
		Menu: optionsMenu,
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			return set().build(ctx, env, targets[0].Name, args)
		},
		Rebuild: actions.Rebuilding(func(ctx context.Context, env *actions.Env, p params) (*actions.Plan, error) {
			rec, err := recentRun(ctx, env, p.ID, p.Created)
			if err != nil {
				return nil, err
			}
			p.brokeClient = health.HasBrokenAClient(rec)
			return set().plan(env, &p, rec.Steps)
		}),
		Next: next,
	}, start.action(set), restart.action(set), reload.action(set), stop.action(set)}
}

// recorded returns a recent run's step for each host.
func recorded(ctx context.Context, env *actions.Env, id string, created time.Time) (map[string]actions.StepRecord, error) {
	rec, err := recentRun(ctx, env, id, created)
	return actions.ByTarget(rec.Steps, rec.Kind), err
}

// recentRun returns a run, unless the hosts may have discarded its jobs.
func recentRun(ctx context.Context, env *actions.Env, id string, created time.Time) (actions.RunRecord, error) {
	if env.Now().Sub(created) > ssh.JobsKept {
		return actions.RunRecord{}, fmt.Errorf("it is older than %s, so the hosts may no longer have a record of it", human.Span(ssh.JobsKept))
	}
	return env.Ledger.Run(ctx, id)
}

var hostsArg = actions.Arg{Name: "hosts", Help: "only these hosts, as a range (default: all of the change's hosts)"}

var partialArg = actions.Arg{Name: "partial", Flag: true, Help: "accept a preview that does not show everything, as when Ansible's dry run stops at a failed task"}

var unchangedArg = actions.Arg{Name: "unchanged", Flag: true, Help: "also apply it where the preview shows nothing to change"}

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
func current(ctx context.Context, env *actions.Env, b *change.Store, options change.Options) (*change.Facts, change.Situation, error) {
	f, err := b.Facts(ctx)
	if err != nil {
		return nil, change.Situation{}, err
	}
	f.Options = options
	at, err := Present(ctx, env, b)
	return f, at, err
}

func (s *Set) build(ctx context.Context, env *actions.Env, name string, args actions.Args) (*actions.Plan, error) {
	return s.buildOn(ctx, env, name, args, &params{})
}

func (s *Set) buildOn(ctx context.Context, env *actions.Env, name string, args actions.Args, p *params) (*actions.Plan, error) {
	b, hosts, err := s.choose(name, args)
	if err != nil {
		return nil, err
	}
	options, err := ParseOptions(b, args)
	if err != nil {
		return nil, err
	}
	f, at, err := current(ctx, env, b, options)
	if err != nil {
		return nil, err
	}
	losses, err := actions.ReadLosses(ctx, env.Ledger)
	if err != nil {
		return nil, err
	}

	*p = params{ID: actions.NewID(env.Now()), Created: env.Now(), Change: b.Change, Revision: f.Revision, Options: options,
		Settle: b.Change.Settling(), Facts: f.Files.NeedsFacts(), nested: p.nested}
	p.StopAt, p.Tolerant = budget(args)
	p.broken = slices.DeleteFunc(namesOf(hosts), func(host string) bool { return f.Records[host].Lost == "" && losses[host] == nil })
	at.Partial, at.Unchanged = args[partialArg.Name] == "true", args[unchangedArg.Name] == "true"
	p.Strict = !at.Partial

	groups := b.Judge(f, hosts, at)
	ready, findings := p.addPreviews(b, groups)
	if ready == nil {
		return nil, fmt.Errorf("no host is ready for %s: a host needs a preview that shows changes and is less than %s old", name, human.Span(change.Fresh))
	}

	if len(ready) > 1 {
		p.peers = livestate.Peers(ctx, env, ready, env.State())
	}
	undrained := s.findDrains(ctx, env, p, ready)
	owed := p.noteOwedRestarts(b, f, namesOf(hosts))

	var order []actions.Finding
	if b.Change.Playbook == "" {
		order = p.planWaves(env, among(hosts, ready), args)
	} else if order, err = p.planBatches(env, b, f, groups, args); err != nil {
		return nil, err
	}
	plan, err := s.plan(env, p, nil)
	if err != nil {
		return nil, err
	}

	order = slices.Concat(order, p.checkBroken(f, hosts, ready, at.Holds), owed, p.Drains.Describe(), p.drainNotes, undrained)
	tests := s.readTests(ctx, f)
	order = append(order, noteOptions(f, tests)...)
	if why := unverified(f, tests); why != "" {
		order = append(order, actions.NewFinding("verification", actions.Block, name, why))
	} else if b.Change.NoStaging && fleet.IsProduction(b.Change.Environment) {
		order = append(order, actions.NewFinding("verification/none", actions.Note, name, "has no staging environment, so production gets the change first"))
	}
	if unsent := f.Files.Unsent; unsent != nil {
		findings = append(findings, actions.NewFinding("preview/unsent", actions.Note, name, "not sent, because Git ignores them: "+human.Few(unsent, 3)))
	}
	plan.Findings = slices.Concat(order, findings, noteLimits(f, ready), s.describeUsers(ctx, f, ready))
	return plan, nil
}

// findDrains looks for the servers of the hosts. A host that an earlier run has left drained goes first,
// and is put back even if nothing restarts.
func (s *Set) findDrains(ctx context.Context, env *actions.Env, p *params, ready []string) (warnings []actions.Finding) {
	if p.nested { // its maintenance or its install drains
		return nil
	}

	p.drainRule, warnings = s.readDrainRule(ctx, env, ready, p.effects)
	p.Drains = p.drainRule.servers
	p.Pools = p.drainRule.servers
	for _, host := range ready {
		if p.Drains.IsLeft(host) {
			p.broken = append(p.broken, host)
		}
	}

	if !slices.ContainsFunc(ready, func(host string) bool { return slices.ContainsFunc(p.effects(host), interrupts) }) {
		return drains.AsNotes(warnings)
	}
	return warnings
}

// Course returns a plan with only the findings that its preview does not show: in which order and as whom
// the change would run, and what stands in its way.
func (s *Set) Course(ctx context.Context, env *actions.Env, name string, args actions.Args) (*actions.Plan, error) {
	p := &params{}
	plan, err := s.buildOn(ctx, env, name, args, p)
	if err != nil {
		return nil, err
	}
	plan.Fleet = env.Fleet
	plan.Findings = append(plan.Findings, p.peers.Warn(plan.EffectsByWave())...)
	plan.Findings = slices.DeleteFunc(plan.Findings, func(f actions.Finding) bool {
		return f.Guard == "preview" || (f.Guard == "restore" && f.Key != "files")
	})
	return plan, nil
}

func (p *params) planWaves(env *actions.Env, hosts []fleet.Host, args actions.Args) []actions.Finding {
	p.Waves, p.Canaries = p.paceByPreview(env, hosts, args, p.effects)
	if len(p.Waves) == 1 {
		return nil
	}
	return []actions.Finding{actions.NewFinding("waves", actions.Note, "", describeWaves(slices.Concat(p.Waves[:p.Canaries]...), len(p.Waves)))}
}

// describeUsers says as whom a change runs on each host.
func (s *Set) describeUsers(ctx context.Context, f *change.Facts, hosts []string) (found []actions.Finding) {
	for _, name := range hosts {
		h, user := s.hosts[name].Host, "root, with sudo"
		switch {
		case f.Change.Playbook != "":
			user = cmp.Or(strings.Join(f.Records[name].Preview.Users, " and "), "the user that Ansible chooses")
		case !f.Change.Sudo:
			if user = h.User(ctx); user == "" || user == name {
				user = "the SSH user"
			}
			if h.Spec().SSH.Sudo && user != "root" {
				user += `; for root, set "sudo: true" in the change itself`
			}
		}
		found = append(found, actions.NewFinding("user", actions.Note, name, "runs as "+user))
	}
	return actions.Fold(found)
}

// addPreviews keeps the effects of the hosts that are ready, and says what the preview found.
func (p *params) addPreviews(b *change.Store, groups []change.Group) (ready []string, findings []actions.Finding) {
	say := func(key string, level actions.Level, g change.Group, text string) {
		findings = append(findings, actions.Finding{Guard: "preview", Key: key, Level: level, Subject: fleet.Fold(g.Hosts), Text: text})
	}
	for _, g := range groups {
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
				if b.Change.Playbook != "" && effects[i].Kind == change.Command { // its result may reach any host
					p.Strict = false
				}
			}
			ready, p.Groups = append(ready, g.Hosts...), append(p.Groups, foreseen{g.Hosts, effects})
		case change.Current:
			say("unchanged", actions.Note, g, g.Says)
		case change.Held:
			say("unchanged", actions.Note, g, g.Says)
			p.LeftOut = append(p.LeftOut, g.Hosts...)
		case change.Owing:
			say("left-out", actions.Note, g, "nothing to change; "+g.Says)
		default:
			say("left-out", actions.Warn, g, "left out: "+g.Says)
			p.LeftOut = append(p.LeftOut, g.Hosts...)
		}
	}
	return ready, findings
}

func needsTest(c fleet.Change) bool { return fleet.IsProduction(c.Environment) && !c.NoStaging }

// readTests returns the changes that may have tested f, if that needs a test.
func (s *Set) readTests(ctx context.Context, f *change.Facts) (others []*change.Facts) {
	if !needsTest(f.Change) {
		return nil
	}
	for _, b := range s.Stores {
		if !fleet.IsProduction(b.Change.Environment) {
			if o, err := b.Facts(ctx); err == nil {
				others = append(others, o)
			}
		}
	}
	return others
}

func unverified(f *change.Facts, others []*change.Facts) string {
	if !needsTest(f.Change) || change.Verified(f, others) {
		return ""
	}

	text := "revision " + change.Short(f.Revision) + " has not been applied cleanly in verification, with the same arguments; apply it there first"
	if selection := f.Options.Selection(); selection != "" {
		text += ", with " + selection
	}
	if owing := change.DescribeOwing(f, others); owing != "" {
		return "revision " + change.Short(f.Revision) + " has been applied in verification, but " + owing + "; restart or reload that first"
	}
	if !slices.ContainsFunc(others, func(o *change.Facts) bool { return o.Change.Entry() == f.Change.Entry() }) {
		text += `, or set "no_staging: true" in the change`
	}
	return text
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
			x.Target, x.Stage, x.Detached = h.Spec().Target(), stage, true
			x.AddEffectsBothWays(actions.Effect{Verb: actions.Changes, Target: x.Target, Identity: actions.ViaSSH(h.Spec())})
			x.Done = func(context.Context) (bool, error) { return was.Status == actions.Succeeded, nil }
			plan.Targets, plan.Steps = append(plan.Targets, x.Target), append(plan.Steps, x)
		}
	}
	if len(waves) > 1 {
		plan.Findings = []actions.Finding{{Guard: "waves", Level: actions.Note, Text: describeWaves(waves[0], len(waves))}}
	}
	return plan, nil
}

func (s *Set) plan(env *actions.Env, p *params, earlier []actions.StepRecord) (*actions.Plan, error) {
	b, err := s.Store(p.Change.Name)
	if err != nil {
		return nil, err
	}

	p.restarts = &undoRestarts{byStage: map[int]time.Time{}}
	steps := s.hostSteps
	if p.Batches != nil {
		steps = s.playbookSteps
	}
	plan, err := steps(env, b, p, slices.DeleteFunc(slices.Clone(earlier), actions.StepRecord.OnlyChangesPools))
	if err != nil {
		return nil, err
	}

	if p.LeftOut != nil {
		addToVerdict(&plan.Steps[0], "Not in the plan: "+fleet.Fold(p.LeftOut)+".")
	}

	if p.drainRule.servers != nil {
		p.Drains, p.drainNotes = p.Drains.ChooseWaves(plan.Steps, p.stepNeedsDrain)
	}
	p.Drains.InRecordedWaves(earlier).AddSteps(env, plan)
	p.Pools.AddPooling(env, plan)

	effects := plan.EffectsAhead()
	changesHost := func(e actions.Effect) bool { return e.Is(actions.Changes, fleet.KindHost) }
	withSteps := actions.TargetsOf(effects, func(e actions.Effect) bool { return changesHost(e) && e.Identity != "" })
	plan.Targets = actions.TargetsOf(append(actions.Changes.On(withSteps...), effects...), changesHost)

	plan.ID, plan.Kind, plan.StopAt = p.ID, ApplyID, p.StopAt
	plan.Compare = p.comparing(b)
	plan.Outcome = fmt.Sprintf("Ringside applies %s to %s.", p.Change.Name, human.Count(len(plan.Targets), "host"))
	if !slices.ContainsFunc(effects, actions.Effect.Interrupts) {
		plan.Outcome += " Its preview shows no stop or restart."
	}
	plan.Title = fmt.Sprintf("apply %s %s to %s", p.Change.Name, change.Short(p.Revision), where(withSteps))
	if options := p.Options.String(); options != "" {
		plan.Title += ", with " + options
	}
	plan.Params, err = json.Marshal(p)
	return plan, err
}

func addToVerdict(step *actions.Step, line string) {
	do := step.Do
	step.Do = func(ctx context.Context, progress actions.Progress) error {
		own := &noteKeeper{Progress: progress}
		err := do(ctx, own)
		if err == nil {
			progress.Note(own.notes.With(actions.NoteVerdict, append(slices.Clip(own.notes[actions.NoteVerdict]), line)...))
		}
		return err
	}
}

// noteKeeper remembers a step's latest notes, since the next ones replace them.
type noteKeeper struct {
	actions.Progress
	notes actions.Notes
}

func (k *noteKeeper) Note(notes actions.Notes) {
	k.notes = notes
	k.Progress.Note(notes)
}

// hostSteps returns a plan with one step for each host of p.Waves.
func (s *Set) hostSteps(env *actions.Env, b *change.Store, p *params, earlier []actions.StepRecord) (*actions.Plan, error) {
	plan := &actions.Plan{Waves: true, Waiting: p.Change.Playbook != ""} // Ansible starts when all its steps have
	records := actions.ByTarget(earlier, ApplyID)
	for stage, hosts := range p.Waves {
		plan.Parallel = max(plan.Parallel, len(hosts))
		w := newWave(env, b, p, fmt.Sprint("wave", stage))
		for _, host := range hosts {
			x, err := s.newHostStep(env, b, p, host, p.effects(host))
			if err != nil {
				return nil, err
			}
			x.canary, x.was = stage < max(1, p.Canaries), records[host]
			x.stage = stage
			if p.Change.Playbook != "" {
				w.add(x)
			}

			step := x.step()
			step.Stage = stage
			plan.Steps = append(plan.Steps, step)
		}
	}
	return plan, nil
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
		if unsavable := e.Lost && b.Change.Script != ""; e.Kind == change.File && e.Host == "" && !unsavable {
			r.Keep = append(r.Keep, e.Name)
		}
		r.Keep = append(r.Keep, e.Readings...)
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
		if x.note == actions.NoteDown && !rec.Back {
			n.Action, x.why = startID, "the failed change left %s stopped; a rollback will not start it"
		}
		needsRestart := func(s actions.StepRecord) bool { return !slices.Equal(s.Notes[x.note], s.Notes[actions.NoteReload]) }
		if x.note == actions.NoteOwed && !slices.ContainsFunc(rec.Steps, needsRestart) {
			n.Action = reloadID
		}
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
