package traffic

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// remoteLimit is the timeout for one short call to a host.
const remoteLimit = 10 * time.Second

// loginLimit is how long a read waits for the login, so that an unresponsive host delays a
// rollback no longer than an unresponsive local proxy does.
const loginLimit = 5 * time.Second

// Allow scales a time limit for reading the proxy. Over SSH, the next answer may have to wait for a
// login or for a free session.
func (p *Proxy) Allow(limit time.Duration) time.Duration {
	if p.host != nil {
		return 4 * limit
	}
	return limit
}

// logIn ensures that there is a connection to the proxy's host, if the proxy is remote.
func (p *Proxy) logIn(ctx context.Context) error {
	if p.host == nil {
		return nil
	}
	ctx, cancel := bound.Silence(ctx, loginLimit)
	defer cancel()
	return p.host.Connect(ctx)
}

// MarkerConflict describes how the marker on the proxy's host contradicts the
// configuration. It returns "" if there is no conflict or the marker cannot be read.
func (p *Proxy) MarkerConflict(ctx context.Context) (string, error) {
	if p.host == nil {
		return "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, remoteLimit)
	defer cancel()
	marker, err := p.host.Marker(ctx)
	return marker.Conflict(p.host.Spec()), err
}

// machineOf returns the machine that a proxy runs on, given the fleet's hosts.
func machineOf(t fleet.Traffic, hosts []*ssh.Host) machine {
	if t.SSH == "" {
		return here{}
	}
	if i := slices.IndexFunc(hosts, func(h *ssh.Host) bool { return h.Spec().Name == t.SSH }); i >= 0 {
		return remote{hosts[i]}
	}
	panic("traffic: the fleet has no SSH address for " + t.SSH) // validated when the configuration was loaded
}

// remote is a host reached over SSH.
type remote struct{ host *ssh.Host }

// short makes an idempotent call, and retries it once if the connection breaks.
func short(ctx context.Context, call func(context.Context) ([]byte, error)) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, remoteLimit)
	defer cancel()
	out, err := call(ctx)
	if fleet.TroubleOf(err) == ssh.Lost {
		return call(ctx)
	}
	return out, err
}

func (r remote) read(ctx context.Context, path string, limit int) ([]byte, error) {
	return short(ctx, func(ctx context.Context) ([]byte, error) { return r.host.ReadFile(ctx, path, limit) })
}

func (r remote) replace(path string, data []byte) error {
	_, err := short(context.Background(), func(ctx context.Context) ([]byte, error) {
		return nil, r.host.WriteFile(ctx, ssh.File{Path: path, Content: bytes.NewReader(data), Sum: fmt.Sprintf("%x", sha256.Sum256(data)), Mode: 0o644})
	})
	return err
}

func (r remote) dial(ctx context.Context, network, address string) (net.Conn, error) {
	return r.host.Dial(ctx, network, address)
}

// lines runs a short script that is safe to repeat, and returns the lines that it printed.
func (r remote) lines(ctx context.Context, script string, args ...string) ([]string, error) {
	out, err := short(ctx, func(ctx context.Context) ([]byte, error) {
		return r.host.Answer(ctx, ssh.Script{Name: "proxy", Repeatable: true, Text: "export LC_ALL=C TZ=UTC0; printf ringside:\n" + script, Args: args, Limit: 16 << 20})
	})
	return strings.Split(strings.TrimSpace(string(out)), "\n"), err
}

// statTime is the time format that stat prints.
const statTime = "2006-01-02 15:04:05.999999999 -0700"

func (r remote) stat(ctx context.Context, path string) (out fileInfo, err error) {
	lines, err := r.lines(ctx, `f=$(readlink -f "$1") && stat -c '%d:%i %s %z' "$1" "$f" && printf '%s\n' "$f"`, path)
	if err != nil {
		return out, err
	}
	if len(lines) != 3 {
		return out, fmt.Errorf("cannot read the state of %s", path)
	}
	for _, line := range lines[:2] { // the link, if it is one, and the file
		id, rest, _ := strings.Cut(line, " ")
		size, rest, _ := strings.Cut(rest, " ")
		changed, err := time.Parse(statTime, rest)
		if err != nil {
			return out, err
		}
		if out.id, out.size = id, count(size); changed.After(out.changed) {
			out.changed = changed
		}
	}
	out.path = lines[2]
	return out, nil
}

func (r remote) listFiles(ctx context.Context, path string) (names []string, isDirectory bool, _ error) {
	lines, err := r.lines(ctx, `[ -d "$1" ] || exit 0; cd "$1" && ls >/dev/null || exit; echo directory; for f in *; do [ ! -f "$f" ] || printf '%s\n' "$f"; done`, path)
	return lines[1:], lines[0] == "directory", err
}

func (r remote) readAt(ctx context.Context, path string, offset int64, limit int) ([]byte, error) {
	return short(ctx, func(ctx context.Context) ([]byte, error) {
		return r.host.Answer(ctx, ssh.Script{Name: "proxy", Repeatable: true, Args: []string{path, fmt.Sprint(offset + 1), fmt.Sprint(limit)}, Limit: limit + 4<<10,
			Text: `[ -f "$1" ] && [ -r "$1" ] || { echo "cannot read $1" >&2; exit 1; }; printf ringside:; tail -c "+$2" "$1" | head -c "$3"`})
	})
}

// overwriteScript is overwriteFile for a shell. It touches the file only once it has all of
// the new contents, and dd hands them to the kernel in one write. If there is a $3, the file must
// still hold that.
const overwriteScript = `text=$(cat; echo .); text=${text%.}
[ "$(printf %s "$text" | wc -c)" -eq "$2" ] || { echo "the copy was cut short; $1 was not changed" >&2; exit 1; }
[ -f "$1" ] && [ -w "$1" ] || { echo "cannot write to $1" >&2; exit 1; }
trap '' HUP PIPE TERM
exec 9<"$1"; flock -w 2 9 2>/dev/null
[ $# -lt 3 ] || [ "$(cat "$1"; echo .)" = "$3." ] || { echo "$1 has changed" >&2; exit 1; }
blank() { while [ "$n" -lt "$1" ]; do echo || exit; n=$((n + 1)); done; }
was=$(($(wc -c <"$1")))
n=$was; blank "$2" >>"$1"
n=$2; { printf %s "$text"; blank "$was"; } | dd of="$1" obs=4194304 conv=notrunc 2>/dev/null || { echo "cannot write to $1" >&2; exit 1; }
dd if=/dev/null of="$1" bs=1 seek="$2" 2>/dev/null
sync "$1" 2>/dev/null; true`

func (r remote) overwrite(path string, data []byte) error {
	_, err := short(context.Background(), func(ctx context.Context) ([]byte, error) {
		return r.host.Output(ctx, ssh.Script{Name: "proxy", Text: overwriteScript, Input: bytes.NewReader(data), Args: []string{path, strconv.Itoa(len(data))}})
	})
	return err
}

// overwriteIf compares a file and overwrites it in one step.
func (r remote) overwriteIf(path, before, after string) error {
	ctx, cancel := context.WithTimeout(context.Background(), remoteLimit)
	defer cancel()
	_, err := r.host.Output(ctx, ssh.Script{Name: "proxy", Repeatable: true, Private: true, Text: `printf %s "$4" | {` + "\n" + overwriteScript + "\n}",
		Args: []string{path, strconv.Itoa(len(after)), before, after}})
	return err
}

func (r remote) mounts(ctx context.Context, program string) (string, error) {
	lines, err := r.lines(ctx, `for f in $(grep -lsx "$1" /proc/[0-9]*/comm); do cat "${f%/*}/mountinfo"; done 2>/dev/null | sort -u`, program)
	return strings.Join(lines, "\n"), err
}

// together makes independent calls: at once to a remote machine, and in order on this one.
func together(on machine, calls ...func()) {
	var wg safe.Group
	defer wg.Wait()

	for _, call := range calls {
		if _, isRemote := on.(remote); isRemote {
			wg.Go("read a proxy", call)
		} else {
			call()
		}
	}
}

// readAll is together for calls that must all work. It returns the error of the first that fails,
// and on this machine makes no call after that.
func readAll(on machine, reads ...func() error) error {
	_, isRemote := on.(remote)
	errs := make([]error, len(reads))

	var calls []func()
	for i, read := range reads {
		calls = append(calls, func() {
			if isRemote || cmp.Or(errs...) == nil {
				errs[i] = read()
			}
		})
	}
	together(on, calls...)
	return cmp.Or(errs...)
}

func (r remote) resolve(ctx context.Context, host string) (out []netip.Addr, err error) {
	lines, err := r.lines(ctx, `getent ahosts "$1"`, host)
	for _, line := range lines {
		first, _, _ := strings.Cut(line, " ")
		if ip, err := netip.ParseAddr(first); err == nil {
			out = append(out, ip)
		}
	}
	return out, err
}

// clock reads the host's time from the /proc entry of a new process, because busybox's date
// does not print fractional seconds.
func (r remote) clock(ctx context.Context) (now time.Time, uptime time.Duration, err error) {
	lines, err := r.lines(ctx, `[ -e /proc/uptime ] || exit 0; read -r up </proc/uptime; echo "$up"; stat -L -c %z /proc/self/stat`)
	if err != nil {
		return now, 0, err
	}
	if len(lines) != 2 {
		return now, 0, errNoProc
	}
	if uptime, err = parseUptime(lines[0]); err == nil {
		now, err = time.Parse(statTime, lines[1])
	}
	return now, uptime, err
}

func (r remote) processes(ctx context.Context) ([]string, error) {
	return r.lines(ctx, `cat /proc/[0-9]*/stat 2>/dev/null; true`)
}

func (r remote) titles(ctx context.Context, of []process) (map[int]string, error) {
	var pids []string
	for _, p := range of {
		pids = append(pids, strconv.Itoa(p.pid))
	}
	lines, err := r.lines(ctx, `for pid; do title=; read -r title 2>/dev/null <"/proc/$pid/cmdline"; printf '%s %s\n' "$pid" "$title"; done`, pids...)
	out := map[int]string{}
	for _, line := range lines {
		number, title, _ := strings.Cut(line, " ")
		pid, _ := strconv.Atoi(number)
		out[pid] = title
	}
	return out, err
}

func (r remote) descriptors(ctx context.Context, pid int) (links []string, err error) {
	lines, err := r.lines(ctx, `ls -ln "$1" || [ ! -d "$1" ] || [ -r "$1" ]`, fmt.Sprintf("/proc/%d/fd/", pid))
	for _, line := range lines {
		if _, link, ok := strings.Cut(line, " -> "); ok {
			links = append(links, link)
		}
	}
	return links, err
}

func (r remote) hangUp(ctx context.Context, pid int) error {
	_, err := r.lines(ctx, `kill -HUP "$1"`, strconv.Itoa(pid))
	return err
}

func (r remote) run(ctx context.Context, args []string) (string, error) {
	res, err := r.host.Run(ctx, ssh.Script{Name: "proxy", Text: `PATH=$PATH:/usr/sbin:/sbin; exec "$@" 2>&1`, Args: args})
	switch {
	case err != nil:
	case res.Code == 127:
		err = exec.ErrNotFound
	case res.Code != 0:
		err = fmt.Errorf("exit status %d", res.Code)
	}
	return string(res.Out), err
}
