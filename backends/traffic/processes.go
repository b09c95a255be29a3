package traffic

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"ringside/backends/base/sanitize"
)

// ticks is USER_HZ, the unit of times in /proc (proc(5)). It is 100 on all supported
// architectures.
const ticks = 100

// process holds the fields of /proc/PID/stat.
type process struct {
	pid, parent int
	name        string
	start       time.Duration // after boot
}

// parseStat reads /proc/PID/stat, whose second field is a name in parentheses that may
// contain anything.
func parseStat(text string) (p process, ok bool) {
	pid, rest, _ := strings.Cut(text, " (")
	end := strings.LastIndexByte(rest, ')')
	f := strings.Fields(rest[end+1:])
	if end < 0 || len(f) < 20 {
		return p, false
	}
	p.pid, _ = strconv.Atoi(pid)
	p.parent, _ = strconv.Atoi(f[1])
	began, err := strconv.ParseInt(f[19], 10, 64)
	p.name, p.start = rest[:end], time.Duration(began)*(time.Second/ticks)
	return p, err == nil
}

// procFile reads one of a process's files in /proc. The result is empty if the process has
// exited.
func procFile(ctx context.Context, on machine, pid int, name string) (string, error) {
	text, err := on.read(ctx, fmt.Sprintf("/proc/%d/%s", pid, name), 64<<20)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
		return "", nil
	}
	return string(text), err
}

// startJitter is the margin of error in a process's start time. The kernel counts both that
// time and the uptime in hundredths of a second.
const startJitter = 50 * time.Millisecond

// master is the observed state of nginx's processes.
type master struct {
	workers []int     // workers that accept requests, sorted
	oldest  time.Time // when the oldest worker started, by that machine's clock
	leaving []int     // workers that are finishing their connections
	err     error     // why the processes could not be read
	noPID   bool      // the PID file is missing or has no PID
}

var errNoPID = errors.New("no PID")

// pidOf reads a PID file.
func pidOf(ctx context.Context, on machine, file string) (int, error) {
	b, err := on.read(ctx, file, 64<<10)
	if err != nil {
		return 0, err
	}
	pid, err := strconv.Atoi(string(bytes.TrimSpace(b)))
	if err != nil || pid <= 1 {
		return 0, &reason{why: file + " does not contain a PID", hint: `check that nginx is running, and the proxy's "pid" setting`, err: errNoPID}
	}
	return pid, nil
}

// readMaster finds nginx's workers.
func readMaster(ctx context.Context, on machine, pidFile string) (m master) {
	var now time.Time
	var uptime time.Duration
	var pid int
	var pidErr error
	var stats []string
	err := readAll(on,
		func() (err error) { now, uptime, err = on.clock(ctx); return err },
		func() error { pid, pidErr = pidOf(ctx, on, pidFile); return pidErr },
		func() (err error) { stats, err = on.processes(ctx); return err },
	)
	if err != nil {
		return master{err: err, noPID: errors.Is(pidErr, fs.ErrNotExist) || errors.Is(pidErr, errNoPID)}
	}

	var children []process
	for _, text := range stats {
		if p, ok := parseStat(text); ok && p.parent == pid {
			children = append(children, p)
		}
	}
	titles, err := on.titles(ctx, children)
	if err != nil {
		return master{err: err}
	}
	for _, p := range children {
		switch title := titles[p.pid]; {
		case strings.Contains(title, "shutting down"):
			m.leaving = append(m.leaving, p.pid)
		case strings.Contains(title, "worker process"):
			m.workers = append(m.workers, p.pid)
			if at := now.Add(p.start - uptime); m.oldest.IsZero() || at.Before(m.oldest) {
				m.oldest = at
			}
		}
	}
	if len(m.workers) == 0 {
		m.err = fmt.Errorf("process %d (from %s) has no nginx workers", pid, pidFile)
	}
	slices.Sort(m.workers)
	return m
}

// hangUp tells nginx's master to reload. It checks the process first, because the PID may
// have been reused and a HUP would kill the unrelated process.
func hangUp(ctx context.Context, on machine, pidFile string) error {
	pid, err := pidOf(ctx, on, pidFile)
	if err != nil {
		return err
	}
	if _, _, err := on.clock(ctx); errors.Is(err, errNoProc) {
		return on.hangUp(ctx, pid)
	}
	switch title, err := on.read(ctx, fmt.Sprintf("/proc/%d/cmdline", pid), 64<<10); {
	case errors.Is(err, fs.ErrNotExist):
		return &reason{why: fmt.Sprintf("nginx is not running: no process %d (from %s)", pid, pidFile)}
	case err != nil:
		return err
	case !bytes.Contains(title, []byte("nginx")):
		return &reason{why: fmt.Sprintf("process %d (from %s) is not nginx", pid, pidFile), hint: "check the proxy's \"pid\" setting"}
	}
	return on.hangUp(ctx, pid)
}

// sameStart is the maximum difference between a process's age and its reported uptime. A
// slow machine can take this long to load a large configuration.
const sameStart = time.Minute

// earlierThan finds old HAProxy processes that are still draining after a reload. The
// current process lists them on its command line (-sf). pid must be the process that
// reported this uptime, not one with the same PID on another machine or in a container.
// HAProxy's clock stops while it is suspended or its machine is paused, so if its age and
// uptime disagree, the process is identified by its socket instead.
func earlierThan(ctx context.Context, on machine, pid int, uptime time.Duration, socket string) (out []int, err error) {
	var sinceBoot time.Duration
	var stat, line string
	err = readAll(on,
		func() (err error) { _, sinceBoot, err = on.clock(ctx); return err },
		func() (err error) { stat, err = procFile(ctx, on, pid, "stat"); return err },
		func() (err error) { line, err = procFile(ctx, on, pid, "cmdline"); return err },
	)
	if err != nil {
		return nil, err
	}
	if p, _ := parseStat(stat); p.name != "haproxy" || (sinceBoot-p.start-uptime).Abs() > sameStart && !listens(ctx, on, pid, socket) {
		return nil, fmt.Errorf("its process %d is on another machine or in a container", pid)
	}

	args := strings.Split(line, "\x00")
	for i := slices.Index(args, "-sf") + 1; i > 0 && i < len(args); i++ {
		old, err := strconv.Atoi(args[i])
		if err != nil {
			break
		}
		name, err := procFile(ctx, on, old, "comm")
		if err != nil {
			return nil, err
		}
		if strings.TrimSpace(name) == "haproxy" { // the PID may have been reused
			out = append(out, old)
		}
	}
	return out, nil
}

// listens reports whether a process has a Unix socket at the given path. HAProxy binds the
// socket under a longer name and then renames it, but the kernel still reports the original
// name.
func listens(ctx context.Context, on machine, pid int, path string) bool {
	mine, _ := sockets(ctx, on, pid)
	text, _ := procFile(ctx, on, pid, "net/unix")
	for line := range strings.Lines(text) {
		// number, references, protocol, flags, type, state, inode, path (proc(5))
		if f := strings.Fields(line); len(f) > 7 && mine[f[6]] && (f[7] == path || strings.HasPrefix(f[7], path+".")) {
			return true
		}
	}
	return false
}

// sockets returns the inodes of the sockets that a process has open.
func sockets(ctx context.Context, on machine, pid int) (map[string]bool, error) {
	links, err := on.descriptors(ctx, pid)
	mine := map[string]bool{}
	for _, link := range links {
		if inode, ok := strings.CutPrefix(link, "socket:["); ok {
			mine[strings.TrimSuffix(inode, "]")] = true
		}
	}
	return mine, err
}

// connected counts connections from the given processes to any of the given addresses. The
// processes must share a network namespace. An address with a host name matches by its port.
func connected(ctx context.Context, on machine, pids []int, to []string) (n int, err error) {
	var wanted []server
	for _, address := range to {
		s, ok := serverAt(address)
		if !ok && len(pids) > 0 {
			return 0, fmt.Errorf("%q is not a host and port", sanitize.Line(address))
		}
		wanted = append(wanted, s)
	}
	var tables string
	for _, pid := range pids {
		mine, err := sockets(ctx, on, pid)
		if err != nil {
			return 0, err
		}
		if tables == "" {
			for _, name := range []string{"net/tcp", "net/tcp6"} {
				text, err := procFile(ctx, on, pid, name)
				if err != nil {
					return 0, err
				}
				tables += text
			}
		}
		for line := range strings.Lines(tables) {
			// sl, local, remote, state, queues, timer, retransmits, uid, timeout, inode (proc(5))
			if f := strings.Fields(line); len(f) > 9 && mine[f[9]] && slices.ContainsFunc(wanted, func(s server) bool { return s.mayBe(kernelAddress(f[2])) }) {
				n++
			}
		}
	}
	return n, nil
}

// kernelAddress parses an address such as "0100007F:1F90": four-byte words in host byte
// order (assumed little-endian), then the port.
func kernelAddress(text string) netip.AddrPort {
	host, port, _ := strings.Cut(text, ":")
	var raw []byte
	for i := 0; i+8 <= len(host); i += 8 {
		word, err := strconv.ParseUint(host[i:i+8], 16, 32)
		if err != nil {
			return netip.AddrPort{}
		}
		raw = append(raw, byte(word), byte(word>>8), byte(word>>16), byte(word>>24))
	}
	ip, ok := netip.AddrFromSlice(raw)
	p, err := strconv.ParseUint(port, 16, 16)
	if !ok || err != nil {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(ip.Unmap(), uint16(p))
}
