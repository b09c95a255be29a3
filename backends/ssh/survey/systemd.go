package survey

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
)

// systemd holds the output of "systemctl show" for a unit, and under "Unread" the drop-ins that
// are missing from it. It is empty for other units.
type systemd values

func parseSystemd(lines []string) systemd {
	sd := systemd{}
	for _, line := range lines {
		key, value, _ := strings.Cut(line, "=")
		sd[key] = append(sd[key], value)
	}
	return sd
}

func (sd systemd) get(key string) string { return values(sd).one(key) }

func (sd systemd) number(key string) int {
	n, _ := strconv.Atoi(sd.get(key))
	return n
}

func (sd systemd) up() bool {
	return slices.Contains([]string{"active", "reloading", "refreshing"}, sd.get("ActiveState"))
}

func (sd systemd) describe(u *Unit) {
	u.Load, u.Active, u.Sub, u.Result = sd.get("LoadState"), sd.get("ActiveState"), sd.get("SubState"), sd.get("Result")
	u.canReload = sd.get("CanReload") == "yes"
	u.Restarts = sd.number("NRestarts")
	u.DaemonReloadDue = sd.get("NeedDaemonReload") == "yes" || u.Load == "loaded" && sd["Unread"] != nil
}

// sinceBoot returns when an event happened; 0 if it has not.
func (sd systemd) sinceBoot(event string) time.Duration {
	n, _ := strconv.ParseInt(sd.get(event+"TimestampMonotonic"), 10, 53)
	return time.Duration(n) * time.Microsecond
}

// activation identifies the unit's current activation by a number that is above all PIDs.
func (sd systemd) activation() int {
	const lowest = 1 << 30
	return lowest + int(sd.sinceBoot("ActiveEnter").Microseconds()%lowest)
}

const systemdTime = "Mon 2006-01-02 15:04:05 MST"

// time returns when an event happened. systemd prints dates only to the second. Its monotonic
// clock is exact, but stands still while a machine is suspended.
func (sd systemd) time(event string, boot time.Time) time.Time {
	exact := boot.Add(sd.sinceBoot(event))
	date, err := time.Parse(systemdTime, sd.get(event+"Timestamp"))
	if err == nil && (exact.Before(date.Add(-time.Second)) || exact.After(date.Add(2*time.Second))) {
		return date.Add(time.Second)
	}
	return exact
}

var reloadCommand = lazyregexp.New(`; start_time=\[([^]]*)\] ; stop_time=\[[^]]*\] ; pid=\d+ ; code=exited ; status=0(/\S*)? }$`)

// reloaded returns when the unit was last reloaded, if that reload succeeded.
//
// systemd forgets the times in ExecReload at a daemon-reload, and has none for a daemon that
// reloads on a signal. But a unit that stays active changes its state only for a reload, or
// when its main process exits.
func (sd systemd) reloaded(boot time.Time) (at time.Time) {
	if result := sd.get("ReloadResult"); result != "" && result != "success" || sd.get("CanReload") == "no" {
		return at
	}
	changed := sd.sinceBoot("StateChange")
	exited := sd.get("SubState") == "exited" && sd.sinceBoot("ExecMainExit") > sd.sinceBoot("ActiveEnter") && changed-sd.sinceBoot("ExecMainExit") < time.Second
	if sd.get("ActiveState") == "active" && sd.get("ReloadResult") == "success" && changed > sd.sinceBoot("ActiveEnter") && !exited {
		return sd.time("StateChange", boot)
	}
	if commands := sd["ExecReload"]; commands != nil {
		if m := reloadCommand.FindStringSubmatch(commands[len(commands)-1]); m != nil {
			at, _ = time.Parse(systemdTime, m[1])
		}
	}
	return at
}

// bootClock has two times, counted from the kernel's start.
type bootClock struct {
	now    time.Duration
	booted time.Duration // when systemd had started all that is enabled; 0 if unknown
}

func readBootClock(shown string, uptime time.Duration) bootClock {
	clock := bootClock{now: uptime}
	for block := range strings.SplitSeq(shown, "\n\n") {
		if strings.Contains(block, "Id=multi-user.target") {
			clock.booted = parseSystemd(strings.Split(block, "\n")).sinceBoot("ActiveEnter")
		}
	}
	return clock
}

// isAfterBoot reports whether a start at that time was surely not the boot's, or one of its quick retries.
func (c bootClock) isAfterBoot(at time.Duration) bool {
	const retries = 2 * time.Second
	return c.booted > 0 && at > c.booted+retries
}
