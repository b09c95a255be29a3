package docker

import (
	"context"
	"errors"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"ringside/backends/base/proc"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/ssh"
)

// remoteSocket is the default socket path on a remote host.
const remoteSocket = "/var/run/docker.sock"

// tunnel is an ssh process that forwards a local socket to a remote engine's socket. It is for
// the hosts that have no shared connection. Dialling starts the process, or restarts it if it has exited.
type tunnel struct {
	host string // for messages
	args []string

	mu     sync.Mutex
	run    *sshRun // nil until the first dial
	closed bool
}

// newTunnel parses "ssh://user@host:port/path/of.sock"; socket overrides the path. It
// rejects anything that ssh could mistake for an option.
func newTunnel(u *url.URL, socket string) (*tunnel, error) {
	if socket == "" {
		socket = u.Path
	}
	if socket == "" || socket == "/" {
		socket = remoteSocket
	}
	host, user := u.Hostname(), u.User.Username()
	switch {
	case host == "":
		return nil, &reason{why: "the ssh address has no host", hint: "ssh://user@host"}
	case unfit(host) || unfit(user):
		return nil, &reason{why: "the ssh address has an invalid user or host", hint: "use letters, digits, dots and dashes, with no leading dash"}
	case !strings.HasPrefix(socket, "/") || strings.ContainsAny(socket, ":\x00\n"):
		return nil, &reason{why: "the remote socket must be an absolute path without a colon"}
	}
	if _, set := u.User.Password(); set {
		return nil, &reason{why: "the ssh address contains a password", hint: "use a key or an agent"}
	}
	t := &tunnel{host: host}
	if user != "" {
		t.args = append(t.args, "-l", user)
	}
	if p := u.Port(); p != "" {
		t.args = append(t.args, "-p", p)
	}
	t.args = append(t.args, "--", host, socket)
	return t, nil
}

// to returns a tunnel that uses the same route to reach a TCP address, as seen from the
// remote host.
func (t *tunnel) to(address string) *tunnel {
	return &tunnel{host: t.host, args: append(t.args[:len(t.args)-1:len(t.args)-1], address)}
}

func unfit(s string) bool {
	return strings.HasPrefix(s, "-") || strings.ContainsFunc(s, func(r rune) bool {
		return r <= ' ' || r > '~' || strings.ContainsRune("'\"`$\\;&<>|(){}*?!", r)
	})
}

// dial connects to the engine through the tunnel, starting it when needed.
func (t *tunnel) dial(ctx context.Context) (net.Conn, error) {
	r, err := t.start()
	if err != nil {
		return nil, err
	}
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		c, err := (&net.Dialer{}).DialContext(ctx, "unix", r.socket)
		if err == nil {
			return c, nil
		}
		select {
		case <-r.done:
			return nil, r.reason(t.host)
		case <-ctx.Done():
			return nil, &reason{why: "ssh: the connection to " + t.host + " timed out", hint: "check the host and the network"}
		case <-tick.C:
		}
	}
}

// trouble explains why a tunnelled connection just broke: ssh exited, or the remote host
// could not open the socket. If neither happened, it returns nil. ssh prints the reason on
// stderr, and that output may arrive slightly after the connection closes.
func (t *tunnel) trouble() *reason {
	t.mu.Lock()
	r := t.run
	t.mu.Unlock()
	if r == nil {
		return nil
	}
	wait := time.NewTimer(saysWithin)
	defer wait.Stop()
	for {
		said := r.stderr.next()
		select {
		case <-r.done:
			return r.reason(t.host)
		default:
		}
		if r.stderr.lately("open failed", saysWithin) {
			return socketClosed(t.host)
		}
		select {
		case <-said:
		case <-r.done:
		case <-wait.C:
			return nil
		}
	}
}

// saysWithin is the maximum time between ssh's message and the broken connection that it
// explains. Older messages refer to a different connection.
var saysWithin = 500 * time.Millisecond

func (t *tunnel) start() (*sshRun, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil, errClosed
	}
	if t.run != nil {
		select {
		case <-t.run.done:
		default:
			return t.run, nil
		}
	}
	r, err := startSSH(t.args)
	if err != nil {
		return nil, err
	}
	t.run = r
	return r, nil
}

func (t *tunnel) close() error {
	t.mu.Lock()
	r := t.run
	t.closed, t.run = true, nil
	t.mu.Unlock()
	if r == nil {
		return nil
	}
	r.stop()
	select {
	case <-r.done:
		return nil
	case <-time.After(5 * time.Second):
		return errors.New("docker: ssh to " + t.host + " did not exit")
	}
}

// sshRun is one ssh process.
type sshRun struct {
	socket string
	stderr tail
	stop   func()
	done   chan struct{} // closed once the process has exited and its files are removed
}

// startSSH starts ssh, with args ending in the host and remote socket. It runs $RINGSIDE_SSH
// if set, and otherwise "ssh" from PATH.
func startSSH(args []string) (*sshRun, error) {
	program := os.Getenv("RINGSIDE_SSH")
	if program == "" {
		program = "ssh"
	}
	dir, err := ssh.SocketDir()
	if err != nil {
		return nil, &reason{why: "cannot create a directory for the ssh tunnel: " + sanitize.Line(err.Error())}
	}
	r := &sshRun{socket: filepath.Join(dir, "s"), done: make(chan struct{})}
	n := len(args) - 1
	full := append([]string{
		"-N", "-T",
		"-o", "BatchMode=yes", // never prompt while the console is on screen
		"-o", "ExitOnForwardFailure=yes",
		"-o", "StreamLocalBindUnlink=yes",
		"-o", "ServerAliveInterval=5", "-o", "ServerAliveCountMax=2",
		"-o", "ConnectTimeout=8",
		// A shared master connection would stay open after Ringside exits, and so would the
		// forwarded socket, which gives root access to that host.
		"-o", "ControlMaster=no", "-o", "ControlPath=none",
		"-L", r.socket + ":" + args[n],
	}, args[:n]...)
	cmd := proc.Command(context.Background(), program, full...)
	cmd.Stderr = &r.stderr
	cmd.WaitDelay = time.Second // the ssh process for ProxyJump may keep stderr open
	proc.Leash(cmd)
	r.stop = func() {
		select {
		case <-r.done:
		default:
			_ = proc.SignalGroup(cmd.Process.Pid, syscall.SIGKILL) // with the ssh for ProxyJump
		}
	}
	started := make(chan error, 1)
	safe.Go("ssh tunnel", func() {
		// The kernel kills the process when the thread that started it exits (see proc.Leash),
		// so keep that thread alive.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer close(r.done)
		defer os.RemoveAll(dir)
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait()
		}
	})
	if err := <-started; err != nil {
		return nil, &reason{why: "cannot start ssh: " + sanitize.Line(err.Error()), hint: "check that an OpenSSH client is installed", lasting: true}
	}
	return r, nil
}

// sshSays maps ssh's fatal error messages to explanations.
var sshSays = []struct {
	text, why, hint string
	lasting         bool
}{
	{"REMOTE HOST IDENTIFICATION HAS CHANGED", "the host key of HOST has changed", "possible man-in-the-middle attack; if the host was reinstalled: ssh-keygen -R HOST", true},
	{"Host key verification failed", "unknown host key for HOST", "connect once by hand and compare the fingerprint: ssh HOST", true},
	{"Permission denied", "HOST refused the login: permission denied", "check your key and agent; try: ssh HOST", true},
	{"Too many authentication failures", "HOST refused the login: too many keys were tried", "choose one key with IdentityFile and IdentitiesOnly in ~/.ssh/config", true},
	{"Could not resolve hostname", "the name HOST cannot be resolved", "check the address", false},
	{"Connection refused", "HOST refuses connections", "check that sshd is running", false},
	{"timed out", "no answer from HOST", "check the host and the network", false},
	{"Bad owner or permissions", "ssh rejects its configuration: bad owner or permissions", "fix the mode of ~/.ssh/config", true},
	{"Could not request local forwarding", "HOST: cannot set up forwarding", "see ssh -v HOST", false},
}

func (r *sshRun) reason(host string) *reason {
	out := r.stderr.String()
	for _, row := range sshSays {
		if strings.Contains(out, row.text) {
			in := strings.NewReplacer("HOST", host)
			return &reason{why: "ssh: " + in.Replace(row.why), hint: in.Replace(row.hint), lasting: row.lasting}
		}
	}
	lines := strings.Split(strings.TrimSpace(sanitize.Lines(out)), "\n")
	if last := lines[len(lines)-1]; last != "" {
		return &reason{why: "ssh to " + host + " exited: " + last}
	}
	return &reason{why: "ssh to " + host + " exited"}
}

// tail keeps the last 4 KiB written and the time of the last write.
type tail struct {
	mu   sync.Mutex
	buf  []byte
	last []byte // contents of the last write
	at   time.Time
	more chan struct{} // closed by the next write; nil if there are no waiters
}

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buf = append(t.buf, p...)
	if extra := len(t.buf) - 4<<10; extra > 0 {
		t.buf = append(t.buf[:0], t.buf[extra:]...)
	}
	t.last, t.at = append(t.last[:0], p...), time.Now()
	if t.more != nil {
		close(t.more)
		t.more = nil
	}
	return len(p), nil
}

// next returns a channel that is closed on the next write.
func (t *tail) next() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.more == nil {
		t.more = make(chan struct{})
	}
	return t.more
}

// lately reports whether the last write contained the given text and is no older than
// limit.
func (t *tail) lately(text string, limit time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.at) <= limit && strings.Contains(string(t.last), text)
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.buf)
}
