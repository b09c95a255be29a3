package ssh

import (
	"context"
	"errors"
	"net"
	"sync"

	gossh "golang.org/x/crypto/ssh"
)

// Dial opens a connection from the host to one of its sockets. network is "tcp" or "unix".
// The connection does not support deadlines; close it to stop waiting.
func (h *Host) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, release, err := open(ctx, h, func(c *gossh.Client) (net.Conn, error) { return c.Dial(network, address) })
	var refused *gossh.OpenChannelError
	switch {
	case errors.Is(err, errProgram):
		err = &reason{Misconfigured, "cannot reach sockets on a host that needs the system's ssh (for example, for ProxyJump)", "run Ringside on a machine that can reach HOST directly", err}
	case errors.As(err, &refused) && refused.Reason == gossh.UnknownChannelType:
		err = &reason{Misconfigured, "its SSH server cannot forward to " + address, "dropbear forwards only TCP: make the proxy listen on 127.0.0.1 too, and use that address", err}
	case errors.As(err, &refused):
		err = &reason{Failed, "cannot connect to " + address + " there: " + refused.Message, "check that it is listening, that your user can access it, and that sshd allows forwarding", err}
	}
	if err != nil {
		return nil, h.fail("connect", err)
	}
	return &forwarded{c, sync.OnceFunc(func() { release(false) })}, nil
}

type forwarded struct {
	net.Conn
	release func()
}

func (f *forwarded) Close() error {
	defer f.release()
	return f.Conn.Close()
}
