package ssh

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/proc"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
)

// masterLimit bounds a login of the system's ssh, which may wait for a touch of a hardware key.
const masterLimit = 3 * loginLimit

// cannotShare matches the complaints of an ssh that cannot be a master.
var cannotShare = lazyregexp.New(`(?i)ControlPath|ControlMaster|ControlPersist|unix_listener|muxserver|(unknown|illegal) option`)

// dialMaster has the system's ssh log in, and opens channels through its control socket. The
// socket is removed once Ringside is connected, so no other process can use the login.
func (l *link) dialMaster(attempt *login) (c *conn, err error) {
	if !canShare() || l.settings.Host == "" {
		return nil, ErrUnshared
	}
	l.usesProgram.Store(true)

	done, err := l.awaitProgramTurn(l.pool.ctx)
	if err != nil {
		return nil, err
	}
	defer func() { done(err) }()

	dir, err := SocketDir()
	if err != nil {
		return nil, ErrUnshared
	}
	defer os.RemoveAll(dir)

	var through net.Conn
	if l.sharesJump() {
		ctx, cancel := context.WithTimeout(l.pool.ctx, cmp.Or(l.settings.Timeout, loginLimit))
		defer cancel()
		tcp, err := l.dialPort(ctx)
		if err != nil {
			return nil, err
		}
		attempt.accepted.Store(true)
		through = listened{tcp, &attempt.heard}
	}

	m := l.startMaster(filepath.Join(dir, "s"), through)
	if c, err = m.connect(); err != nil {
		m.stop()
	}
	if attempt.heard.Load() > 0 && isSilence(reasonOf(err)) {
		return nil, errStalled
	}
	return c, err
}

// master is an ssh process that holds a connection.
type master struct {
	link    *link
	socket  string
	stderr  *bound.Output
	running context.Context // ends once the process has
	kill    func()
}

// startMaster starts ssh. Unless through is nil, ssh takes that connection instead of making its own.
func (l *link) startMaster(socket string, through net.Conn) *master {
	wanted, kill := context.WithCancel(l.pool.ctx)
	running, exited := context.WithCancel(context.Background())
	m := &master{link: l, socket: socket, stderr: bound.NewOutput(16 << 10), running: running, kill: kill}

	cmd := m.command(wanted, "-N", "-o", "ControlMaster=yes", "-o", "ControlPersist=no")
	if through != nil {
		cmd.Args = slices.Insert(cmd.Args, 1, "-o", "ProxyCommand=-") // standard input and output
		plugIn(cmd, through)
		context.AfterFunc(wanted, func() { through.Close() })
	}
	cmd.Stderr = m.stderr
	proc.Leash(cmd)

	l.pool.masters.Add(1)
	safe.Go("ssh master", func() {
		runtime.LockOSThread() // see proc.Leash
		defer runtime.UnlockOSThread()
		defer exited()
		defer kill()
		defer l.pool.masters.Add(-1)
		_ = cmd.Run() // stderr says why
	})
	return m
}

// plugIn makes a connection the input and output of a command. Unlike with cmd.Stdin, Wait does not
// wait for more input.
func plugIn(cmd *exec.Cmd, c io.ReadWriter) {
	input, err := cmd.StdinPipe()
	if err != nil {
		cmd.Err = err
		return
	}

	cmd.Stdout = c
	safe.Go("ssh input", func() {
		defer input.Close()
		_, _ = io.Copy(input, c) // ssh reports an early end
	})
}

func (m *master) command(ctx context.Context, options ...string) *exec.Cmd {
	return m.link.command(ctx, append(options, "-S", strings.ReplaceAll(m.socket, "%", "%%")))
}

func (m *master) stop() {
	m.kill()
	<-m.running.Done()
}

// connect waits for the socket, which ssh creates after the login.
func (m *master) connect() (*conn, error) {
	ctx, cancel := context.WithTimeout(m.running, max(masterLimit, m.link.settings.Timeout))
	defer cancel()

	for retry.Sleep(ctx, 10*time.Millisecond) == nil {
		if socket, err := (&net.Dialer{}).DialContext(ctx, "unix", m.socket); err == nil {
			return m.attach(ctx, socket)
		}
	}
	if m.running.Err() == nil {
		return nil, noAnswer(false)
	}

	said := m.stderr.String()
	if cannotShare.MatchString(said) {
		return nil, ErrUnshared
	}
	return nil, m.link.explainProgram(said)
}

func (m *master) attach(ctx context.Context, socket net.Conn) (*conn, error) {
	defer context.AfterFunc(ctx, func() { socket.Close() })()

	c := &conn{link: m.link, heard: new(atomic.Int64), isMaster: true}
	shared, channels, requests, err := gossh.NewControlClientConn(listened{socket, c.heard})
	if err != nil {
		socket.Close()
		return nil, ErrUnshared
	}

	if runtime.GOOS != "linux" {
		// proc.Leash does not hold here. A master that no longer listens exits with its last client.
		_ = m.command(ctx, "-O", "stop").Run()
	}
	c.Client = gossh.NewClient(shared, channels, requests)
	c.hangUp = func() {
		socket.Close()
		m.stop()
	}
	return c, nil
}

// SocketDir creates a private directory with a short path. Socket paths are limited to 107
// bytes on Linux and 103 on macOS, and ssh adds 17 to that of a new control socket.
func SocketDir() (string, error) {
	for _, base := range []string{os.Getenv("XDG_RUNTIME_DIR"), os.TempDir(), "/tmp"} {
		if base == "" || len(base) > 60 {
			continue
		}
		if dir, err := os.MkdirTemp(base, "ringside-"); err == nil {
			return dir, nil // MkdirTemp uses mode 0700
		}
	}
	return "", errors.New("neither XDG_RUNTIME_DIR nor the temporary directory can be used")
}
