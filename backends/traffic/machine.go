package traffic

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"ringside/backends/fleet/bound"
)

// machine is where a proxy runs: the local machine or a host reached over SSH. Drivers
// access files, sockets and processes only through it, so they behave the same in both
// cases.
type machine interface {
	read(ctx context.Context, path string, limit int) ([]byte, error)
	// replace overwrites a file atomically. It cannot be cancelled, because it is also used
	// to roll back a failed switch.
	replace(path string, data []byte) error
	modified(ctx context.Context, path string) (time.Time, error)
	setModified(ctx context.Context, path string, at time.Time) error
	dial(ctx context.Context, network, address string) (net.Conn, error)
	// run runs a program, and returns what it printed even if it fails.
	run(ctx context.Context, args []string) (output string, err error)
	hangUp(ctx context.Context, pid int) error

	// The following methods need Linux's /proc.
	clock(ctx context.Context) (now time.Time, uptime time.Duration, err error)
	processes(ctx context.Context) (stats []string, err error)        // each /proc/PID/stat
	titles(ctx context.Context, of []process) (map[int]string, error) // the processes' command lines
	descriptors(ctx context.Context, pid int) (links []string, err error)
}

var errNoProc = errors.New("cannot inspect processes on this system")

// here is the machine that Ringside runs on.
type here struct{}

func (here) read(_ context.Context, path string, limit int) ([]byte, error) {
	return bound.File(path, int64(limit))
}

func (here) replace(path string, data []byte) error { return replaceFile(path, data) }

func (here) modified(_ context.Context, path string) (time.Time, error) {
	info, err := os.Stat(path)
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}

func (here) setModified(_ context.Context, path string, at time.Time) error {
	return os.Chtimes(path, at, at)
}

func (here) dial(ctx context.Context, network, address string) (net.Conn, error) {
	return (&net.Dialer{}).DialContext(ctx, network, address)
}

func (here) run(ctx context.Context, args []string) (string, error) {
	if _, err := exec.LookPath(args[0]); err != nil && !strings.Contains(args[0], "/") {
		if path, err := exec.LookPath("/usr/sbin/" + args[0]); err == nil { // /usr/sbin is not in every user's PATH
			args = append([]string{path}, args[1:]...)
		}
	}
	out := bound.NewOutput(64 << 10)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr = out, out
	err := bound.Run(cmd)
	return out.String(), err
}

func (here) hangUp(_ context.Context, pid int) error {
	if runtime.GOOS == "windows" {
		return &reason{why: "nginx cannot be signalled on this system", hint: "set a reload command for the proxy"}
	}
	p, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	defer p.Release()
	return p.Signal(syscall.SIGHUP)
}

func (here) clock(context.Context) (time.Time, time.Duration, error) {
	if runtime.GOOS != "linux" {
		return time.Time{}, 0, errNoProc
	}
	text, err := bound.File("/proc/uptime", 64<<10)
	if err != nil {
		return time.Time{}, 0, err
	}
	uptime, err := parseUptime(string(text))
	return time.Now(), uptime, err
}

func parseUptime(text string) (time.Duration, error) {
	first, _, _ := strings.Cut(text, " ")
	return time.ParseDuration(first + "s")
}

func (here) processes(context.Context) (stats []string, err error) {
	all, err := os.ReadDir("/proc")
	for _, d := range all {
		if _, err := strconv.Atoi(d.Name()); err == nil {
			text, _ := bound.File("/proc/"+d.Name()+"/stat", 64<<10) // the process may have exited
			stats = append(stats, string(text))
		}
	}
	return stats, err
}

func (here) titles(_ context.Context, of []process) (map[int]string, error) {
	out := map[int]string{}
	for _, p := range of {
		text, _ := bound.File(fmt.Sprintf("/proc/%d/cmdline", p.pid), 64<<10)
		out[p.pid] = string(text)
	}
	return out, nil
}

func (here) descriptors(_ context.Context, pid int) (links []string, err error) {
	dir := fmt.Sprintf("/proc/%d/fd/", pid)
	fds, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil // the process has exited
	}
	for _, fd := range fds {
		link, _ := os.Readlink(dir + fd.Name())
		links = append(links, link)
	}
	return links, err
}
