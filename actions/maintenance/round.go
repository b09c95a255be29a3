package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringside/actions"
	"ringside/actions/clients"
	"ringside/actions/planning/unreverted"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
)

// round is one execution of a plan.
type round struct {
	*clients.Set
	params
	env       *actions.Env
	earlier   func() map[string]lane // what earlier executions recorded
	members   map[string]member
	shells    map[string]*survey.Host
	addresses map[string]string

	reading chan struct{} // held while the systems are read
	last    atomic.Pointer[picture]
	downAt  sync.Map // by host: when its storage node was last seen down

	// These change only between turns.
	records map[string]lane // as of the last turn
	wave    []string
	number  int
	booted  map[string]time.Time // of the storage hosts; read once for each wave
	aside   []string             // hosts that began, and have not finished
	absent  map[string][]string  // by peers.Name: the hosts that turned out not to stand in

	mu      sync.Mutex
	going   []string // hosts of the wave that were allowed to go down
	verdict struct {
		of    *picture
		among []string
		schedule
	}
}

func newRound(c *clients.Set, env *actions.Env, p params) *round {
	r := &round{Set: c, params: p, env: env, members: map[string]member{}, shells: map[string]*survey.Host{}, addresses: env.Fleet.Addresses(), reading: make(chan struct{}, 1)}
	for _, m := range p.Hosts {
		r.members[m.Name] = m
	}
	for _, h := range c.Survey.Hosts {
		r.shells[h.Spec().Name] = h
	}
	return r
}

// learnAddresses takes in those that the hosts have just shown.
func (r *round) learnAddresses() {
	env := *r.env
	env.Fleet = env.Fleet.WithEnginesPlaced()
	r.env, r.addresses = &env, env.Fleet.Addresses()
}

func (r *round) has(host string) bool { _, ok := r.members[host]; return ok }

func (r *round) names() (out []string) {
	for _, m := range r.Hosts {
		out = append(out, m.Name)
	}
	return out
}

// hostAt returns the host that has a name or address, which may have a port, or "".
func (r *round) hostAt(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		address = host
	}
	address = strings.ToLower(strings.Trim(address, "[]"))
	short, _, _ := strings.Cut(address, ".")
	if net.ParseIP(address) != nil {
		short = address
	}
	return cmp.Or(r.addresses[address], r.addresses[short])
}

func (r *round) ours(h actions.Hold) bool { return h.Purpose == actions.InWave(r.ID) }

// conduct gives each wave its turn, until all hosts are done or one has failed.
func (r *round) conduct(ctx context.Context, pr actions.Progress) error {
	r.records = r.earlier()
	for {
		var left reasons
		var ahead [][]string
		began := r.env.Now()
		overdue := func() time.Time {
			if now := r.env.Now(); !r.Hours.allow(now.Local()) { // that wait is as planned
				began = now.Truncate(time.Minute).Add(2 * time.Minute)
			}
			return began.Add(r.patience())
		}
		err := await(ctx, notingOverdue{notingAside{pr, &left}, overdue}, 0, func(after time.Time) (why string, err error) {
			ahead, left, why, err = r.pick(ctx, after)
			return why, err
		})
		switch {
		case err != nil:
			return err
		case ahead == nil && len(left) > 0:
			pr.Note(actions.Notes{noteAside: slices.Collect(maps.Keys(left))})
			return fmt.Errorf("all other hosts are done; set aside: %s. Resume the run when they are ready", left)
		case ahead == nil:
			pr.Note(nil)
			return nil
		}
		notes := actions.Notes{noteAside: slices.Collect(maps.Keys(left))}
		for _, w := range ahead {
			notes[noteAhead] = append(notes[noteAhead], strings.Join(w, " "))
		}
		pr.Note(notes)
		if err := r.turn(ctx, pr, ahead[0]); err != nil {
			return err
		}
	}
}

// notingAside adds the hosts that are set aside to every note.
type notingAside struct {
	actions.Progress
	left *reasons
}

func (n notingAside) Note(notes actions.Notes) {
	n.Progress.Note(actions.Notes{unreverted.NoteWaiting: notes[unreverted.NoteWaiting], unreverted.NoteOverdue: notes[unreverted.NoteOverdue], noteAside: slices.Collect(maps.Keys(*n.left))})
}

// turn runs one wave.
func (r *round) turn(ctx context.Context, pr actions.Progress, wave []string) error {
	r.wave, r.going, r.number, r.verdict.of = wave, nil, 1, nil
	r.booted = nil
	for h, l := range r.records {
		if !slices.Contains(wave, h) {
			r.number = max(r.number, l.wave()+1)
		}
	}
	var targets []fleet.Target
	for _, h := range wave {
		if targets = append(targets, r.members[h].Target); r.records[h].mayBeDown() {
			r.going = append(r.going, h)
		}
	}
	pr.Detail("wave %d: %s", cmp.Or(r.records[wave[0]].wave(), r.number), fleet.Fold(wave))
	steps, stopped := actions.Turn(ctx, targets)
	r.records = lanesOf(steps)
	failed := slices.DeleteFunc(slices.Clone(wave), func(h string) bool { return r.records[h].done() })
	switch {
	case errors.Is(stopped, actions.ErrPaused):
		return stopped
	case stopped != nil && errors.Is(context.Cause(ctx), context.Canceled) && !r.ByHand:
		return errors.Join(errors.New("cancelled during a wave, whose hosts may still be out of their load balancers"), r.releaseAll(ctx, pr, failed))
	case stopped != nil:
		return errors.New("stopped during a wave, whose hosts may still be on hold and out of their load balancers")
	case len(failed) > 0:
		return advice.Errorf("paused at %s. To retry: %s. To set a host aside, first put it on hold: %s", fleet.Fold(failed), advice.Command("runs resume", r.ID), advice.Command("hold add", failed[0]).Needing("reason"))
	}
	return nil
}

// releaseAll ends the holds of a cancelled run, as a failure does. They would silence its hosts for good.
func (r *round) releaseAll(ctx context.Context, pr actions.Progress, hosts []string) (failed error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readLimit)
	defer cancel()
	for _, name := range hosts {
		h := host{round: r, member: r.members[name]}
		failed = errors.Join(failed, h.release(ctx, pr))
	}
	return failed
}

// pick plans the remaining waves from the current state. If the next one cannot start yet, why says
// what it waits for. left has the hosts that the run passes over.
func (r *round) pick(ctx context.Context, after time.Time) (ahead [][]string, left reasons, why string, err error) {
	o, err := r.others(ctx)
	if err != nil {
		return nil, nil, err.Error(), nil
	}
	var begun, todo []string
	left, r.aside, r.absent = reasons{}, nil, map[string][]string{}
	first := r.SingleFirst
	for _, h := range r.names() {
		switch l := r.records[h]; {
		case l.done():
			first = false
		case o.held[h] != "", r.shells[h] == nil:
			if left[h] = cmp.Or(o.held[h], "it is not in the fleet any more, or has no SSH address"); l.begun() {
				r.aside = append(r.aside, h)
			}
		case l.begun():
			begun = append(begun, h)
		default:
			todo = append(todo, h)
		}
	}
	switch {
	case begun != nil:
		return [][]string{begun}, left, "", nil
	case todo == nil:
		return nil, left, "", nil
	case !r.Hours.allow(r.env.Now().Local()):
		return nil, left, "the hours " + r.Hours.String(), nil
	}
	now, err := r.read(ctx, after)
	if err != nil {
		return nil, nil, "", err
	}
	if why := r.findRecentBoot(ctx, now, todo); why != "" {
		return nil, left, why, nil
	}
	for silent := (reasons{}); ; {
		s := r.schedule(now, o, todo, r.aside, nil, first)
		maps.Copy(left, s.never)
		switch {
		case len(s.Waves) == 0 && len(s.later) == 0:
			return nil, left, "", nil
		case len(s.Waves) == 0:
			r.followData(ctx)
			return nil, left, s.later.String() + now.down() + r.describeAbsent() + o.describeDrained(now), nil
		}
		before := len(silent)
		_, errs := r.factsOf(ctx, s.Waves[0])
		for i, h := range s.Waves[0] {
			if ssh.EndedCredential(errs[i]) != nil {
				return nil, nil, "", errs[i]
			}
			if errs[i] != nil {
				silent[h], o.busy[h] = errs[i].Error(), errs[i].Error()
			}
		}
		if len(silent) == before && r.confirmStandIns(ctx, s.Waves[0], s.input.Down) {
			return s.Waves, left, "", ctx.Err()
		}
	}
}

// mayGo waits until the host may go down, by the current state. A step can come long after its wave
// was planned: after a slow command, or when the run is resumed. If going is set, the host counts as
// down from then on.
func (r *round) mayGo(ctx context.Context, pr actions.Progress, host string, going bool) error {
	if err := r.SSH.CheckCredentials(ctx); err != nil {
		return actions.NothingDone(err)
	}

	refused := false
	return await(ctx, r.alerting(pr), 0, func(time.Time) (string, error) {
		if refused {
			r.followData(ctx)
		}
		now, err := r.recent(ctx)
		if err != nil {
			return "", err
		}
		o, err := r.others(ctx)
		switch {
		case err != nil:
			return err.Error(), nil
		case o.held[host] != "":
			return "", actions.NothingDone(plainError(o.held[host]))
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.going = slices.DeleteFunc(r.going, func(h string) bool { return h == host })
		v := &r.verdict
		if v.of != now || !slices.Contains(v.among, host) || len(o.busy)+len(o.down)+len(o.left) > 0 {
			v.of, v.among = now, slices.DeleteFunc(slices.Clone(r.wave), func(h string) bool { return slices.Contains(r.going, h) })
			v.schedule = r.schedule(now, o, v.among, slices.Concat(r.going, r.aside), r.wave, false)
		}
		if len(v.Waves) == 0 || !slices.Contains(v.Waves[0], host) {
			refused = true
			return "a safe moment: " + cmp.Or(v.never[host], v.later[host], "other hosts of its wave must go first") + now.down(), nil
		}
		if going {
			r.going = append(r.going, host)
		}
		return "", nil
	})
}

// back notes that a host of the wave is done.
func (r *round) back(host string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.going = slices.DeleteFunc(r.going, func(h string) bool { return h == host })
}

// errLate is wrapped by the error of a wait that has reached its limit.
var errLate = errors.New("still waiting")

// await calls check until it has nothing left to wait for, more slowly as time passes. check gets the
// time after which a reading is new enough. A limit of 0 means none.
func await(ctx context.Context, pr actions.Progress, limit time.Duration, check func(after time.Time) (waiting string, err error)) error {
	began, said := time.Now(), ""
	for after := began; ; {
		waiting, err := check(after)
		switch {
		case ctx.Err() != nil:
			return errStopped
		case err != nil:
			return err
		case waiting == "":
			if said != "" {
				pr.Note(nil)
			}
			return nil
		case limit > 0 && time.Since(began) >= limit:
			return fmt.Errorf("%w after %s for %s", errLate, human.Span(limit), waiting)
		case waiting != said:
			said = waiting
			pr.Detail("waiting for %s", waiting)
		}

		notes := actions.Notes{unreverted.NoteWaiting: {waiting}}
		if limit > 0 {
			notes = notes.WithDeadline(began.Add(limit))
		}
		pr.Note(notes) // every time, since the ledger may have skipped one
		after = time.Now()
		if !retry.Rest(ctx, min(max(time.Since(began)/30, time.Second), 30*time.Second), nil) {
			return errStopped
		}
	}
}

var errStopped = errors.New("stopped while waiting")
