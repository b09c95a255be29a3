// Package hosts changes hosts over SSH: it runs commands, copies files and writes markers.
// Nothing is sent to a host unless its marker matches the configuration.
package hosts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// Hosts looks up a host by name. It finds only hosts with an SSH address.
type Hosts func(name string) (*ssh.Host, bool)

// IDs of the actions.
const (
	RunID   = "hosts.run"
	CopyID  = "hosts.copy"
	StampID = "hosts.stamp"
)

// callLimit is the timeout for one short script.
const callLimit = 30 * time.Second

// params holds everything needed to rebuild a plan.
type params struct {
	ID       string                  `json:"id"` // identifies the run and its jobs on the hosts
	Created  time.Time               `json:"created"`
	Hosts    []string                `json:"hosts"`
	Markers  map[string]fleet.Marker `json:"markers"` // as shown in the plan; omits hosts that did not respond
	Parallel int                     `json:"parallel,omitempty"`
	StopAt   int                     `json:"stop_at,omitempty"`
	Sudo     []string                `json:"sudo,omitempty"` // the hosts on which it acts as root

	Command   string        `json:"command,omitempty"` // with its secrets masked
	Timeout   time.Duration `json:"timeout,omitempty"`
	InputSize int           `json:"input_bytes,omitempty"`
	File      *file         `json:"file,omitempty"`

	typed   string   // the unmasked command; "" in a rebuilt plan
	secrets []string // the secrets masked in Command

	input     []byte        // nil in a rebuilt plan
	inputText func() string // as an output would show it
}

// kind holds the parts that differ between the actions.
type kind struct {
	actions.Action
	// patience is how long planning waits for more markers after a host has responded. Slower
	// hosts are checked when their step runs.
	patience time.Duration
	parse    func(actions.Args, *params) error
	// leaveOut returns the reason a host is excluded from the plan, given the error from
	// reading its marker.
	leaveOut func(*ssh.Host, error) string
	title    func(p *params, hosts string) string
	step     func(p *params, h *ssh.Host, earlier actions.StepRecord) actions.Step
}

// Actions returns the actions on hosts.
func Actions(hosts Hosts) (out []actions.Action) {
	for _, k := range []kind{run, copyFile, stamp} {
		a := k.Action
		a.Takes, a.Many = fleet.KindHost, true
		a.Why = func(_ *actions.Env, targets []fleet.Target) string {
			if _, err := hosts.find(names(targets)); err != nil {
				return err.Error()
			}
			return ""
		}
		a.Build = func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			return k.build(ctx, env, hosts, targets, args)
		}
		a.Rebuild = actions.Rebuilding(func(ctx context.Context, env *actions.Env, p params) (*actions.Plan, error) {
			if env.Now().Sub(p.Created) > ssh.JobsKept {
				return nil, fmt.Errorf("it is older than %s, so the hosts may no longer have a record of it", human.Span(ssh.JobsKept))
			}
			earlier, err := env.Ledger.Run(ctx, p.ID)
			if err != nil {
				return nil, err
			}
			return k.plan(env, hosts, &p, actions.ByTarget(earlier.Steps, k.ID))
		})
		out = append(out, a)
	}
	return out
}

func names(targets []fleet.Target) (out []string) {
	for _, t := range targets {
		if !slices.Contains(out, t.Name) {
			out = append(out, t.Name)
		}
	}
	return out
}

func (hosts Hosts) find(names []string) (out []*ssh.Host, err error) {
	for _, name := range names {
		h, ok := hosts(name)
		if !ok {
			return nil, fmt.Errorf("%s has no SSH address", name)
		}
		out = append(out, h)
	}
	return out, nil
}

func (k kind) readMarkers(ctx context.Context, hosts []*ssh.Host) ([]fleet.Marker, []error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	giveUp := time.AfterFunc(callLimit, cancel)
	defer giveUp.Stop()
	markers, errs := make([]fleet.Marker, len(hosts)), make([]error, len(hosts))
	safe.Each("ask a host", hosts, safe.AllAtOnce, func(i int, h *ssh.Host) {
		switch markers[i], errs[i] = h.Marker(ctx); {
		case errs[i] == nil:
			giveUp.Reset(k.patience)
		case errors.Is(errs[i], context.Canceled):
			errs[i] = errors.New("no answer yet")
		}
	})
	return markers, errs
}

func (k kind) build(ctx context.Context, env *actions.Env, hosts Hosts, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
	p := &params{ID: actions.NewID(env.Now()), Created: env.Now(), Markers: map[string]fleet.Marker{}}
	p.Parallel, _ = strconv.Atoi(args["parallel"])
	p.StopAt, _ = strconv.Atoi(args["max-failures"])
	p.input = inputOf(ctx)
	p.InputSize = len(p.input)
	p.inputText = sync.OnceValue(func() string { return cleanOutput(p.input) })
	if k.parse != nil {
		if err := k.parse(args, p); err != nil {
			return nil, &actions.ArgumentError{Err: fmt.Errorf("%s: %w", k.Verb, err)}
		}
	}
	list, err := hosts.find(names(targets))
	if err != nil {
		return nil, err
	}
	markers, errs := k.readMarkers(ctx, list)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	var findings []actions.Finding
	for i, h := range list {
		name := h.Spec().Name
		if k.leaveOut != nil {
			if why := k.leaveOut(h, errs[i]); why != "" {
				findings = append(findings, actions.Finding{Guard: "marker", Key: "left-out", Level: actions.Warn, Subject: name, Text: "left out: " + why})
				continue
			}
		}
		if k.ID != StampID && (args["sudo"] == "true" || h.Spec().SSH.Sudo) {
			p.Sudo = append(p.Sudo, name)
		}
		if p.Hosts = append(p.Hosts, name); errs[i] == nil {
			p.Markers[name] = markers[i]
		} else {
			findings = append(findings, actions.Finding{Guard: "marker", Key: "missing", Level: actions.Note, Subject: name,
				Text: "marker not read yet (" + why(errs[i]) + "); Ringside checks it before it changes anything there"})
		}
	}
	if findings = actions.Fold(findings); len(p.Hosts) == 0 {
		return nil, fmt.Errorf("%s: no hosts are left; %s %s", k.Verb, findings[0].Subject, findings[0].Text)
	}
	plan, err := k.plan(env, hosts, p, nil)
	if err == nil {
		plan.Findings = slices.Concat(plan.Findings, findings, p.findRunningCopies(ctx, env, list))
	}
	return plan, err
}

func (k kind) plan(env *actions.Env, hosts Hosts, p *params, earlier map[string]actions.StepRecord) (*actions.Plan, error) {
	list, err := hosts.find(p.Hosts)
	if err != nil {
		return nil, err
	}
	where := human.Count(len(list), "host")
	if len(list) == 1 {
		where = p.Hosts[0]
	}
	plan := &actions.Plan{ID: p.ID, Kind: k.ID, Title: k.title(p, where), Parallel: actions.DefaultParallel, StopAt: len(list), Waves: true}
	plan.WhyUncompared = "like ssh, the run ends when its command ends"
	if p.Parallel > 0 {
		plan.Parallel = p.Parallel
	}
	if p.StopAt > 0 {
		plan.StopAt = p.StopAt
	}

	command := readCommand(p.Command)
	var units map[string][]fleet.Unit
	if command.stops != nil {
		units = env.Fleet.UnitsByHost()
	}

	for _, h := range list {
		step := k.step(p, h, earlier[h.Spec().Name])
		step.Target = h.Spec().Target()
		step.Effects = command.effectsOn(step.Target, units[step.Target.Name])
		step.AddEffectsBothWays(actions.Effect{Verb: actions.Changes, Target: step.Target, Identity: actions.ViaSSH(h.Spec()),
			Detail: plannedHost{h, p.Markers[step.Target.Name]}})
		plan.Targets, plan.Steps = append(plan.Targets, step.Target), append(plan.Steps, step)
		if conflict := p.Markers[step.Target.Name].Conflict(h.Spec()); conflict != "" {
			plan.Findings = append(plan.Findings, actions.Finding{Guard: "marker", Key: "conflict", Level: actions.Block, Subject: step.Target.Name,
				Text: "this may not be the intended host: its " + conflict + "; skip it, or override with a reason"})
		}
	}
	if k.ID == StampID && earlier == nil {
		plan.Findings = append(plan.Findings, describeMarkers(env.Fleet, p, list)...)
	}
	plan.Findings = slices.Concat(actions.Fold(plan.Findings), p.secretFindings(), p.inputFindings())
	if p.Command != "" {
		plan.Findings = append(plan.Findings, actions.ShowCommand(visible(p.Command)))
	}
	plan.Params, err = json.Marshal(p)
	return plan, err
}

// checkMarker rejects a host whose marker does not match the configuration, unless the plan
// showed that same marker and the user overrode the block.
func (p *params) checkMarker(ctx context.Context, h *ssh.Host) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	m, err := h.Marker(ctx)
	if err != nil {
		return actions.NothingDone(plain(err))
	}
	if conflict := m.Conflict(h.Spec()); conflict != "" && m != p.Markers[h.Spec().Name] {
		return actions.NothingDone(fmt.Errorf("left alone: its %s", conflict))
	}
	return nil
}

var sudoArg = actions.Arg{Name: "sudo", Flag: true, Help: `as root, with sudo -n (always on hosts with "sudo: true")`}

func (p *params) sudoOn(h *ssh.Host) bool { return slices.Contains(p.Sudo, h.Spec().Name) }

// privileges is the part of a title that says where sudo is used.
func (p *params) privileges() string {
	switch len(p.Sudo) {
	case 0:
		return ""
	case len(p.Hosts):
		return " with sudo"
	}
	return fmt.Sprintf(" (%d with sudo)", len(p.Sudo))
}

// pacing lists the arguments that all actions share.
var pacing = []actions.Arg{
	{Name: "parallel", Help: "how many hosts at a time (default and limit: 64)", Check: positive},
	{Name: "max-failures", Help: "skip the remaining hosts once this many have failed (default: no limit)", Check: positive},
}

func positive(text string) error {
	if n, err := strconv.Atoi(text); err != nil || n < 1 {
		return errors.New("it must be a number, at least 1")
	}
	return nil
}
