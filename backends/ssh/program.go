package ssh

import (
	"cmp"
	"context"
	"errors"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/proc"
	"ringside/backends/base/safe"
)

// batch stops ssh from prompting while the console owns the terminal, and disables
// ssh_config options meant for interactive logins.
var batch = []string{"-T", "-a", "-x", "-o", "BatchMode=yes", "-o", "ConnectTimeout=10", "-o", "ServerAliveInterval=5", "-o", "ServerAliveCountMax=3",
	"-o", "ClearAllForwardings=yes", "-o", "PermitLocalCommand=no", "-o", "RemoteCommand=none", "-o", "LogLevel=INFO"}

// Login returns the command that opens an interactive session on the host with the user's
// own ssh.
func (h *Host) Login() *exec.Cmd {
	return proc.Command(context.Background(), program(), append(h.spec.SSH.Options(), "--", h.spec.SSH.Address)...)
}

// loggedIn is printed on stderr before the script starts. Exit code 255 can come from
// either ssh or the script; this line distinguishes the two.
const loggedIn = "ringside: logged in\n"

// loginWatcher forwards stderr without the loggedIn line, and records whether it saw that
// line.
type loginWatcher struct {
	to   *bound.Output
	seen atomic.Bool
	then func()
}

func (w *loginWatcher) Write(p []byte) (int, error) {
	if before, after, ok := strings.Cut(string(p), loggedIn); ok && !w.seen.Swap(true) {
		w.then()
		_, err := w.to.Write([]byte(before + after))
		return len(p), err
	}
	return w.to.Write(p)
}

// command returns ssh for the link's login, with options that overrule the usual ones and perhaps a remote command.
func (l *link) command(ctx context.Context, options []string, remote ...string) *exec.Cmd {
	cmd := proc.Command(ctx, program(), slices.Concat(options, l.withholdKey(), batch, l.to.Options(), []string{"--", l.to.Address}, remote)...)
	proc.OwnSession(cmd) // the ssh that ProxyJump starts ignores BatchMode, and would prompt on the terminal
	cmd.Cancel = func() error { return proc.SignalGroup(cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// awaitProgramTurn paces the logins of the system's ssh. The first call of done says how the login ended.
func (l *link) awaitProgramTurn(ctx context.Context) (done func(error), err error) {
	if !l.settings.isProxied() || l.sharesJump() {
		free, err := l.pool.programs.wait(ctx)
		return func(error) { free() }, err
	}

	return l.awaitProxyTurn(ctx)
}

// beginUnsharedLogin is like awaitProgramTurn, and also keeps to the host's own back-off.
func (l *link) beginUnsharedLogin(ctx context.Context) (done func(error), err error) {
	ended, err := l.awaitProgramTurn(ctx)
	if err != nil && ctx.Err() != nil {
		return nil, noAnswer(false)
	} else if err != nil {
		return nil, err
	}
	if err := l.refusals.check(l.describeCredentials, routine); err != nil {
		ended(err)
		return nil, err
	}

	return func(outcome error) {
		if outcome == nil || isOwnDenial(outcome) {
			l.refusals.note(outcome, l.describeCredentials)
		}
		ended(outcome)
	}, nil
}

// explainProgram says why ssh could not log in.
func (l *link) explainProgram(stderr string) error {
	err := programFailure(stderr)
	switch {
	case !isOwnDenial(err):
		return err
	case l.settings.isProxied() && !l.sharesJump() && proxyEnded.MatchString(stderr):
		return &jumpError{l.settings.proxyName(), errProxyDenied}
	case l.hasLostUsersMaster():
		return errNoMaster
	}
	return err
}

func cannotStart(err error) error {
	return &reason{Trouble: Misconfigured, Why: "cannot start ssh: " + err.Error(), Hint: "check that an OpenSSH client is installed", Err: err}
}

// runProgram runs a script through the system's ssh.
func (l *link) runProgram(ctx context.Context, s Script, out *capture, stderr *bound.Output) (r Result, err error) {
	done, err := l.beginUnsharedLogin(ctx)
	if err != nil {
		return r, err
	}
	defer func() { done(err) }()

	running, cancel := context.WithCancel(ctx)
	defer cancel()
	safe.Go("ssh program", func() {
		select {
		case <-out.full:
		case <-l.pool.ctx.Done():
		case <-running.Done():
		}
		cancel()
	})
	s.Text = "echo '" + strings.TrimSpace(loggedIn) + "' >&2\n" + s.Text
	login := &loginWatcher{to: stderr, then: func() { done(nil) }}
	cmd := l.command(running, nil, s.command())
	cmd.Stdin, cmd.Stdout, cmd.Stderr = s.stdin(), out, login
	cmd.WaitDelay = pipeLimit
	err = cmd.Run()
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded) && !login.seen.Load():
		return r, noAnswer(false)
	case running.Err() != nil:
		return r, running.Err()
	case cmd.ProcessState == nil:
		return r, cannotStart(err)
	}
	switch r.Code = cmd.ProcessState.ExitCode(); {
	case r.Code == 255 && !login.seen.Load():
		return r, l.explainProgram(stderr.String())
	case r.Code < 0, r.Code == 255 && slices.ContainsFunc(hungUp, func(text string) bool { return strings.Contains(stderr.String(), text) }):
		return r, lost(err)
	}
	return r, nil
}

// hungUp lists the messages that ssh prints when a connection breaks after login.
var hungUp = []string{"closed by remote host", "not responding", "client_loop:", "Connection reset"}

// programSays maps ssh's login error messages to reasons.
var programSays = []struct {
	text string
	is   *reason
}{
	{"REMOTE HOST IDENTIFICATION HAS CHANGED", changedKey("", "")},
	{"Host key verification failed", errUnknownKey},
	{"Permission denied (", denied(1, false)},
	{"Too many authentication failures", denied(1, false)},
	{"Bad owner or permissions", &reason{Trouble: Misconfigured, Why: "ssh rejects its configuration: bad owner or permissions", Hint: "fix the mode of ~/.ssh/config"}},
	{"Could not resolve hostname", errNoName},
	{"Connection refused", errRefused},
	{"No route to host", errNoRoute},
	{"during banner exchange", noAnswer(true)},
	{"timed out", noAnswer(false)},
}

// offending matches the file and host name in ssh's warning about a changed key. The host
// may be a jump host.
var offending = lazyregexp.New(`(?s)Offending \S+ key in ([^\n]+):\d+\s.*[Hh]ost key for (\S+) has changed`)

// proxyEnded matches what ssh adds when its jump host or proxy command has exited. A jump host
// that was reached reports the host's own refusal as a channel that failed to open.
var proxyEnded = lazyregexp.New(`_exchange_identification|Connection closed by`)

func programFailure(stderr string) error {
	if m := offending.FindStringSubmatch(stderr); m != nil {
		return changedKey(m[2], m[1])
	}
	if strings.Contains(stderr, "Connection refused") && proxyEnded.MatchString(stderr) && !strings.Contains(stderr, "open failed: connect failed") {
		return errNoJump
	}
	for _, row := range programSays {
		if strings.Contains(stderr, row.text) {
			return row.is
		}
	}
	return &reason{Trouble: Failed, Why: "ssh: " + cmp.Or(lastLine(stderr), "failed without a message")}
}
