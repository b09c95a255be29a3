// Package maintenance reboots hosts in waves that no user notices.
//
// The plan has a lane of steps for each host, and one step that picks the waves: it plans again from
// the current state, gives the next wave its turn, and waits for it. So the steps never change,
// whatever the waves turn out to be. A host is on hold from its first step to its last.
package maintenance

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/clients"
	"ringside/actions/planning/peers"
	"ringside/actions/planning/peers/waves"
	"ringside/actions/running/drains"
	"ringside/backends/base/human"
	"ringside/backends/base/redact"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// ID is the action's ID.
const ID = "hosts.maintain"

// params holds everything needed to rebuild the plan.
type params struct {
	ID    string       `json:"id"`
	Hosts []member     `json:"hosts"`
	Waves [][]string   `json:"waves"` // as first planned; a host that had to wait is in none
	Peers peers.Groups `json:"peers,omitempty"`

	Drains drains.Servers `json:"drains,omitempty"` // besides the servers of services

	Rule        waves.Rule `json:"rule"`
	PerWave     int        `json:"per_wave,omitempty"`
	PerRack     int        `json:"per_rack,omitempty"`
	SingleFirst bool       `json:"single_first,omitempty"`
	Hours       hours      `json:"hours,omitzero"`

	AcceptDead bool     `json:"accept_dead,omitempty"`
	DeadDisks  []string `json:"dead_disks,omitempty"` // those that the plan showed, by label
	Unproven   []string `json:"unproven,omitempty"`   // MD5s of the erasure-coded rings that the plan warned of

	Depool string `json:"depool,omitempty"`
	Check  string `json:"check,omitempty"`
	Repool string `json:"repool,omitempty"`

	Change  string `json:"change,omitempty"`
	Command string `json:"command,omitempty"`
	ByHand  bool   `json:"by_hand,omitempty"`
	Sudo    bool   `json:"sudo,omitempty"`

	Kernel      string        `json:"kernel,omitempty"`
	Timeout     time.Duration `json:"timeout"`
	NoPass      bool          `json:"no_pass,omitempty"`
	Suppression time.Duration `json:"suppression"`
	DisablePath string        `json:"disable_path,omitempty"`
	Drain       time.Duration `json:"drain"`
}

// member is a host of the run. Its flags decide which steps it has.
type member struct {
	fleet.Target
	Rack     string `json:"rack,omitempty"`
	Balanced bool   `json:"balanced,omitempty"` // a load balancer may send users there
	Storage  bool   `json:"storage,omitempty"`  // it is in a Swift ring
	Unknown  bool   `json:"unknown,omitempty"`  // no ring or service says how many like it can be spared
	// UnlistedProxy means that it runs a Swift proxy whose address no cluster lists.
	UnlistedProxy bool `json:"unlisted_proxy,omitempty"`
}

var arguments = []actions.Arg{
	{Name: "rule", Default: string(waves.OneReplica), Help: "how much of a Swift partition may be down: one-replica, write-quorum or readable", Check: checkRule,
		OneOf: []string{string(waves.OneReplica), string(waves.WriteQuorum), string(waves.Readable)}},
	{Name: "accept-dead-disks", Flag: true, Help: "continue despite the Swift disks that are dead now; their partitions stay readable, but writes may fail"},
	{Name: "wave", Help: "maximum number of hosts per wave (default: as many as Swift and services can spare, plus one host that belongs to neither)", Check: positive},
	{Name: "per-rack", Help: "maximum number of hosts of one rack per wave (default: no limit)", Check: positive},
	{Name: "single-first", Flag: true, Default: "true", Help: "start with a single host"},
	{Name: "hours", Help: "start waves only in these hours, in local time, such as 22:00-06:00", Check: func(text string) error { _, err := parseHours(text); return err }},
	{Name: "change", Help: "a change to apply before the reboot"},
	{Name: "command", Join: actions.JoinCommands, Help: "a command to run with sh before the reboot"},
	{Name: "by-hand", Flag: true, Help: "do not reboot: keep each wave on hold for your work, until you remove the hold"},
	{Name: "sudo", Flag: true, Help: `as root, with sudo -n (always on hosts with "sudo: true")`},
	{Name: "kernel", Help: "the kernel that must run afterwards, as in uname -r, or \"any\" (default: the newest installed)"},
	{Name: "timeout", Default: "15m", Help: "how long a host may take to boot, and then to pass its checks", Check: duration(time.Second)},
	{Name: "skip-replication", Flag: true, Help: "do not wait for a Swift replication pass; users may read stale objects"},
	{Name: "error-suppression", Default: "60s", Help: "the error_suppression_interval of the Swift proxies", Check: duration(0)},
	{Name: "disable-path", Help: "the disable_path of the Swift proxies' healthcheck", Check: absolute},
	{Name: "disable-wait", Default: "30s", Help: "how long to wait for the load balancer to drain a Swift proxy", Check: duration(0)},
	{Name: "depool", Join: actions.JoinCommands, Help: "a command, run on each host, that takes it out of service; needs --repool"},
	{Name: "check", Join: actions.JoinCommands, Help: "a command that must succeed on each host before it is put back"},
	{Name: "repool", Join: actions.JoinCommands, Help: "a command, run on each host, that puts it back into service"},
}

// Action returns the action. It looks its clients up when it needs them.
func Action(c *clients.Set) actions.Action {
	return actions.Action{ID: ID, Verb: "maintain", Title: "Reboot in waves", Help: "Reboot hosts in waves that keep Swift and services up.",
		Menu:  actions.Menu{Group: actions.GroupRun},
		Takes: fleet.KindHost, Many: true, Args: arguments, Next: next,
		Why: func(env *actions.Env, targets []fleet.Target) string {
			if slices.ContainsFunc(targets, func(t fleet.Target) bool { h, _ := env.Fleet.Host(t.Name); return h.SSH != nil }) || len(targets) == 0 {
				return ""
			}
			return targets[0].Name + " has no SSH address"
		},
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			p, err := parse(args)
			if err != nil {
				return nil, &actions.ArgumentError{Err: fmt.Errorf("maintain: %w", err)}
			}
			p.ID = actions.NewID(env.Now())
			return newRound(c, env, p).build(ctx, targets)
		},
		Rebuild: actions.Rebuilding(func(_ context.Context, env *actions.Env, p params) (*actions.Plan, error) {
			return newRound(c, env, p).steps()
		})}
}

// Guards returns the checks for maintenance plans.
func Guards() []actions.Guard {
	return []actions.Guard{{Name: "maintenance", Asked: actions.BeforeLocks, Check: func(_ context.Context, _ *actions.Env, p *actions.Plan) actions.Answer {
		if actions.DetailsOf[*round](p) == nil || !slices.ContainsFunc(p.Recorded, func(s actions.StepRecord) bool { return s.Undoing }) {
			return actions.DoesNotApply
		}
		// The rollback has cleared the notes that say which hosts have rebooted.
		return actions.Found(actions.Finding{Guard: "maintenance", Key: "rolled-back", Level: actions.Block, Firm: true,
			Text: "this run was rolled back, so resuming it could reboot hosts twice; start a new run"})
	}}}
}

// parse reads arguments that have passed their checks.
func parse(args actions.Args) (params, error) {
	p := params{Rule: waves.Rule(args["rule"]), SingleFirst: args["single-first"] == "true", Change: args["change"], Command: strings.TrimSpace(args["command"]),
		ByHand: args["by-hand"] == "true", Sudo: args["sudo"] == "true", Kernel: args["kernel"], NoPass: args["skip-replication"] == "true", DisablePath: args["disable-path"]}
	p.PerWave, _ = strconv.Atoi(args["wave"])
	p.PerRack, _ = strconv.Atoi(args["per-rack"])
	p.Hours, _ = parseHours(args["hours"])
	for name, d := range map[string]*time.Duration{"timeout": &p.Timeout, "error-suppression": &p.Suppression, "disable-wait": &p.Drain} {
		var err error
		if *d, err = human.ParseSpan(args[name]); err != nil {
			return p, fmt.Errorf("%s needs a duration", name)
		}
	}

	p.AcceptDead = args["accept-dead-disks"] == "true"
	p.Depool, p.Check, p.Repool = strings.TrimSpace(args["depool"]), strings.TrimSpace(args["check"]), strings.TrimSpace(args["repool"])
	if p.Depool != "" && p.Repool == "" {
		return p, advice.Errorf("--depool needs %s, or every host would stay out of service", advice.Flag("repool"))
	}

	for _, command := range []string{p.Command, p.Depool, p.Check, p.Repool} {
		if _, secrets := redact.Shell(command); len(secrets) > 0 {
			return p, errors.New("the command contains a password, and would be recorded; have it read the password from a file on the hosts")
		}
	}
	return p, checkRule(args["rule"])
}

func checkRule(text string) error {
	if !slices.Contains(waves.Rules, waves.Rule(text)) {
		return errors.New("the rule must be one-replica, write-quorum or readable")
	}
	return nil
}

func positive(text string) error {
	if n, err := strconv.Atoi(text); err != nil || n < 1 {
		return errors.New("it must be a number, at least 1")
	}
	return nil
}

func duration(least time.Duration) func(string) error {
	return func(text string) error {
		if d, err := human.ParseSpan(text); err != nil || d < least {
			return errors.New("it must be a duration such as 90s or 2h")
		}
		return nil
	}
}

func absolute(text string) error {
	if !path.IsAbs(text) {
		return errors.New("it must be an absolute path")
	}
	return nil
}

// next offers to start the hosts that did not come back from their reboot.
func next(run actions.RunRecord) (actions.Next, bool) {
	progress, _ := ProgressOf(run)
	for _, x := range []struct{ power, action, offer string }{{"off", "power.on", "turn on"}, {"on", "power.cycle", "power-cycle"}} {
		n := actions.Next{Action: x.action, Why: "not back from the reboot: " + x.offer + ", and then resume the run?"}
		for _, h := range progress.Hosts {
			if h.State == Failed && h.Power == x.power {
				n.Targets = append(n.Targets, h.Target)
			}
		}
		if n.Targets != nil {
			return n, true
		}
	}
	return actions.Next{}, false
}
