package traffic

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"ringside/backends/fleet/bound"
)

// ticks is USER_HZ, the unit of times in /proc (proc(5)). It is 100 on all supported
// architectures.
const ticks = 100

// readMaster inspects nginx's workers in /proc.
func readMaster(pidFile string) (m master) {
	pid, err := pidOf(pidFile)
	if err != nil {
		return master{err: err}
	}
	all, err := os.ReadDir("/proc")
	if err != nil {
		return master{err: err}
	}
	uptime, err := sinceBoot()
	if err != nil {
		return master{err: err}
	}
	for _, d := range all {
		child, err := strconv.Atoi(d.Name())
		if err != nil {
			continue
		}
		parent, start, ok := readStatus(child)
		if !ok || parent != pid {
			continue
		}
		title, _ := bound.File(fmt.Sprintf("/proc/%d/cmdline", child), 64<<10)
		switch {
		case bytes.Contains(title, []byte("shutting down")):
			m.leaving = append(m.leaving, child)
		case bytes.Contains(title, []byte("worker process")):
			m.workers = append(m.workers, child)
			if at := time.Now().Add(start - uptime); at.After(m.newest) {
				m.newest = at
			}
		}
	}
	if len(m.workers) == 0 {
		m.err = fmt.Errorf("process %d (from %s) has no nginx workers", pid, pidFile)
	}
	slices.Sort(m.workers)
	return m
}

// readStatus returns a process's parent and start time since boot from /proc/PID/stat. The
// second field there is a parenthesised name that can contain anything.
func readStatus(pid int) (parent int, start time.Duration, ok bool) {
	b, err := bound.File(fmt.Sprintf("/proc/%d/stat", pid), 64<<10)
	if err != nil {
		return 0, 0, false // it has exited
	}
	_, rest, found := strings.Cut(string(b[bytes.LastIndexByte(b, ')')+1:]), " ")
	f := strings.Fields(rest)
	if !found || len(f) < 20 {
		return 0, 0, false
	}
	parent, err = strconv.Atoi(f[1])
	began, err2 := strconv.ParseInt(f[19], 10, 64)
	return parent, time.Duration(began) * time.Second / ticks, err == nil && err2 == nil
}

func sinceBoot() (time.Duration, error) {
	b, err := bound.File("/proc/uptime", 64<<10)
	if err != nil {
		return 0, err
	}
	first, _, _ := strings.Cut(string(b), " ")
	s, err := strconv.ParseFloat(first, 64)
	return time.Duration(s * float64(time.Second)), err
}

// hangUp signals nginx's master to reload. It checks the process name first, because the PID
// may have been reused by a process that SIGHUP would kill.
func hangUp(pidFile string) error {
	pid, err := pidOf(pidFile)
	if err != nil {
		return err
	}
	title, err := bound.File(fmt.Sprintf("/proc/%d/cmdline", pid), 64<<10)
	if errors.Is(err, os.ErrNotExist) {
		return &reason{why: fmt.Sprintf("nginx is not running: no process %d (from %s)", pid, pidFile), err: err}
	}
	if err == nil && !bytes.Contains(title, []byte("nginx")) {
		return &reason{why: fmt.Sprintf("process %d (from %s) is not nginx", pid, pidFile), hint: "check pid in the proxy's settings"}
	}
	return syscall.Kill(pid, syscall.SIGHUP)
}
