package changes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/hosts"
	"ringside/actions/running/health"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/change"
	"ringside/backends/ssh/survey"
)

// reloadedUnits returns the units that the change reloads or restarts, in its order. A stop that a start follows
// is a restart.
func (x *hostStep) reloadedUnits() (reloaded []fleet.Unit) {
	units := x.units(nil, nil)
	for _, e := range x.effects {
		i := slices.IndexFunc(units, func(u fleet.Unit) bool { return e.On(u, change.Restart, change.Stop) && !e.New })
		if i >= 0 && !x.leavesStopped(units[i]) {
			reloaded = append(reloaded, units[i])
			units = slices.Delete(units, i, i+1)
		}
	}
	return reloaded
}

// isRestorable reports whether a rollback can restore all files. If not, a restart might load a mix that
// stops a working daemon, whereas one that rejects a reload keeps running.
func (x *hostStep) isRestorable() bool {
	files, _ := change.Lasting(lasting(x.store, x.name(), x.run.ID, x.effects), x.store.Units[x.name()])
	return files == nil
}

// listAddedUnits returns the services that did not exist before the change.
func (x *hostStep) listAddedUnits() (names []string) {
	for _, e := range x.effects {
		name := strings.TrimSuffix(e.Name, ".service")
		isStarted := e.Kind == change.Start || e.Kind == change.Restart
		isAddedHere := e.New && e.Host == ""
		if isAddedHere && isStarted && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func (x *hostStep) nameAddedUnits(progress actions.Progress) {
	for _, name := range x.listAddedUnits() {
		progress.Log("the change added %s; to remove it, run on the host: systemctl stop %[2]s; systemctl disable %[2]s; systemctl daemon-reload; systemctl reset-failed %[2]s", name, shellquote.Join(name))
	}
}

// hasBroken reports whether the run has broken something on the host, or on a client, which any of its
// hosts may have caused. Only then does a rollback start a daemon that is down.
func (x *hostStep) hasBroken() bool {
	r, err := x.store.Record(x.name())
	return err == nil && r.Run == x.run.ID && (r.Lost != "" || x.brokeClient)
}

func (x *hostStep) describeReloads() []actions.Finding {
	var commands []string
	for _, u := range x.reloadedUnits() {
		if x.onlyReloads(u) {
			commands = append(commands, "reloads "+u.Name)
		} else if x.isRestorable() {
			commands = append(commands, "restarts "+u.Name)
		}
	}
	if commands == nil {
		return nil
	}
	return []actions.Finding{actions.NewFinding("restore/reloads", actions.Note, x.name(), "to load the restored files, Ringside "+human.Few(commands, 5))}
}

// reloadRestored makes daemons read the restored files, as the change made them read its own. It goes by
// their state, so it is safe to repeat.
func (x *hostStep) reloadRestored(ctx context.Context, progress actions.Progress) (failed error) {
	holds, err := x.holds(ctx)
	units := slices.DeleteFunc(x.reloadedUnits(), func(u fleet.Unit) bool { return len(holds.Free(x.name(), []string{u.Name})) == 0 })
	if err != nil || len(units) == 0 {
		return err
	}
	facts, err := x.set.readUnits(ctx, x.name(), units)
	if err != nil {
		return err
	}

	awaitPeers := sync.OnceFunc(func() { x.awaitRestartedPeers(ctx, progress) })
	for i, u := range units {
		now := facts.Units[i]
		isDown := now.State == survey.Stopped || now.Sub == "exited"
		mayLackFile := now.Missing != nil || now.MayHaveLostFile()
		mayBeStale := now.State == survey.Stale || now.State == survey.Unknown || mayLackFile

		switch {
		case !x.ranBefore(u.Name):
		case x.onlyReloads(u) && !isDown:
			failed = cmp.Or(failed, x.load(ctx, progress, reload, u, facts))
		case !x.isRestorable():
			progress.Log("not restarted, since some files are not restored: %s", u.Name)
		case isDown && x.hasBroken():
			failed = cmp.Or(failed, x.restartAgain(ctx, progress, u, facts))
		case !isDown && (mayBeStale || x.hasRestarted(now)):
			awaitPeers()
			failed = cmp.Or(failed, x.restartAgain(ctx, progress, u, facts))
		}
	}
	return failed
}

// hasRestarted reports whether a daemon has started since the run came to its host, or may have.
func (x *hostStep) hasRestarted(now survey.Unit) bool {
	r, err := x.store.Record(x.name())
	life, isKnown := r.Before[now.Name]
	return err != nil || r.Run != x.run.ID || !isKnown || life != now.Life()
}

// undoRestarts is when each wave of a rollback last restarted a daemon.
type undoRestarts struct {
	mu      sync.Mutex
	byStage map[int]time.Time
}

func (r *undoRestarts) note(stage int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.byStage[stage] = time.Now()
}

func (r *undoRestarts) findLatestOutside(stage int) (latest time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for other, at := range r.byStage {
		if other != stage && at.After(latest) {
			latest = at
		}
	}
	return latest
}

// awaitRestartedPeers keeps a host that works in service until those of the rollback's previous wave have
// had their time to settle, and a front uses them again. A drained host's pool has been seen to have them.
func (x *hostStep) awaitRestartedPeers(ctx context.Context, progress actions.Progress) {
	r, err := x.store.Record(x.name())
	isBroken := err == nil && r.Lost != ""
	if isBroken || actions.DrainNotes(ctx)[actions.NoteDrained] != nil {
		return
	}

	wait := time.Until(x.restarts.findLatestOutside(x.stage).Add(x.settle))
	if x.brokeClient {
		wait = max(wait, health.ShunTime)
	}
	if wait > 0 {
		progress.Detail("waiting %s, so that its proxies always have a working server", human.Span(wait))
		_ = retry.Sleep(ctx, wait) // the restart fails too
	}
}

// restartAgain returns once the daemon has its ports again, so that the next wave has a working peer.
func (x *hostStep) restartAgain(ctx context.Context, progress actions.Progress, u fleet.Unit, before *survey.Facts) error {
	const startLimit = 2 * time.Minute
	if err := x.load(ctx, progress, restart, u, before); err != nil {
		return err
	}
	defer x.restarts.note(x.stage)

	countPorts := func(f *survey.Facts) int {
		return len(slices.DeleteFunc(slices.Clone(f.LastingPorts()), func(p survey.Port) bool { return p.Unit == "" || !u.Is(p.Unit) }))
	}
	for began := time.Now(); countPorts(before) > 0 && time.Since(began) < startLimit; {
		now, err := x.set.readUnits(ctx, x.name(), []fleet.Unit{u})
		isOver := err != nil || countPorts(now) > 0 || now.Units[0].State == survey.Stopped // the judge reports a failure
		if isOver || retry.Sleep(ctx, time.Second) != nil {
			break
		}
	}
	return nil
}

// ranBefore is false for a daemon that the run itself has first started, and whose files may be gone again.
func (x *hostStep) ranBefore(unit string) bool {
	r, err := x.store.Record(x.name())
	life, known := r.Before[unit]
	return err != nil || r.Run != x.run.ID || !known || life != 0
}

func (x *hostStep) load(ctx context.Context, progress actions.Progress, v unitVerb, u fleet.Unit, facts *survey.Facts) error {
	host := x.set.hosts[x.name()]
	sudo := x.set.usesSudo(host.Spec()) || x.run.Become

	switch test, err := host.TestConfig(ctx, u, sudo); {
	case err != nil:
		return fmt.Errorf("its files are restored, but the configuration of %s could not be tested: %s; retry the rollback", u.Name, why(err))
	case test.Complaint != "":
		return fmt.Errorf("its files are restored, but the configuration of %s is broken; %s says: %s", u.Name, test.Command, test.Complaint)
	}

	units := []fleet.Unit{u}
	command := v.command(units, facts, false)
	if v == restart && u.Systemd != "" { // a crash loop has used up its starts
		command = shellquote.Join("systemctl", "reset-failed", u.Systemd) + "; " + command
	}
	if sudo {
		command = `if [ "$(id -u)" != 0 ]; then exec ` + shellquote.Join("sudo", "-n", "sh", "-c", command) + "; fi; " + command
	}

	job := ssh.Job{Host: host.Host, ID: actions.NewID(x.env.Now())}
	end, err := hosts.Follow(ctx, job, command, ssh.JobState{Phase: ssh.Absent}, progress)
	if err == nil && (end.Phase != ssh.Exited || end.Code != 0) {
		err = commandFailure(string(end.Output))
	}
	if err != nil {
		return fmt.Errorf("its files are restored, but the %s of %s failed: %s", v.verb, u.Name, why(err))
	}

	_, _ = v.await(ctx, x.set, x.name(), units) // checkRestored and the judge report what is left
	progress.Log("%sed %s", v.verb, u.Name)
	return nil
}
