package swift

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"sync/atomic"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/proc"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// remote is a store for ring files on another host. It lists them with their MD5s and
// fetches changed ones as one tar archive.
type remote struct {
	ssh  fleet.SSH
	host *ssh.Host // nil if each call starts the system's ssh
	path string
	conf string // path of swift.conf; "" means next to the rings

	backups atomic.Pointer[[]string] // as of the last list
}

const maxTar = 256 << 20

var sumLine = lazyregexp.New(`^\\?([0-9a-f]{32}) [ *](.+)$`)

func (r *remote) confPath() string { return cmp.Or(r.conf, path.Join(r.path, confName)) }

func (r *remote) list(ctx context.Context) ([]file, error) {
	out, err := r.run(ctx, "cd -- "+shellquote.Quote(r.path)+" || exit 9; md5sum -- *.ring.gz *.builder 2>/dev/null; md5sum -- "+shellquote.Quote(r.confPath())+" 2>/dev/null; ls backups 2>/dev/null | grep 'ring.gz$' | tail -n 2000; true", 1<<20)
	if err != nil {
		return nil, err
	}

	var files []file
	var backups []string
	for line := range strings.Lines(string(out)) {
		m := sumLine.FindStringSubmatch(strings.TrimSpace(line))
		switch {
		case m == nil:
			backups = append(backups, strings.TrimSpace(line))
		case m[2] == r.confPath():
			files = append(files, file{name: confName, stamp: m[1]})
		case ringFileName.MatchString(m[2]):
			files = append(files, file{name: m[2], stamp: m[1]})
		}
	}
	r.backups.Store(&backups)
	return files, nil
}

func (r *remote) read(ctx context.Context, names []string) (map[string]content, error) {
	out := map[string]content{}
	if len(names) == 0 {
		return out, nil
	}
	command := "cd -- " + shellquote.Quote(r.path) + " || exit 9; tar -chf - --" // unreadable files are omitted
	for _, name := range names {
		if name == confName {
			name = r.confPath()
		}
		command += " " + shellquote.Quote(name)
	}
	data, err := r.run(ctx, command+" || [ $? -lt 3 ]", maxTar)
	if err != nil {
		return nil, err
	}
	for t := tar.NewReader(bytes.NewReader(data)); ; {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			for _, name := range names {
				if _, came := out[name]; !came {
					out[name] = content{err: &reason{Trouble: BadFile, Why: "unreadable on the remote host", Hint: "ring files are usually world-readable"}}
				}
			}
			return out, nil
		}
		if err != nil {
			return nil, &reason{Trouble: Garbled, Why: "the transfer of the ring files is incomplete: " + sanitize.Line(err.Error())}
		}
		name := path.Base(h.Name)
		if "/"+strings.TrimPrefix(h.Name, "/") == r.confPath() {
			name = confName
		}
		if h.Typeflag != tar.TypeReg || !slices.Contains(names, name) || h.Size > maxRingFile {
			continue
		}
		b, err := bound.All(t, maxRingFile)
		if err != nil {
			return nil, &reason{Trouble: Garbled, Why: "the transfer of the ring files is incomplete: " + sanitize.Line(err.Error())}
		}
		out[name] = content{data: b, changed: h.ModTime}
	}
}

// backup never finds anything, because a version's number is not worth fetching all backups.
func (r *remote) backup(string, string) (int, bool) { return 0, false }

func (r *remote) listBackups(context.Context) ([]string, error) {
	return slices.Clone(*cmp.Or(r.backups.Load(), new([]string))), nil
}

func (r *remote) readBackup(ctx context.Context, file string) ([]byte, error) {
	return r.run(ctx, "cat -- "+shellquote.Quote(path.Join(r.path, "backups", file)), maxRingFile)
}

// shareRings lets the cluster fetch its rings over a shared connection.
func (c *Cluster) shareRings(pool *ssh.Pool) {
	c.pool = pool
	if r, ok := c.rings.store.(*remote); ok && pool != nil && !ssh.HasOwnProgram() {
		r.host = pool.Reach(r.ssh)
	}
}

var sshTroubles = map[fleet.Trouble]Trouble{ssh.ChangedKey: BadLogin, ssh.UnknownKey: BadLogin, ssh.Denied: BadLogin,
	ssh.Refused: Refused, ssh.Unreachable: Silent, ssh.Mute: Silent}

func (r *remote) runShared(ctx context.Context, command string, limit int) ([]byte, error) {
	script := ssh.Script{Name: "rings", Text: command, Limit: limit}
	result, err := r.host.Run(ctx, script)
	if err == nil && result.Code == 9 {
		return nil, r.missing()
	} else if err == nil {
		err = r.host.Check(script, result)
	}

	if failure, ok := errors.AsType[*fleet.Error](err); ok {
		why := &reason{Trouble: cmp.Or(sshTroubles[failure.Trouble], Other), Why: "ssh to " + r.ssh.Address + ": " + failure.Why, Hint: failure.Hint}
		return nil, cmp.Or[error](ctx.Err(), why)
	}
	return result.Out, err
}

func (r *remote) missing() error {
	return &reason{Trouble: BadFile, Why: r.path + " is missing or inaccessible on the remote host", Hint: `check the cluster's "rings" setting`}
}

// addSudo makes a command run as root if the login cannot read the files, and sudo allows it.
func (r *remote) addSudo(command string) string {
	const isReadable = `readable() { for f; do [ -r "$f" ] || { [ ! -e "$f" ] && [ -x "${f%/*}" ]; } || return 1; done; }; `
	files := shellquote.Quote(r.path) + "/*.ring.gz " + shellquote.Quote(r.path) + "/*.builder " + shellquote.Quote(r.confPath())
	script := isReadable + "readable " + files + ` || ! sudo -n sh -c : 2>/dev/null || exec sudo -n sh -c "$1"; eval "$1"`
	return "sh -c " + shellquote.Quote(script) + " sh " + shellquote.Quote(command)
}

// run runs a command on the host and returns up to limit bytes of output. RINGSIDE_SSH
// overrides the ssh program.
func (r *remote) run(ctx context.Context, command string, limit int) ([]byte, error) {
	if strings.HasPrefix(r.ssh.Address, "-") || strings.HasPrefix(r.ssh.User, "-") {
		return nil, &reason{Trouble: Other, Why: "the ssh target could be misread as an option", Hint: "remove the leading dash"}
	}
	if r.ssh.Sudo {
		command = r.addSudo(command)
	}
	if r.host != nil {
		return r.runShared(ctx, command, limit)
	}

	args := []string{"-T",
		"-o", "BatchMode=yes",
		"-o", "ConnectTimeout=8",
		"-o", "ServerAliveInterval=5", "-o", "ServerAliveCountMax=2"}
	args = append(args, r.ssh.Options()...)
	args = append(args, "--", r.ssh.Address, command)
	out, complaint := bound.NewOutput(limit), bound.NewOutput(4<<10)
	cmd := proc.Command(ctx, cmp.Or(os.Getenv("RINGSIDE_SSH"), "ssh"), args...)
	cmd.Stdout, cmd.Stderr = out, complaint
	err := proc.Run(cmd)
	var exit *exec.ExitError
	switch {
	case err == nil:
		return out.All()
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.As(err, &exit) && exit.ExitCode() == 9:
		return nil, r.missing()
	case errors.As(err, &exit):
		return nil, r.says(complaint.String())
	}
	return nil, &reason{Trouble: Other, Why: "cannot start ssh: " + sanitize.Line(err.Error()), Hint: "install an OpenSSH client"}
}

// sshSays maps ssh's error messages to explanations. HOST is a placeholder for the host's
// address.
var sshSays = []struct {
	text    string
	trouble Trouble
	why     string
	hint    string
}{
	{"REMOTE HOST IDENTIFICATION HAS CHANGED", BadLogin, "the host key of HOST has changed", "this could be a man-in-the-middle attack; if the host was reinstalled: ssh-keygen -R HOST"},
	{"Host key verification failed", BadLogin, "the host key of HOST is unknown", "connect once by hand and check the fingerprint: ssh HOST"},
	{"Permission denied (", BadLogin, "HOST refused the login: permission denied", "check that the key is in the agent and authorized there; try: ssh HOST"},
	{"Could not resolve hostname", Unreachable, "cannot resolve HOST", "check the address"},
	{"Connection refused", Refused, "HOST refused the connection", "check that sshd is running"},
	{"timed out", Silent, "no answer from HOST", "check the host and the network"},
}

func (r *remote) says(text string) error {
	in := strings.NewReplacer("HOST", r.ssh.Address)
	for _, row := range sshSays {
		if strings.Contains(text, row.text) {
			return &reason{Trouble: row.trouble, Why: "ssh: " + in.Replace(row.why), Hint: in.Replace(row.hint)}
		}
	}
	lines := strings.Split(strings.TrimSpace(sanitize.Lines(text)), "\n")
	return &reason{Trouble: Other, Why: "ssh to " + r.ssh.Address + ": " + cmp.Or(lines[len(lines)-1], "failed without an error message")}
}
