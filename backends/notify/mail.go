package notify

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"

	"github.com/wneessen/go-mail"

	"ringside/backends/base/network"
	"ringside/backends/fleet"
)

func (s *server) sendMail(ctx context.Context, to fleet.Receiver, m Message) (answer string, err error) {
	letter := mail.NewMsg(mail.WithNoDefaultUserAgent())
	if err := errors.Join(letter.From(to.From), letter.To(to.To...)); err != nil {
		return "", err
	}
	letter.Subject(strings.ReplaceAll(m.Title, "=?", "= ?")) // a mail program would decode what follows
	letter.SetGenHeader("Auto-Submitted", "auto-generated")
	letter.SetBodyString(mail.TypeTextPlain, m.Text()+"\n")

	client, err := s.newMailClient(ctx)
	if err != nil {
		return "", err
	}
	if err := client.DialAndSendWithContext(ctx, letter); err != nil && !letter.IsDelivered() {
		return "", s.withoutAddress(err)
	}
	return "accepted by the mail server", nil
}

// newMailClient returns a client whose connection ends with ctx. The library applies a context only to the dial.
func (s *server) newMailClient(ctx context.Context) (*mail.Client, error) {
	s.tls.ServerName = s.url.Hostname()
	options := []mail.Option{
		mail.WithTimeout(Limit),
		mail.WithTLSConfig(s.tls),
		mail.WithTLSPolicy(mail.TLSMandatory),
		mail.WithDialContextFunc(func(context.Context, string, string) (net.Conn, error) { return s.dialMail(ctx) }),
	}

	if s.startsWithTLS() {
		options = append(options, mail.WithSSL())
	}
	if s.username != "" {
		methods := mail.WithOpportunisticSMTPAuth(mail.SMTPAuthPlain, mail.SMTPAuthLogin)
		options = append(options, methods, mail.WithUsername(s.username), mail.WithPassword(s.password))
	}
	return mail.NewClient(s.url.Hostname(), options...)
}

func (s *server) startsWithTLS() bool { return s.url.Scheme == "smtps" }

func (s *server) dialMail(ctx context.Context) (net.Conn, error) {
	usualPort := "587"
	if s.startsWithTLS() {
		usualPort = "465"
	}

	conn, err := new(network.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(s.url.Hostname(), cmp.Or(s.url.Port(), usualPort)))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })

	limited := limitedConn{conn, io.LimitReader(conn, 1<<20)}
	if s.startsWithTLS() {
		return tls.Client(limited, s.tls), nil
	}
	return limited, nil
}

// limitedConn ends a server's endless answer.
type limitedConn struct {
	net.Conn
	answers io.Reader
}

func (c limitedConn) Read(p []byte) (int, error) { return c.answers.Read(p) }
