package actions

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringside/backends/fleet"
)

// Effect is what a step, or its undo, does to one object.
type Effect struct {
	Verb   Verb         `json:"verb"`
	Target fleet.Target `json:"target"`
	Manner Manner       `json:"manner,omitempty"`

	// Identity says which very object was planned, where Target has no ID: see ViaBMC and ViaSSH.
	// For SendsUsers, it is the colour and release that they get.
	Identity string `json:"identity,omitempty"`

	// Awaited means that the step lasts until what it took down works again, so the targets of two
	// waves are never down together.
	Awaited bool `json:"awaited,omitempty"`

	// Unproven means that the effect is expected, but that the step's success does not show it.
	Unproven bool `json:"unproven,omitempty"`

	// DespiteHold means that a hold on Target does not forbid the effect, as when a held daemon is
	// stopped. Holds on the plan's targets still do.
	DespiteHold bool `json:"-"`

	// Detail is for the guards of the system that made the step; see DetailsOf.
	Detail any `json:"-"`
}

// Verb is the kind of an effect. Verbs are stored, so they never change.
type Verb string

// Verbs.
const (
	TakesDown   Verb = "takes down"
	Starts      Verb = "starts"
	Destroys    Verb = "destroys"
	SendsUsers  Verb = "sends users to"
	Changes     Verb = "changes"
	RunsCommand Verb = "runs a command" // with effects that Ringside cannot know
	Uses        Verb = "uses"           // needs it undisturbed; this silences nothing, and no hold forbids it
	Drains      Verb = "drains"         // takes a host out of its load balancers
	PutsBack    Verb = "puts back"      // into its load balancers
)

// Manner qualifies a verb. Manners are stored, so they never change.
type Manner string

// Manners of TakesDown. Without one, the target stays down.
const (
	ByRestart     Manner = "restart"
	ByPause       Manner = "pause"
	BySignal      Manner = "signal" // which it may survive
	ByRemoval     Manner = "removal"
	ByReplacement Manner = "replacement"      // also of Destroys: something else takes its place
	WhileIdle     Manner = "idle"             // the step proves that it has no users
	WithService   Manner = "with its service" // also of Starts: the plan itself says that the whole service goes down
)

// Manners of Destroys and Changes.
const (
	WithVolumes Manner = "with volumes" // a container's anonymous volumes go too
	Recoverably Manner = "recoverably"  // a rollback brings it back
	ByRename    Manner = "rename"
	ByOverwrite Manner = "overwrite" // other data takes the place of its own
	ByRebalance Manner = "rebalance" // a cluster moves its data; also of Uses, for its hosts
)

// ToMigrate is the manner of Uses for a job that may alter the data.
const ToMigrate Manner = "migration"

// AfterCommands is the manner of Uses for a container that a plan stops only once other runs' commands in it have ended.
const AfterCommands Manner = "after commands"

// ByCommand is the manner of Drains and PutsBack for a user's command, whose result no reading shows.
const ByCommand Manner = "command"

// On returns the plain effect of a verb on each target.
func (v Verb) On(targets ...fleet.Target) []Effect { return v.InManner("", targets...) }

// InManner is like On, with a manner.
func (v Verb) InManner(manner Manner, targets ...fleet.Target) []Effect {
	effects := make([]Effect, len(targets))
	for i, t := range targets {
		effects[i] = Effect{Verb: v, Target: t, Manner: manner}
	}
	return effects
}

// Is reports whether the effect has the given verb and kind of target.
func (e Effect) Is(verb Verb, kind string) bool { return e.Verb == verb && e.Target.Kind == kind }

// LosesData reports whether the effect deletes data for good.
func (e Effect) LosesData() bool { return e.Verb == Destroys && e.Manner != Recoverably }

// Interrupts reports whether the effect takes down something whose users the guards must look for.
func (e Effect) Interrupts() bool {
	return e.Verb == TakesDown && e.Manner != WhileIdle && e.Manner != WithService
}

// Restarts reports whether the effect takes down something that is meant to return.
func (e Effect) Restarts() bool {
	return e.Verb == TakesDown && (e.Manner == ByRestart || e.Manner == ByReplacement)
}

// BringsUp reports whether the target is meant to run after the effect.
func (e Effect) BringsUp() bool { return e.Verb == Starts || e.Restarts() }

// IsForbiddenBy reports whether a hold forbids the effect, provided that it applies to the target.
func (e Effect) IsForbiddenBy(h Hold) bool {
	endsBothColours := e.Manner == WithService && h.KeepsColour()
	return e.Verb != Uses && !e.DespiteHold && !endsBothColours
}

// Boots reports whether the effect makes a host boot.
func (e Effect) Boots() bool {
	return e.Target.Kind == fleet.KindHost && (e.Verb == Starts || e.Manner == ByRestart)
}

// TargetsOf returns the targets of the effects that match, each once.
func TargetsOf(effects []Effect, matches func(Effect) bool) (targets []fleet.Target) {
	seen := map[fleet.Target]bool{}
	for _, e := range effects {
		if matches(e) && !seen[e.Target] {
			seen[e.Target] = true
			targets = append(targets, e.Target)
		}
	}
	return targets
}

// BMCAddress returns what selects a host's BMC, whatever the protocol, or "" if it has none.
func BMCAddress(h fleet.Host) string {
	if h.BMC == nil {
		return ""
	}
	return strings.TrimSpace(h.BMC.Address + " " + h.BMC.System)
}

// ViaBMC returns the Identity of the host behind a BMCAddress.
func ViaBMC(address string) string {
	if address == "" {
		return ""
	}
	return "BMC=" + address
}

// ViaSSH returns the Identity of a host that is reached over SSH.
func ViaSSH(h fleet.Host) string {
	if h.SSH == nil {
		return ""
	}
	return fmt.Sprintf("SSH address=%s:%d", h.SSH.Address, cmp.Or(h.SSH.Port, 22))
}

// AddEffectsBothWays adds effects that Do and Undo both have.
func (s *Step) AddEffectsBothWays(effects ...Effect) {
	s.Effects = slices.Concat(s.Effects, effects)
	s.UndoEffects = slices.Concat(s.UndoEffects, effects)
}

func (s Step) effects(undo bool) []Effect {
	if undo {
		return s.UndoEffects
	}
	return s.Effects
}

// recordedEffects returns the effects that other runs, a resume and the verdict need.
func (s Step) recordedEffects(undo bool) (recorded []Effect) {
	for _, e := range s.effects(undo) {
		movesData := e.Manner == ByOverwrite || e.Manner == ByRebalance
		if e.Verb != Changes || e.Identity != "" || movesData {
			e.DespiteHold, e.Detail = false, nil
			recorded = append(recorded, e)
		}
	}
	return recorded
}
