package installs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/reading/identity"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/install"
)

// boot takes the host from power-on to a login that returns the expected marker.
func (j *job) boot(ctx context.Context) error {
	r := &j.record
	logs, err := j.openLogs(ctx)
	if err != nil {
		return err
	}
	if r.Began.IsZero() {
		if err := j.awaitRound(ctx); err != nil {
			return err
		}
		select {
		case j.turns <- struct{}{}:
			j.endTurn = sync.OnceFunc(func() { <-j.turns })
		case <-ctx.Done():
			return ctx.Err()
		}
		if j.strayed.Load() {
			return stuck{"not started", "a host outside this run has booted from the network"}
		}
		if int(j.failed.Load()) >= j.params.StopAt {
			return stuck{"not started", "too many other hosts are stuck"}
		}
	}
	j.console = j.listen(ctx)
	defer j.console.stop()
	if r.Stage == install.Power {
		if err := j.powerOn(ctx, logs); err != nil {
			return err
		}
	}
	return j.follow(ctx, logs)
}

// checksLast is how long the answer of stillAllowed counts.
const checksLast = time.Second

// stillAllowed checks, just before a host is erased, what may have changed while it waited.
func (j *job) stillAllowed(ctx context.Context, logs *install.Evidence, on bool) error {
	if err := actions.Admit(ctx); err != nil {
		return err
	}
	if err := j.stillUnclaimed(ctx); err != nil {
		return err
	}
	if err := j.stillConfigured(ctx); err != nil {
		return err
	}
	switch {
	case j.Released:
		return nil
	case on && !j.On:
		return stuck{"not started", "the host is on, but it was not on when the plan was made: check whether someone is using it"}
	case j.Tried.IsZero():
		return nil
	}
	events, _ := logs.Of(j.Name, j.Tried) // unreadable logs are reported by follow
	server := install.SSHRefuses
	if on {
		server = knock(ctx, j.shell, callLimit)
	}
	switch finished := server == install.SSHAnswers || j.profile.Reported(install.Record{}, events) != nil; {
	case ctx.Err() != nil:
		return ctx.Err()
	case !finished && server == install.SSHSilent && !logs.ShowsNothingFetched(j.record.Earlier):
		return stuck{"not erased again", "the host is on and SSH does not reach it, so its last install may have finished"}
	case !finished:
		return nil
	}
	j.record.Used = true
	return stuck{"not erased again", "its last install seems to have finished while this run was waiting"}
}

// stillUnclaimed is a precondition of the erase that no override lifts: whoever has put the host on
// hold since it was found empty may have put data on it.
func (j *job) stillUnclaimed(ctx context.Context) error {
	holds, err := j.env.Ledger.Holds(ctx)
	for _, h := range holds {
		isLater := !h.Since.Before(j.params.Made) && h.Stands(j.env.Now())
		if isLater && identity.HoldApplies(j.env, h, j.host.Target()) {
			return stuck{"not started", "put on hold by " + h.By + ": " + h.Why}
		}
	}
	return err
}

// powerOn boots the host from the network, once. If a killed run already powered the host
// on, it is left running.
func (j *job) powerOn(ctx context.Context, logs *install.Evidence) error {
	r := &j.record
	failed := func(err error) error {
		if t := fleet.TroubleOf(err); t == bmcstate.Silent || t == bmcstate.Refused { // omit the address so that errors across a rack can be grouped
			return stuck{"not powered on", "its BMC does not answer"}
		}
		return stuck{"not powered on", fleet.Short(err)}
	}
	events, _ := logs.During(r) // unreadable logs are reported by follow
	f, err := j.bmc.Status(ctx)
	switch {
	case err != nil:
		return failed(err)
	case !r.Began.IsZero() && (f.Power != bmcstate.Off || len(events) > 0):
		r.Reach(install.DHCP, j.env.Now())
		return nil
	}

	isOn := f.Power != bmcstate.Off
	if err := j.stillAllowed(ctx, logs, isOn); err != nil {
		return err
	}
	if isOn && j.Round > 0 {
		waitBegan := time.Now()
		if err := j.takeDown(ctx); err != nil {
			return err
		}
		if time.Since(waitBegan) > checksLast {
			if err := j.stillAllowed(ctx, logs, isOn); err != nil {
				return err
			}
		}
	}
	if err := j.sameMachine(ctx); errors.As(err, new(stuck)) {
		return err
	} else if err != nil {
		return failed(err)
	}

	if isOn {
		j.wasCut = true
		if err := j.power(ctx, bmcstate.ForceOff, bmcstate.Off); err != nil {
			return failed(err)
		}
	}
	j.console.ofOldSystem = j.console.Lines()
	r.Stale = logs.Forget(j.Name)
	r.Began, r.Since, r.Armed, r.Earlier = j.env.Now(), j.env.Now(), true, nil
	r.Machine, r.Unlit = logs.Machine(j.Name), true
	if err := j.save(); err != nil {
		return err
	}
	// If this call were cancelled, it could take effect after the call that clears it.
	whole, cancel := context.WithTimeout(context.WithoutCancel(ctx), callLimit)
	defer cancel()
	kept, err := j.bmc.SetBoot(whole, bmc.Boot{Device: bmc.PXE, EFI: !j.profile.Legacy, EFIKnown: true})
	if err == nil && kept.Device != bmc.PXE {
		err = errors.New("its BMC accepted network boot, but did not save it")
	}
	if err == nil && kept.EFIKnown && kept.EFI == j.profile.Legacy {
		err = errors.New("its BMC keeps a boot mode that differs from the profile's: change the mode in its firmware, or legacy: in the profile")
	}
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return failed(err)
	}
	r.Unlit = false
	if err := j.save(); err != nil {
		return err
	}
	if err := j.power(ctx, bmcstate.TurnOn, bmcstate.On); err != nil {
		r.Unlit = true
		return failed(err)
	}
	r.Saw(j.env.Now(), "powered on")
	r.Reach(install.DHCP, j.env.Now())
	return nil
}

// power sends a command, and waits until the BMC reports the new state. It repeats a request to turn on,
// which many BMCs refuse just after a power cut.
func (j *job) power(ctx context.Context, verb bmcstate.Verb, want bmcstate.Power) error {
	const repeatAfter = 5 * time.Second
	ctx, cancel := context.WithTimeout(ctx, j.profile.Limits[install.Power])
	defer cancel()

	var refusal error
	var sent time.Time
	for pause := (retry.Backoff{Min: 20 * time.Millisecond, Max: time.Second}); ; {
		if sent.IsZero() || (refusal != nil && time.Since(sent) > repeatAfter) {
			refusal = j.bmc.Switch(ctx, verb)
			sent = time.Now()
		}
		switch trouble := fleet.TroubleOf(refusal); {
		case refusal == nil:
		case trouble == bmcstate.Silent: // an unanswered command may still have run
			refusal = nil
		case verb != bmcstate.TurnOn, trouble == bmcstate.WrongPassword:
			return refusal
		}

		if f, err := j.bmc.Status(ctx); err == nil && f.Power == want {
			return nil
		}
		if !pause.Wait(ctx) {
			return cmp.Or(refusal, fmt.Errorf("its BMC received the command, but does not report that the power is %s", want))
		}
	}
}

// pxeOff clears the boot override and reads it back.
func (j *job) pxeOff(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	kept, err := j.bmc.SetBoot(ctx, bmc.Boot{Device: bmc.NoDevice})
	if err == nil && kept.Device == bmc.PXE {
		return errors.New("its BMC is still set to boot from the network")
	}
	j.record.Armed = j.record.Armed && err != nil
	return err
}

// follow watches the evidence until the host's marker can be read or a stage times out.
func (j *job) follow(ctx context.Context, logs *install.Evidence) error {
	r := &j.record
	early := sync.OnceFunc(func() { _ = j.pxeOff(ctx) }) // retried at the end, where errors are checked
	login := &login{shell: j.shell}
	judged := r.Judged
	watching := j.env.Now() // after a resume, the evidence may be older than any timeout
	for pause := (retry.Backoff{Min: 20 * time.Millisecond, Max: time.Second}); ; {
		now := j.env.Now()          // taken before reading the logs, so that no event before the deadline is missed
		events, _ := logs.During(r) // unreadable logs are reported by explain
		j.console.note(r)
		if j.profile.Advance(r, events); r.Since.Sub(now) > time.Minute { // the log's clock is ahead, which must not extend the time limit
			r.Since = now
		}
		if request, loops := j.profile.Loops(events, judged, now); loops {
			if j.booting(ctx) {
				r.Saw(request.At, "%s", request)
				return j.stopLoop(ctx)
			}
			judged = request.At.Add(time.Nanosecond)
		}
		if !j.Identity.Proven {
			if cause := j.outsider(logs); cause != "" {
				j.strayed.Store(true)
				return stuck{"another host booted instead", cause}
			}
		}
		if r.Stage > install.Answers {
			j.endTurn()
		}
		if r.Stage > install.Kernel {
			early()
		}
		if cause := cmp.Or(j.console.findFatalLine(r.Stage), j.profile.FindFailure(r, events)); cause != "" {
			return stuck{install.Missing[r.Stage], cause}
		}
		if r.Stage == install.SSH || r.Stage == install.Installed && j.profile.Report == "" {
			if marker := login.marker(ctx); marker != "" {
				return j.accept(ctx, marker)
			}
			if err := j.checkKey(ctx, login); err != nil {
				return err
			}
		}
		if err := j.update(); err != nil {
			return err
		}
		if limit := j.profile.Limits[r.Stage]; now.Sub(r.Since) > limit && now.Sub(watching) > limit {
			s := j.explain(ctx, logs, login)
			s.cause = cmp.Or(j.outsider(logs), s.cause)
			s.missing += " within " + human.Span(limit)
			return s
		}
		if !pause.Wait(ctx) {
			return ctx.Err()
		}
	}
}

// outsider returns a cause if a host outside the run has requested the kernel while this one has
// stayed silent. That never cuts any power: the request may have nothing to do with this run.
func (j *job) outsider(logs *install.Evidence) string {
	if j.record.Stage != install.DHCP {
		return ""
	}
	other := logs.Outsider(j.record.Began, func(host string) bool {
		if slices.ContainsFunc(j.params.Hosts, func(e entry) bool { return e.Name == host && e.Boot }) {
			return true
		}
		r, _ := j.set.Store.Record(host) // an unreadable record explains nothing
		return !r.Began.IsZero() && (r.Stage <= install.Installed && !r.Stuck() || r.Since.After(j.record.Began))
	})
	if other == "" {
		return ""
	}
	return other + " requested the kernel and may be erased: check it now, then check whether the BMC addresses are swapped"
}

// booting checks the present before the logs may cut a host's power: the BMC must control this
// very machine, and no system may answer on it.
func (j *job) booting(ctx context.Context) bool {
	return knock(ctx, j.shell, 3*time.Second) != install.SSHAnswers && !errors.As(j.sameMachine(ctx), new(stuck)) && ctx.Err() == nil
}

// stopLoop cuts the power before the installer can erase the disks again.
func (j *job) stopLoop(ctx context.Context) error {
	j.record.Stage = install.Installed
	s := stuck{"it did not boot from its disk", "it started to reinstall itself, so Ringside powered it off: put its disk first in the boot order"}
	if err := j.power(ctx, bmcstate.ForceOff, bmcstate.Off); err != nil {
		s.cause = "it is reinstalling itself and could not be powered off: " + fleet.Short(err)
		return s
	}
	j.record.Used = false // its system has never started
	return s
}

// accept checks the marker written by the answer file. It never writes a marker itself.
func (j *job) accept(ctx context.Context, marker fleet.Marker) error {
	r := &j.record
	r.Reach(install.SSH, j.env.Now())
	r.Saw(j.env.Now(), "logged in; the marker says %s", marker)
	if conflict := marker.Conflict(j.host); conflict != "" {
		return stuck{"its marker is wrong", conflict + ": check that it got the right answer file"}
	}
	err := j.pxeOff(ctx)
	for try := 1; err != nil && try < 3 && retry.Rest(ctx, time.Second, nil); try++ { // a BMC is often slow while its host boots
		err = j.pxeOff(ctx)
	}
	if err != nil {
		return stuck{"it might reinstall itself", fleet.Short(err)}
	}

	r.Reach(install.Change, j.env.Now())
	if err := j.save(); err != nil { // from now on, SSH records the host's key
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	_ = j.shell.RecordKey(ctx) // otherwise the next login does
	return nil
}
