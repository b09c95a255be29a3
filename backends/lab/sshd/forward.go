package sshd

import (
	"context"
	"fmt"
	"io"
	"net"

	"golang.org/x/crypto/ssh"

	"ringside/backends/base/network"
)

// forward serves a channel that leads to one of s.Forwards.
func (s *Server) forward(ctx context.Context, offer ssh.NewChannel) {
	var to struct {
		Name string
		Port uint32
		Rest []byte `ssh:"rest"`
	}
	_ = ssh.Unmarshal(offer.ExtraData(), &to) // an empty address is not allowed

	kind, address := "unix", to.Name
	if offer.ChannelType() == "direct-tcpip" {
		kind, address = "tcp", net.JoinHostPort(to.Name, fmt.Sprint(to.Port))
	}
	if _, allowed := s.Forwards.Load(address); !allowed {
		_ = offer.Reject(ssh.Prohibited, "sessions only")
		return
	}

	far, err := (&network.Dialer{}).DialContext(ctx, kind, address)
	if err != nil {
		_ = offer.Reject(ssh.ConnectionFailed, "Connection refused")
		return
	}
	defer far.Close()
	near, requests, err := offer.Accept()
	if err != nil {
		return
	}

	s.spawn(func() {
		io.Copy(far, near)
		if half, ok := far.(interface{ CloseWrite() error }); ok {
			half.CloseWrite()
		}
	})
	s.spawn(func() {
		io.Copy(near, far)
		near.Close()
	})
	ssh.DiscardRequests(requests)
}
