// Package rings adds disks to a Swift cluster, drains them and removes them. Each verb only sets a goal.
// One loop then builds, checks, pushes and proves round after round, until the rings have reached it.
package rings

import (
	"cmp"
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
	"ringside/actions/running/runner"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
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

	Bounds      *bounds           `json:"bounds,omitempty"`
	Unrehearsed bool              `json:"unrehearsed,omitempty"` // the plan had no time to find the bounds
	Holders     []swift.Recipient `json:"holders,omitempty"`     // other hosts that have the rings
	Absent      []string          `json:"absent,omitempty"`      // the hosts that were down, and may miss the pushes

	Kind string `json:"kind,omitempty"` // the action that was asked for; a removal with a replacement has the goal of an addition

	// Delivers has the checksums of the present rings, by name, if the run only takes those to Hosts.
	Delivers map[string]string `json:"delivers,omitempty"`

	// AcceptedLoss counts, by ring, the partitions whose last copies may be on the dead disks that leave.
	AcceptedLoss map[string]int `json:"accepted_loss,omitempty"`
}

const whyForwardOnly = "with the older rings, Swift would not find data written since the change"

const (
	usualStep   = 25
	leastWeight = 0.01
)

// Actions returns add, drain and remove.
func Actions(w World) []actions.Action {
	withCommas := func(values []string) string { return strings.Join(values, ",") }
	overload := actions.Arg{Name: "overload", Help: "percent that a disk may get beyond its share, to keep replicas apart; raises the builders' overload", Check: checkNumber(0, maxOverload)}
	step := actions.Arg{Name: "step", Default: strconv.Itoa(usualStep), Help: "percent of a disk's weight to change in each round", Check: checkNumber(1, 100),
		Suggest: func(*actions.Env, []fleet.Target) string { return strconv.Itoa(usualStep) }}
	stall := actions.Arg{Name: "stall", Default: "3h", Help: "pause after this long without progress", Check: func(text string) error {
		if d, err := human.ParseSpan(text); err != nil || d <= 0 {
			return errors.New("it must be a duration such as 3h")
		}
		return nil
	}}

	joining := []actions.Arg{
		{Name: "zone", Help: "region and zone of a new node, such as r1z3, or NODE=r1z3 for each", Join: withCommas,
			Check: checkPerNode(func(text string) error { _, _, err := parseZone(text); return err })},
		{Name: "weight", Help: "final weight of each disk (default: by its size, like the others)", Check: checkNumber(leastWeight, 1e9)},
		{Name: "ring", Help: "rings or policies to join, separated by commas (default: the rings of similar disks)", Join: withCommas},
		{Name: "replication-ip", Help: "address of a new node in the replication network, or NODE=ADDRESS for each", Join: withCommas,
			Check: checkPerNode(func(text string) error { _, err := netip.ParseAddr(text); return err })},
	}
	replacement := actions.Arg{Name: "replacement", Help: "new nodes or disks that replace them immediately, separated by commas", Join: withCommas}

	all := []actions.Action{
		{ID: Add, Verb: "add", Title: "Add to the rings", Help: "Add nodes or disks to the rings, and raise their weight round by round. If a node in the rings lacks the current ring files, it gets them.",
			Args: slices.Concat(joining, []actions.Arg{step, overload, stall})},
		{ID: Drain, Verb: "drain", Title: "Drain and remove from the rings", Help: "Move all data off nodes or disks round by round, then remove them from the rings.", Args: []actions.Arg{
			step,
			{Name: "weight", Help: "stop at this weight, and keep the disks in the rings", Check: checkNumber(0, 1e9)},
			overload, stall}},
		{ID: Remove, Verb: "remove", Title: "Remove from the rings", Help: "Remove dead or empty nodes or disks from the rings, and wait for the new copies.",
			Args: slices.Concat([]actions.Arg{overload, stall, replacement}, joining),
			Menu: actions.Menu{Group: actions.GroupRemove}},
	}
	for i := range all {
		a := &all[i]
		a.Takes = fleet.KindDevice
		a.Many, a.Local = true, true
		a.ForwardOnly = whyForwardOnly
		a.ResumesAfter = []string{Remove}
		a.Rebuild = actions.Rebuilding(w.rebuild)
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
	return &actions.ArgumentError{Err: advice.Errorf(format, args...)}
}

func (w World) rebuild(_ context.Context, env *actions.Env, p params) (*actions.Plan, error) {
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
	if p.Delivers != nil {
		step.Name = "deliver the present rings"
		step.Effects = actions.Changes.On(p.Cluster)
		step.Do = (&liveSite{env: env, cluster: c, params: p}).deliverPresentRings
	}

	raw, err := json.Marshal(p)
	return &actions.Plan{Kind: cmp.Or(p.Kind, p.Action), Title: p.Title, Params: raw, Targets: []fleet.Target{p.Cluster}, Steps: []actions.Step{step}}, err
}

func (w World) carryOut(ctx context.Context, s *liveSite, progress actions.Progress) error {
	if w.StateDir() == "" {
		return actions.NothingDone(errors.New("there is no state directory to keep the rounds in"))
	}
	s.journal = journal(filepath.Join(w.StateDir(), "rings", filepath.Base(s.ID)))
	ctx = actions.WatchPlanning(ctx, func(text string) { progress.Log("%s", text) })
	l := loop{site: s, journal: s.journal, progress: progress, stall: s.Stall, expected: s.Rounds}
	if err := l.run(ctx); err != nil {
		return err
	}

	if l.last == nil {
		progress.Note(actions.Notes{actions.NoteVerdict: {"No ring was changed: the disks already have their weights, and the builder moves no more replicas"}})
		return nil
	}
	if len(slices.Concat(slices.Collect(maps.Values(s.Disks))...)) == 0 {
		return fmt.Errorf("no disk was added: the rings no longer have %s; if something else delivers rings, stop it, and add them again", human.Few(s.dropped, 4))
	}
	if err := s.checkTaken(s.latest, l.last); err != nil {
		return runner.Pause{Why: err}
	}
	if s.Holders != nil || s.Absent != nil { // recon does not show their rings
		if err := s.pushAgain(ctx, l.files); err != nil {
			return runner.Pause{Why: err}
		}
	}

	progress.Note(actions.Notes{actions.NoteVerdict: s.writeVerdict(&l)})
	return nil
}

func (s *liveSite) writeVerdict(l *loop) (verdict []string) {
	if s.givenUp().Disks != nil {
		verdict = append(verdict, "Removed "+s.describeGivenUp(s.latest))
	}
	if s.Action == Drain && s.endsInRemoval() {
		verdict = append(verdict, "No longer in the rings: "+s.nameDisks(s.latest))
	}
	verdict = append(verdict, s.describeRefused(s.latest)...)
	if s.dropped != nil {
		verdict = append(verdict, "Not added, because removed from the rings meanwhile: "+human.Few(s.dropped, 4))
	}
	for _, name := range slices.Sorted(maps.Keys(s.AcceptedLoss)) {
		verdict = append(verdict, fmt.Sprintf("Accepted as lost: data that was only on the dead disks, in %s of %s", human.Count(s.AcceptedLoss[name], "partition"), name))
	}
	for _, text := range s.damage {
		verdict = append(verdict, "Damaged, and not moved: "+text)
	}
	if s.missed != nil {
		verdict = append(verdict, "The new rings did not reach "+fleet.Fold(s.missed)+": copy them there before Swift runs there again")
	}
	if l.restored != nil {
		verdict = append(verdict, "An older ring came back on "+human.Few(l.restored, 4)+", and was replaced: find out what delivered it")
	}

	home := s.cluster.Spec().Rings
	return append(verdict,
		fmt.Sprintf("Commit the builders and rings of %s in %s, before anything else delivers rings again",
			strings.Join(slices.Sorted(maps.Keys(s.Disks)), ", "), strings.TrimPrefix(home.SSH+":"+home.Path, ":")),
		fmt.Sprintf("The builders, rings and check results of %s are in %s", human.Count(l.last.Number, "round"), l.journal))
}
