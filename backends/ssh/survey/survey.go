// Package survey reads a host's actual state: its kernel, marker, daemons, bonds and disks.
// It runs one read-only shell script and installs nothing on the host.
package survey

import (
	"cmp"
	"context"
	_ "embed"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// Facts is an immutable snapshot of what one host reported.
type Facts struct {
	Kernel    string // running
	Installed string // newest kernel of the same flavour in /boot; "" if none is visible
	Uptime    time.Duration
	BootID    string // new at every boot; "" if the host has none
	Marker    fleet.Marker
	UUID      string   // of the board; usually only root may read it
	MACs      []string // of the physical ports
	Units     []Unit
	Bonds     []Bond
	Disks     []Disk   // fullest first
	Shares    []string // where network file systems are mounted, unless on demand
	Via       string   // which SSH client was used
	Way       ssh.Way  `json:"-"`
	Findings  []Finding
	Carried

	Counters Counters `json:"-"`

	MayNeedReboot bool `json:"-"` // it is unknown whether its packages ask for one

	mountFaults      []mountFault
	disksUnread      bool
	markerUnreadable bool
	rebootAsked      bool   // /run/reboot-required exists
	rebootFor        string // the packages that asked
}

// OldKernel reports whether a newer kernel is installed than the one that runs.
func (f *Facts) OldKernel() bool { return newer(f.Installed, f.Kernel) }

// Unit is the state of a daemon.
type Unit struct {
	Name    string    `json:"name"`
	State   UnitState `json:"state"`
	PID     int       `json:"pid,omitempty"`
	Loaded  time.Time `json:"loaded,omitzero"`   // when it last started or reloaded
	File    string    `json:"file,omitempty"`    // the most recently changed configuration file
	Changed time.Time `json:"changed,omitzero"`  // when File changed
	Why     string    `json:"why,omitempty"`     // why the state is unknown
	Missing []string  `json:"missing,omitempty"` // files that are listed by exact name but do not exist

	Started time.Time     `json:"started,omitzero"`
	Age     time.Duration `json:"-"` // since it started, by the host's clock

	// What systemd reports; empty for a unit with a pid file.
	Load            string `json:"load,omitempty"`     // loaded, not-found, masked, …
	Active          string `json:"active,omitempty"`   // active, failed, activating, …
	Sub             string `json:"sub,omitempty"`      // running, exited, auto-restart, …
	Result          string `json:"result,omitempty"`   // success, exit-code, signal, …
	Restarts        int    `json:"restarts,omitempty"` // automatic ones, since it was last started by hand
	DaemonReloadDue bool   `json:"daemon_reload_due,omitempty"`
	// Rejected says that it was told to reload after its files changed, but the reload failed or
	// started no new worker.
	Rejected bool `json:"-"`

	canReload  bool
	recycled   int    // the restarts up to its last clean exit
	activation int    // stands in for the PID of a unit without a main process
	denied     bool   // it is Unknown for lack of permission
	emptied    string // a directory modified more recently than any of the unit's files in it
}

// Life is 0 if the unit is not up, and otherwise a number that changes when it restarts. It is
// the PID if the unit has a main process. A unit whose files cannot be read is Unknown, but
// still has a life.
func (u Unit) Life() int { return cmp.Or(u.PID, u.activation) }

// Status is State in the words that fit the unit: "not found" or "failed" instead of "stopped".
func (u Unit) Status() string {
	switch {
	case u.State != Stopped:
	case u.Load == "not-found":
		return "not found"
	case strings.HasPrefix(u.Sub, "auto-restart"):
		return "waiting to restart"
	case u.Active == "failed":
		return "failed"
	case u.Active == "activating":
		return "starting"
	case u.Active == "deactivating":
		return "stopping"
	}
	return string(u.State)
}

// UnitState is the status of a daemon.
type UnitState string

// States of a unit.
const (
	Running UnitState = "running"
	Stale   UnitState = "stale"   // started before its configuration changed
	Stopped UnitState = "stopped" // not up, for whatever reason; see Unit.Status
	Frozen  UnitState = "frozen"  // by SIGSTOP or a debugger
	Unknown UnitState = "unknown"
)

// Bond is a bonded network interface.
type Bond struct {
	Name   string `json:"name"`
	Mode   string `json:"mode"`
	Active string `json:"active,omitempty"` // the leg in use, in modes that use only one
	Legs   []Leg  `json:"legs"`
}

// Leg is one link of a bond.
type Leg struct {
	Name     string `json:"name"`
	Up       bool   `json:"up"`
	Failures int    `json:"failures"` // since boot
}

// Disk is a file system that is meant to be writable.
type Disk struct {
	Mount  string `json:"mount"`
	Device string `json:"device"`
	Size   int64  `json:"size_bytes"`
	Used   int    `json:"used_percent"`
	Inodes int    `json:"inodes_percent"`

	was Level // of its finding in the last reading
}

// Full returns the disk's usage in percent: space or inodes, whichever is higher.
func (d Disk) Full() int { return max(d.Used, d.Inodes) }

//go:embed facts.sh
var source string

//go:embed carried.sh
var carriedSource string

//go:embed mounts.sh
var mountsSource string

//go:embed strain.sh
var strainSource string

// HAProxyClient defines the shell function ask_haproxy.
//
//go:embed haproxy_client.sh
var HAProxyClient string

var script = sync.OnceValue(func() string {
	return compact(source + readinessSource + mountsSource + HAProxyClient + strainSource + carriedSource)
})

var commentOrIndentation = lazyregexp.New(`(?m)^\t*(#.*\n)?`)

// compact shortens a script, because the host reads it byte by byte.
func compact(script string) string { return commentOrIndentation.ReplaceAllString(script, "") }

// Detail asks a reading for more than the usual.
type Detail struct {
	Units      []fleet.Unit // instead of those that "units:" lists
	Containers bool
	Processes  bool
	NewLogin   bool // an open connection would hide a dead sshd
}

// variables returns the line that tells the script what to read.
func (d Detail) variables() string {
	value := map[bool]string{true: "yes"}
	return "containers=" + value[d.Containers] + " processes=" + value[d.Processes] + "\n"
}

// read reads the facts of a host.
func (h *Host) read(ctx context.Context, d Detail) (*Facts, error) {
	units := d.Units
	if units == nil {
		units = h.units
	}

	s := ssh.Script{Name: "facts", Text: d.variables() + script(), Limit: 8 << 20, Sudo: h.Spec().SSH.Sudo}
	for _, u := range units {
		workers := "no"
		if u.Workers {
			workers = "yes"
		}
		s.Args = append(s.Args, u.Name, u.PIDFile, u.Systemd, workers, strings.Join(withDirectories(u.Files), "\n"))
	}

	asked := time.Now()
	r, err := h.Run(ctx, s)
	if err == nil {
		err = h.Check(s, r)
	}
	if err != nil {
		return nil, err
	}
	f, ok := parse(string(r.Out), units)
	if !ok {
		return nil, &fleet.Error{Where: "host " + h.Spec().Name, Op: s.Name, Trouble: ssh.Failed,
			Why: "logged in, but the host did not run the script", Hint: "check that the account has a shell and no forced command"}
	}

	h.of.memory.learn(h.Spec(), h.Resolved(ctx), &f.Carried)
	f.Clock.compare(asked, time.Now())
	h.of.memory.applyThresholds(h.Spec(), f, time.Now())
	f.Way = h.Way()
	f.Via, f.Findings = h.Via(), judge(h.Spec(), f, r.Delay)
	return f, nil
}

// directory is a suffix that marks a directory to be checked only for deleted files.
const directory = "/./"

const wildcards = "*?["

// withDirectories adds the directory of each pattern such as conf.d/*, since the directory
// changes when a file is deleted. Patterns such as /etc/swift*.conf are skipped because
// other programs share their directory.
func withDirectories(files []string) []string {
	out := slices.Clone(files)
	for _, f := range files {
		dir, name := path.Dir(f), path.Base(f)
		dropIns := strings.HasSuffix(dir, ".d") || strings.HasSuffix(dir, "-enabled")
		if (strings.HasPrefix(name, "*") || dropIns && strings.ContainsAny(name, wildcards)) && !slices.Contains(out, dir+directory) {
			out = append(out, dir+directory)
		}
	}
	return out
}
