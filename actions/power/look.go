package power

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/backends/base/safe"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// readLimit is the timeout for reading one target. It allows for BMCs that take seconds per
// response; one that does not respond at all fails much sooner.
const readLimit = 45 * time.Second

// look reads the current state of every target and adds those that need a step to p. It
// returns a finding for each target that it skips.
func (a act) look(ctx context.Context, env *actions.Env, c Controllers, targets []fleet.Target, p *params) ([]actions.Finding, error) {
	var findings []actions.Finding
	var blind troubles
	readings := a.readAll(ctx, env, c, targets, *p)
	chosenBoots := sync.OnceValue(func() map[string]bmc.Device { return findChosenBoots(ctx, env) })
	around := sync.OnceValue(func() picture {
		if p.Wait > 0 {
			return picture{livestate.ReadPicture(ctx, env, targets, env.State())}
		}
		return picture{livestate.PictureOf(env, env.State())}
	})

	for i, r := range readings {
		t := targets[i]
		tell := func(id string, level actions.Level, text string) {
			findings = append(findings, actions.NewFinding(id, level, t.Name, text))
		}
		if r.err != nil {
			blind.add(t, r.err)
			continue
		}
		h := r.spec()
		t.Site, t.Environment = h.Site, h.Environment
		r.seen.Target, r.seen.At = t, actions.BMCAddress(h)
		now := r.seen.Power
		if was := shown(env, t.Name); was != "" && was != bmcstate.Unknown && was != now && now != "" && !a.blind {
			tell("stale/changed", actions.Note, fmt.Sprintf("was shown as %s but is now %s", saw(was), saw(now)))
		}
		if why := a.needless(r.seen, *p); why != "" {
			tell("state/unchanged", actions.Note, why)
			continue
		}
		if a.cannot != nil && a.cannot(now) != "" {
			tell("state/skipped", actions.Warn, a.cannot(now)+"; skipped")
			continue
		}

		if a.effect == actions.TakesDown || p.Wait > 0 {
			r.noteCarried(around)
		}
		r.seen.bootChosen = r.seen.Boot.Device != "" && chosenBoots()[t.Name] == r.seen.Boot.Device
		if a.notes != nil {
			r.seen.findings = append(r.seen.findings, a.notes(r.seen, *p)...)
		}
		for _, f := range r.seen.findings {
			f.Subject = t.Name
			findings = append(findings, f)
		}
		p.Targets = append(p.Targets, r.seen)
	}
	findings = append(actions.Fold(findings), blind.findings()...)
	if len(p.Targets) == 0 {
		return nil, nothing(a.verb, findings)
	}
	return append(findings, inrush(a, *p)...), nil
}

// needless returns the reason there is nothing to do, or "".
func (a act) needless(s seen, p params) (why string) {
	if a.there != nil {
		why = a.there(s.Power)
	}
	if why == "" && a.same != nil {
		why = a.same(s, p)
	}
	return why
}

// nothing returns the error for a plan with no steps, giving the reason for each target.
func nothing(verb string, findings []actions.Finding) error {
	var why []string
	var options []advice.Option
	err := actions.ErrNothingToDo
	for _, f := range findings {
		why = append(why, f.Subject+" "+f.Text)
		options = append(options, f.Options...)
		if f.Level > actions.Note {
			err = errors.New("not possible; nothing was changed")
		}
	}
	return advice.Offer(fmt.Errorf("%s: %w: %s", verb, err, strings.Join(why, "; ")), options...)
}

// reading is the current state of one target.
type reading struct {
	*job
	err error
}

// readAll reads the targets concurrently.
func (a act) readAll(ctx context.Context, env *actions.Env, c Controllers, targets []fleet.Target, p params) []reading {
	out := make([]reading, len(targets))
	safe.Each("read a host", targets, most, func(i int, t fleet.Target) {
		ctx, cancel := context.WithTimeout(ctx, readLimit)
		defer cancel()

		j := newJob(env, c, seen{Target: t}, p)
		out[i] = reading{j, a.readOne(ctx, j)}
		if out[i].err == nil {
			a.checkBMC(ctx, j)
		}
	})
	return out
}

func (a act) readOne(ctx context.Context, j *job) error {
	if a.overSSH {
		return a.read(ctx, j)
	}
	if j.Controller == nil {
		return errNoBMC
	}
	if a.noLogin {
		return a.read(ctx, j)
	}

	if a.onlyBMC {
		return reachBMC(ctx, j)
	}

	f, err := j.Status(ctx)
	if err != nil {
		return err
	}
	j.seen.Power = f.Power

	switch {
	case !a.blind && (f.Power == bmcstate.Unknown || f.Power == ""):
		return errUnknown
	case a.read != nil:
		return a.read(ctx, j)
	}
	return nil
}

// reachBMC fails only if no request can get through. A BMC that answers with errors still gets its request.
func reachBMC(ctx context.Context, j *job) error {
	err := j.Ping(ctx)
	if answersWithError(err) {
		return nil
	}
	return err
}

func answersWithError(err error) bool {
	return slices.Contains([]bmcstate.Trouble{bmcstate.Booting, bmcstate.Rejected, bmcstate.Unsupported}, fleet.TroubleOf(err))
}

// spec returns the host's configuration.
func (j *job) spec() fleet.Host {
	if j.Controller != nil {
		return j.Host()
	}
	h, _ := j.env.Fleet.Host(j.seen.Name)
	return h
}

var errNoBMC = errors.New("no BMC configured")

// troubles groups unreadable targets by the fix they need.
type troubles struct {
	order []string
	by    map[string][]fleet.Target
	why   map[string]string // their common message, or else the kind of error
}

func (x *troubles) add(t fleet.Target, err error) {
	kind := err.Error()
	var e *fleet.Error
	if errors.As(err, &e) {
		kind = string(e.Trouble)
	}
	if x.by == nil {
		x.by, x.why = map[string][]fleet.Target{}, map[string]string{}
	}
	if _, known := x.by[kind]; !known {
		x.order = append(x.order, kind)
		x.why[kind] = fleet.Reason(err)
	} else if x.why[kind] != fleet.Reason(err) {
		x.why[kind] = kind
		if kind == string(bmcstate.BadTLS) { // the remedy differs from host to host
			x.why[kind] += " (" + advice.Command("power status").WithFlag("each").String() + " shows why)"
		}
	}
	x.by[kind] = append(x.by[kind], t)
}

// findings returns warnings rather than blocks: an unreadable host does not hold up the
// others, though it ultimately counts as a failure.
func (x *troubles) findings() (out []actions.Finding) {
	for _, kind := range x.order {
		f := actions.NewFinding("stale/unread", actions.Warn, fleet.Fold(names(x.by[kind])), "skipped: "+x.why[kind])
		if kind == string(bmcstate.WrongPassword) {
			if before, _, hasCommand := strings.Cut(f.Text, bmc.TryNow); hasCommand {
				f.Text = before + ")" // the command ends a hint in brackets
			}
			f.Text += retryAdvice
			f = f.Offering(advice.Flag(retryLoginName))
		}
		out = append(out, f)
	}
	return out
}

// shown returns a host's cached power state, or "" if there is none.
func shown(env *actions.Env, host string) bmcstate.Power {
	f, _ := bmcstate.Latest(env.State(), host)
	if f != nil {
		return f.Power
	}
	return ""
}

// why returns the reason the action does not apply, using only cached state. It returns ""
// if the action applies to at least one target, or if any target is unknown.
func (a act) why(env *actions.Env, targets []fleet.Target) (first string) {
	for _, t := range targets {
		if h, ok := env.Fleet.Host(t.Name); ok && h.BMC == nil && (!a.overSSH || h.SSH == nil) {
			first = cmp.Or(first, t.Name+" has no BMC configured")
			continue
		}
		now, why := shown(env, t.Name), ""
		if now == "" || now == bmcstate.Unknown {
			return ""
		}
		if a.there != nil {
			why = a.there(now)
		}
		if why == "" && a.cannot != nil {
			why = a.cannot(now)
		}
		if why == "" {
			return ""
		}
		first = cmp.Or(first, t.Name+" "+why)
	}
	return first
}

// surgeOf is the number of hosts that may start simultaneously without triggering a
// finding.
const surgeOf = 20

// inrush adds a note when many hosts start at once. Their power supplies draw several times
// the normal current, and a tripped breaker takes down a rack.
func inrush(a act, p params) []actions.Finding {
	size := min(slices.Max(p.listWaveSizes()), most)
	if !a.surge || size <= surgeOf {
		return nil
	}
	return []actions.Finding{{Guard: "inrush", Level: actions.Note,
		Text: fmt.Sprintf("%d hosts start at once and may trip a breaker: use smaller waves", size)}}
}
