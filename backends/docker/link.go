package docker

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/network"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// Timeouts for one connection attempt, including the handshake. The HTTP client may keep
// dialling after its request is cancelled. ssh gets more time, to allow for jump hosts and
// agents.
const (
	dialLimit  = 4 * time.Second
	loginLimit = 8 * time.Second
)

// link describes how to connect to one engine.
type link struct {
	address  string // for messages: "unix:///var/run/docker.sock"
	path     string // base path of the API, for engines behind a proxy
	insecure string
	host     string    // tcp only
	ssh      *sshRoute // ssh only
	connect  func(context.Context) (net.Conn, error)
}

// newLink creates the link for an engine. It reads contexts and certificates but does not
// connect.
func newLink(spec fleet.Engine, pool *ssh.Pool) (*link, error) {
	address, conf, plain := spec.Address, (*tls.Config)(nil), spec.Plain
	var err error
	switch {
	case spec.LacksLogin():
		err = &reason{why: "the inventory has no SSH login for " + spec.Host, hint: `if the host is gone, remove it from "engines:"; groups are not accepted there`}
	case spec.Context != "":
		address, conf, err = contextEndpoint(os.Getenv, spec.Context)
		plain = plain || conf == nil // the context was configured without TLS; the console shows a warning
	case spec.TLS != nil:
		conf, err = tlsConfig(*spec.TLS)
	}
	if err != nil {
		return nil, err
	}
	u, err := url.Parse(address)
	if err != nil || u.Scheme == "" {
		return nil, &reason{why: fmt.Sprintf("%q is not a valid address", sanitize.Line(address)), hint: "unix:///path, tcp://host:port, ssh://user@host"}
	}
	l := &link{address: sanitize.Line(u.Redacted())}
	switch u.Scheme {
	case "unix":
		l.connect = netDial("unix", socketPath(address))
	case "npipe":
		l.connect = func(ctx context.Context) (net.Conn, error) {
			return dialPipe(ctx, strings.TrimPrefix(address, "npipe://"))
		}
	case "ssh":
		if l.ssh, err = newSSHRoute(u, spec, pool); err != nil {
			return nil, err
		}
		l.connect = l.ssh.dial
	case "tcp", "http", "https":
		return l, l.overTCP(u, conf, plain || u.Scheme == "http")
	default:
		return nil, &reason{why: "the scheme " + sanitize.Line(u.Scheme) + ":// is not supported", hint: "use unix, tcp, ssh or npipe"}
	}
	return l, nil
}

func (l *link) overTCP(u *url.URL, conf *tls.Config, plain bool) error {
	host := u.Host
	switch {
	case u.Port() != "":
	case conf != nil:
		host = net.JoinHostPort(u.Hostname(), "2376")
	default:
		host = net.JoinHostPort(u.Hostname(), "2375")
	}
	l.host, l.path = u.Hostname(), strings.TrimSuffix(u.Path, "/")
	dial := netDial("tcp", host)
	switch {
	case conf == nil && !plain:
		return &reason{why: l.address + " has neither tls nor plain set", hint: "add tls: {ca, cert, key}; use plain: true only on a network you trust"}
	case conf == nil:
		l.connect, l.insecure = dial, "plain TCP: neither encrypted nor authenticated"
		return nil
	case conf.InsecureSkipVerify:
		l.insecure = "the engine's TLS certificate is not verified"
	}
	conf = conf.Clone()
	if conf.ServerName == "" {
		conf.ServerName = u.Hostname()
	}
	l.connect = func(ctx context.Context) (net.Conn, error) {
		raw, err := dial(ctx)
		if err != nil {
			return nil, err
		}
		c := tls.Client(raw, conf)
		if err := c.HandshakeContext(ctx); err != nil {
			_ = raw.Close()
			return nil, err
		}
		return c, nil
	}
	return nil
}

// dial connects to the engine, ignoring the HTTP client's network and address. Its errors
// are user-facing.
func (l *link) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	limit := dialLimit
	if l.ssh != nil {
		limit = loginLimit
	}
	ctx, cancel := bound.Silence(ctx, limit)
	defer cancel()
	c, err := l.connect(ctx)
	if err != nil {
		return nil, dialFailed(l.address, err)
	}
	return c, nil
}

func (l *link) close() error {
	if l.ssh == nil {
		return nil
	}
	return l.ssh.close()
}

func netDial(kind, address string) func(context.Context) (net.Conn, error) {
	return func(ctx context.Context) (net.Conn, error) {
		return (&network.Dialer{KeepAlive: 15 * time.Second}).DialContext(ctx, kind, address)
	}
}

// socketPath returns a unix address's path verbatim. A URL parser would decode percent
// signs, which are legal in file names.
func socketPath(address string) string { return strings.TrimPrefix(address, "unix://") }

// tlsConfig loads the files for mutual TLS.
func tlsConfig(t fleet.TLS) (*tls.Config, error) {
	var pem [3][]byte
	for i, f := range []string{t.CA, t.Cert, t.Key} {
		if f == "" {
			continue
		}
		b, err := ownfile.Read(f)
		if err != nil {
			return nil, &reason{why: "cannot read a TLS file: " + sanitize.Line(err.Error()), hint: "check the engine's TLS settings"}
		}
		pem[i] = b
	}
	return tlsFromPEM(pem[0], pem[1], pem[2], t.ServerName, t.SkipVerify)
}

func tlsFromPEM(ca, cert, key []byte, serverName string, skipVerify bool) (*tls.Config, error) {
	conf := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: serverName, InsecureSkipVerify: skipVerify}
	if len(ca) > 0 {
		roots, err := ownfile.ParseCA("the CA file", ca)
		if err != nil {
			return nil, &reason{why: "the CA file contains no certificate", hint: "it must be in PEM format"}
		}
		conf.RootCAs = roots
	}
	if len(cert) == 0 && len(key) == 0 {
		return conf, nil
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, &reason{why: "invalid TLS client certificate or key: " + sanitize.Line(err.Error()), hint: "they must be a matching PEM pair, with the key unencrypted"}
	}
	conf.Certificates = []tls.Certificate{pair}
	return conf, nil
}
