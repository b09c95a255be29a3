package ssh

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"runtime"
	"strings"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"ringside/backends/base/network"
)

// errProgram means that the system's ssh might succeed where the built-in client cannot.
var errProgram = errors.New("the built-in client cannot log in")

// dial logs in with the first client that can.
func (l *link) dial(attempt *login) (*conn, error) {
	if l.jump != nil {
		if err := l.jump.ensure(l.pool.ctx); err != nil && !errors.Is(err, ErrUnshared) {
			return nil, l.jump.failAsJump(err)
		}
	}

	c, err := l.dialBuiltIn(attempt)
	if !errors.Is(err, errProgram) {
		return c, err
	}

	c, err = l.dialMaster()
	l.usesProgram.Store(true)
	l.unshared.Store(errors.Is(err, ErrUnshared))
	if err != nil && attempt.heard.Load() > 0 && isSilence(reasonOf(err)) {
		return nil, errStalled
	}
	return c, err
}

// dialBuiltIn connects and logs in. Behind a jump host it awaits the greeting even if ssh must
// do the login, because ssh does not say which of the two hosts is silent.
func (l *link) dialBuiltIn(attempt *login) (*conn, error) {
	s := l.settings
	needsProgram := s.NeedsProgram || l.usesProgram.Load()
	if (needsProgram || s.isProxied()) && !l.sharesJump() {
		return nil, errProgram
	}

	done, err := l.pool.logins.wait(l.pool.ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	ctx, cancel := context.WithTimeout(l.pool.ctx, cmp.Or(s.Timeout, loginLimit))
	defer cancel()

	tcp, err := l.dialPort(ctx)
	if err != nil {
		return nil, err
	}
	attempt.accepted.Store(true)

	// As for ssh, ConnectTimeout does not limit the login of a server that has greeted.
	whole, giveUp := context.WithTimeout(l.pool.ctx, max(s.Timeout, 2*loginLimit))
	defer giveUp()
	defer context.AfterFunc(ctx, func() {
		if attempt.heard.Load() == 0 {
			giveUp()
		}
	})()
	stop := context.AfterFunc(whole, func() { tcp.SetDeadline(time.Unix(1, 0)) })

	var c *conn
	if server := (listened{tcp, &attempt.heard}); needsProgram {
		err = cmp.Or(awaitGreeting(server), errProgram)
	} else {
		c, err = l.shakeHands(whole, server)
	}
	if !stop() {
		err = attempt.silence()
	}
	if err != nil {
		tcp.Close()
		return nil, err
	}
	return c, nil
}

func (l *link) dialPort(ctx context.Context) (net.Conn, error) {
	address := net.JoinHostPort(l.settings.Host, l.settings.Port)
	if l.jump != nil {
		return l.dialThroughJump(ctx, address)
	}

	tcp, err := (&network.Dialer{}).DialContext(ctx, "tcp"+l.settings.Family, address)
	if err != nil {
		return nil, dialFailure(err)
	}
	return tcp, nil
}

func awaitGreeting(server net.Conn) error {
	_, _ = io.WriteString(server, "SSH-2.0-Go\r\n") // the read fails too
	if _, err := server.Read(make([]byte, 1)); err != nil {
		return lost(err)
	}
	return nil
}

// shakeHands checks the host's key, and logs in.
func (l *link) shakeHands(ctx context.Context, server listened) (*conn, error) {
	s := l.settings
	known, err := l.pool.known.get(s.KnownHosts, readKnownHosts)
	if err != nil && s.HaveProgram {
		return nil, errProgram // the system's ssh skips lines that it cannot parse
	} else if err != nil {
		return nil, &reason{Trouble: Misconfigured, Why: "cannot read known_hosts: " + err.Error(), Err: err}
	}

	name := net.JoinHostPort(s.Host, s.Port)
	if s.KeyAlias != "" {
		name = net.JoinHostPort(s.KeyAlias, "22")
	}
	keys := l.pool.signers(ctx, s)
	config := &gossh.ClientConfig{
		User:              s.User,
		Auth:              []gossh.AuthMethod{gossh.PublicKeys(keys.signers...)},
		HostKeyCallback:   func(_ string, at net.Addr, key gossh.PublicKey) error { return known.check(name, at, key) },
		HostKeyAlgorithms: known.algorithms(name),
	}
	if !s.restrict(config) {
		return nil, errProgram
	}

	client, channels, requests, err := gossh.NewClientConn(server, name, config)
	if err != nil {
		return nil, s.explainHandshake(err, known, keys)
	}
	l.needsAgent.Store(keys.agent.hasSigned())

	c := &conn{Client: gossh.NewClient(client, channels, requests), link: l, heard: server.heard, hangUp: func() { client.Close() }}
	c.runsCommands.Store(bytes.Contains(client.ServerVersion(), []byte("OpenSSH")))
	return c, nil
}

func (s *settings) explainHandshake(err error, known *knownHosts, keys keyring) error {
	var key *reason
	switch {
	case errors.As(err, &key):
		mayAccept := key.Trouble == UnknownKey && (s.AcceptsNewKeys || known.capitals)
		if s.HaveProgram && (known.authorities || mayAccept) {
			return errProgram
		}
		return key
	case strings.Contains(err.Error(), "unable to authenticate"), strings.Contains(err.Error(), "authentication failures"):
		inKeychain := keys.locked && runtime.GOOS == "darwin"
		if s.HaveProgram && (s.OtherLogins || keys.unusable || inKeychain) {
			return errProgram
		}
		return denied(len(keys.signers), keys.locked)
	case s.HaveProgram && strings.Contains(err.Error(), "no common algorithm"):
		return errProgram
	}
	return lost(err)
}
