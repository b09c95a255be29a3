package ssh

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	gossh "golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"ringside/backends/base/lazyregexp"
)

// ErrAgentGone means that a login needs a key of an SSH agent that no longer offers any.
var ErrAgentGone = errors.New("the SSH agent is gone, and logins need it; resume the run from a session that has one")

var errNoAgent = &reason{Trouble: Denied, Why: "login refused: the SSH agent is gone", Hint: "start again from a session that has one; ssh-add -l shows its keys", Err: ErrAgentGone}

const (
	// agentLimit is how long an agent may take to list its keys. One that is forwarded over a dead
	// link still accepts connections.
	agentLimit = 5 * time.Second
	// agentPause is how often a login is tried without the agent that it has needed.
	agentPause = 5 * time.Minute
)

// agentConn counts the requests to an agent.
type agentConn struct {
	net.Conn
	requests atomic.Int32
}

func (c *agentConn) Write(p []byte) (int, error) {
	c.requests.Add(1)
	return c.Conn.Write(p)
}

// hasSigned reports whether the agent was asked for more than its list of keys.
func (c *agentConn) hasSigned() bool { return c != nil && c.requests.Load() > 0 }

// listAgent returns the keys of an agent, or none if it cannot be asked. They can sign until ctx is done.
func listAgent(ctx context.Context, socket string) ([]gossh.Signer, *agentConn) {
	if socket == "" {
		return nil, nil
	}
	raw, err := (&net.Dialer{}).DialContext(ctx, "unix", socket)
	if err != nil {
		return nil, nil
	}
	context.AfterFunc(ctx, func() { raw.Close() })

	c := &agentConn{Conn: raw}
	defer time.AfterFunc(agentLimit, func() { raw.Close() }).Stop()
	keys, _ := agent.NewClient(c).Signers()
	c.requests.Store(0)
	return keys, c
}

func (p *Pool) agentHasKeys(socket string) bool {
	ctx, cancel := context.WithCancel(p.ctx)
	defer cancel()
	keys, _ := listAgent(ctx, socket)
	return len(keys) > 0
}

// dialUnlessAgentIsGone is dial, but does not repeat a login that was refused for lack of the agent.
// Such attempts would get this machine banned.
func (l *link) dialUnlessAgentIsGone(attempt *login) (*conn, error) {
	socket := l.settings.agent()
	if at := l.lostAgentAt.Load(); at != nil && time.Since(*at) < agentPause && !l.pool.agentHasKeys(socket) {
		return nil, errNoAgent
	}

	c, err := l.dial(attempt)
	_, isJumps := errors.AsType[*jumpError](err)
	isDenied := reasonOf(err).Trouble == Denied && !isJumps
	switch {
	case err == nil && c.isMaster, errors.Is(err, ErrUnshared): // ssh does not say which key it has used
		l.needsAgent.Store(l.pool.agentHasKeys(socket))
	case isDenied && l.pool.linksByAgent()[socket] != nil && !l.pool.agentHasKeys(socket):
		l.lostAgentAt.Store(new(time.Now()))
		return nil, errNoAgent
	}
	return c, err
}

// linksByAgent returns the links whose last login has used an agent, by its socket.
func (p *Pool) linksByAgent() map[string][]*link {
	p.mu.Lock()
	defer p.mu.Unlock()

	links := map[string][]*link{}
	for _, l := range p.links {
		if l.needsAgent.Load() {
			links[l.settings.agent()] = append(links[l.settings.agent()], l)
		}
	}
	return links
}

// CheckAgent returns ErrAgentGone if an open connection could not be made again, as after a reboot.
func (p *Pool) CheckAgent(ctx context.Context) error {
	for socket, links := range p.linksByAgent() {
		if p.agentHasKeys(socket) {
			continue
		}
		if slices.ContainsFunc(links, func(l *link) bool { return l.lostAgentAt.Load() != nil }) {
			return ErrAgentGone
		}

		for _, l := range links { // a key file may work too
			if err := l.connect(ctx, func() bool { return false }); errors.Is(err, ErrAgentGone) {
				return ErrAgentGone
			}
		}
	}
	return nil
}

// forwardedAgent matches the sockets that sshd makes. Before OpenSSH 10.1, those of ssh-agent look
// the same, but come with SSH_AGENT_PID.
var forwardedAgent = lazyregexp.New(`/ssh-[^/]+/agent\.\d+$|\.sshd\.[^/]+$`)

// NeedsForwardedAgent reports whether a login has used an agent that ends with the user's SSH session.
func (p *Pool) NeedsForwardedAgent() bool {
	if os.Getenv("SSH_CONNECTION") == "" || os.Getenv("SSH_AGENT_PID") != "" {
		return false
	}

	for socket := range p.linksByAgent() {
		if path, err := filepath.EvalSymlinks(socket); err == nil && forwardedAgent.MatchString(path) {
			return true
		}
	}
	return false
}
