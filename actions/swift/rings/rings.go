// Package rings adds disks to a Swift cluster, drains them and removes them. Each verb only sets a goal.
// One loop then builds, checks, pushes and proves round after round, until the rings have reached it.
package rings

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/swift"
)

// The IDs of the actions. Their targets are devices, named NODE/DEVICE, or NODE for all of a node's.
const (
	Add    = "rings.add"
	Drain  = "rings.drain"
	Remove = "rings.remove"
)

// Is reports whether an action changes the rings.
func Is(id string) bool { return id == Add || id == Drain || id == Remove }

// World looks up what a change needs, once the fleet is loaded.
type World struct {
	Cluster  func(name string) (*swift.Cluster, bool)
	StateDir func() string
}

// params holds everything needed to rebuild the plan.
type params struct {
	goal
	ID         string        `json:"id"` // names the directory of its rounds
	Cluster    fleet.Target  `json:"cluster"`
	Title      string        `json:"title"`
	Hosts      []string      `json:"hosts"` // the nodes and proxies
	Rounds     int           `json:"rounds"`
	Stall      time.Duration `json:"stall"`
	Overridden []string      `json:"overridden"` // the IDs of the plan's blocks

	// AcceptedLoss counts, by ring, the partitions whose last copies may be on the dead disks that leave.
	AcceptedLoss map[string]int `json:"accepted_loss,omitempty"`
}

const whyForwardOnly = "older rings would hide what was written since"

// Actions returns add, drain and remove.
func Actions(w World) []actions.Action {
	const usualStep = "25"
	step := actions.Arg{Name: "step", Default: usualStep, Help: "percent of a disk's weight to change in each round", Check: checkNumber(1, 100),
		Suggest: func(*actions.Env, []fleet.Target) string { return usualStep }}
	stall := actions.Arg{Name: "stall", Default: "3h", Help: "pause after this long without progress", Check: func(text string) error {
		if d, err := human.ParseSpan(text); err != nil || d <= 0 {
			return errors.New("it must be a duration such as 3h")
		}
		return nil
	}}

	all := []actions.Action{
		{ID: Add, Verb: "add", Title: "Add to the rings", Help: "Add nodes or disks to the rings, and raise their weight round by round.", Args: []actions.Arg{
			{Name: "zone", Help: "region and zone of a new node, such as r1z3", Check: func(text string) error { _, _, err := parseZone(text); return err }},
			{Name: "weight", Help: "final weight of each disk (default: by its size, like the others)", Check: checkNumber(0.01, 1e9)},
			{Name: "ring", Help: "rings or policies to join, with commas (default: all)", Join: func(names []string) string { return strings.Join(names, ",") }},
			{Name: "replication-ip", Help: "address of a new node in the replication network", Check: func(text string) error { _, err := netip.ParseAddr(text); return err }},
			step, stall}},
		{ID: Drain, Verb: "drain", Title: "Drain and remove from the rings", Help: "Move all data off nodes or disks round by round, then remove them from the rings.", Args: []actions.Arg{step, stall}},
		{ID: Remove, Verb: "remove", Title: "Remove from the rings", Help: "Remove dead or empty nodes or disks from the rings, and wait for the new copies.", Args: []actions.Arg{stall}},
	}
	for i := range all {
		a := &all[i]
		a.Takes = fleet.KindDevice
		a.Many, a.Local = true, true
		a.ForwardOnly = whyForwardOnly
		a.Rebuild = w.rebuild
		a.Build = func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			return w.build(ctx, env, *a, targets, args)
		}
	}
	return all
}

func checkNumber(least, most float64) func(string) error {
	return func(text string) error {
		if n, err := strconv.ParseFloat(text, 64); err == nil && n >= least && n <= most {
			return nil
		}
		return fmt.Errorf("it must be a number from %s to %s", formatWeight(least), formatWeight(most))
	}
}

func usagef(format string, args ...any) error {
	return &actions.ArgumentError{Err: fmt.Errorf(format, args...)}
}

func (w World) rebuild(_ context.Context, env *actions.Env, raw json.RawMessage) (*actions.Plan, error) {
	var p params
	if err := json.Unmarshal(raw, &p); err != nil {
		return nil, err
	}
	c, ok := w.Cluster(p.Cluster.Name)
	if !ok {
		return nil, fmt.Errorf("the fleet has no cluster %s", p.Cluster.Name)
	}
	return w.plan(env, c, p)
}

// plan has one step, since only the builder knows how many rounds it takes.
func (w World) plan(env *actions.Env, c *swift.Cluster, p params) (*actions.Plan, error) {
	step := actions.Step{Key: "rounds", Target: p.Cluster, Name: "build, push and prove each round", Detached: true, Timeout: 365 * 24 * time.Hour,
		Final:   whyForwardOnly,
		Effects: p.effects(),
		Done:    func(context.Context) (bool, error) { return false, nil },
		Do: func(ctx context.Context, progress actions.Progress) error {
			return w.carryOut(ctx, &liveSite{env: env, cluster: c, params: p}, progress)
		}}

	raw, err := json.Marshal(p)
	return &actions.Plan{Kind: p.Action, Title: p.Title, Params: raw, Targets: []fleet.Target{p.Cluster}, Steps: []actions.Step{step}}, err
}

func (w World) carryOut(ctx context.Context, s *liveSite, progress actions.Progress) error {
	if w.StateDir() == "" {
		return actions.NothingDone(errors.New("there is no state directory to keep the rounds in"))
	}
	l := loop{site: s, journal: journal(filepath.Join(w.StateDir(), "rings", filepath.Base(s.ID))), progress: progress, stall: s.Stall, expected: s.Rounds}
	if err := l.run(ctx); err != nil || l.last == nil {
		return err
	}

	var verdict []string
	if s.dropped != nil {
		verdict = append(verdict, "Not added, because removed from the rings meanwhile: "+human.Few(s.dropped, 4))
	}
	for _, name := range slices.Sorted(maps.Keys(s.AcceptedLoss)) {
		verdict = append(verdict, fmt.Sprintf("Given up: what only the dead disks had of %s of %s", human.Count(s.AcceptedLoss[name], "partition"), name))
	}
	verdict = append(verdict, fmt.Sprintf("The builders, rings and proofs of %s are in %s", human.Count(l.last.Number, "round"), l.journal))
	progress.Note(actions.Notes{actions.NoteVerdict: verdict})
	return nil
}
