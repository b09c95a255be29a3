package record

import (
	"strconv"
	"time"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// LockOf returns the lock described by a lock container's labels.
func LockOf(s fleet.Service, c *docker.Container) actions.Lock {
	pid, _ := strconv.Atoi(c.Labels[LabelLockPID])
	since, err := time.Parse(time.RFC3339, c.Labels[LabelLockSince])
	if err != nil {
		since = c.Created
	}
	return actions.Lock{Target: s.Target().Key(), Run: c.Labels[fleet.LabelRun], Title: c.Labels[LabelLockTitle], Since: since, Building: c.Labels[LabelLockBuilding] != "",
		Actor: actions.Actor{User: c.Labels[LabelLockUser], Host: c.Labels[LabelLockHost], Machine: c.Labels[LabelLockMachine], PID: pid, Console: c.Labels[LabelLockConsole]}}
}

// Its labels, in addition to fleet.LabelLock and fleet.LabelRun.
const (
	LabelLockTitle    = "ringside.lock.title"
	LabelLockUser     = "ringside.lock.user"
	LabelLockHost     = "ringside.lock.host"
	LabelLockPID      = "ringside.lock.pid"
	LabelLockMachine  = "ringside.lock.machine"
	LabelLockConsole  = "ringside.lock.console"
	LabelLockSince    = "ringside.lock.since"
	LabelLockBuilding = "ringside.lock.building" // set while the lock container yields to a rollback
	LabelLockTo       = "ringside.lock.to"       // see Lock.To
	LabelLockDeploys  = "ringside.lock.deploys"
	LabelLockKind     = "ringside.lock.kind"
	LabelLockTookOver = "ringside.lock.took-over" // ID of the run that must stop
)
