package traffic

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/network"
	"ringside/backends/base/proc"
)

// machine is where a proxy runs: the local machine or a host reached over SSH. Drivers
// access files, sockets and processes only through it, so they behave the same in both
// cases.
type machine interface {
	read(ctx context.Context, path string, limit int) ([]byte, error)
	// readAt reads up to limit bytes of a file, from an offset.
	readAt(ctx context.Context, path string, offset int64, limit int) ([]byte, error)
	stat(ctx context.Context, path string) (fileInfo, error)
	// listFiles returns the names of the regular files in a directory, also of linked ones.
	listFiles(ctx context.Context, path string) (names []string, isDirectory bool, err error)
	// replace puts a new file in a file's place, atomically. Like overwrite, it cannot be
	// cancelled, because it is also used to roll back a failed switch.
	replace(path string, data []byte) error
	// overwrite changes the contents of a file in place. See overwriteFile.
	overwrite(path string, data []byte) error
	resolve(ctx context.Context, host string) ([]netip.Addr, error)
	dial(ctx context.Context, network, address string) (net.Conn, error)
	// run runs a program, and returns what it printed even if it fails.
	run(ctx context.Context, args []string) (output string, err error)
	hangUp(ctx context.Context, pid int) error

	// The following methods need Linux's /proc.
	clock(ctx context.Context) (now time.Time, uptime time.Duration, err error)
	processes(ctx context.Context) (stats []string, err error)        // each /proc/PID/stat
	titles(ctx context.Context, of []process) (map[int]string, error) // the processes' command lines
	mounts(ctx context.Context, program string) (string, error)       // the /proc/PID/mountinfo of its processes
	descriptors(ctx context.Context, pid int) (links []string, err error)
}

// fileInfo is the state of a file.
type fileInfo struct {
	path    string // with links resolved
	id      string // device and inode; "" if the system has none
	size    int64
	changed time.Time // ctime, which a copy or touch cannot set back
}

var errNoProc = errors.New("cannot inspect processes on this system")

// here is the machine that Ringside runs on.
type here struct{}

func (here) read(_ context.Context, path string, limit int) ([]byte, error) {
	return bound.File(path, int64(limit))
}

func (here) replace(path string, data []byte) error { return replaceFile(path, data) }

func (here) overwrite(path string, data []byte) error { return overwriteFile(path, data) }

func (here) readAt(_ context.Context, path string, offset int64, limit int) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // opening a pipe would block
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return bound.All(io.NewSectionReader(f, offset, int64(limit)), int64(limit))
}

func (here) stat(_ context.Context, path string) (out fileInfo, err error) {
	if out.path, err = filepath.EvalSymlinks(path); err != nil {
		return out, err
	}
	for _, name := range []string{path, out.path} { // a new link to an old file is a change too
		info, err := os.Lstat(name)
		if err != nil {
			return out, err
		}
		id, changed := identify(info)
		if out.id, out.size = id, info.Size(); changed.After(out.changed) {
			out.changed = changed
		}
	}
	return out, nil
}

func (here) listFiles(_ context.Context, path string) (names []string, isDirectory bool, _ error) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return nil, false, err
	}
	entries, err := os.ReadDir(path)
	for _, e := range entries {
		if info, err := os.Stat(filepath.Join(path, e.Name())); err == nil && info.Mode().IsRegular() {
			names = append(names, e.Name())
		}
	}
	return names, true, err
}

func (here) resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

func (here) dial(ctx context.Context, kind, address string) (net.Conn, error) {
	return (&network.Dialer{}).DialContext(ctx, kind, address)
}

func (here) run(ctx context.Context, args []string) (string, error) {
	if _, err := exec.LookPath(args[0]); err != nil && !strings.Contains(args[0], "/") {
		if path, err := exec.LookPath("/usr/sbin/" + args[0]); err == nil { // /usr/sbin is not in every user's PATH
			args = append([]string{path}, args[1:]...)
		}
	}
	out := bound.NewOutput(64 << 10)
	cmd := proc.Command(ctx, args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr = out, out
	err := proc.Run(cmd)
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

func (h here) mounts(ctx context.Context, program string) (tables string, err error) {
	stats, err := h.processes(ctx)
	if err != nil {
		return "", err
	}

	parents := map[int]int{}
	for _, text := range stats {
		if p, ok := parseStat(text); ok && p.name == program {
			parents[p.pid] = p.parent
		}
	}
	for pid, parent := range parents {
		if _, worker := parents[parent]; !worker {
			table, _ := procFile(ctx, h, pid, "mountinfo") // it may have exited, or be hidden
			tables += table + "\n"
		}
	}
	return tables, ctx.Err()
}
