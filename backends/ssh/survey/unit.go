package survey

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/fleet"
)

// process holds fields from /proc/PID/stat.
type process struct {
	pid         int
	name, state string
	started     time.Duration // after boot
}

func parseProcess(line string) (p process, ok bool) {
	open, closed := strings.IndexByte(line, '('), strings.LastIndexByte(line, ')')
	f := strings.Fields(line[closed+1:])
	if open < 0 || closed < open || len(f) < 20 {
		return p, false
	}
	p.pid, _ = strconv.Atoi(strings.TrimSpace(line[:open]))
	ticks, err := strconv.ParseInt(f[19], 10, 40)
	p.name, p.state, p.started = line[open+1:closed], f[0], time.Duration(ticks)*10*time.Millisecond
	return p, err == nil
}

// clockError allows for rounding in the kernel's clocks. It is always applied in the
// daemon's favour, so a daemon that restarts right after a change is never reported as
// stale.
const clockError = 30 * time.Millisecond

// stamp parses a time that stat printed in UTC, and returns the text after it.
func stamp(line string) (at time.Time, rest string) {
	f := append(strings.SplitN(line, " ", 3), "", "")
	at, _ = time.Parse(time.DateTime, f[0]+" "+f[1])
	return at, strings.TrimPrefix(f[2], "+0000 ")
}

// ctimes parses lines of "TIME FILE".
func ctimes(lines []string) map[string]time.Time {
	out := map[string]time.Time{}
	for _, line := range lines {
		if at, file := stamp(line); !at.IsZero() {
			out[file] = at
		}
	}
	return out
}

// unit determines the state of a daemon. It compares ctimes, because tools that copy files
// often keep an old mtime.
func unit(spec fleet.Unit, v values) Unit {
	u := Unit{Name: spec.Name, State: Stopped}
	sd := parseSystemd(v["systemd"])
	sd.describe(&u)
	p, alive := parseProcess(strings.Join(v["process"], ""))
	alive = alive && p.state != "Z"
	switch {
	case u.Active != "" && !sd.up():
		return u
	case v.one("unknown") != "":
		u.State, u.Why = Unknown, v.one("unknown")
		return u
	case u.Active != "":
		u.PID, u.activation = sd.number("MainPID"), sd.activation()
	case alive:
		u.PID = p.pid
	default:
		return u
	}
	changed := ctimes(v["changed"])
	now, pidFile := changed["/proc/self/stat"], changed[spec.PIDFile]
	if now.IsZero() {
		u.State, u.Why = Unknown, "the host has no usable stat command"
		return u
	}
	if now.Nanosecond() == 0 { // this version of stat rounds down to seconds
		now = now.Add(time.Second)
	}
	boot := now.Add(clockError - seconds(v.one("clock")))
	if u.Started = boot.Add(p.started); !alive {
		u.Started = sd.time("ActiveEnter", boot)
	}
	if !pidFile.IsZero() && u.Started.Sub(pidFile) > time.Minute && !strings.HasPrefix(spec.Name, p.name) {
		return Unit{Name: spec.Name, State: Stopped} // stale PID file: another process has reused the PID
	}
	// A PID file written at startup is timestamped by the same clock as the other files, so
	// it needs no margin. This catches a file that is written just after a restart.
	if pidFile.Nanosecond() != 0 && u.Started.Sub(pidFile) < time.Second && pidFile.Before(u.Started) {
		u.Started = pidFile
	}
	u.Age = now.Sub(u.Started)
	// Workers are better evidence than systemd, for which a reload succeeds once the signal is
	// sent. A single new worker proves nothing: it may replace one that crashed.
	reloaded := sd.reloaded(boot)
	var workers []time.Duration
	for _, line := range v["worker"] {
		if w, ok := parseProcess(line); ok && w.state != "Z" {
			workers = append(workers, w.started)
		}
	}
	if workers != nil {
		reloaded = boot.Add(slices.Min(workers))
	}
	u.Loaded = slices.MaxFunc([]time.Time{u.Started, pidFile, reloaded}, time.Time.Compare)
	delete(changed, "/proc/self/stat")
	delete(changed, spec.PIDFile)
	if u.compare(spec, v, changed); p.state == "T" {
		u.State, u.Why = Frozen, ""
	}
	if u.State == Stale && u.Sub == "running" && u.Changed.After(u.Loaded) &&
		sd.sinceBoot("StateChange") > sd.sinceBoot("ActiveEnter") && sd.time("StateChange", boot).After(u.Changed) {
		result := sd.get("ReloadResult")
		u.Rejected = result != "" && result != "success" || workers != nil && boot.Add(slices.Max(workers)).Before(u.Changed)
	}
	return u
}

// compare sets the state of a unit that is up, given the ctimes of its existing files.
func (u *Unit) compare(spec fleet.Unit, v values, changed map[string]time.Time) {
	maps.DeleteFunc(changed, func(file string, _ time.Time) bool { return strings.HasSuffix(file, directory) })
	u.File, u.Changed = latest(changed)
	if link, at := latest(ctimes(v["link"])); at.After(u.Changed) {
		u.File, u.Changed = link, at
	}
	hidden := unreadable(v)
	for _, file := range spec.Files {
		if _, there := changed[file]; !there && len(changed) > 0 && hidden == "" && !strings.ContainsAny(file, wildcards) {
			u.Missing = append(u.Missing, file)
		}
	}
	if !u.Changed.After(u.Loaded) {
		u.findDeleted(v["entry"])
	}
	definition, defined := latest(ctimes(v["definition"]))
	switch {
	case defined.After(u.Started): // a reload does not apply a unit file
		u.State, u.File, u.Changed = Stale, definition, defined
	case u.Changed.After(u.Loaded), u.DaemonReloadDue:
		u.State = Stale
	case hidden != "":
		u.State, u.Why, u.denied = Unknown, hidden, v["denied"] != nil || strings.HasSuffix(hidden, "Permission denied")
	case len(spec.Files) > 0 && len(changed) == 0:
		u.State, u.Why = Unknown, "none of its files can be found"
	default:
		u.State = Running
	}
}

func latest(ctimes map[string]time.Time) (file string, at time.Time) {
	for _, name := range slices.Sorted(maps.Keys(ctimes)) {
		if ctimes[name].After(at) {
			file, at = short(name), ctimes[name]
		}
	}
	return file, at
}

// unreadable says why some of a unit's files may not have been seen, or returns "".
func unreadable(v values) string {
	if dir := v.one("denied"); dir != "" {
		return "this user cannot read " + dir
	}
	for _, line := range v["stat"] {
		if !strings.HasSuffix(line, "No such file or directory") && !strings.HasSuffix(line, "Not a directory") {
			return cmp.Or(short(line), "stat failed")
		}
	}
	return ""
}

// findDeleted looks for a directory that changed after the unit loaded its files, although none of those
// files did. A deletion does that, but so does an editor that has only opened a file.
func (u *Unit) findDeleted(entries []string) {
	if dir, changed := latest(ctimes(entries)); changed.After(u.Loaded) {
		u.emptied = strings.TrimSuffix(dir, directory)
	}
}

// MayHaveLostFile reports whether a directory of the unit's files has changed since it loaded them.
func (u Unit) MayHaveLostFile() bool { return u.emptied != "" }
