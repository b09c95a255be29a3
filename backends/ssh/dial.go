package ssh

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strings"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"ringside/backends/base/network"
)

// dial connects and logs in, under a single deadline. It returns errProgram if the system's
// ssh might succeed where this client cannot.
func (h *Host) dial(l *login) (*gossh.Client, error) {
	p := h.pool
	s, err := p.config.settings(p.ctx, *h.spec.SSH)
	if err != nil {
		return nil, err
	}
	if s.NeedsProgram {
		return nil, errProgram
	}
	known, err := p.known.get(s.KnownHosts, readKnownHosts)
	if err != nil {
		if s.HaveProgram {
			return nil, errProgram // the system's ssh skips lines that it cannot parse
		}
		return nil, &reason{Misconfigured, "cannot read known_hosts: " + err.Error(), "", err}
	}
	done, err := p.logins.wait(p.ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	ctx, cancel := context.WithTimeout(p.ctx, cmp.Or(s.Timeout, loginLimit))
	defer cancel()
	address := net.JoinHostPort(s.Host, s.Port)
	tcp, err := (&network.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, dialFailure(err)
	}
	l.accepted.Store(true)
	stop := context.AfterFunc(ctx, func() { tcp.SetDeadline(time.Unix(1, 0)) })

	keys := p.signers(ctx, s)
	name := address
	if s.KeyAlias != "" {
		name = net.JoinHostPort(s.KeyAlias, "22")
	}
	c, channels, requests, err := gossh.NewClientConn(tcp, address, &gossh.ClientConfig{
		User:              s.User,
		Auth:              []gossh.AuthMethod{gossh.PublicKeys(keys.signers...)},
		HostKeyCallback:   func(_ string, at net.Addr, key gossh.PublicKey) error { return known.check(name, at, key) },
		HostKeyAlgorithms: known.algorithms(name),
	})
	if stop() && err == nil {
		return gossh.NewClient(c, channels, requests), nil
	}
	tcp.Close()
	var key *reason
	switch {
	case errors.As(err, &key):
		if s.HaveProgram && (known.authorities || key.trouble == UnknownKey && (s.AcceptsNewKeys || known.capitals)) {
			return nil, errProgram
		}
		return nil, key
	case ctx.Err() != nil:
		return nil, noAnswer(true)
	case strings.Contains(err.Error(), "unable to authenticate"), strings.Contains(err.Error(), "authentication failures"):
		if s.HaveProgram && (s.OtherLogins || keys.unusable) {
			return nil, errProgram
		}
		return nil, denied(len(keys.signers), keys.locked)
	case s.HaveProgram && strings.Contains(err.Error(), "no common algorithm"):
		return nil, errProgram
	}
	return nil, lost(err)
}
