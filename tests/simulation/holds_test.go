package simulation

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/fleet"
)

// This file says which holds a command has to heed, and from when it has to know of a loss.

// noteSteps follows the steps of a process as it announces them, whether or not its ledger works.
func (p *process) noteSteps(steps []actions.StepRecord) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()

	for _, s := range steps {
		p.steps[s.Index] = s
		if p.committed.IsZero() && s.Status == actions.Running && p.beginsGroup(s) {
			p.committed = s.Started
		}
	}
}

// beginsGroup reports whether a step is part of work that has to be finished or undone as a whole.
func (p *process) beginsGroup(s actions.StepRecord) bool {
	if p.run != nil && (p.run.kind == "container.recreate" || p.run.kind == "container.rollback") {
		return s.Key != "pull"
	}
	key, _, _ := strings.Cut(s.Key, "/")
	return slices.Contains([]string{services.StepRoles, services.StepShare, services.StepSwitch}, key)
}

// takesUsersBack reports whether nothing may delay a command once it is confirmed.
func (p *process) takesUsersBack() bool {
	return p.run == nil || p.run.kind == "service.rollback" || p.run.kind == "service.abort"
}

// lastChance returns when a process last had the chance to stop: before the steps that it is in, or
// before its all-or-nothing group. Outside its steps, it only takes and frees its locks.
func (p *process) lastChance() time.Time {
	if p.takesUsersBack() {
		return p.confirmed
	}
	if !p.committed.IsZero() {
		return p.committed
	}

	var starts []time.Time
	for _, s := range p.runningSteps() {
		starts = append(starts, s.Started)
	}
	if starts == nil {
		return p.confirmed
	}
	return slices.MinFunc(starts, time.Time.Compare)
}

func (p *process) runningSteps() (out []actions.StepRecord) {
	for _, s := range p.steps {
		if s.Status == actions.Running && s.Target != actions.Turns {
			out = append(out, s)
		}
	}
	return out
}

// waveBegan returns when a process was confirmed, or when it ended the wave before its current one.
func (p *process) waveBegan() time.Time {
	began, running := p.confirmed, p.runningSteps()
	for _, s := range p.steps {
		if running != nil && s.Stage != running[0].Stage && s.Ended.After(began) {
			began = s.Ended
		}
	}
	return began
}

// bound reports whether a hold on an object forbids what a process is about to do.
func (w *world) bound(p *process, object string) bool {
	since := w.holds[object]
	return !since.IsZero() && since.Before(p.lastChance()) && !w.overridesHold(p, object)
}

var (
	holdFinding = regexp.MustCompile(`block: .*on hold.*`)
	foldedNames = regexp.MustCompile(`[\w/-]+\[[\d,-]+\][\w/-]*`)
)

// overridesHold reports whether a command has an override, and showed the hold on this very object.
func (w *world) overridesHold(p *process, object string) bool {
	aliases := []string{object}
	for _, engine := range engines {
		if c := w.container(engine, object); c != nil {
			aliases = c.aliases
		}
	}

	shown := strings.Join(holdFinding.FindAllString(p.plan, -1), "\n")
	for _, folded := range foldedNames.FindAllString(shown, -1) {
		each, err := fleet.Expand(folded)
		must(err)
		shown += " " + strings.Join(each, " ")
	}
	return p.overrides() && slices.ContainsFunc(aliases, func(name string) bool { return names(shown, name) })
}
