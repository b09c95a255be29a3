package ssh

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"ringside/backends/base/network"
)

// errProgram means that the server has an algorithm or a host certificate that only the system's ssh may know.
var errProgram = errors.New("the built-in client cannot log in")

// dial logs in with the client that suits the host's settings and the user's keys.
func (l *link) dial(attempt *login) (*conn, error) {
	if l.jump != nil {
		if err := l.jump.ensure(l.pool.ctx); err != nil && !errors.Is(err, ErrUnshared) {
			return nil, l.jump.failAsJump(err)
		}
	}

	done, err := l.pool.logins.wait(l.pool.ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	signing, stop := context.WithCancel(l.pool.ctx)
	defer stop()
	keys := l.pool.readKeyring(signing, l.settings)

	needsProgram, hasUnshared := l.needsProgram(keys), l.hasUnsharedLogin(keys)
	hasNoKey := len(keys.signers) == 0 && !needsProgram
	if hasUnshared && (hasNoKey || l.pool.config.hasRefusedKeys(l.settings)) {
		return nil, l.leaveToProgram()
	}

	var c *conn
	if !needsProgram {
		c, err = l.dialBuiltIn(attempt, keys)
	}
	if needsProgram || errors.Is(err, errProgram) {
		done()
		c, err = l.dialMaster(attempt)
	}

	switch {
	case err == nil:
		l.noteCredentials(c, keys)
	case errors.Is(err, ErrUnshared):
		l.noteCredentials(nil, keys)
		l.usesProgram.Store(true)
		l.unshared.Store(true)
	case isOwnDenial(err) && hasUnshared:
		l.pool.config.rememberRefusedKeys(l.settings)
		err = l.leaveToProgram()
	case isOwnDenial(err):
		err = l.explainDenial(err, keys)
	}
	return c, err
}

// leaveToProgram is for a host that takes none of the keys. Each call then starts ssh.
func (l *link) leaveToProgram() error {
	l.needsUsersMaster.Store(l.settings.hasUsersMaster())
	l.usesProgram.Store(true)
	l.unshared.Store(true)
	return ErrUnshared
}

// dialBuiltIn connects and logs in.
func (l *link) dialBuiltIn(attempt *login, keys *keyring) (*conn, error) {
	s := l.settings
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

	defer context.AfterFunc(whole, keys.agent.hangUp)() // it may be waiting for the user
	c, err := l.shakeHands(listened{tcp, &attempt.heard}, keys)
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

// shakeHands checks the host's key, and logs in.
func (l *link) shakeHands(server listened, keys *keyring) (*conn, error) {
	s := l.settings
	known, err := l.pool.known.get(s.KnownHosts, readKnownHosts)
	if err != nil {
		return nil, &reason{Trouble: Misconfigured, Why: "cannot read known_hosts: " + err.Error(), Err: err}
	}

	name, wantsMore := s.keyName(), false
	config := &gossh.ClientConfig{
		User:              s.User,
		Auth:              []gossh.AuthMethod{gossh.PublicKeys(keys.signers...)},
		HostKeyCallback:   func(_ string, at net.Addr, key gossh.PublicKey) error { return known.check(name, at, key) },
		HostKeyAlgorithms: known.algorithms(name),
		AuthCallback: func(state *gossh.ClientAuthContext) (gossh.AuthMethod, error) {
			wantsMore = len(state.AllowedMethods) > 0 && !slices.Contains(state.AllowedMethods, "publickey")
			return nil, nil
		},
	}
	if !s.restrict(config) {
		return nil, errProgram
	}

	client, channels, requests, err := gossh.NewClientConn(server, name, config)
	if err != nil && wantsMore {
		return nil, errWantsPassword
	}
	if err != nil {
		return nil, s.explainHandshake(err, known, keys)
	}

	c := &conn{Client: gossh.NewClient(client, channels, requests), link: l, heard: server.heard, hangUp: func() { client.Close() }}
	c.runsCommands.Store(bytes.Contains(client.ServerVersion(), []byte("OpenSSH")))
	return c, nil
}

func (s *settings) explainHandshake(err error, known *knownHosts, keys *keyring) error {
	var key *reason
	switch {
	case errors.As(err, &key):
		mayAccept := key.Trouble == UnknownKey && (s.AcceptsNewKeys || known.capitals)
		if s.HaveProgram && (known.authorities || mayAccept) {
			return errProgram
		}
		return key
	case strings.Contains(err.Error(), "unable to authenticate"), strings.Contains(err.Error(), "authentication failures"):
		return denied(len(keys.signers), keys.locked)
	case s.HaveProgram && strings.Contains(err.Error(), "no common algorithm"):
		return errProgram
	}
	return lost(err)
}
