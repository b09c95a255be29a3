package docker

import (
	"io"
	"time"
)

// Detail is the full description of one container, read on demand, with secrets masked.
type Detail struct {
	Container
	Hostname, User, WorkDir string
	Entrypoint, Cmd         []string
	Env                     []EnvVar // in the engine's order
	MountList               []Mount
	NetworkList             []Network
	Limits                  Limits
	HealthLog               []HealthProbe // oldest first
	HealthTest              []string
	LogDriver               string
	Raw                     []byte // the engine's JSON, indented and stripped of control sequences
	At                      time.Time
	Plain                   *Detail // the unmasked version; nil in Plain itself

	hide func(string) string // masks the container's secrets in other text
}

// EnvVar is an environment variable. Secret is true if any part of its value is masked.
type EnvVar struct {
	Name, Value string
	Secret      bool
}

// Mount is a bind, volume or tmpfs mount.
type Mount struct {
	Type, Name, Source, Target, Mode string
	ReadOnly                         bool
}

// Network is a container's attachment to a network.
type Network struct {
	Name, IP, Gateway, MAC string
	Aliases                []string
}

// Limits are the cgroup limits; 0 means none.
type Limits struct {
	NanoCPUs          int64 // 1e9 = one core
	CPUShares         int64
	CPUSet            string
	Memory            int64 // bytes
	MemoryReservation int64
	MemorySwap        int64 // bytes, -1 = unlimited
	PIDs              int64
}

// HealthProbe is one run of the health check.
type HealthProbe struct {
	Start, End time.Time
	ExitCode   int
	Output     string
}

// Processes is a container's process list (docker top).
type Processes struct {
	Titles []string
	Rows   [][]string
}

// Stream identifies the output stream of a log line.
type Stream uint8

// Log streams. A container with a TTY has only Stdout.
const (
	Stdout Stream = 1
	Stderr Stream = 2
)

// LogLine is one sanitised line of a container's log. Text is truncated to MaxLogLine bytes,
// and Cut is the number of bytes dropped.
type LogLine struct {
	At     time.Time // the engine's timestamp
	Stream Stream
	Text   string
	Cut    int

	// The length of the line as it was written, and what JSON's escapes add to that.
	Bytes, Escapes int

	plain string // Text as it was, if it had one of the container's secrets
}

// Matches tests a line as it was written, so that a search can find where a secret has leaked.
func (l LogLine) Matches(test func(string) bool) bool {
	if l.plain != "" {
		return test(l.plain)
	}
	return test(l.Text)
}

// MaxLogLine is the maximum length of a log line, in bytes.
const MaxLogLine = 64 << 10

// LogOptions selects the part of a log to read.
type LogOptions struct {
	Tail         int       // number of lines from the end; 0 means all if Since is zero
	Since, Until time.Time // zero means unbounded
	Follow       bool
	Stdout       bool
	Stderr       bool
}

// ShellOptions describes an interactive command in a container.
type ShellOptions struct {
	Command []string // nil means the first of bash, ash and sh that exists
	Stdin   io.Reader
	Stdout  io.Writer
	Term    string // TERM in the container; default xterm-256color
	Size    func() (width, height uint16)
	Resized <-chan struct{} // signalled whenever Size changes
}

// LimitChange holds new limits. Nil fields are left unchanged.
type LimitChange struct {
	NanoCPUs *int64 // 0 removes the limit
	Memory   *int64 // bytes; 0 removes the limit
}

// PullProgress is a progress update from an image pull.
type PullProgress struct {
	Layer, Status string
	Current       int64 // bytes
	Total         int64 // bytes; 0 if not reported
}
