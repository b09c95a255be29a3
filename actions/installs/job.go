package installs

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/install"
)

// run holds the state shared by all hosts in a plan.
type run struct {
	plan    *actions.Plan
	set     *Set
	env     *actions.Env
	params  *params
	jobs    []*job
	turns   chan struct{} // held from power-on until the answer file is fetched
	failed  atomic.Int64
	strayed atomic.Bool // a host outside the run has booted from the network
	probing probing

	mu       sync.Mutex
	evidence map[string]*install.Evidence // by profile
	resolved map[string][]string          // by host: where SSH leads
}

// job takes one host through its stages. The host's record stores the current stage, so a
// resumed job continues from there.
type job struct {
	*run
	entry
	host    fleet.Host
	profile *install.Profile
	bmc     BMC
	shell   Shell

	record, saved install.Record
	savedAt       time.Time
	progress      actions.Progress
	endTurn       func()
	ended         chan struct{} // closed with its lane
	wasCut        bool          // the run has tried to cut its power
	hasOldSystem  bool          // its install has stopped before that
	console       *console      // nil until the host has its turn
}

func (x *run) job(e entry) (j *job, err error) {
	j = &job{run: x, entry: e, endTurn: func() {}, ended: make(chan struct{})}
	var ok bool
	switch j.host, ok = x.env.Fleet.Host(e.Name); {
	case !ok:
		return nil, fmt.Errorf("%s is not in the fleet any more", e.Name)
	case j.host.BMC != nil && j.host.SSH != nil:
		j.bmc, j.shell = x.set.Reach(e.Name)
	case x.params.Kind != AsideID:
		return nil, fmt.Errorf("%s needs both bmc: and ssh: in the configuration", e.Name)
	}
	if x.params.Kind == AsideID {
		return j, nil
	}
	if j.profile, err = x.set.Store.Profile(e.Profile); err != nil {
		return nil, &actions.ArgumentError{Err: err}
	}
	return j, nil
}

func (j *job) release() {
	j.endTurn()
	close(j.ended)
}

// openLogs returns the evidence that the hosts of a profile share.
func (j *job) openLogs(ctx context.Context) (*install.Evidence, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.resolved == nil {
		j.resolved = j.set.resolve(ctx, j.params.Hosts)
	}
	if found := j.resolved[j.Name]; found != nil {
		j.record.Resolved = found
	}

	if j.evidence[j.Profile] == nil {
		machines, err := j.profile.ReadMachines()
		if err != nil {
			return nil, err
		}
		j.evidence[j.Profile] = install.NewEvidence(j.profile, machines, j.env.Fleet.Hosts)
		for _, h := range j.env.Fleet.Hosts {
			addresses := j.resolved[h.Name]
			if addresses == nil {
				r, _ := j.set.Store.Record(h.Name) // without a record, only its configuration counts
				addresses = r.Resolved
			}
			j.evidence[j.Profile].Recognise(h.Name, addresses)
		}
	}
	return j.evidence[j.Profile], nil
}

// resolve returns the addresses to which SSH leads, by host. An installer often takes one of those.
func (s *Set) resolve(ctx context.Context, hosts []entry) map[string][]string {
	const atOnce = 32
	ctx, cancel := context.WithTimeout(ctx, callLimit/2)
	defer cancel()

	found := make([][]string, len(hosts))
	safe.Each("resolve a host's name", hosts, atOnce, func(i int, e entry) {
		_, shell := s.Reach(e.Name)
		found[i] = shell.LookUpAddresses(ctx)
	})

	byHost := map[string][]string{}
	for i, e := range hosts {
		byHost[e.Name] = found[i]
	}
	return byHost
}

// takeTurn claims a slot in the wave, if one is free, for a host that is already booting.
func (j *job) takeTurn() {
	select {
	case j.turns <- struct{}{}:
		j.endTurn = sync.OnceFunc(func() { <-j.turns })
	default:
	}
}

func (j *job) done(context.Context) (bool, error) {
	r, err := j.set.Store.Record(j.Name)
	return r.Run != j.After && r.Stage == install.Done, err
}

// isFinished is false for an installed host that an earlier execution has not brought back to its peers.
func (j *job) isFinished(ctx context.Context) (bool, error) {
	isDone, err := j.done(ctx)
	r, _ := j.set.Store.Record(j.Name) // done has the error
	wasCutShort := func(s actions.StepRecord) bool {
		return s.Target.Name == j.Name && s.Ran() && s.Status != actions.Succeeded
	}
	owesReturn := j.owesReturn() && r.Run == j.params.ID && slices.ContainsFunc(j.plan.Recorded, wasCutShort)
	return isDone && !owesReturn, err
}

// untouched prevents a rollback from reporting that it has undone an unfinished install.
func (j *job) untouched(context.Context) (bool, error) {
	r, err := j.set.Store.Record(j.Name)
	return r.Run == j.After || r.Run == j.params.ID && r.Began.IsZero(), err
}

// stuck is the error for a failed stage.
type stuck struct{ missing, cause string }

func (s stuck) Error() string { return s.missing + ": " + s.cause }

func (j *job) do(ctx context.Context, progress actions.Progress) error {
	j.progress = progress
	defer func() {
		if j.endTurn(); j.console != nil {
			<-j.console.ended // wait only after the verdict is saved
		}
	}()
	if err := j.adopt(ctx); err != nil {
		return actions.Alone(actions.NothingDone(err))
	}
	r := &j.record
	err := j.stages(ctx)
	if err == nil {
		if err := j.save(); err != nil || !j.owesReturn() {
			return err
		}
		return j.bringBack(ctx)
	}
	j.hasOldSystem = !j.wasCut && r.Began.IsZero()

	cancelled := errors.Is(context.Cause(ctx), context.Canceled)
	exiting := ctx.Err() != nil && !cancelled // the host continues without Ringside
	if exiting || errors.Is(err, actions.ErrPaused) || errors.As(err, new(runner.Pause)) {
		return errors.Join(err, j.save())
	}
	if errors.Is(err, actions.ErrSpared) {
		r.Spared = true
		return actions.NothingDone(errors.Join(err, j.save()))
	}
	if r.Earlier != nil && r.Earlier.Run == j.After { // the host was not touched, so its previous record still holds
		earlier := *r.Earlier
		earlier.Used = r.Used
		j.failed.Add(1)
		return actions.NothingDone(errors.Join(err, j.set.Store.Put(earlier)))
	}
	if !r.Began.IsZero() && r.Stage <= install.SSH {
		defer func() { // deferred so that a slow BMC cannot delay saving the verdict
			if err := j.disarm(context.WithoutCancel(ctx)); err != nil {
				progress.Log("it may boot from the network again: %s", fleet.Reason(err))
			}
		}()
	}
	if cancelled {
		return errors.Join(errors.New("cancelled; the host is left as it is"), j.save())
	}
	s := stuck{"Ringside could not continue", fleet.Reason(err)}
	errors.As(err, &s)
	j.failed.Add(1)
	r.Missing, r.Cause = s.missing, s.cause
	if r.Check.At.IsZero() && r.Stage > install.Power && r.Stage <= install.SSH {
		j.checkMachine(ctx)
	}
	if r.Stage == install.Installed && r.Check.SSH == install.SSHAnswers { // its report may be missing from the logs only
		r.Used = true
	}
	err = errors.Join(fmt.Errorf("stuck at %s: %w", r.Stage, s), j.save())
	for _, line := range r.Console[max(0, len(r.Console)-5):] {
		progress.Log("console: %s", line)
	}
	if r.Began.IsZero() {
		return actions.NothingDone(err)
	}
	return err
}

// adopt assigns the host's record to this run.
func (j *job) adopt(ctx context.Context) (err error) {
	if j.saved, err = j.set.Store.Known(ctx, j.Name); err != nil && !errors.Is(err, install.ErrNotes) { // the guard has reported that one
		return err
	}
	r := &j.record
	if *r = j.saved; r.Stuck() || r.Run != j.params.ID {
		r.Judged = j.env.Now()
	}
	switch {
	case r.Aside && r.Run != j.After:
		return errors.New("it is set aside and its install is unfinished; to continue it, use install retry")
	case r.Run == j.params.ID:
	case r.Run != j.After:
		return fmt.Errorf("run %s has taken over this install", r.Run)
	case j.Boot:
		earlier := r.Earlier
		if !r.Began.IsZero() {
			earlier = new(j.saved)
		}
		*r = install.Record{Host: j.Name, Profile: j.Profile, Used: r.Used, Armed: r.Armed, Earlier: earlier, Machine: r.Machine}
		if machines, err := j.profile.ReadMachines(); err == nil && r.Machine == nil { // an unreadable list is reported by boot
			r.Machine = machines.IDs(j.Name)
		}
	case j.params.Kind == SkipID:
		r.Skipped = append(slices.Clone(r.Skipped), r.Stage)
		r.Reach(r.Stage+1, j.env.Now())
	}
	r.Check = install.Check{}
	r.Spared = false
	r.Run, r.Missing, r.Cause, r.Aside, r.Since = j.params.ID, "", "", false, j.env.Now()
	return j.save()
}

// save writes the record if it has changed.
func (j *job) save() error {
	if reflect.DeepEqual(j.record, j.saved) {
		return nil
	}
	last := j.record.Stage - 1
	for last >= j.saved.Stage && !j.profile.Has(last) {
		last--
	}
	switch r := &j.record; {
	case r.Stage == j.saved.Stage, r.Stage == install.Power:
	case slices.Contains(r.Skipped, last):
		j.progress.Log("skipped %s", last)
	case last >= j.saved.Stage:
		j.progress.Detail("%s", strings.TrimSuffix(fmt.Sprintf("passed %s: %s", last, r.Proof), ": "))
	}
	if j.savedAt.IsZero() || j.record.Stage != j.saved.Stage { // Amount writes to the ledger
		j.progress.Amount(int64(j.record.Stage), int64(install.Done), "stages")
	}
	j.saved, j.savedAt = j.record, time.Now()
	return j.set.Store.Put(j.record)
}

// update saves a stage change immediately. Other changes, such as new console lines, are
// delayed so that a run writes at most about 50 records per second.
func (j *job) update() error {
	if j.record.Stage == j.saved.Stage && time.Since(j.savedAt) < time.Duration(len(j.params.Hosts))*time.Second/50 {
		return nil
	}
	return j.save()
}

func (j *job) stages(ctx context.Context) error {
	r := &j.record
	if r.Stage <= install.SSH {
		if err := j.boot(ctx); err != nil {
			return err
		}
	}
	for _, s := range []struct {
		stage install.Stage
		do    func(context.Context) error
	}{{install.Change, j.change}, {install.Tests, j.test}} {
		if r.Stage == s.stage && j.profile.Has(s.stage) {
			if err := j.save(); err != nil {
				return err
			}
			if err := s.do(ctx); err != nil {
				return err
			}
		}
		r.Reach(s.stage+1, j.env.Now())
	}
	return nil
}

func (j *job) change(ctx context.Context) error {
	if err := j.set.Apply(ctx, j.env, j.profile.Change, j.host, j.progress); err != nil {
		return stuck{j.profile.Change + " was not applied", fleet.Reason(err)}
	}
	j.record.Saw(j.env.Now(), "%s was applied", j.profile.Change)
	return nil
}

// callLimit is the timeout for a call that has none of its own.
const callLimit = time.Minute
