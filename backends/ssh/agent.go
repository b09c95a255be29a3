package ssh

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	gossh "golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"ringside/backends/base/lazyregexp"
)

// agentLimit is how long an agent may take to list its keys. One that is forwarded over a dead
// link still accepts connections.
const agentLimit = 5 * time.Second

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

func (c *agentConn) hangUp() {
	if c != nil {
		c.Close()
	}
}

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

// agentsInUse returns the sockets of the agents that logins have used.
func (p *Pool) agentsInUse() map[string]bool {
	sockets := map[string]bool{}
	for _, l := range p.allLinks() {
		if l.needsAgent.Load() {
			sockets[l.settings.agent()] = true
		}
	}
	return sockets
}

// forwardedAgent matches the sockets that sshd makes. Before OpenSSH 10.1, those of ssh-agent look
// the same, but come with SSH_AGENT_PID.
var forwardedAgent = lazyregexp.New(`/ssh-[^/]+/agent\.\d+$|\.sshd\.[^/]+$`)

// NeedsForwardedAgent reports whether a login has used an agent that ends with the user's SSH session.
func (p *Pool) NeedsForwardedAgent() bool {
	if os.Getenv("SSH_CONNECTION") == "" || os.Getenv("SSH_AGENT_PID") != "" {
		return false
	}

	for socket := range p.agentsInUse() {
		if path, err := filepath.EvalSymlinks(socket); err == nil && forwardedAgent.MatchString(path) {
			return true
		}
	}
	return false
}
