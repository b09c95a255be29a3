// Package changes previews changes on hosts and applies them in waves. It guards against three
// accidents: sending files to the wrong environment, starting a daemon that was stopped on
// purpose, and deploying a file that the daemon never reloads.
package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/hosts"
	"ringside/actions/reading/identity"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh"
	"ringside/backends/ssh/change"
	"ringside/backends/ssh/survey"
)

// Set holds a fleet's changes and the hosts they apply to.
type Set struct {
	Stores []*change.Store

	hosts    map[string]*survey.Host
	patience time.Duration // minimum time a preview waits for its slowest hosts

	restoring sync.Mutex
}

// NewSet prepares the changes of a fleet without reading anything.
func NewSet(f *fleet.Fleet, source *survey.Source, stateDir string) *Set {
	s := &Set{Stores: change.Stores(f, stateDir), hosts: map[string]*survey.Host{}, patience: time.Minute}
	for _, h := range source.Hosts {
		s.hosts[h.Spec().Name] = h
	}
	return s
}

// Store finds a change by name.
func (s *Set) Store(name string) (*change.Store, error) {
	for _, b := range s.Stores {
		if b.Change.Name == name {
			return b, nil
		}
	}
	return nil, advice.Errorf("there is no change %q; see %s", name, advice.Command("changes list"))
}

const callLimit = time.Minute // timeout for one short script

// limit is how long a change may run on one host.
func limit(c fleet.Change) time.Duration { return cmp.Or(c.Timeout, 30*time.Minute) }

// Situation describes the holds and runs that affect the hosts of a change.
func Situation(f *fleet.Fleet, b *change.Store, holds []actions.Hold, runs []actions.RunRecord, now time.Time) change.Situation {
	hosts := b.Hosts
	if b.Change.Playbook != "" {
		hosts = b.Fleet
	}
	s := change.Situation{Holds: describe(f, hosts, holds, now), Alive: map[string]bool{}, Now: now}
	for _, r := range runs {
		if r.Kind == ApplyID && r.Alive && !r.Status.Final() {
			s.Alive[r.ID] = true
		}
	}
	return s
}

// Present is like Situation, but reads the ledger.
func Present(ctx context.Context, env *actions.Env, b *change.Store) (change.Situation, error) {
	holds, err := env.Ledger.Holds(ctx)
	if err != nil {
		return change.Situation{}, err
	}
	runs, err := env.Ledger.Runs(ctx, actions.RunQuery{Kind: ApplyID, Limit: 20})
	return Situation(env.Fleet, b, holds, runs, env.Now()), err
}

func describe(f *fleet.Fleet, hosts []fleet.Host, holds []actions.Hold, now time.Time) change.Holds {
	out, env := change.Holds{}, &actions.Env{Fleet: f}
	for _, hold := range holds {
		text := "on hold (" + hold.Why + ")"
		switch left := hold.Until.Sub(now); {
		case hold.Until.IsZero():
		case left <= 0:
			continue
		case left > 20*time.Hour:
			text = "on hold until " + hold.Until.Local().Format("Jan 2 15:04") + " (" + hold.Why + ")"
		default:
			text = "on hold until " + hold.Until.Local().Format("15:04") + " (" + hold.Why + ")"
		}
		for _, h := range hosts {
			if hold.Target.Kind != fleet.KindUnit {
				if identity.HoldApplies(env, hold, h.Target()) {
					out[h.Name] = text
				}
			} else if hold.Target.Scope == h.Name {
				out[hold.Target.String()] = text
			}
		}
	}
	return out
}

// UnitTarget returns the target for a unit on a host.
func UnitTarget(h fleet.Host, unit string) fleet.Target {
	return fleet.Target{Kind: fleet.KindUnit, Scope: h.Name, Name: unit, Site: h.Site, Environment: h.Environment}
}

var errStraggler = errors.New("the preview took much longer than on the other hosts and was stopped")

// grace returns how long a preview waits for the remaining hosts once half of them have
// reported. The wait is three times the elapsed time, capped so that the first report does
// not expire. age is the age of that report.
func (s *Set) grace(elapsed, age time.Duration) time.Duration {
	return max(s.patience, min(3*elapsed, change.Fresh/2-age))
}

// previewAll runs a change in dry-run mode on all the given hosts concurrently and records
// each result as it arrives. It skips hosts that are on hold or busy. One hung host barely
// delays the others: see grace.
func (s *Set) previewAll(ctx context.Context, env *actions.Env, b *change.Store, asked lookParams, at change.Situation, progress actions.Progress) error {
	f, bundle, err := b.Pack(ctx)
	if err != nil {
		return err
	}
	if f.Revision != asked.Revision {
		return errors.New("its files have changed in the meantime; start a new preview")
	}
	f.Options = asked.Options
	losses, err := actions.ReadLosses(ctx, env.Ledger)
	if err != nil {
		return err
	}
	hosts := slices.DeleteFunc(among(b.Hosts, asked.Hosts), func(h fleet.Host) bool { return taken(f, h.Name, at) || !b.SetBusy(h.Name, true) })
	// Follow stops a job only on a plain cancellation, and no preview should outlive its run.
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	defer context.AfterFunc(ctx, stop)()
	began, id := time.Now(), actions.NewID(time.Now()) // a new ID on each resume: a report can be read only once
	defer time.AfterFunc(limit(b.Change), stop).Stop()
	var (
		mu           sync.Mutex
		wg           safe.Group
		good, others int
		failed       error
		first        time.Time // when the first successful result arrived
		timer        *time.Timer
	)
	preview := func(run change.Run, p *change.Preview, admitted error) error {
		if admitted != nil || p.Refused != "" {
			return admitted
		}
		return previewOnHost(running, b, run, bundle, p)
	}
	if b.Change.Playbook != "" {
		all := &dryRun{meeting: newMeeting(len(hosts)), store: b, id: id, asked: namesOf(hosts), order: change.Order{Preview: true, Holds: at.Holds, Facts: bundle.NeedsFacts(), Options: f.Options}}
		preview = func(run change.Run, p *change.Preview, admitted error) error {
			return all.preview(running, run.Host, p, admitted)
		}
	}
	for _, h := range hosts {
		wg.Go("preview on "+h.Name, func() {
			defer b.SetBusy(h.Name, false)
			run := change.Run{Change: b.Change, Revision: f.Revision, Options: f.Options, Host: s.hosts[h.Name].Host, ID: id, Preview: true, Several: len(b.Hosts) > 1}
			p := &change.Preview{Key: f.Key()}
			run.Held, p.Held = at.Holds.Units(h.Name, b.Units[h.Name])
			run.Unmarked = asked.Unmarked && fleet.SameEnvironment(cmp.Or(h.Environment, b.Change.Environment), b.Change.Environment)
			err := s.admit(running, b, run, bundle, f.Records[h.Name], p)
			run.Unmarked = p.Unmarked
			if err = preview(run, p, err); p.Unmarked {
				p.Refused = cmp.Or(p.Refused, change.NoMarker)
			}
			if err == nil {
				p.Effects, err = markUnsavable(running, NewRun(b, run.Host, f.Revision, id, p.Effects), p.Effects)
			}
			if err == nil {
				err = s.noteStoppedUnlisted(running, b, h.Name, p)
			}
			b.OfferDiffs(h.Name, p.Effects)
			mayHoldSecrets := f.Options.CarriesSecrets() || f.Records[h.Name].GotSecrets
			p.Effects = conceal(running, NewRun(b, run.Host, f.Revision, id, p.Effects), p.Effects, mayHoldSecrets)

			var unwell error
			was := withColleaguesLoss(f.Records[h.Name], b.Change.Name, losses[h.Name])
			if err == nil && p.Refused == "" && len(p.Effects) == 0 && (was.Open || was.Failed+was.Lost != "") {
				unwell = s.checkRecovered(ctx, env, b, run, was)
			}
			started := s.started(ctx, h.Name, run.Held, f.Records[h.Name], p)
			switch p.At = at.Now.Add(time.Since(began)); {
			case ctx.Err() != nil:
				return
			case err != nil && running.Err() != nil:
				p.Error = errStraggler.Error()
				if time.Since(began) >= limit(b.Change) {
					p.Error = "the preview did not finish within " + human.Span(limit(b.Change)) + " and was stopped"
				}
			case errors.As(err, new(change.Declined)):
				p.Refused, p.Tried = why(err), true
			case err != nil:
				p.Error, p.Partial = why(err), errors.As(err, new(change.Stopped))
			}
			p.Ran = change.TasksThatRan(p.Effects)
			if err != nil && !p.Partial {
				p.Effects = nil
			}
			err = b.Update(h.Name, func(r *change.Record) {
				if isBreakage(unwell) {
					r.Lost, r.Run, r.Tried = why(unwell), was.Run, was.Tried
				}
				if unwell != nil && (r.Open || r.Failed != "") {
					r.Failed, r.Open = why(unwell), false
				}
				note(r, b, h.Name, f, p, unwell != nil)
				r.Started = slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.Started, started))))
			})
			mu.Lock()
			defer mu.Unlock()
			if failed = cmp.Or(failed, err); p.Error+p.Refused == "" {
				if good++; good == 1 {
					first = time.Now()
				}
			} else {
				others++ // a quick failure says nothing about how long a preview takes
			}
			if timer == nil && good > 0 && 2*good >= len(hosts)-others {
				timer = time.AfterFunc(s.grace(time.Since(began), time.Since(first)), stop)
			}
			progress.Amount(int64(good+others), int64(len(hosts)), "hosts")
		})
	}
	wg.Wait()
	if timer != nil {
		timer.Stop()
	}
	return cmp.Or(ctx.Err(), failed)
}

// admit checks a host before its preview, and begins to fill in p.
func (s *Set) admit(ctx context.Context, b *change.Store, run change.Run, bundle change.Bundle, was change.Record, p *change.Preview) error {
	spec := run.Host.Spec()
	units := slices.Concat(b.Units[spec.Name], unitFiles(was.Unloaded).units())
	for _, held := range run.Held {
		if !slices.ContainsFunc(units, func(u fleet.Unit) bool { return u.Name == held.Name }) {
			units = append(units, held)
		}
	}
	facts, err := s.readUnits(ctx, spec.Name, units)
	if err != nil {
		return err
	}

	if p.Unmarked = run.Unmarked && facts.Marker == ""; !p.Unmarked {
		p.Refused = change.Refusal(b.Change, spec, facts.Marker)
	}
	if p.Refused = cmp.Or(p.Refused, bundle.Unfit(b.Change)); p.Refused != "" {
		return nil
	}
	if p.Hold, p.HoldHidden, err = puppetHold(ctx, run); err != nil || p.Hold != "" {
		p.Refused = p.Hold
		return err
	}

	p.Units, p.Boot = map[string]survey.UnitState{}, facts.BootID
	for _, name := range was.Down {
		if service, _ := facts.Service(name); facts.Services.Known && !service.Runs() {
			p.Units[name] = survey.Stopped // unless it is listed
		}
	}
	for _, u := range facts.Units {
		if u.State == survey.Running && u.MayHaveLostFile() && slices.Contains(was.Owed, u.Name) {
			u.State = survey.Stale // the change has deleted that file
		}
		if p.Units[u.Name] = u.State; (was.Open || was.Failed != "" || was.Down != nil) && died(u, was.Running) {
			p.Units[u.Name] = survey.Stopped
		}
	}
	if !was.Open {
		return nil
	}

	var job ssh.JobState
	if was.Wave == "" {
		job, err = state(ctx, ssh.Job{Host: run.Host, ID: was.Run})
	} else if play := b.Play(b.Change, was.Run, was.Wave); !play.IsWaiting() {
		job, err = play.State()
	}
	if job.Phase == ssh.Running {
		return fmt.Errorf("run %s is still running here; resume it or roll it back", was.Run)
	}
	return err
}

// previewOnHost sends the files to a host and runs the tool there.
func previewOnHost(ctx context.Context, b *change.Store, run change.Run, bundle change.Bundle, p *change.Preview) error {
	if err := run.Stage(ctx, bundle); err != nil {
		return err
	}
	job, err := hosts.Follow(ctx, ssh.Job{Host: run.Host, ID: run.ID}, run.Command(), ssh.JobState{Phase: ssh.Absent}, silent{})
	if err == nil {
		p.Effects, err = run.Result(ctx, job, b.Units[run.Host.Spec().Name])
	}
	return err
}

// note stores a preview in a record. A preview with no effects proves that the host is up to
// date, unless the last run failed and the host has not recovered: a restart may then be an outage.
func note(r *change.Record, b *change.Store, host string, f *change.Facts, p *change.Preview, suffers bool) {
	if r.Preview = p; p.Error+p.Refused != "" {
		return
	}
	if r.Owed = nil; r.OldBoot != p.Boot {
		r.OldBoot = ""
	}
	for _, u := range append(b.Fed(host), unitFiles(r.Unloaded).units()...) {
		switch state := p.Units[u.Name]; {
		case r.Failed != "":
			_, unlisted := r.Unloaded[u.Name] // the change may be meant to stop it
			isDown := state == survey.Stopped && r.Before[u.Name] != 0 && !slices.Contains(p.Held, u.Name)
			suffers = suffers || state == survey.Stale || (isDown && !unlisted)
		case state == survey.Stale:
			r.Owed = append(r.Owed, u.Name)
		}
	}
	r.Down = slices.DeleteFunc(slices.Clone(r.Down), func(unit string) bool {
		return p.Units[unit] != survey.Stopped || slices.Contains(p.Held, unit)
	})
	r.Started = slices.DeleteFunc(slices.Clone(r.Started), func(unit string) bool {
		return p.Units[unit] == survey.Stopped || !slices.Contains(p.Held, unit)
	})
	if len(p.Effects) == 0 && !suffers {
		r.Lost, r.Worked, r.Unloaded = "", "", unitFiles(r.Unloaded).only(r.Owed)
		r.Open, r.Failed = false, ""
		if r.Applied != f.Revision {
			r.At = p.At
		}
		r.NoteApplied(b.Change, f.Revision, f.Options)
	}
}

// started returns the units on hold that are running now but were not running earlier:
// either before the preview (a dry run may have side effects) or before a run whose outcome
// was never checked.
func (s *Set) started(ctx context.Context, host string, held []fleet.Unit, was change.Record, p *change.Preview) (out []string) {
	stopped := slices.DeleteFunc(slices.Clone(p.Held), func(unit string) bool {
		pid, known := was.Before[unit]
		return p.Units[unit] != survey.Stopped && !(was.Open && known && pid == 0)
	})
	if len(stopped) == 0 || p.Units == nil {
		return nil
	}
	facts, err := s.readUnits(ctx, host, held)
	if err != nil {
		p.Error = "the host could not be checked after the preview: " + why(err)
		return nil
	}
	for _, u := range facts.Units {
		if u.Life() != 0 && slices.Contains(stopped, u.Name) {
			out = append(out, u.Name)
		}
	}
	return out
}

func markUnsavable(ctx context.Context, run change.Run, effects []change.Effect) ([]change.Effect, error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	return run.MarkUnsavable(ctx, effects)
}

func conceal(ctx context.Context, run change.Run, effects []change.Effect, mayHoldSecrets bool) []change.Effect {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	return run.Conceal(ctx, effects, mayHoldSecrets)
}

func state(ctx context.Context, job ssh.Job) (ssh.JobState, error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	return job.State(ctx)
}

// why returns the error text without the host name, so that identical failures can be
// grouped.
func why(err error) string {
	if e := (*fleet.Error)(nil); errors.As(err, &e) {
		return e.Why
	}
	return sanitize.Line(err.Error())
}

// silent discards the progress of a single host.
type silent struct{ actions.Progress }

func (silent) Note(actions.Notes)          {}
func (silent) Amount(int64, int64, string) {}
