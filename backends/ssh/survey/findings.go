package survey

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Level is the severity of a finding.
type Level uint8

// Levels, in increasing order. A Note is shown with the host, but is not a problem.
const (
	Note Level = iota + 1
	Warning
	Critical
)

func (l Level) String() string { return [...]string{"ok", "note", "warning", "critical"}[l] }

// Kinds of findings.
const (
	KindSSH      = "ssh"
	KindLogin    = "login"
	KindSlow     = "slow"
	KindMarker   = "marker"
	KindNoMarker = "no marker"
	KindUnit     = "unit"
	KindStale    = "stale"
	KindDeleted  = "deleted"
	KindLostLeg  = "lost leg"
	KindBond     = "bond"
	KindDisk     = "disk"
	KindKernel   = "kernel"
	KindMemory   = "memory"
	KindClock    = "clock"
	KindDropped  = "dropped"
	KindDrained  = "drained"
)

// Finding is one problem on a host. Hosts with the same problem have the same Text;
// host-specific information goes in Detail.
type Finding struct {
	Kind   string
	Key    string // which finding of its kind, whatever the wording; "" if only Text tells them apart
	Unit   string // the unit, if the finding is that it is stopped
	Level  Level
	Text   string
	Detail string
	Do     string
	Since  time.Time // zero if unknown

	Advice *advice.Advice // the command that does what Do says, or nil
}

// Fix returns what to do, with the command if there is one.
func (f Finding) Fix() string {
	if f.Advice == nil {
		return f.Do
	}
	return f.Do + ": " + f.Advice.String()
}

// Target returns the unit as a target on its host.
func (u Unit) Target(h fleet.Host) fleet.Target {
	return fleet.Target{Kind: fleet.KindUnit, Scope: h.Name, Name: u.Name, Site: h.Site, Environment: h.Environment}
}

// Thresholds.
const (
	NearlyFull  = 90 // disk usage, in percent
	full        = 98
	diskMargin  = 5                       // by which usage must fall for a finding to clear
	slowStart   = 1900 * time.Millisecond // a command that takes this long to start is slow
	recentCrash = 10 * time.Minute
)

// judge lists what is wrong with a host, worst first.
func judge(h fleet.Host, f *Facts, delay time.Duration) (out []Finding) {
	stamp := advice.Action("hosts.stamp", fleet.Target{Kind: fleet.KindHost, Name: h.Name, Site: h.Site, Environment: h.Environment})
	switch conflict := f.Marker.Conflict(h); {
	case f.markerUnreadable:
		out = append(out, Finding{Kind: KindMarker, Key: "unread", Level: Warning, Text: "marker is not readable", Do: "make " + fleet.MarkerFile + " readable by all"})
	case conflict != "":
		out = append(out, Finding{Kind: KindMarker, Level: Warning, Text: conflict, Detail: string(f.Marker),
			Do: "find out which is right, then fix ringside.yaml, or rewrite the marker with an override", Advice: stamp})
	case f.Marker == "":
		out = append(out, Finding{Kind: KindNoMarker, Level: Note, Text: "no marker", Do: "write one", Advice: stamp})
	}
	for _, u := range f.Units {
		out = slices.Concat(out, u.findings(h), u.crashes(), u.deletions())
	}
	for _, s := range f.Services.Items {
		out = append(out, s.findings(h)...)
	}
	for _, u := range f.Inactive.Items {
		out = append(out, u.findings(h)...)
	}
	if f.HasUnreadUnits() {
		out = append(out, Finding{Kind: KindUnit, Key: "unread", Level: Note, Text: "its services are unknown: systemctl does not answer"})
	}
	for _, b := range f.Bonds {
		out = append(out, b.findings()...)
	}
	for _, d := range f.Disks {
		out = append(out, d.findings()...)
	}
	for _, m := range f.mountFaults {
		out = append(out, m.finding())
	}
	if f.disksUnread {
		out = append(out, Finding{Kind: KindDisk, Key: "unread", Level: Warning, Text: "its disks are unknown: df does not answer", Do: "look for a hung disk with dmesg"})
	}
	if f.Headroom.IsLow {
		out = append(out, f.describeLowMemory())
	}
	if f.OldKernel() {
		out = append(out, Finding{Kind: KindKernel, Key: f.Kernel + "/" + f.Installed, Level: Warning, Text: "reboot due: runs " + f.Kernel + ", has " + f.Installed})
	} else if f.rebootAsked {
		out = append(out, Finding{Kind: KindKernel, Key: "asked", Level: Warning, Text: "reboot due: /run/reboot-required exists", Detail: f.rebootFor})
	}
	if delay >= slowStart {
		out = append(out, Finding{Kind: KindSlow, Level: Note, Text: "slow: commands take seconds to start", Detail: "took " + human.Span(delay),
			Do: "check its load, name lookups and login scripts"})
	}
	slices.SortStableFunc(out, func(a, b Finding) int { return int(b.Level) - int(a.Level) })
	return out
}

func (u Unit) findings(h fleet.Host) []Finding {
	switch u.State {
	case Stopped:
		return []Finding{u.down(h)}
	case Frozen:
		return []Finding{u.describeFreeze(Critical)}
	case Unknown:
		f := Finding{Kind: KindUnit, Level: Warning, Text: "cannot check " + u.Name + ": " + u.Why}
		if u.denied {
			f.Do = `set "sudo: true" in the host's ssh settings`
		}
		return []Finding{f}
	case Stale:
		f := Finding{Kind: KindStale, Key: u.Name, Level: Warning, Text: u.Name + " is using an old configuration: restart due", Since: u.Changed,
			Do: "restart it", Advice: advice.Action("units.restart", u.Target(h))}
		switch {
		case u.DaemonReloadDue:
			f.Detail, f.Do, f.Since = "its unit file changed, and systemd has not read it", "a restart runs daemon-reload first", time.Time{}
		case u.Changed.After(u.Loaded):
			f.Detail = u.File + " changed " + human.Span(u.Changed.Sub(u.Loaded)) + " after it started"
			if u.canReload && !u.Rejected && !strings.HasPrefix(u.File, "/etc/systemd/") {
				f.Do, f.Advice = "try a reload first, which does not stop it", advice.Action("units.reload", u.Target(h))
			}
		default:
			f.Detail = u.File + " changed after it started, and a reload does not apply a unit file"
		}
		return []Finding{f}
	}
	return nil
}

func (u Unit) describeFreeze(level Level) Finding {
	return Finding{Kind: KindUnit, Key: u.Name + "/frozen", Level: level, Text: u.Name + " is frozen (SIGSTOP)", Detail: fmt.Sprint("process ", u.PID), Do: "kill -CONT resumes it"}
}

// down describes a unit that is not up.
func (u Unit) down(h fleet.Host) Finding {
	f := Finding{Kind: KindUnit, Key: u.Name + "/stopped", Unit: u.Name, Level: Critical, Text: u.Name + " is stopped", Do: "start the unit; if the stop is intended, put the host on hold"}
	const journal = "see why"
	switch {
	case u.Load == "not-found": // a hold must not hide this
		f.Key, f.Unit, f.Text, f.Do = u.Name+"/not-found", "", u.Name+" is not found: systemd has no such unit", `install it, or correct its "systemd:" name`
	case u.Load != "" && u.Load != "loaded":
		f.Key, f.Text, f.Do = u.Name+"/"+u.Load, u.Name+" is stopped, and its unit is "+u.Load, "see systemctl status on the host"
	case strings.HasPrefix(u.Sub, "auto-restart"):
		f.Key, f.Text, f.Detail, f.Do = u.Name+"/restarting", u.Name+" is down, and waits to be restarted", human.Count(u.Restarts, "restart")+" so far", journal
		f.Advice = readJournalAdvice(h, u.Name)
	case u.Active == "failed":
		f.Key, f.Text, f.Detail, f.Do = u.Name+"/failed", u.Name+" is stopped: it failed", "systemd reports "+u.Result, journal
		f.Advice = readJournalAdvice(h, u.Name)
	case u.Active == "activating":
		f.Key, f.Unit, f.Level, f.Text, f.Do = u.Name+"/starting", "", Warning, u.Name+" is still starting", ""
	default:
		f.Advice = advice.Action("units.start", u.Target(h))
	}
	return f
}

// crashes reports automatic restarts. They are a problem while they follow failures, repeated and recent.
func (u Unit) crashes() []Finding {
	if u.Restarts == 0 || u.Life() == 0 {
		return nil
	}
	f := Finding{Kind: KindUnit, Key: u.Name + "/restarted", Level: Note, Text: u.Name + " was restarted by systemd",
		Detail: human.Count(u.Restarts, "restart") + ", the last one " + human.Span(max(u.Age.Truncate(time.Second), time.Second)) + " ago"}
	if u.Restarts-u.recycled > 1 && u.Age < recentCrash {
		f.Key, f.Level, f.Text, f.Do = u.Name+"/crashing", Warning, u.Name+" keeps restarting", "see why with journalctl -u on the host"
	}
	return []Finding{f}
}

// deletions reports deleted files. A directory's time alone proves none, so that is only a note.
func (u Unit) deletions() (out []Finding) {
	for _, file := range u.Missing {
		out = append(out, Finding{Kind: KindDeleted, Key: u.Name + "/" + file, Level: Warning, Text: u.Name + " lacks " + file, Detail: "it is missing",
			Do: "restore it before the next restart, or remove it from the unit's file list"})
	}
	if u.emptied != "" && u.State == Running && u.Missing == nil {
		out = append(out, Finding{Kind: KindDeleted, Level: Note, Text: u.Name + " may have lost a file from the directory " + u.emptied,
			Detail: "the directory changed after the unit started, but none of its files did", Do: "if a file was deleted, restart the unit"})
	}
	return out
}

func (b Bond) findings() []Finding {
	var up, down, failures []string
	for _, l := range b.Legs {
		if l.Up {
			up = append(up, l.Name)
		} else {
			down = append(down, l.Name)
		}
		failures = append(failures, l.Name+": "+human.Count(l.Failures, "link failure"))
	}
	f := Finding{Kind: KindBond, Key: b.Name + "/" + strings.Join(up, ",") + "/" + strings.Join(down, ","), Level: Warning, Detail: strings.Join(failures, ", "), Do: "check the cable and the switch port"}
	switch {
	case up == nil:
		f.Level, f.Text = Critical, b.Name+" has no link"
	case down != nil:
		f.Kind = KindLostLeg
		f.Text = fmt.Sprintf("%s lost %s; traffic now uses %s", b.Name, strings.Join(down, " and "), strings.Join(up, " and "))
	case len(up) == 1:
		f.Text, f.Do = b.Name+" has only one member, "+up[0], "add the missing interface to the bond"
	default:
		return nil
	}
	return []Finding{f}
}

func (d Disk) findings() []Finding {
	limit := func(percent int, level Level) int {
		if d.was >= level {
			return percent - diskMargin
		}
		return percent
	}

	f := Finding{
		Kind:   KindDisk,
		Level:  Critical,
		Detail: fmt.Sprintf("%d %% of space and %d %% of inodes used", d.Used, d.Inodes),
		Do:     "delete or move files; du -x shows what fills it",
	}
	switch {
	case d.Used >= limit(full, Critical):
		f.Key = "full" + d.Mount
		f.Text = "disk " + d.Mount + " is full"
	case d.Inodes >= limit(full, Critical):
		f.Key = "inodes" + d.Mount
		f.Text = "disk " + d.Mount + " is out of inodes"
		f.Do = "delete files; du -x --inodes shows where they are"
	case d.Full() >= limit(NearlyFull, Warning):
		f.Key = "nearly-full" + d.Mount
		f.Level = Warning
		f.Text = "disk " + d.Mount + " is nearly full"
	default:
		return nil
	}
	return []Finding{f}
}
