package sshd

import (
	"bufio"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab/bmc"
)

// Host is a simulated Linux host. It has no shell: it recognises Ringside's scripts by name
// and supports a few commands. Set its fields before calling Serve.
type Host struct {
	Name, UUID        string
	Kernel, Installed string
	Booted            time.Time
	Started, Changed  time.Time // when its daemon started (zero if stopped) and when its configuration changed
	LegDown           bool      // eth1 in bond0 is down
	Disk              int       // percent of / in use
	Load, Memory      int       // percent in use; 0 for a modest default
	HasSlowDisk       bool      // sdc, which Swift knows as d2
	Plain             bool      // it has no daemon of its own
	Files             map[string]string
	Now               func() time.Time
	Machine           Machine         // nil if the host never reboots
	FailedDisks       func() []string // of its Swift node; may be nil

	// LogUploads, if set, passes on what a Swift node has logged within a range.
	LogUploads func(node string, since, until time.Time, each func(at time.Time, text string))
	// Asked, if set, is called with the name and the arguments of each script, before it runs.
	Asked func(script string, args []string)
	// Plays, if set, answers every script in the host's stead.
	Plays func(script string, args []string, input []byte) (output string)

	mu      sync.Mutex
	boot    int // how often it has booted
	jobs    map[string]job
	report  string             // from the last Puppet run
	backups map[string]*string // a nil entry means that the file did not exist
}

type job struct {
	ends    time.Time
	code    int
	output  string
	stopped bool
}

var quoted = regexp.MustCompile(`^ '((?:[^']|'\\'')*)'`)

// splitArgs returns the quoted words with which a text begins.
func splitArgs(text string) (args []string) {
	for m := quoted.FindStringSubmatch(text); m != nil; m = quoted.FindStringSubmatch(text) {
		args = append(args, strings.ReplaceAll(m[1], `'\''`, "'"))
		text = text[len(m[0]):]
	}
	return args
}

// Serve answers one session.
func (h *Host) Serve(_ context.Context, s Session) int {
	if s.Command == "" {
		return h.shell(s)
	}
	name := s.Command[strings.LastIndexByte(s.Command, ' ')+1:]
	in := bufio.NewReader(io.LimitReader(s, 16<<20))
	line, _ := in.ReadString('\n')
	args := splitArgs(strings.TrimPrefix(strings.NewReplacer(`\\`, `\`, `\n`, "\n").Replace(line), "set --"))
	if name == "ringside-logs" && len(args) > 0 {
		return h.serveLogs(args[0], in, s)
	}
	input, _ := io.ReadAll(in)
	if h.Asked != nil {
		h.Asked(strings.TrimPrefix(name, "ringside-"), args)
	}
	if h.Plays != nil {
		io.WriteString(s, h.Plays(strings.TrimPrefix(name, "ringside-"), args, input))
		return 0
	}
	boots := h.boots()
	h.mu.Lock()
	h.follow(boots)
	out, code := h.script(strings.TrimPrefix(name, "ringside-"), append(args, "", "", "", ""), string(input))
	reboots := name == "ringside-reboot" && h.Machine != nil && slices.Equal(args, []string{h.bootID()})
	h.mu.Unlock()
	if reboots {
		h.Machine.Reboot()
	}
	io.WriteString(s, out)
	return code
}

func (h *Host) script(name string, args []string, input string) (out string, code int) {
	if h.jobs == nil {
		h.jobs, h.backups = map[string]job{}, map[string]*string{}
	}
	text, exists := h.Files[args[0]]
	j, started := h.jobs[args[0]]
	switch name {
	case "facts":
		return h.facts(args), 0
	case "web-servers", "nginx-ages", "web-containers", "connections": // it has none
		out = "ringside:answers\n"
	case "services":
		if out = "ssh.service enabled\n"; !h.Plain {
			out = daemon + ".service enabled\n" + out
		}
	case "journal":
		out = h.journal(args)
	case "unit-file":
		out = "[Service]\nExecStartPre=/usr/sbin/" + daemon + " --test\n"
	case "config-test":
		out = "ringside:\n"
	case "command":
		out, code, _ = h.command(args[0])
	case "start":
		if !started {
			out, code, takes := h.job(args[1])
			h.jobs[args[0]] = job{ends: time.Now().Add(takes), code: code, output: out}
		}
	case "stop":
		if out = "ringside:\n"; started && time.Now().Before(j.ends) {
			h.jobs[args[0]] = job{stopped: true}
		}
	case "state":
		switch out = fmt.Sprintf("ringside:exited %d\n%s", j.code, j.output); {
		case !started:
			out = "ringside:absent\n"
		case j.stopped:
			out = "ringside:vanished\n"
		case time.Now().Before(j.ends):
			out = "ringside:running 0\n"
		}
	case "get", "marker":
		if out = "ringside:" + text; !exists && name == "get" {
			return args[0] + ": no such file\n", 44
		}
	case "sum":
		if out = "ringside:"; exists {
			out += fmt.Sprintf("%x\n", sha256.Sum256([]byte(text)))
		}
	case "serial":
		out = "ringside:disk " + bmc.DriveSerial(h.Name, path.Base(args[0])) + "\n"
	case "stage", "reboot", "dependants", "unit-settings":
	case "flag":
		h.Files[args[0]] = text
	case "unflag":
		delete(h.Files, args[0])
	case "report":
		out = "ringside:report\n" + h.report
	case "agent", "noop":
		out = "ringside:"
	case "readable":
		out = "ringside:" + confFile + "\nringside:" + sysctlFile + "\n"
	case "drift":
		out = "ringside:untouched " + confFile + "\nringside:untouched " + sysctlFile + "\n"
	case "revert":
		out = h.revert()
	case "stamp":
		h.Files[args[0]] = args[1] + "\n"
	case "put":
		if h.Files[args[0]] = input; exists {
			h.backups[args[3]] = &text
		}
	case "restore":
		if delete(h.Files, args[0]); h.backups[args[1]] != nil {
			h.Files[args[0]] = *h.backups[args[1]]
		}
	default:
		return "the hosts of the demo have no real shell\n", 127
	}
	return out, code
}

// facts simulates the output of the survey package's script.
func (h *Host) facts(args []string) string {
	var b strings.Builder
	now, eth1, failures := h.Now(), "up", 0
	if h.LegDown {
		eth1, failures = "down", 1
	}
	load, available := 1.42, 41943040
	if h.Load > 0 {
		load, available = 8*float64(h.Load)/100, 67108864/100*(100-h.Memory)
	}

	uptime := now.Sub(h.Booted).Seconds()
	fmt.Fprintf(&b, `ringside:1
proc/sys/kernel/osrelease:%s
proc/sys/kernel/random/boot_id:%s
proc/uptime:%.2f 0.00
etc/ringside/marker:%s
sys/class/dmi/id/product_uuid:%s
sys/class/net/bond0/bonding/slaves:eth0 eth1
sys/class/net/bond0/bonding/mode:active-backup 1
sys/class/net/bond0/bonding/active_slave:eth0
sys/class/net/eth0/bonding_slave/mii_status:up
sys/class/net/eth1/bonding_slave/mii_status:%s
sys/class/net/eth1/bonding_slave/link_failure_count:%d
proc/mounts:/dev/md0 / ext4 rw 0 0
sys/devices/system/cpu/online:0-7
proc/loadavg:%.2f 1.31 1.18 2/412 9120
proc/meminfo:MemTotal: 67108864 kB
proc/meminfo:MemAvailable: %d kB
installed:%s
`, h.Kernel, h.bootID(), uptime, strings.TrimSpace(h.Files[fleet.MarkerFile]), h.UUID, eth1, failures, load, available, h.Installed)
	b.WriteString(h.counters(uptime, load))
	const stat = "2006-01-02 15:04:05.000000000 -0700"
	for ; len(args) >= 5; args = args[5:] {
		fmt.Fprintf(&b, "unit:%s\n", args[0])
		if !h.Started.IsZero() {
			fmt.Fprintf(&b, "process:812 (%s) S%s %d\nclock:%.2f\nchanged:%s /proc/self/stat\nchanged:%s %s\n", args[0], strings.Repeat(" 0", 18),
				h.Started.Sub(h.Booted).Milliseconds()/10, uptime, now.UTC().Format(stat), h.Changed.UTC().Format(stat), args[4])
		}
	}
	return b.String() + "df:blocks\n" + h.df() + h.carried() + "end:\n"
}

func (h *Host) df() string {
	const blocks = 48_000_000
	used := blocks / 100 * h.Disk
	return fmt.Sprintf("Filesystem 1024-blocks     Used Available Capacity Mounted on\n/dev/md0   %11d %8d %9d %7d%% /\n", blocks, used, blocks-used, h.Disk)
}

// du lists the largest directories, in agreement with df.
func (h *Host) du() string {
	used := 0.46 * float64(h.Disk) // gigabytes
	return fmt.Sprintf("%.0fG\t/\n%.0fG\t/var\n%.0fG\t/var/log\n%.0fG\t/usr\n", used, 0.9*used, 0.7*used, 0.08*used)
}

// Install gives the host a fresh OS with the given files.
func (h *Host) Install(files map[string]string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.Copy(h.Files, files)
	h.Booted, h.Started = h.Now(), h.Now()
}

// Runs sets the running kernel, until the next boot.
func (h *Host) Runs(kernel string) {
	boots := h.boots()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.follow(boots)
	h.Kernel = kernel
}
