package swift

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"

	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Trouble is a category of failure.
type Trouble = fleet.Trouble

// Failure categories.
const (
	Silent      Trouble = "silent"      // timed out during or after connecting
	Refused     Trouble = "refused"     // the host is up but nothing is listening
	Unreachable Trouble = "unreachable" // no route, or no such host
	BadTLS      Trouble = "TLS"
	BadLogin    Trouble = "login"    // wrong user, key or role
	NoSecret    Trouble = "secret"   // the credential could not be read
	Rejected    Trouble = "rejected" // the server returned an error
	Garbled     Trouble = "garbled"  // the response was not in the expected format
	BadFile     Trouble = "file"     // a ring file or swift.conf
	Other       Trouble = "trouble"
)

// TroubleOf returns the category of err, or "" if err is nil.
func TroubleOf(err error) Trouble {
	var e *fleet.Error
	switch {
	case err == nil:
		return ""
	case errors.As(err, &e):
		return e.Trouble
	}
	return Other
}

// reason is an explained failure that has no location attached yet.
type reason = fleet.Cause[Cluster]

// fail wraps err in a *fleet.Error with an explanation and a hint.
func (c *Cluster) fail(part, op string, err error) error {
	if err == nil {
		return nil
	}
	var done *fleet.Error
	if errors.As(err, &done) {
		return err
	}
	out := &fleet.Error{Where: "cluster " + c.spec.Name + ": " + part, Op: op, Err: err}
	r := explain(err)
	out.Trouble, out.Why, out.Hint = r.Trouble, r.Why, r.Hint
	return out
}

func explain(err error) *reason {
	var (
		r       *reason
		dns     *net.DNSError
		unknown x509.UnknownAuthorityError
		host    x509.HostnameError
		invalid x509.CertificateInvalidError
	)
	switch {
	case errors.As(err, &r):
		return r
	case bound.Of(err) != nil:
		return &reason{Trouble: Garbled, Why: bound.Of(err).Error(), Hint: "check that Swift is listening on that port"}
	case errors.Is(err, context.Canceled):
		return &reason{Trouble: Other, Why: "cancelled"}
	case timedOut(err):
		return &reason{Trouble: Silent, Why: "timed out", Hint: "check the host and the network; a failing disk can also slow a server down"}
	case errors.Is(err, syscall.ECONNREFUSED), strings.Contains(err.Error(), "refused"): // Windows uses a different errno
		return &reason{Trouble: Refused, Why: "connection refused", Hint: "the host is up, but nothing is listening: check the service and its log"}
	case errors.As(err, &dns):
		return &reason{Trouble: Unreachable, Why: "the name cannot be resolved: " + sanitize.Line(dns.Err), Hint: "check the address"}
	case errors.Is(err, syscall.EHOSTUNREACH): // nothing on its network answers at that address
		return &reason{Trouble: Silent, Why: "no route to host", Hint: "check that the host is up and this machine is on the storage network"}
	case errors.Is(err, syscall.ENETUNREACH):
		return &reason{Trouble: Unreachable, Why: "network unreachable", Hint: "check that this machine is on the storage network"}
	case errors.As(err, &unknown):
		return &reason{Trouble: BadTLS, Why: "the certificate is not trusted: unknown CA", Hint: "set tls.ca"}
	case errors.As(err, &host):
		return &reason{Trouble: BadTLS, Why: "the certificate is for a different name: " + sanitize.Line(host.Error()), Hint: "fix the address"}
	case errors.As(err, &invalid):
		return &reason{Trouble: BadTLS, Why: "the certificate is not valid: " + sanitize.Line(invalid.Error()), Hint: "renew it"}
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return &reason{Trouble: Other, Why: "the server closed the connection", Hint: "it may have stopped or be restarting"}
	}
	return &reason{Trouble: Other, Why: sanitize.Line(err.Error())}
}

func timedOut(err error) bool {
	var n net.Error
	return errors.Is(err, context.DeadlineExceeded) || errors.As(err, &n) && n.Timeout()
}

// silent reports whether err means that there was no response at all, as opposed to a bad
// one.
func silent(err error) bool {
	var r *reason
	return !errors.As(err, &r)
}

// status returns the error for an HTTP status other than 200.
func status(code int) error {
	switch {
	case code == 404:
		return &reason{Trouble: Rejected, Why: "404: recon not found", Hint: "check that the recon filter is in the server's pipeline"}
	case code == 500:
		return &reason{Trouble: Rejected, Why: "500 from the server", Hint: "one disk with I/O errors can make the whole check fail: see the server's log"}
	}
	return &reason{Trouble: Rejected, Why: fmt.Sprintf("%d from the server", code)}
}
