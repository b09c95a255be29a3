package lab

import (
	"cmp"
	"time"
)

// EngineOptions describes an engine. Only Name is required.
type EngineOptions struct {
	Name, Site, Environment string
	Host                    string // host it runs on; "" if unspecified

	Version string // engine version; default "28.5.1"
	API     string // newest supported API version; default "1.51" ("1.41" is Engine 20.10)
	CPUs    int    // default 8
	Memory  int64  // bytes, default 32 GiB

	Containers  []ContainerSpec
	Images      []string      // in addition to the containers' images
	PullTakes   time.Duration // duration of a pull; default 3 s
	LiveRestore bool          // containers survive an engine restart
}

// ContainerSpec describes a container. Only Name is required. Its slices and maps are never
// modified, so specs may share them.
type ContainerSpec struct {
	Name    string // not validated, so tests can use names that Docker would reject
	Image   string // default "busybox:1.36"
	Command []string
	Env     []string
	Labels  map[string]string
	TTY     bool
	Shells  []string // installed shells; nil means sh and ash, empty means none

	Project, Service string // used for the Compose labels
	Ports            []PortSpec
	Mounts           []MountSpec
	Files            map[string]int64 // sizes of files it has written to its own layer or a volume
	Networks         []string         // default Project_default, or bridge
	Links            []LinkSpec

	State    string        // running (default), paused, exited, created, restarting, dead
	Age      time.Duration // time since creation; default one hour
	Up       time.Duration // time since it started or, if not running, since it exited; default Age
	ExitCode int           // last exit code, if not running
	OOM      bool
	Restarts int

	Fleeting bool   // started with --rm, so removed on exit
	Policy   string // restart policy: no (default), always, unless-stopped, on-failure, on-failure:3
	CPUs     float64
	Memory   int64         // limit in bytes, 0 for none
	Takes    time.Duration // time from SIGTERM to exit; if longer than the grace period, it is killed
	OnTerm   int           // exit code after SIGTERM, default 0
	Health   *HealthSpec
	Load     Load
	Logs     string // log style: nginx, go, java, postgres, redis, rabbit, cron, colour; "" for none
	LogRate  float64
	Life     Life
}

func (s *ContainerSpec) image() string { return cmp.Or(s.Image, "busybox:1.36") }

// LinkSpec is a --link to another container.
type LinkSpec struct{ ID, Alias string }

// PortSpec is an exposed port. If Public is 0, it is not published.
type PortSpec struct {
	Public, Private uint16
	Protocol        string // default tcp
	IP              string // default 0.0.0.0
}

// MountSpec is one mount.
type MountSpec struct {
	Type     string // bind or volume (default)
	Name     string // for a volume
	Source   string // for a bind mount
	Target   string
	ReadOnly bool
}

// HealthSpec is a health check. A started container becomes healthy after one
// Interval.
type HealthSpec struct {
	Test     []string
	Interval time.Duration // default 10 s
	Status   string        // initial status; default healthy

	StartPeriod time.Duration // only reported
}

// Load is a container's resource usage. Zero fields get modest defaults.
type Load struct {
	CPU    float64 // average cores in use
	Memory int64   // bytes
	Leak   int64   // bytes leaked per hour of uptime; OOM-killed at the limit
	Net    float64 // bytes per second
	Disk   float64 // bytes per second
	PIDs   int
}

// Life schedules a container's spontaneous events. A zero duration disables the event.
type Life struct {
	CrashEvery     time.Duration // uptime before it crashes
	CrashCode      int
	UnhealthyEvery time.Duration
	UnhealthyFor   time.Duration
	RunEvery       time.Duration // interval for a recurring job that exits with code 0
	RunFor         time.Duration
}
