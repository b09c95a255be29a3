package maintenance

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
	"ringside/actions/planning/guards"
	"ringside/actions/planning/unreverted"
	"ringside/actions/reading/identity"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Keys of the steps, in their order.
const (
	keyWaves     = "waves"
	keyHold      = "hold"
	keyDrain     = actions.StepDrain
	keyDepool    = actions.StepDepool
	keyChange    = "change"
	keyCommand   = "command"
	keyHandOver  = "hand-over"
	keyByHand    = "by-hand"
	keyReboot    = "reboot"
	keyProve     = "prove"
	keyReplicate = "replicate"
	keyReturn    = "return"
)

// Keys of notes.
const (
	noteWave    = "wave"                    // of keyHold: its number
	noteBefore  = "before"                  // of keyHold: see before
	noteAhead   = unreverted.NoteWavesAhead // of keyWaves: the hosts of each wave to come
	noteAside   = "aside"                   // of keyWaves
	noteBoot    = "boot"                    // of keyChange and keyCommand: the boot ID afterwards
	noteFailed  = "failed"                  // of keyCommand: the attempt that failed
	notePower   = "power"                   // of keyReboot, if the host did not come back
	noteConsole = "console"                 // likewise
)

// forever is the timeout of the steps. Those that can be late have limits of their own.
const forever = 365 * 24 * time.Hour

// settling is how long the daemons must stay up after a boot.
const settling = 10 * time.Second

// steps returns the plan for the parameters.
func (r *round) steps() (*actions.Plan, error) {
	p := &actions.Plan{ID: r.ID, Kind: ID, Title: r.title(), Waves: true, Waiting: true, HoldPurpose: actions.InWave(r.ID)}
	p.Compare = &actions.Comparing{Settle: settling, Patience: r.Timeout}

	// A detached step that has succeeded is not repeated on resume, and keeps its notes.
	add := func(s actions.Step) {
		s.Timeout, s.Detached, s.Done = forever, true, func(context.Context) (bool, error) { return false, nil }
		undo, undone := s.Undo, s.Undo == nil
		s.Undone = func(context.Context) (bool, error) { return undone, nil }
		if s.Final == "" {
			s.Undo = func(ctx context.Context, pr actions.Progress) error {
				limit := readLimit
				if s.Key == keyDepool || s.Key == keyDrain {
					limit += r.Timeout
				}
				ctx, cancel := context.WithTimeout(ctx, limit)
				defer cancel()
				err := undo(ctx, pr)
				undone = err == nil
				return err
			}
		}
		p.Steps = append(p.Steps, s)
	}
	add(actions.Step{Key: keyWaves, Target: actions.Turns, Name: "pick the waves", Do: r.conduct,
		Effects: []actions.Effect{{Verb: actions.Changes, Target: actions.Turns, Detail: r}}})
	stages := map[string]int{}
	for i, wave := range r.Waves {
		for _, h := range wave {
			stages[h] = i - len(r.Waves)
		}
	}
	hosts := slices.Clone(r.Hosts)
	slices.SortStableFunc(hosts, func(a, b member) int { return stages[a.Name] - stages[b.Name] })
	for _, m := range hosts {
		for _, s := range (&host{round: r, member: m}).steps() {
			s.Target, s.Stage = m.Target, stages[m.Name]+len(r.Waves)
			s.Expects.Midway = m.Balanced || r.Depool != "" // until it is put back
			add(s)
		}
		p.Targets = append(p.Targets, m.Target)
	}
	r.earlier = sync.OnceValue(func() map[string]lane { return lanesOf(p.Recorded) })
	p.StopAt = len(p.Steps) + 1 // the other hosts of a wave finish
	var err error
	p.Params, err = json.Marshal(r.params)
	return p, err
}

func (r *round) title() string {
	title, hosts := "reboot ", human.Count(len(r.Hosts), "host")
	if r.ByHand {
		title = "work by hand on "
	}
	if len(r.Hosts) == 1 {
		title += r.Hosts[0].Name
	} else {
		title += hosts + " in waves"
	}
	if r.Change != "" {
		title += ", after change " + r.Change
	}
	if r.Command != "" {
		title += ", after: " + strconv.Quote(r.Command)
	}
	return title
}

// host is one host's lane.
type host struct {
	*round
	member   member
	noted    *before   // nil until this execution has read it
	backAt   time.Time // when this execution saw it pass its checks
	disabled bool      // this execution has drained its Swift proxies
}

func (h *host) name() string { return h.member.Name }

func (h *host) sudo() bool {
	spec, _ := h.env.Fleet.Host(h.name())
	return h.Sudo || spec.SSH != nil && spec.SSH.Sudo
}

func (h *host) steps() (out []actions.Step) {
	add := func(needed bool, s actions.Step) {
		if do := s.Do; needed {
			s.Name = fmt.Sprintf(s.Name, h.name())
			s.Do = func(ctx context.Context, pr actions.Progress) error { return h.attempt(ctx, pr, s.Key, do) }
			out = append(out, s)
		}
	}

	spec, _ := h.env.Fleet.Host(h.name())
	goesDown := []actions.Effect{{Verb: actions.TakesDown, Target: h.member.Target, Manner: actions.ByRestart, Awaited: true, Unproven: h.ByHand, Identity: actions.ViaSSH(spec)}}

	var repools []actions.Effect
	if h.Repool != "" {
		repools = actions.PutsBack.InManner(actions.ByCommand, h.member.Target)
	}

	var drainManner actions.Manner
	pooling := h.pools().Pooling()
	var putsBack []actions.Effect
	if pooling != nil {
		pooling.MustFinish = true
		putsBack = actions.PutsBack.InManner(actions.FromPools, h.member.Target)
		if !h.member.Balanced {
			drainManner = actions.FromPools
		}
	}

	add(true, actions.Step{Key: keyHold, Name: "put %s on hold and record what runs there", Do: h.note, Undo: h.release})
	add(h.member.Balanced || putsBack != nil, actions.Step{
		Key:         keyDrain,
		Name:        "drain %s",
		Do:          h.drain,
		Undo:        func(ctx context.Context, _ actions.Progress) error { return h.undrainServices(ctx) },
		Pooling:     pooling,
		Effects:     actions.Drains.InManner(drainManner, h.member.Target),
		UndoEffects: actions.PutsBack.InManner(drainManner, h.member.Target),
	})
	add(h.Depool != "", actions.Step{
		Key:         keyDepool,
		Name:        "depool %s",
		Do:          h.depool,
		Undo:        h.repool,
		Effects:     slices.Concat(actions.RunsCommand.On(h.member.Target), actions.Drains.InManner(actions.ByCommand, h.member.Target)),
		UndoEffects: repools,
	})
	add(h.Change != "", actions.Step{Key: keyChange, Name: "apply the change on %s", Do: h.apply, Final: "the change stays"})
	add(h.Command != "", actions.Step{Key: keyCommand, Name: "run the command on %s", Do: h.command, Effects: actions.RunsCommand.On(h.member.Target), Final: "its effects are unknown"})
	add(h.ByHand, actions.Step{Key: keyHandOver, Name: "check that %s may go down", Do: h.lastCheck})
	add(h.ByHand, actions.Step{Key: keyByHand, Name: "wait until the hold on %s is removed", Do: h.byHand, Effects: goesDown})
	add(!h.ByHand, actions.Step{Key: keyReboot, Name: "reboot %s", Do: h.reboot, Effects: goesDown, Final: "the host restarts"})
	add(true, actions.Step{Key: keyProve, Name: "check %s", Do: h.prove})
	add(h.member.Storage, actions.Step{Key: keyReplicate, Name: "wait for Swift to catch up on %s", Do: h.replicate})
	add(true, actions.Step{Key: keyReturn, Name: "put %s back", Do: h.putBack, Effects: slices.Concat(repools, putsBack)})
	return out
}

// attempt runs a step with the host on hold. A host that fails loses its hold, so that it alerts, and
// so that nothing is in the way of its repair.
func (h *host) attempt(ctx context.Context, pr actions.Progress, key string, do func(context.Context, actions.Progress) error) error {
	if h.shells[h.name()] == nil {
		return actions.NothingDone(errors.New("it is not in the fleet any more, or has no SSH address"))
	}
	if key != keyByHand { // there, a missing hold means that the work is done
		if err := h.hold(ctx); err != nil {
			return actions.NothingDone(err)
		}
	}

	limit := h.Timeout
	if key == keyChange || key == keyCommand {
		limit = commandLimit
		if err := h.pools().TakeOut(ctx, pr); err != nil { // it went back if the run had stopped before its work
			return actions.NothingDone(errors.Join(err, h.release(ctx, pr)))
		}
	}
	pr.Note(actions.Notes{}.WithDeadline(h.env.Now().Add(limit)))

	err := do(ctx, pr)
	if err != nil && ctx.Err() == nil {
		err = errors.Join(err, h.release(ctx, pr))
	}
	return err
}

// holdOn returns the hold on the host itself, or nil. The run's own comes first.
func (h *host) holdOn(ctx context.Context) (found *actions.Hold, err error) {
	holds, err := h.env.Ledger.Holds(ctx)
	for _, x := range holds {
		if x.Target.Kind == fleet.KindHost && identity.HoldApplies(h.env, x, h.member.Target) && (x.Account == "" && found == nil || h.ours(x)) {
			found = &x
		}
	}
	return found, err
}

// hold leaves a colleague's hold as it is.
func (h *host) hold(ctx context.Context) error {
	if there, err := h.holdOn(ctx); there != nil || err != nil {
		return err
	}
	why := "maintenance"
	if h.ByHand {
		why += "; remove the hold when the work is done"
	}
	return h.env.Ledger.Hold(ctx, actions.Hold{Target: h.member.Target, By: h.env.Actor.User, Why: why, Since: h.env.Now(), Purpose: actions.InWave(h.ID)})
}

func (h *host) release(ctx context.Context, _ actions.Progress) error {
	there, err := h.holdOn(ctx)
	if there == nil || !h.ours(*there) {
		return err
	}
	return h.env.Ledger.Release(ctx, *there, h.env.Actor.User)
}

// notingHandOver tells the hold guard to let other plans work on the host.
type notingHandOver struct{ actions.Progress }

func (n notingHandOver) Note(notes actions.Notes) {
	if notes != nil {
		notes[guards.NoteHandedOver] = []string{"yes"}
	}
	n.Progress.Note(notes)
}

// byHand waits until the operator has released the host's hold.
func (h *host) byHand(ctx context.Context, pr actions.Progress) error {
	overdue := h.env.Now().Add(max(byHandPatience, h.Timeout))
	pr = notingOverdue{notingHandOver{pr}, func() time.Time { return overdue }}

	return await(ctx, pr, 0, func(time.Time) (string, error) {
		if there, err := h.holdOn(ctx); there == nil && err == nil {
			return "", nil
		}
		return "your work; when it is done: " + advice.Command("hold remove", h.name()).String(), nil
	})
}

// lastCheck comes just before the host goes down. A proxy may have reloaded since the drain.
func (h *host) lastCheck(ctx context.Context, pr actions.Progress) error {
	if err := h.mayGo(ctx, pr, h.name(), true); err != nil {
		return err
	}
	return h.takeOut(ctx, pr)
}

// putBack ends the host's turn.
func (h *host) putBack(ctx context.Context, pr actions.Progress) error {
	if err := h.repool(ctx, pr); err != nil {
		return err
	}
	if err := h.undrainServices(ctx); err != nil {
		return err
	}
	err := h.awaitProof(ctx, pr, h.pooled)
	if err == nil && h.Drains[h.name()] != nil {
		_, err = h.pools().Return(ctx, pr)
	}
	if err == nil {
		err = h.release(ctx, pr)
		h.back(h.name())
	}
	return err
}
