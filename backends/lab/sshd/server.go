// Package sshd provides an in-process SSH server and the demo's simulated hosts. The hosts
// share one port; the user name selects the host.
package sshd

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/pem"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"ringside/backends/base/network"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/lab/ports"
)

// Session is one command, or an interactive shell if Command is "".
type Session struct {
	Host, Command string
	io.ReadWriter
	Stderr io.Writer
}

// Server is an SSH server that generates one key and accepts no other.
type Server struct {
	// Forwards holds the addresses to which clients may forward connections, as keys.
	Forwards sync.Map

	listener net.Listener
	config   *ssh.ServerConfig
	client   fleet.SSH
	key      ssh.PublicKey
	ports    ports.Set
	up       func(host string) bool
	serve    func(context.Context, Session) (code int)

	ctx    context.Context
	cancel context.CancelFunc
	wg     safe.Group
}

// Start starts a server and writes its key files into dir. A host drops its connections if
// the up function returns false. The context passed to serve is cancelled when the
// connection closes.
func Start(dir string, up func(host string) bool, serve func(context.Context, Session) (code int)) (*Server, error) {
	_, key, _ := ed25519.GenerateKey(nil) // the same key serves as host key and user key
	signer, _ := ssh.NewSignerFromKey(key)
	block, _ := ssh.MarshalPrivateKey(key, "")
	listener, err := network.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	s := &Server{listener: listener, key: signer.PublicKey(), up: up, serve: serve, client: fleet.SSH{Address: "127.0.0.1", Port: listener.Addr().(*net.TCPAddr).Port,
		Config: fleet.NoSSHConfig, Identity: filepath.Join(dir, "ssh-key"), KnownHosts: filepath.Join(dir, "ssh-known-hosts")}}
	s.config = &ssh.ServerConfig{Config: ssh.Config{KeyExchanges: []string{ssh.KeyExchangeCurve25519}},
		PublicKeyCallback: func(_ ssh.ConnMetadata, offered ssh.PublicKey) (*ssh.Permissions, error) {
			if !bytes.Equal(offered.Marshal(), signer.PublicKey().Marshal()) {
				return nil, errors.New("wrong key")
			}
			return nil, nil
		}}
	s.config.AddHostKey(signer)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	if err := errors.Join(os.WriteFile(s.client.Identity, pem.EncodeToMemory(block), 0o600),
		os.WriteFile(s.client.KnownHosts, []byte(knownhosts.Line([]string{listener.Addr().String()}, signer.PublicKey())+"\n"), 0o600)); err != nil {
		s.Close()
		return nil, err
	}
	s.accept(listener)
	return s, nil
}

func (s *Server) accept(listener net.Listener) {
	s.spawn(func() {
		for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
			s.spawn(func() { s.connection(c) })
		}
	})
}

// Booting returns settings for a host on a port of its own, which refuses connections until open is
// called, as an installer does.
func (s *Server) Booting(host string) (to *fleet.SSH, open func(), err error) {
	to = s.SSH(host)
	if to.Port, err = s.ports.Free(); err != nil {
		return nil, nil, err
	}
	address := net.JoinHostPort(to.Address, strconv.Itoa(to.Port))
	known, err := os.OpenFile(to.KnownHosts, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return nil, nil, err
	}
	_, err = known.WriteString(knownhosts.Line([]string{address}, s.key) + "\n")
	return to, sync.OnceFunc(func() {
		if listener, err := network.Listen("tcp", address); err == nil { // the port is reserved
			context.AfterFunc(s.ctx, func() { listener.Close() })
			s.accept(listener)
		}
	}), errors.Join(err, known.Close())
}

// SSH returns the settings for connecting to a host.
func (s *Server) SSH(host string) *fleet.SSH {
	to := s.client
	to.User = host
	return &to
}

// Close stops the server, waits for it, and removes its files.
func (s *Server) Close() {
	s.cancel()
	s.listener.Close()
	s.wg.Wait()
	s.ports.Close()
	os.Remove(s.client.Identity)
	os.Remove(s.client.KnownHosts)
}

func (s *Server) spawn(f func()) { s.wg.Go("lab sshd", f) }

func (s *Server) connection(tcp net.Conn) {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { tcp.Close() })
	c, channels, requests, err := ssh.NewServerConn(tcp, s.config)
	if err != nil {
		return
	}
	s.spawn(func() { ssh.DiscardRequests(requests) })
	for offer := range channels {
		switch {
		case !s.up(c.User()):
			cancel()
		case offer.ChannelType() != "session":
			s.spawn(func() { s.forward(ctx, offer) })
		default:
			if ch, requests, err := offer.Accept(); err == nil {
				s.spawn(func() { s.session(ctx, c.User(), ch, requests) })
			}
		}
	}
}

func (s *Server) session(ctx context.Context, host string, ch ssh.Channel, requests <-chan *ssh.Request) {
	for r := range requests {
		var exec struct{ Command string }
		starts := r.Type == "shell" || r.Type == "exec" && ssh.Unmarshal(r.Payload, &exec) == nil
		_ = r.Reply(starts || r.Type == "pty-req", nil)
		if starts {
			s.spawn(func() {
				code := s.serve(ctx, Session{host, exec.Command, ch, ch.Stderr()})
				_, _ = ch.SendRequest("exit-status", false, ssh.Marshal(struct{ Code uint32 }{uint32(code)}))
				ch.Close()
			})
		}
	}
}
