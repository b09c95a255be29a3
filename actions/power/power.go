// Package power implements the host actions (switching, rebooting, recovery, boot devices and
// virtual media) and BMC maintenance.
//
// Each action is an entry in the table in acts.go. A plan is built in two phases: look reads
// the current state of every target into Params, and plan derives the steps from Params
// alone. That lets a killed run be rebuilt from its record. Large sets of hosts are handled
// in waves, one stage per wave.
package power

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/running/drains"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// Controller is the BMC interface that plans use. It is implemented by *bmc.Controller.
type Controller interface {
	Host() fleet.Host
	Status(ctx context.Context) (*bmcstate.Facts, error)
	Switch(ctx context.Context, v bmcstate.Verb) error
	Start(ctx context.Context) (bmc.Start, error)
	StartingSince(ctx context.Context) time.Time
	Ways(ctx context.Context, v bmcstate.Verb) ([]bmc.Way, error)
	Boot(ctx context.Context) (bmc.Boot, error)
	BootMode(ctx context.Context) (bmc.BootMode, error)
	SetBoot(ctx context.Context, b bmc.Boot) (bmc.Boot, error)
	Identify(ctx context.Context, on bool) error
	Ping(ctx context.Context) error
	RestartBMC(ctx context.Context) error
	Events(ctx context.Context, most int) ([]bmc.Event, error)
	EventLogState(ctx context.Context) (bmc.LogState, error)
	ClearEvents(ctx context.Context, save func([]bmc.Event) error) error
	Policy(ctx context.Context) (bmc.Policy, error)
	SetPolicy(ctx context.Context, p bmc.Policy) error
	Sensors(ctx context.Context) ([]bmc.Sensor, error)
	Console(ctx context.Context, s bmc.Serial) error
	Screenshot(ctx context.Context) (bmc.Picture, error)
	SendNMI(ctx context.Context) error
	Media(ctx context.Context) (string, error)
	SetMedia(ctx context.Context, image string) error
	ImageBoot(ctx context.Context) (bmc.Boot, error)
	SetImageBoot(ctx context.Context, b bmc.Boot) (bmc.Boot, error)
	Certificate(ctx context.Context) (bmc.Certificate, error)
	RetryLogin()
	BeginPlan(needs bmc.PlanNeeds)
	AskIfUpdating(ctx context.Context)
	Notes() bmc.Notes
	Pinned() (string, error)
	Pin(fingerprint string) error
}

// Shell is a host's operating system. It is implemented by *survey.Host.
type Shell interface {
	Facts(ctx context.Context, d survey.Detail) (*survey.Facts, error)
	Reboot(ctx context.Context, bootID string, sudo bool) (refused bool, err error)
	Endpoint(ctx context.Context) string
	Dial(ctx context.Context, network, address string) (net.Conn, error)
}

// Controllers looks up the ways to reach a host.
type Controllers interface {
	Controller(host string) (Controller, bool)
	Shell(host string) (Shell, bool)
	StateDir() string
}

// Actions returns the power actions in menu order.
func Actions(c Controllers) []actions.Action {
	var out []actions.Action
	for _, a := range acts {
		out = append(out, a.action(c))
	}
	return out
}

// act defines one power action.
type act struct {
	verb, title, help string
	menu              actions.Menu              // its group defaults to the hardware's
	noun              string                    // the first part of its ID; "" means power
	harmless          bool                      // one key confirms it
	single            bool                      // takes one host, and so no waves
	overSSH           bool                      // needs a BMC only for a host that SSH does not reach
	lane              func(*job) []actions.Step // a host's steps, if there are several

	does      string                            // text before the hosts in titles: "turn on"
	args      []actions.Arg                     // in addition to the wave arguments
	parse     func(actions.Args, *params) error // nil if args is empty
	text      func(params) string               // text after the hosts in titles; may be nil
	effect    actions.Verb                      // set if it would harm the wrong machine
	takesOver []string
	surge     bool // starts hosts, which draws inrush current
	noLogin   bool // works before the BMC is trusted
	blind     bool // ignores the power state
	onlyBMC   bool // works even if the BMC cannot report on its host
	resetsBMC bool
	setsBoot  bool

	there  func(bmcstate.Power) string                  // why there is nothing to do, or ""; may be nil
	same   func(seen, params) string                    // like there, but depends on the arguments; may be nil
	cannot func(bmcstate.Power) string                  // why the target is skipped; may be nil
	notes  func(seen, params) []actions.Finding         // extra findings; may be nil
	read   func(context.Context, *job) error            // reads more of the target's state into seen; may be nil
	done   func(context.Context, *job) (bool, error)    // checks whether the action took effect
	do     func(context.Context, *job) error            // one request
	undo   func(context.Context, *job) error            // if nil, final says why
	undone func(context.Context, *job) (bool, error)    // if nil, done is negated
	keep   func(params) bool                            // whether these arguments rule out an undo; may be nil
	final  string                                       // why it cannot be undone
	needs  func(*job) actions.Precondition              // set if the action destroys something
	once   bool                                         // restarts hosts, so it is never repeated
	limit  func(params) time.Duration                   // step timeout; nil for the default
	next   func(actions.RunRecord) (actions.Next, bool) // may be nil
}

// params holds a plan's parameters as stored in the ledger.
type params struct {
	Targets   []seen        `json:"targets"`
	Wave      int           `json:"wave,omitempty"`     // hosts per wave; 0 for no waves
	Sizes     []int         `json:"sizes,omitempty"`    // of each wave, if peers have set them
	Pause     time.Duration `json:"pause,omitempty"`    // nanoseconds, between waves
	StopAfter int           `json:"stop_after"`         // failures
	Tolerant  bool          `json:"tolerant,omitempty"` // the user has chosen StopAfter
	Timeout   time.Duration `json:"timeout,omitempty"`  // nanoseconds to wait for the new state
	Wait      time.Duration `json:"wait,omitempty"`     // for what the hosts carry; 0 if that is not awaited
	Dump      time.Duration `json:"dump,omitempty"`     // for a crash dump after an NMI; 0 if none is sent
	Sudo      bool          `json:"sudo,omitempty"`
	Image     string        `json:"image,omitempty"` // to mount
	Eject     bool          `json:"eject,omitempty"`
	Virtual   bool          `json:"virtual,omitempty"` // Boot is the vendor's setting for the virtual drive
	Boot      bmc.Boot      `json:"boot,omitzero"`     // requested boot override
	Dark      bool          `json:"dark,omitempty"`    // turn the identify light off
	Policy    bmc.Policy    `json:"policy,omitempty"`  // requested restore policy

	Drains drains.Servers `json:"drains,omitempty"`
}

// seen is a target and its state at planning time.
type seen struct {
	fleet.Target
	At      string         `json:"at,omitempty"` // where its BMC was; see actions.BMCAddress
	Power   bmcstate.Power `json:"power,omitempty"`
	Boot    bmc.Boot       `json:"boot,omitzero"`
	Mode    bmc.BootMode   `json:"mode,omitzero"` // read only if a new boot device names none
	Policy  bmc.Policy     `json:"policy,omitempty"`
	Empty   bool           `json:"empty,omitempty"`    // the event log is empty
	Newest  string         `json:"newest,omitempty"`   // the fingerprint of the log's newest entry
	LogOver string         `json:"log_over,omitempty"` // the protocol of Newest
	Start   bmc.Start      `json:"start,omitzero"`
	Asked   bmcstate.Verb  `json:"asked,omitempty"` // the requested kind of restart
	Ways    []bmc.Way      `json:"ways,omitempty"`  // restart methods, tried in order

	BootID  string   `json:"boot_id,omitempty"` // set if it is rebooted over SSH
	Silent  bool     `json:"silent,omitempty"`  // nothing on it answered
	Image   string   `json:"image,omitempty"`   // what was mounted
	Virtual bool     `json:"virtual,omitempty"` // cdrom means that image
	Carried *carried `json:"carried,omitempty"` // nil if its return is not awaited

	Updating bool `json:"updating,omitempty"` // its BMC was updating firmware, so only an override runs the plan

	Certificate bmc.Certificate `json:"certificate,omitzero"`
	Pinned      string          `json:"pinned,omitempty"` // the fingerprint that was pinned before

	findings   []actions.Finding // of the reading
	bootChosen bool              // a recent run has set Boot
}

// most is the number of hosts handled concurrently. Steps mostly wait, and each BMC gets one
// request every few seconds.
const most = 64

// pace is the maximum interval for polling a BMC during a step. BMCs are slow, and some
// crash under too many requests. Tests shorten it.
var pace = 3 * time.Second

func (a act) id() string { return cmp.Or(a.noun, "power") + "." + a.verb }

func (a act) action(c Controllers) actions.Action {
	args := a.args
	if !a.single {
		args = slices.Concat(args, a.waveArgs())
	}
	if !a.noLogin {
		args = append(slices.Clip(args), retryLoginArg)
	}

	a.menu.Group = cmp.Or(a.menu.Group, actions.GroupHardware)
	return actions.Action{
		ID: a.id(), Verb: a.verb, Title: a.title, Help: a.help,
		Menu:  a.menu,
		Takes: fleet.KindHost, Many: !a.single, Args: args,
		Why: a.why, Next: a.next, TakesOver: a.takesOver,
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			var p params
			if err := a.parseAll(args, &p); err != nil {
				return nil, &actions.ArgumentError{Err: fmt.Errorf("%s: %w", a.verb, err)}
			}
			if !actions.WantsOnlyBlocks(ctx) { // which is the same plan still
				for _, t := range targets {
					a.beginPlan(c, t.Name, bmc.PlanNeeds{RetriesLogin: args[retryLoginName] == "true"})
				}
			}
			groups := a.findPeers(ctx, env, targets)
			p.awaitPeers(groups, names(targets), args)
			undrained := a.findDrains(ctx, env, targets, args, &p)
			findings, err := a.look(ctx, env, c, targets, &p)
			if err != nil {
				return nil, err
			}
			findings = append(findings, p.narrowDrains(undrained)...)
			if p.Wait > 0 && p.Wave > 0 {
				if err := actions.PutBrokenFirst(ctx, env.Ledger, p.Targets, func(s seen) string { return s.Name }); err != nil {
					return nil, err
				}
			}

			if _, isChosen := args["wave"]; !isChosen && len(groups) > 0 {
				p.partPeers(groups)
			}
			plan, err := a.plan(env, c, p, nil)
			if err != nil {
				return nil, err
			}
			plan.Findings = findings
			return plan, nil
		},
		Rebuild: actions.Rebuilding(func(ctx context.Context, env *actions.Env, p params) (*actions.Plan, error) {
			for _, s := range p.Targets {
				a.beginPlan(c, s.Name, bmc.PlanNeeds{MayOwePower: a.effect == actions.TakesDown || p.Virtual})
			}
			return a.plan(env, c, p, findOff(ctx, c, p))
		}),
	}
}

// plan builds the plan from its parameters. off has the hosts that a restart may have left off.
func (a act) plan(env *actions.Env, c Controllers, p params, off map[string]bool) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	sizes := p.listWaveSizes()
	var stages []int
	for stage, size := range sizes {
		stages = append(stages, slices.Repeat([]int{stage}, max(0, min(size, len(p.Targets))))...)
	}
	if len(stages) != len(p.Targets) || stages == nil {
		return nil, errors.New("the run's waves do not match its list of hosts")
	}

	plan := &actions.Plan{Kind: a.id(), Params: raw, Waves: true, Pause: p.Pause, Parallel: min(slices.Max(sizes), most), StopAt: p.StopAfter}
	for i, s := range p.Targets {
		j := newJob(env, c, s, p)
		if j.Controller == nil && (s.BootID == "" || s.Ways != nil) {
			return nil, fmt.Errorf("host %s is not in the fleet any more, or has no BMC configured", s.Name)
		}
		if j.shell == nil && s.BootID != "" {
			return nil, fmt.Errorf("host %s is not in the fleet any more, or has no SSH address", s.Name)
		}

		j.plan, j.foundOff = plan, off[s.Name]
		for _, step := range a.steps(j) {
			step.Stage = stages[i]
			step.Expects = actions.Expectation{Unjudged: s.Carried == nil, WasDown: s.Carried != nil && !s.Carried.Answered}
			plan.Steps = append(plan.Steps, step)
		}
		plan.Targets = append(plan.Targets, s.Target)
	}

	if p.Wait > 0 {
		plan.Compare = &actions.Comparing{Settle: settle, Patience: p.Wait, Tolerant: p.Tolerant}
	} else {
		plan.WhyUncompared = "the run does not wait for the boot"
	}

	a.addDrains(env, p, plan)

	plan.Harmless = a.harmless
	plan.Title = a.does + " " + subject(plan.Targets)
	if a.text != nil {
		plan.Title += a.text(p)
	}
	if n := len(sizes); n > 1 {
		plan.Title += fmt.Sprintf(" in %d waves", n)
	}
	return plan, nil
}

func (a act) steps(j *job) []actions.Step {
	if a.lane != nil {
		return a.lane(j)
	}
	return j.thenWait(a.step(j))
}

func (a act) step(j *job) actions.Step {
	step := actions.Step{
		Target: j.seen.Target, Name: a.does + " " + j.seen.Name, Final: a.final, Once: a.once, Pace: pace,
		Done: func(ctx context.Context) (bool, error) { return a.done(ctx, j) },
		Do:   func(ctx context.Context, pr actions.Progress) error { return j.begin(ctx, pr, a.do) },
	}
	step.Effects, step.UndoEffects = a.effects(j.seen)
	if a.text != nil {
		step.Name += a.text(j.params)
	}
	if by := j.seen.by(); by != "" && a.once {
		step.Name += " by " + by
	}
	if a.undo != nil && (a.keep == nil || !a.keep(j.params)) {
		step.Undo = func(ctx context.Context, pr actions.Progress) error { return j.begin(ctx, pr, a.undo) }
	}
	if j.seen.Asked != "" && a.once {
		step.Begun = func(ctx context.Context) (bool, error) {
			now, err := j.Start(ctx)
			return err == nil && now.Since(j.seen.Start), err
		}
	}
	if a.needs != nil {
		step.Requires = []actions.Precondition{a.needs(j)}
	}
	if a.undone != nil {
		step.Undone = func(ctx context.Context) (bool, error) { return a.undone(ctx, j) }
	}
	if a.limit != nil {
		step.Timeout = a.limit(j.params)
	}
	switch {
	case a.once && j.foundOff:
		j.finishRestart(&step)
	case step.Begun != nil && j.seen.mayRestartInHalves():
		j.finishRestartIfOffLater(&step)
	}
	return step
}

// subject describes the hosts: "sw001", "40 hosts (sw[001-040])".
func subject(targets []fleet.Target) string {
	if len(targets) == 1 {
		return targets[0].Name
	}
	const room = 40
	text := fmt.Sprintf("%d hosts", len(targets))
	if names := fleet.Fold(names(targets)); len(names) <= room {
		text += " (" + names + ")"
	}
	return text
}

func names(targets []fleet.Target) []string {
	out := make([]string, len(targets))
	for i, t := range targets {
		out[i] = t.Name
	}
	return out
}
