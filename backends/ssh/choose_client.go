package ssh

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"ringside/backends/base/proc"
	"ringside/backends/base/records"
)

// The client is chosen before connecting, because sshd 9.8 and later ban an address after a few failed logins.

// needsProgram reports whether the system's ssh has to log in.
func (l *link) needsProgram(keys *keyring) bool {
	s := l.settings
	switch {
	case !s.HaveProgram:
		return false
	case s.NeedsProgram, l.usesProgram.Load(), s.isProxied() && !l.sharesJump():
		return true
	}

	known, err := l.pool.known.get(s.KnownHosts, readKnownHosts)
	if err != nil { // ssh skips the lines that it cannot parse
		return true
	}
	onlyProgramAccepts := (s.AcceptsNewKeys || known.capitals) && !known.lists(s.keyName())
	if onlyProgramAccepts || !s.restrict(&gossh.ClientConfig{HostKeyAlgorithms: gossh.SupportedAlgorithms().HostKeys}) {
		return true
	}

	inKeychain := keys.locked && runtime.GOOS == "darwin"
	hasOtherLogins := s.OtherLogins || keys.unusable || inKeychain
	return canShare() && (hasOtherLogins || s.Kerberos && l.pool.hasTicket())
}

// canShare reports whether the system's ssh can hold a connection for Ringside.
func canShare() bool { return !HasOwnProgram() && runtime.GOOS != "windows" }

// hasUnsharedLogin reports whether ssh may have a way in that takes a process for each call, such as the
// user's own ControlMaster. That is much slower, and nothing says whether a key would do. So the keys
// get one try, and a refusal is remembered between commands.
func (l *link) hasUnsharedLogin(keys *keyring) bool {
	s := l.settings
	switch {
	case !s.HaveProgram, l.hasLoggedIn.Load():
		return false
	case s.hasUsersMaster(), runtime.GOOS == "windows":
		return true
	}
	hasOtherKeys := keys.unusable || keys.locked
	return HasOwnProgram() && (s.OtherLogins || s.Kerberos || hasOtherKeys)
}

// refusalKept is how long it is remembered that a host takes none of the keys.
const refusalKept = 7 * 24 * time.Hour

func (r *resolver) refusalFile(s *settings) string {
	return filepath.Join(r.dir, "ssh-refused-keys", s.Digest)
}

func (r *resolver) rememberRefusedKeys(s *settings) {
	if r.dir != "" {
		_ = records.Save(r.refusalFile(s), records.Text(s.Host+"\n")) // the next command then tries the keys again
	}
}

func (r *resolver) hasRefusedKeys(s *settings) bool {
	info, err := os.Stat(r.refusalFile(s))
	return r.dir != "" && err == nil && time.Since(info.ModTime()) < refusalKept
}

// hasTicket reports whether the user has a Kerberos ticket. Debian and Red Hat turn GSSAPI on for
// everybody, so the option alone says nothing.
func (p *Pool) hasTicket() bool {
	const kept = 10 * time.Second

	p.ticket.Lock()
	defer p.ticket.Unlock()
	if time.Since(p.ticket.asked) < kept {
		return p.ticket.exists
	}

	ctx, cancel := context.WithTimeout(p.ctx, agentLimit)
	defer cancel()
	err := proc.Command(ctx, "klist", "-s").Run()
	p.ticket.asked = time.Now()
	p.ticket.exists = err == nil
	if errors.Is(err, exec.ErrNotFound) {
		_, err := os.Stat(fmt.Sprint("/tmp/krb5cc_", os.Getuid()))
		p.ticket.exists = err == nil || os.Getenv("KRB5CCNAME") != ""
	}
	return p.ticket.exists
}
