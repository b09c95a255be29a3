package changes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/hosts"
	"ringside/actions/planning/livestate"
	"ringside/actions/planning/peers"
	"ringside/actions/running/drains"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/change"
	"ringside/backends/ssh/survey"
)

// unitVerb is an action on units.
type unitVerb struct {
	id, verb, title, help string
	final                 string // why a rollback leaves it
}

// IDs of the actions on units that no change offers.
const (
	startID  = "units.start"
	reloadID = "units.reload"
)

var (
	restart = unitVerb{RestartID, "restart", "Restart units", "Restart daemons so that they reload their configuration.", "the old process cannot be restored"}
	stop    = unitVerb{StopID, "stop", "Stop units", "Stop daemons, even if they are on hold.", "the old process cannot be restored"}
	start   = unitVerb{startID, "start", "Start units", "Start daemons that are not running.", "a rollback does not stop a daemon"}
	reload  = unitVerb{reloadID, "reload", "Reload units", "Make daemons read their configuration without a restart.", "the old configuration is no longer in memory"}
)

// settling is how long a unit must stay up after a command, unless it has its own setting.
var settling = 10 * time.Second

func settlingOf(units []fleet.Unit) (longest time.Duration) {
	for _, u := range units {
		longest = max(longest, cmp.Or(u.Settle, settling))
	}
	return longest
}

type unitParams struct {
	ID      string              `json:"id"`
	Created time.Time           `json:"created"`
	Waves   [][]string          `json:"waves"`
	Units   map[string][]string `json:"units"` // by host
	StopAt  int                 `json:"stop_at"`

	Tolerant bool `json:"tolerant,omitempty"` // see actions.Comparing

	Drains drains.Servers `json:"drains,omitempty"`
	Pools  drains.Servers `json:"pools,omitempty"` // also those that no wave drains

	drainRule  drainRule // only in a new plan
	drainNotes []actions.Finding
}

func (v unitVerb) action(set func() *Set) actions.Action {
	return actions.Action{ID: v.id, Verb: v.verb, Title: v.title, Help: v.help, Takes: fleet.KindUnit, Many: true, Args: pacing,
		Menu: actions.Menu{Group: actions.GroupRun, OnlyStarts: v == start},
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			p := &unitParams{ID: actions.NewID(env.Now()), Created: env.Now(), Units: map[string][]string{}}
			p.StopAt, p.Tolerant = budget(args)
			var hosts []fleet.Host
			for _, t := range targets {
				if p.Units[t.Scope] == nil {
					h, _ := env.Fleet.Host(t.Scope)
					hosts = append(hosts, h)
				}
				p.Units[t.Scope] = append(p.Units[t.Scope], t.Name)
			}
			if err := actions.PutBrokenFirst(ctx, env.Ledger, hosts, func(h fleet.Host) string { return h.Name }); err != nil {
				return nil, err
			}

			undrained := v.findDrains(ctx, set(), env, namesOf(hosts), p)
			p.Waves = v.planWaves(ctx, env, hosts, p, args)
			plan, err := v.plan(set(), env, p, nil)
			if err != nil {
				return nil, err
			}
			plan.Findings = slices.Concat(plan.Findings, p.Drains.Describe(), p.drainNotes, undrained)
			if v == stop {
				plan.Findings = append(plan.Findings, findClosedSites(env.Fleet, targets)...)
			}
			return plan, nil
		},
		Rebuild: actions.Rebuilding(func(ctx context.Context, env *actions.Env, p unitParams) (*actions.Plan, error) {
			earlier, err := recorded(ctx, env, p.ID, p.Created)
			if err != nil {
				return nil, err
			}
			return v.plan(set(), env, &p, earlier)
		})}
}

// findDrains only warns of an HAProxy that cannot drain if a daemon that may serve users restarts.
func (v unitVerb) findDrains(ctx context.Context, s *Set, env *actions.Env, hosts []string, p *unitParams) (warnings []actions.Finding) {
	if v == start { // nothing is drained for it, but it may break a host
		p.Pools, _ = drains.Find(ctx, env, hosts)
	}
	if v != restart && v != reload {
		return nil
	}

	p.drainRule, warnings = s.readDrainRule(ctx, env, hosts, func(host string) []change.Effect { return v.asWork(p.Units[host]) })
	p.Drains = p.drainRule.servers
	p.Pools = p.drainRule.servers
	if !slices.ContainsFunc(hosts, func(host string) bool { return v.interrupts(p.Units[host]) }) {
		return drains.AsNotes(warnings)
	}
	return warnings
}

func (v unitVerb) interrupts(units []string) bool {
	return v == restart && slices.ContainsFunc(units, peers.MayServe)
}

// planWaves begins a restart where its daemon or a site is down, so that this host can stand in for the next.
func (v unitVerb) planWaves(ctx context.Context, env *actions.Env, hosts []fleet.Host, p *unitParams, args actions.Args) [][]string {
	units := p.Units
	stopsDaemons := v == restart || v == stop
	goesDown := func(host string) bool {
		return v.interrupts(units[host]) || p.drainRule.takesOutOfPool(host, v.asWork(units[host]))
	}
	if len(hosts) < 2 || !slices.ContainsFunc(namesOf(hosts), goesDown) {
		return pace(env, hosts, args, stopsDaemons)
	}

	groups := livestate.Peers(ctx, env, namesOf(hosts), env.State())
	var down, others []fleet.Host
	for _, h := range hosts {
		isRestarted := func(daemon string) bool { return slices.Contains(units[h.Name], daemon) }
		mayBeMended := func(g peers.Group) bool {
			return g.Out[h.Name].BySite || slices.ContainsFunc(g.Out[h.Name].Daemons, isRestarted)
		}
		if (v == restart && slices.ContainsFunc(groups, mayBeMended)) || p.Drains.IsLeft(h.Name) {
			down = append(down, h)
		} else {
			others = append(others, h)
		}
	}
	return partPeers(groups, pace(env, append(down, others...), args, stopsDaemons), args, goesDown)
}

// noteDown tells the verdict which units are known to be down after a failure.
func (s *Set) noteDown(ctx context.Context, host string, units []fleet.Unit, progress actions.Progress) {
	facts, err := s.readUnits(ctx, host, units)
	if err != nil {
		return
	}

	var down []string
	for _, u := range facts.Units {
		if u.State == survey.Stopped {
			down = append(down, u.Name)
		}
	}
	if down != nil {
		progress.Note(actions.Notes{actions.NoteDown: down})
	}
}

func (v unitVerb) plan(s *Set, env *actions.Env, p *unitParams, earlier map[string]actions.StepRecord) (*actions.Plan, error) {
	all := env.Fleet.UnitsByHost()
	var names []string
	var settle time.Duration
	plan, err := s.waves(p.Waves, earlier, func(h *ssh.Host, canary bool, was actions.StepRecord) actions.Step {
		name := h.Spec().Name
		var unchecked string
		var units []fleet.Unit
		var effects []actions.Effect
		for _, unitName := range p.Units[name] {
			unit, effect := fleet.UnitNamed(all[name], unitName), v.effectOn(UnitTarget(h.Spec(), unitName))
			switch v {
			case restart, reload:
				effect.Detail = &rereading{set: s, host: s.hosts[name], unit: unit, verb: v}
			case stop:
				effect.Detail = &stopping{host: s.hosts[name], unit: unit}
			}
			unit.Workers = unit.Workers || (unit.Is("nginx") && unit.Files == nil)
			if v == reload && canary && !unit.Workers && unit.Files == nil {
				unchecked = "whether " + unitName + " accepted its new configuration"
			}
			units, effects, names = append(units, unit), append(effects, effect), append(names, unitName)
		}
		settle = max(settle, settlingOf(units))

		return actions.Step{Name: v.verb + " " + strings.Join(p.Units[name], ", ") + " on " + name, Timeout: 10*time.Minute + settlingOf(units), Final: v.final, Effects: effects,
			Unchecked: unchecked, Expects: actions.Expectation{Stirs: true},
			Do: func(ctx context.Context, progress actions.Progress) error {
				tried := attempts{first: ssh.Job{Host: h, ID: p.ID}, hasFailed: was.Status == actions.Failed, age: env.Now().Sub(was.Started)}
				err := v.do(ctx, s, tried, units, progress)
				if err != nil && canary && v != stop {
					return actions.Halt(err)
				}
				return err
			}}
	})
	if err != nil {
		return nil, err
	}

	if v != stop {
		plan.Compare = &actions.Comparing{Settle: settle, Tolerant: p.Tolerant}
	}

	if p.drainRule.servers != nil {
		p.Drains, p.drainNotes = p.Drains.ChooseWaves(plan.Steps, func(step actions.Step) bool {
			host := step.Target.Name
			return p.drainRule.needsDrain(host, v.asWork(p.Units[host]), turnOf(step.Stage == 0))
		})
	}
	p.Drains.AddSteps(env, plan)
	p.Pools.AddPooling(env, plan)

	slices.Sort(names)
	plan.ID, plan.Kind, plan.StopAt = p.ID, v.id, p.StopAt
	plan.Title = fmt.Sprintf("%s %s on %s", v.verb, strings.Join(slices.Compact(names), ", "), where(plan.Targets))
	plan.Params, err = json.Marshal(p)
	return plan, err
}

func (v unitVerb) effectOn(unit fleet.Target) actions.Effect {
	switch v {
	case stop:
		return actions.Effect{Verb: actions.TakesDown, Target: unit, DespiteHold: true}
	case restart:
		return actions.Effect{Verb: actions.TakesDown, Target: unit, Manner: actions.ByRestart, Awaited: true}
	case start:
		return actions.Effect{Verb: actions.Starts, Target: unit, Awaited: true}
	}
	return actions.Effect{Verb: actions.Changes, Target: unit}
}

// do starts the command and waits for it to take effect.
func (v unitVerb) do(ctx context.Context, s *Set, tried attempts, units []fleet.Unit, progress actions.Progress) error {
	spec := tried.first.Host.Spec()
	facts, err := s.readUnits(ctx, spec.Name, units)
	if err != nil {
		return actions.NothingDone(errors.New(why(err)))
	}
	if conflict := facts.Marker.Conflict(spec); conflict != "" {
		return actions.NothingDone(errors.New("left alone: its " + conflict))
	}

	job, now, err := tried.chooseJob(ctx, v, statesOf(facts, units))
	if err != nil {
		return err
	}
	command := v.command(tried.pickRemaining(v, units, facts.Units), facts, s.usesSudo(spec))
	firstAttempt := now.Phase == ssh.Absent
	if firstAttempt {
		if err := v.possible(statesOf(facts, units)); err != nil {
			return actions.NothingDone(err)
		}
	}
	began := time.Now()
	if now, err = hosts.Follow(ctx, job, command, now, progress); err != nil {
		return err
	}
	if now.Phase != ssh.Exited || now.Code != 0 {
		s.noteDown(ctx, spec.Name, units, progress)
		return s.withJournal(ctx, spec.Name, units, began, progress, commandFailure(string(now.Output)))
	}
	after, err := v.await(ctx, s, spec.Name, units)
	if err == nil {
		_, err = actions.AwaitHealth(ctx, showWaits(ctx, progress))
	}
	if err == nil && v == reload && firstAttempt {
		err = s.checkWorkersReplaced(ctx, spec.Name, units, facts.Units)
	}
	if err != nil {
		s.noteDown(ctx, spec.Name, units, progress)
		return s.withJournal(ctx, spec.Name, units, began, progress, err)
	}

	var named, fresh []string
	for _, u := range after {
		if named = append(named, u.Name); v == stop || v == restart || u.State == survey.Running {
			fresh = append(fresh, u.Name)
		}
		if u.State == survey.Unknown {
			progress.Log("%s is up, but its files cannot be checked: %s", u.Name, u.Why)
		}
	}
	without := func(list, names []string) []string {
		return slices.DeleteFunc(slices.Clone(list), func(unit string) bool { return slices.Contains(names, unit) })
	}
	for _, b := range s.storesOf(spec) {
		err = cmp.Or(err, b.Update(spec.Name, func(r *change.Record) {
			if r.Owed, r.Down = without(r.Owed, fresh), without(r.Down, named); v == stop {
				r.Started, r.Preview = without(r.Started, named), nil
			}
		}))
	}
	return err
}

func (s *Set) storesOf(host fleet.Host) []*change.Store {
	return slices.DeleteFunc(slices.Clone(s.Stores), func(b *change.Store) bool {
		return !slices.ContainsFunc(b.Hosts, func(h fleet.Host) bool { return h.Name == host.Name })
	})
}

func (s *Set) usesSudo(host fleet.Host) bool {
	return host.SSH.Sudo || slices.ContainsFunc(s.storesOf(host), func(b *change.Store) bool { return b.Change.Sudo })
}
