package docker

import (
	"context"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"syscall"

	"github.com/containerd/errdefs"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// IsNotFound reports whether err means that the container or image does not exist.
func IsNotFound(err error) bool { return errdefs.IsNotFound(err) }

// Refused reports whether the engine turned a request down, so that it is not in progress. A
// server error proves nothing: it may come from a proxy that stopped waiting.
func Refused(err error) bool {
	return errdefs.IsConflict(err) || errdefs.IsPermissionDenied(err) || errdefs.IsUnauthorized(err) || IsNotFound(err)
}

// fail wraps a client or transport error in a *fleet.Error.
func (e *Engine) fail(op string, err error) error {
	if err == nil {
		return nil
	}
	var done *fleet.Error
	if errors.As(err, &done) {
		return err
	}
	if isCut(err) { // also within a response or a stream, which the transport does not see
		e.tracked.NoteBreak()
	}

	out := &fleet.Error{Where: "engine " + e.spec.Name, Op: op, Err: err}
	var r *reason
	if errors.As(err, &r) {
		out.Why, out.Hint = r.why, r.hint
		return out
	}
	if over := bound.Of(err); over != nil {
		out.Why, out.Hint = over.Error(), "check that it is a Docker engine, and read its log"
		return out
	}
	if r := e.sshTrouble(err); r != nil {
		out.Err = r.way.Wrap(err)
		out.Why, out.Hint = r.why, r.hint
		return out
	}
	for _, row := range reasons {
		if row.is(err) {
			out.Why, out.Hint = row.why, row.hint
			return out
		}
	}
	out.Why = strings.TrimPrefix(said(err.Error()), "Error response from daemon: ")
	return out
}

// said sanitises an engine's error text. Engines quote the command line and environment of
// a container that fails to start, so the text is masked like a command.
func said(text string) string { return redact.Command(secrets.MaskCopied(sanitize.Line(text))) }

// reasons holds explanations for failures on an established connection.
var reasons = []struct {
	is        func(error) bool
	why, hint string
}{
	{is(context.Canceled), "cancelled", ""},
	{timedOut, "timed out", "check the host's load and the network"},
	{missedNegotiation, "it did not report its API version in time", "try again"},
	{says("client version", "too new"), "the engine is too old: Ringside needs API 1.40 (Docker 19.03) or later", "upgrade the engine"},
	{says("the minimum supported API version is"), "the engine is too old: Ringside needs API 1.40 (Docker 19.03) or later", "upgrade the engine"},
	{says("remote error: tls"), "the engine refused our client certificate", "check tls.cert and tls.key"},
	{says("malformed HTTP response"), "the response is not HTTP", "check whether the engine expects TLS"},
	{says("HTTP request to an HTTPS server"), "the engine expects TLS", "add tls to its settings"},
	{broken, "the engine closed the connection", "it was stopped, or is restarting"},
}

func is(target error) func(error) bool { return func(err error) bool { return errors.Is(err, target) } }

var supportedMaximum = lazyregexp.New(`too new\. Maximum supported API version is 1\.[4-9]\d`)

// missedNegotiation reports whether the client went on with its own version after a ping that failed.
func missedNegotiation(err error) bool { return supportedMaximum.MatchString(err.Error()) }

func says(words ...string) func(error) bool {
	return func(err error) bool {
		for _, w := range words {
			if !strings.Contains(err.Error(), w) {
				return false
			}
		}
		return true
	}
}

func timedOut(err error) bool {
	var n net.Error
	return errors.Is(err, context.DeadlineExceeded) || errors.As(err, &n) && n.Timeout()
}

// broken reports whether the connection closed during a call. The HTTP client has no error
// type for a connection that closes before the request is written.
func broken(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) || says("EOF")(err) || says("server closed idle connection")(err)
}

// isCut is like broken, without Ringside's own closing, and without the engine's reports of other connections.
func isCut(err error) bool {
	return broken(err) && !errors.Is(err, net.ErrClosed) && !says("Error response from daemon")(err)
}

// reason is a connection failure with a user-facing explanation. It does not wrap its cause,
// because the API client rewrites errors that it recognises.
type reason struct {
	why, hint string
	lasting   bool // retrying soon will not help: bad certificate, unknown host key
	barred    bool // sshd does not allow forwarding
	way       ssh.Way
}

func (r *reason) Is(target error) bool { return r.barred && target == ssh.ErrNoForwarding }

// Way serves ssh.WayOf.
func (r *reason) Way() ssh.Way { return r.way }

// Error avoids the words for which the API client would put in a message of its own.
func (r *reason) Error() string {
	return strings.NewReplacer("connection refused", "the connection was refused", "dial unix", "connect to").Replace(r.why)
}

// dialFailed explains a failure to reach address.
func dialFailed(address string, err error) error {
	var (
		r       *reason
		dns     *net.DNSError
		unknown x509.UnknownAuthorityError
		host    x509.HostnameError
		invalid x509.CertificateInvalidError
	)
	local := strings.HasPrefix(address, "unix://") || strings.HasPrefix(address, "npipe://")
	switch {
	case errors.As(err, &r), errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, os.ErrPermission):
		return &reason{why: "permission denied on " + address, hint: "add your user to the docker group and log in again, or run as root"}
	case errors.Is(err, os.ErrNotExist):
		return &reason{why: address + " does not exist", hint: "check that Docker is installed and running"}
	case errors.Is(err, syscall.ECONNREFUSED) || says("refused")(err):
		if local {
			return &reason{why: "nothing is listening on " + address, hint: "the engine is stopped"}
		}
		return &reason{why: address + " refuses connections", hint: "check that the engine is running and listening there"}
	case errors.As(err, &dns):
		return &reason{why: "the host in " + address + " cannot be resolved: " + sanitize.Line(dns.Err), hint: "check the address"}
	case errors.As(err, &unknown):
		return &reason{why: "the certificate of " + address + " is not trusted: unknown CA", hint: "check tls.ca", lasting: true}
	case errors.As(err, &host):
		return &reason{why: "the certificate of " + address + " is for a different name: " + sanitize.Line(host.Error()), hint: "set tls.server_name, or fix the address", lasting: true}
	case errors.As(err, &invalid):
		return &reason{why: "the certificate of " + address + " is not valid: " + sanitize.Line(invalid.Error()), hint: "renew it", lasting: true}
	case says("remote error: tls")(err):
		return &reason{why: address + " refused our client certificate", hint: "check tls.cert and tls.key", lasting: true}
	case says("first record does not look like a TLS handshake")(err):
		return &reason{why: address + " does not speak TLS", hint: "check the port, and that the engine uses TLS"}
	case timedOut(err):
		return &reason{why: "no answer from " + address, hint: "check the host and the network"}
	}
	return &reason{why: "cannot reach " + address + ": " + sanitize.Line(err.Error())}
}

// lasting reports whether retrying soon would be useless and might lock us out.
func lasting(err error) bool {
	var r *reason
	return errors.As(err, &r) && r.lasting || bound.Of(err) != nil
}
