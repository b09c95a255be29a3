// Package installs takes hosts from power-on through installation and testing. It erases
// only hosts that are known to be empty, and never lets a host run the installer twice.
package installs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/planning/peers"
	"ringside/actions/running/drains"
	"ringside/actions/store/ledger"
	"ringside/backends/base/human"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/install"
	"ringside/backends/ssh"
)

// IDs of the actions.
const (
	RunID   = "install.run"
	RetryID = "install.retry"
	SkipID  = "install.skip"
	AsideID = "install.aside"
)

// Follows reports whether a run of this kind tracks hosts through their install.
func Follows(kind string) bool { return kind == RunID || kind == RetryID || kind == SkipID }

// BMC is the part of a bmc.Controller that an install needs.
type BMC interface {
	Status(context.Context) (*bmcstate.Facts, error)
	BeginPlan(bmc.PlanNeeds)
	Notes() bmc.Notes
	StartingSince(context.Context) time.Time
	Identity(context.Context) (bmc.Identity, error)
	Switch(context.Context, bmcstate.Verb) error
	SetBoot(context.Context, bmc.Boot) (bmc.Boot, error)
	Console(context.Context, bmc.Serial) error
}

// Shell is the part of an ssh.Host that an install needs.
type Shell interface {
	Marker(context.Context) (fleet.Marker, error)
	LookUpAddresses(context.Context) []string
	RecordKey(context.Context) error
	ForgetKeyCommand(context.Context) string
	RefusesNewKey(context.Context) bool
	Run(context.Context, ssh.Script) (ssh.Result, error)
}

// Set holds the dependencies of installs.
type Set struct {
	Store *install.Store
	// Reach returns the clients for a host that has both a BMC and an SSH address.
	Reach func(host string) (BMC, Shell)
	// Reread reads a host's facts over SSH, which updates Store.Learnt; it may be nil.
	Reread func(ctx context.Context, host string)
	// Current returns the configuration as it is now; it is nil if that cannot change.
	Current func(context.Context) (*fleet.Fleet, error)
	// Apply previews a change on one host and applies it.
	Apply func(ctx context.Context, env *actions.Env, change string, h fleet.Host, progress actions.Progress) error
	// Unverified returns the reason that Apply would refuse a change on any host, or "".
	Unverified func(ctx context.Context, change string) string
	// Probes checks that a Swift cluster accepts data and has settled.
	Probes func(ctx context.Context, cluster string) []Probe
}

// Target returns the target for a host's install.
func Target(h fleet.Host) fleet.Target {
	return fleet.Target{Kind: fleet.KindInstall, Name: h.Name, Site: h.Site, Environment: h.Environment}
}

// params holds everything needed to rebuild a plan.
type params struct {
	ID     string    `json:"id"`
	Kind   string    `json:"kind"`
	Hosts  []entry   `json:"hosts"`
	Wave   int       `json:"wave"`
	StopAt int       `json:"stop_at"`
	Made   time.Time `json:"made,omitzero"` // a later hold withdraws a host that is still waiting

	Drains drains.Servers `json:"drains,omitempty"`
}

// entry describes what a plan does with one host.
type entry struct {
	Name     string `json:"name"`
	Profile  string `json:"profile"`
	After    string `json:"after,omitempty"`    // the previous run on this host
	Boot     bool   `json:"boot,omitempty"`     // erase the host instead of continuing from its current stage
	Released bool   `json:"released,omitempty"` // the operator declared it safe to erase
	On       bool   `json:"on,omitempty"`       // the host was on at planning time
	Skips    string `json:"skips,omitempty"`    // the stage to skip
	Lent     bool   `json:"lent,omitempty"`     // the host is still locked by the run that left it unfinished
	Visited  bool   `json:"visited,omitempty"`  // Ringside has logged in to it, and no recent installer has erased that system

	Round  int  `json:"round,omitempty"` // from 1; 0 for a host that waits for no other
	Unread bool `json:"-"`               // its BMC did not answer

	Served peers.Served `json:"served,omitzero"` // before it was erased

	Identity machineIdentity `json:"identity,omitzero"`

	// What the previous install left behind.
	Tried time.Time `json:"tried,omitzero"`  // when it powered the host on
	Up    bool      `json:"up,omitempty"`    // the host answers over SSH
	Left  bool      `json:"left,omitempty"`  // its run stopped following it, so it may have finished
	Mute  bool      `json:"mute,omitempty"`  // it is unknown whether the host answers over SSH
	Other bool      `json:"other,omitempty"` // nothing shows that it powered on this very machine
}

// erases reports whether the run has yet to boot a host from the network.
func (p *params) erases(e entry, r *install.Record) bool {
	return e.Boot && (r.Run == e.After || r.Run == p.ID && r.Stage == install.Power && !r.Aside)
}

func positive(text string) error {
	if n, err := strconv.Atoi(text); err != nil || n < 1 {
		return errors.New("it must be a number, at least 1")
	}
	return nil
}

const (
	defaultWave        = 20
	defaultMaxFailures = 10
)

var erasing = []actions.Arg{
	{Name: "erase", Join: actions.JoinWithCommas, Help: "hosts that may be erased even though they are not new, by name or range", Check: func(text string) error { _, err := fleet.Expand(text); return err }},
	{Name: "wave", Default: strconv.Itoa(defaultWave), Help: "maximum number of hosts at a time. A new host counts towards this limit until it has its answer file, a running host until it is done", Check: positive},
	{Name: "max-failures", Default: strconv.Itoa(defaultMaxFailures), Help: "stop powering on hosts once this many are stuck", Check: positive},
}

// Actions returns the install actions. set returns the loaded fleet's Set.
func Actions(set func() *Set) []actions.Action {
	profile := actions.Arg{Name: "profile", Help: "the profile to install", Required: true,
		Suggest: func(env *actions.Env, _ []fleet.Target) string {
			if all := fleet.Profiles.Of(env.Fleet); len(all) == 1 {
				return all[0].Name
			}
			return ""
		},
		Choices: func(env *actions.Env, _ []fleet.Target) (out []actions.Choice) {
			for _, p := range fleet.Profiles.Of(env.Fleet) {
				out = append(out, actions.Choice{Value: p.Name})
			}
			return out
		}}
	all := []actions.Action{
		{ID: RunID, Verb: "run", Title: "Install hosts", Help: "Erase hosts, install them from the network and test them.", Args: append([]actions.Arg{profile}, erasing...)},
		{ID: RetryID, Verb: "retry", Title: "Retry installs", Help: "Boot stuck hosts again, or repeat the failed stage if they are already installed.", Args: erasing},
		{ID: SkipID, Verb: "skip", Title: "Skip an install stage", Help: "Continue stuck installs at their next stage."},
		{ID: AsideID, Verb: "aside", Title: "Set installs aside", Help: "Leave stuck hosts as they are, and stop reporting them."},
	}
	for i := range all {
		a := &all[i]
		a.Takes, a.Many, a.Local = fleet.KindInstall, true, true
		a.Menu.Group = actions.GroupInstall
		a.Build = func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			return set().build(ctx, env, a.ID, targets, args)
		}
		if Follows(a.ID) {
			a.Next = offerRetry
		}
		a.Rebuild = actions.Rebuilding(func(ctx context.Context, env *actions.Env, p params) (*actions.Plan, error) {
			return set().plan(ctx, env, &p)
		})
	}
	return all
}

// Alive returns the IDs of the runs that are currently tracking installs.
func Alive(runs []actions.RunRecord) map[string]bool {
	out := map[string]bool{}
	for _, r := range runs {
		if Follows(r.Kind) && r.Alive && !r.Status.Final() {
			out[r.ID] = true
		}
	}
	return out
}

// Locking returns this account's and the team's runs that currently hold a lock.
func Locking(ctx context.Context, from actions.Ledger) (runs []actions.RunRecord, err error) {
	locks, err := from.Locks(ctx)
	if err != nil && !errors.As(err, new(*actions.AloneError)) {
		return nil, err
	}
	for _, l := range locks {
		if l.Account != "" && !l.Team || l.Expired || slices.ContainsFunc(runs, func(r actions.RunRecord) bool { return r.ID == l.Run }) {
			continue
		}
		r, err := from.Run(ctx, l.Run)
		if errors.Is(err, ledger.ErrUnknownRun) { // it has another state directory; the plan shows its lock
			continue
		}
		if err != nil {
			return nil, err
		}
		runs = append(runs, r)
	}
	return runs, nil
}

func (s *Set) build(ctx context.Context, env *actions.Env, kind string, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
	runs, err := Locking(ctx, env.Ledger)
	if err != nil {
		return nil, err
	}
	alive := Alive(runs)
	released, _ := fleet.Expand(args["erase"]) // already validated
	if i := slices.IndexFunc(released, func(name string) bool { _, ok := env.Fleet.Host(name); return !ok }); i >= 0 {
		return nil, &actions.ArgumentError{Err: fmt.Errorf("cannot erase %q: there is no such host; give names or ranges, not tags", released[i])}
	}
	p := &params{ID: actions.NewID(env.Now()), Kind: kind, Made: env.Now()}
	p.Wave, _ = strconv.Atoi(args["wave"])
	p.StopAt, _ = strconv.Atoi(args["max-failures"])
	var finished error
	for _, t := range targets {
		r, err := s.Store.Record(t.Name)
		if err != nil {
			return nil, err
		}
		if why := refusal(kind, &r, r.State(alive[r.Run])); why != "" {
			refused := fmt.Errorf("%s %s", t.Name, why)
			if kind != RetryID || r.Stage != install.Done {
				return nil, &actions.ArgumentError{Err: refused}
			}
			finished = cmp.Or(finished, refused) // so a retry takes the range that the run was given
			continue
		}
		e := entry{Name: t.Name, Profile: r.Profile, After: r.Run, Released: slices.Contains(released, t.Name), Boot: kind == RunID || kind == RetryID && r.Stage <= install.Installed}
		last := cmp.Or(r.Earlier, &r)
		e.Tried, e.Left = last.Began, !last.Began.IsZero() && !last.Stuck()
		if kind == RunID {
			e.Profile = args["profile"]
		}
		if kind == SkipID {
			e.Skips = r.Stage.String()
		}
		e.Lent = slices.ContainsFunc(runs, func(run actions.RunRecord) bool {
			return alive[run.ID] && slices.ContainsFunc(run.Targets, func(t fleet.Target) bool { return t.Kind == fleet.KindHost && t.Name == e.Name })
		})
		p.Hosts = append(p.Hosts, e)
	}
	if p.Hosts == nil {
		return nil, &actions.ArgumentError{Err: finished}
	}
	if _, err := s.plan(ctx, env, p); err != nil { // before querying any BMC
		return nil, err
	}
	findings, err := s.inspect(ctx, env, p)
	if err != nil {
		return nil, err
	}
	findings = append(findings, s.planRounds(ctx, env, p)...)

	plan, err := s.plan(ctx, env, p)
	if err == nil {
		plan.Findings = append(plan.Findings, findings...)
	}
	return plan, err
}

// refusal returns the reason an action does not apply to a host, or "".
func refusal(kind string, r *install.Record, state install.State) string {
	switch {
	case state == install.Running || state == install.Waiting:
		return "is being installed by run " + r.Run
	case kind == RunID:
	case !state.HasStopped():
		return "is not stuck: it is " + string(state)
	case kind == SkipID && r.Stage == install.Power:
		return "was not powered on, and that stage cannot be skipped"
	case kind == SkipID && r.Stage == install.SSH:
		return "has not reported the right marker, and that stage cannot be skipped"
	}
	return ""
}

// stepLimit is only a backstop for the per-stage timeouts.
const stepLimit = 7 * 24 * time.Hour

func (s *Set) plan(ctx context.Context, env *actions.Env, p *params) (plan *actions.Plan, err error) {
	plan = &actions.Plan{ID: p.ID, Kind: p.Kind, Waiting: true, Parallel: cmp.Or(p.Wave, len(p.Hosts)), StopAt: cmp.Or(p.StopAt, len(p.Hosts)), Harmless: p.Kind == AsideID}
	shared := &run{plan: plan, set: s, env: env, params: p, turns: make(chan struct{}, plan.Parallel), evidence: map[string]*install.Evidence{}}
	var names, erased, kept, finished, aside, begun []string
	for _, e := range p.Hosts {
		j, err := shared.job(e)
		if err != nil {
			return nil, err
		}
		shared.jobs = append(shared.jobs, j)
		step := actions.Step{Target: j.host.Target(), Name: "install " + e.Name, Timeout: stepLimit, Detached: true, Done: j.isFinished, Undone: j.untouched, Do: j.do, Release: sync.OnceFunc(j.release), Final: "a stage that has run is not reversed"}
		step.Pooling = j.pooling()
		if e.Lent || p.Kind == AsideID {
			step.Target = Target(j.host)
		}
		if p.Kind == AsideID {
			step = j.aside()
		}
		if e.Skips != "" {
			step.Name, step.Final = "continue the install of "+e.Name, "a skipped stage is not checked again"
			plan.Findings = append(plan.Findings, actions.Finding{Guard: "skip", Level: actions.Warn, Subject: e.Name,
				Text: "skips the stage \"" + e.Skips + "\", which has not passed; to stop installing the host instead, set it aside"})
		}
		names = append(names, e.Name)
		switch r, _ := s.Store.Record(e.Name); { // an unreadable record is reported by the step
		case p.Kind == AsideID:
		case r.Run != e.After && r.Stage == install.Done:
			finished = append(finished, e.Name)
		case r.Run != e.After && (r.Aside || r.Run != p.ID):
			aside = append(aside, e.Name)
		case r.Run == p.ID && !r.Began.IsZero() && r.Stage <= install.Answers:
			if j.takeTurn(); r.Stage == install.Power {
				erased = append(erased, e.Name)
			} else {
				begun = append(begun, e.Name)
			}
		case r.Run == p.ID && !r.Began.IsZero():
			begun = append(begun, e.Name)
		case e.Boot:
			erased = append(erased, e.Name)
		case e.Skips == "":
			kept = append(kept, e.Name)
		}
		effect := actions.Effect{Verb: actions.Changes, Target: j.host.Target(), Detail: j}
		if len(erased) > 0 && erased[len(erased)-1] == e.Name {
			effect.Verb, effect.Manner = actions.Destroys, actions.ByReplacement
			step.Final, step.Requires = "Ringside keeps no copy of the disks", []actions.Precondition{j.notAnother()}
		}
		if p.Kind != AsideID {
			step.Effects = []actions.Effect{effect}
		}
		plan.Targets, plan.Steps = append(plan.Targets, step.Target), append(plan.Steps, step)
	}
	where := fleet.Fold(names)
	if len(where) > 30 {
		where = human.Count(len(names), "host")
	}
	plan.Title = map[string]string{RunID: "install " + p.Hosts[0].Profile + " on ", RetryID: "retry the install of ", SkipID: "skip a stage of the install of ", AsideID: "set aside the install of "}[p.Kind] + where
	plan.Pace, plan.Outcome = p.describePace(erased)
	plan.Findings = append(actions.Fold(plan.Findings), s.expectNewKeys(ctx, erased)...)
	plan.Findings = append(plan.Findings, warnOfRepurposing(env, p)...)
	for _, f := range []actions.Finding{
		{Guard: "erase", Key: "erased", Level: actions.Warn, Subject: fleet.Fold(erased), Text: "everything on the disks will be erased"},
		{Guard: "erase", Key: "kept", Level: actions.Note, Subject: fleet.Fold(kept), Text: "keeps its operating system, and repeats the stage that failed"},
		{Guard: "resume", Key: "begun", Level: actions.Note, Subject: fleet.Fold(begun), Text: "already started; tracked from the current stage, without booting again"},
		{Guard: "resume", Key: "finished", Level: actions.Note, Subject: fleet.Fold(finished), Text: "finished; skipped"},
		{Guard: "resume", Key: "aside", Level: actions.Note, Subject: fleet.Fold(aside), Text: "set aside or taken over by another run; left as it is, and counted as failed"},
	} {
		if f.Subject != "" {
			plan.Findings = append(plan.Findings, f)
		}
	}
	plan.Params, err = json.Marshal(p)
	return plan, err
}
