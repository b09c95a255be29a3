package registry

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"

	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Trouble is a category of failure.
type Trouble = fleet.Trouble

// Failure categories. Only Missing says anything about a registry's contents.
const (
	Silent      Trouble = "silent"      // timed out
	Refused     Trouble = "refused"     // nothing is listening, or no such host
	BadTLS      Trouble = "TLS"         // untrusted certificate, or no TLS
	NoLogin     Trouble = "login"       // user name, password or token rejected
	Forbidden   Trouble = "forbidden"   // logged in, but not authorized
	NoSecret    Trouble = "no secret"   // the credential could not be read
	Limited     Trouble = "limited"     // 429: rate limited
	Failing     Trouble = "failing"     // 5xx
	Missing     Trouble = "missing"     // no such tag, manifest, blob or repository
	Unsupported Trouble = "unsupported" // the registry does not support the operation
	Broken      Trouble = "broken"      // the connection was lost mid-transfer
	Mismatch    Trouble = "mismatch"    // content does not match its digest
	Rejected    Trouble = "rejected"    // the registry returned some other error
	Cancelled   Trouble = "cancelled"   // the caller gave up
	Other       Trouble = "trouble"
)

// IsMissing reports whether err means that a tag, manifest, blob or repository does not
// exist.
func IsMissing(err error) bool { return fleet.TroubleOf(err) == Missing }

// refusal wraps an error response from a registry.
type refusal struct {
	error
	codes   []string // error codes, such as MANIFEST_BLOB_UNKNOWN
	project bool     // Harbor reported a missing project
}

func (r *refusal) Unwrap() error { return r.error }

// coded reports whether err is an error response with one of the given codes.
func coded(err error, codes ...string) bool {
	var r *refusal
	return errors.As(err, &r) && slices.ContainsFunc(codes, func(c string) bool { return slices.Contains(r.codes, c) })
}

// lacksParts reports whether a registry rejected a manifest because it references missing
// content (distribution specification, error codes).
func lacksParts(err error) bool { return coded(err, partUnknown, "BLOB_UNKNOWN") }

const partUnknown = "MANIFEST_BLOB_UNKNOWN"

// lostUpload reports whether the registry has forgotten an upload, as docker-registry 2.8
// does when a connection breaks mid-chunk. A new upload may succeed.
func lostUpload(err error) bool { return coded(err, "BLOB_UPLOAD_UNKNOWN", "BLOB_UPLOAD_INVALID") }

// denied reports whether err may come from an expired login. Some registries, such as ECR,
// answer that with 403.
func denied(err error) bool {
	t := fleet.TroubleOf(err)
	return t == NoLogin || t == Forbidden
}

// passing reports whether err is transient.
func passing(err error) bool {
	switch fleet.TroubleOf(err) {
	case Silent, Refused, Limited, Failing, Broken:
		return true
	}
	return false
}

// fail wraps err in a *fleet.Error with an explanation and a hint. It prefers what the
// transport recorded in c, which is more specific than the library's error.
func (r *Registry) fail(op string, c *call, err error) error {
	if err == nil {
		return nil
	}
	var done *fleet.Error
	if errors.As(err, &done) {
		return err
	}
	out := &fleet.Error{Where: "registry " + r.spec.Name, Op: op, Trouble: Other, Err: err}
	seen := c.last()
	var rs *reason
	switch {
	case errors.Is(err, context.Canceled), errors.Is(seen.err, context.Canceled):
		out.Trouble, out.Why = Cancelled, "cancelled"
		return out
	case errors.As(err, &rs), errors.As(seen.err, &rs):
	case bound.Of(err) != nil:
		rs = &reason{Trouble: Rejected, Why: bound.Of(err).Error(), Hint: "check that the address points to a registry"}
	case isDigestMismatch(err):
		rs = &reason{Trouble: Mismatch, Why: "the content does not match its digest", Hint: "the copy was discarded; a proxy may be modifying the content"}
	case seen.status >= 400:
		rs = statusReason(seen)
		out.Err = &refusal{err, seen.codes, lacksProject(seen)}
	case seen.err != nil:
		rs = connectionReason(r.spec.Address, seen.err)
	default:
		rs = connectionReason(r.spec.Address, err)
	}
	out.Trouble, out.Why, out.Hint = rs.Trouble, rs.Why, rs.Hint
	return out
}

// reason explains a failure that an HTTP status does not describe.
type reason = fleet.Cause[Registry]

// statuses explains HTTP error statuses. The registry's own message is appended.
var statuses = map[int]reason{
	http.StatusUnauthorized:          {Trouble: NoLogin, Why: "login rejected", Hint: "run docker login, or check the registry's credential"},
	http.StatusForbidden:             {Trouble: Forbidden, Why: "not allowed", Hint: "check that the repository exists and this user may write to it"},
	http.StatusNotFound:              {Trouble: Missing, Why: "not found"},
	http.StatusMethodNotAllowed:      {Trouble: Unsupported, Why: "the registry does not support this"},
	http.StatusTooManyRequests:       {Trouble: Limited, Why: "too many requests for this registry", Hint: "set a rate limit or lower the concurrency"},
	http.StatusRequestEntityTooLarge: {Trouble: Rejected, Why: "too large for the registry, or for a proxy in front of it", Hint: "raise the proxy's limit (nginx: client_max_body_size)"},
	http.StatusRequestTimeout:        {Trouble: Silent, Why: "the registry timed out"},
	http.StatusInsufficientStorage:   {Trouble: Failing, Why: "the registry's disk is full"},
}

func statusReason(a attempt) *reason {
	rs, known := statuses[a.status]
	switch {
	case known:
	case a.status >= 500 && !slices.Contains(a.codes, partUnknown):
		rs = reason{Trouble: Failing, Why: fmt.Sprintf("server error (%d %s)", a.status, http.StatusText(a.status))}
	default:
		rs = reason{Trouble: Rejected, Why: fmt.Sprintf("refused (%d %s)", a.status, http.StatusText(a.status))}
	}
	if lacksProject(a) {
		rs = statuses[http.StatusNotFound]
	}
	if a.says != "" {
		rs.Why += ": " + a.says
	}
	if a.wait > 0 {
		rs.Why += "; retry after " + human.Span(a.wait)
	}
	return &rs
}

// lacksProject recognizes Harbor's response for a missing project, which looks like a login
// failure.
func lacksProject(a attempt) bool {
	return a.status == http.StatusUnauthorized && strings.HasPrefix(a.says, "project ") && strings.Contains(a.says, " not found")
}

// connectionReason explains a failure to reach address.
func connectionReason(address string, err error) *reason {
	var (
		dns     *net.DNSError
		unknown x509.UnknownAuthorityError
		host    x509.HostnameError
		invalid x509.CertificateInvalidError
		timeout net.Error
	)
	has := func(words string) bool { return strings.Contains(err.Error(), words) }
	switch {
	case errors.As(err, &dns):
		return &reason{Trouble: Refused, Why: "cannot resolve " + address + ": " + sanitize.Line(dns.Err), Hint: "check the address"}
	case errors.As(err, &unknown):
		return &reason{Trouble: BadTLS, Why: "the certificate of " + address + " is not trusted: unknown CA", Hint: "set ca to its CA file"}
	case errors.As(err, &host):
		return &reason{Trouble: BadTLS, Why: "the certificate of " + address + " is for a different name: " + sanitize.Line(host.Error()), Hint: "fix the address"}
	case errors.As(err, &invalid):
		return &reason{Trouble: BadTLS, Why: "the certificate of " + address + " is not valid: " + sanitize.Line(invalid.Error()), Hint: "renew it"}
	case has("server gave HTTP response to HTTPS client"), has("first record does not look like a TLS handshake"):
		return &reason{Trouble: BadTLS, Why: address + " does not speak TLS", Hint: "if you want plain HTTP, set plain_http: true"}
	case has("remote error: tls"), has("tls: "):
		return &reason{Trouble: BadTLS, Why: "TLS with " + address + " failed: " + sanitize.Line(err.Error())}
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &timeout) && timeout.Timeout(), has("timeout awaiting response headers"):
		return &reason{Trouble: Silent, Why: "no answer from " + address, Hint: "check the host and the network"}
	case errors.Is(err, syscall.ECONNREFUSED), has("connection refused"), has("actively refused"):
		return &reason{Trouble: Refused, Why: address + " refused the connection", Hint: "check that the registry is running and listening on that port"}
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return &reason{Trouble: Refused, Why: "no route to " + address, Hint: "check the network"}
	case has("malformed HTTP response"):
		return &reason{Trouble: BadTLS, Why: "the response from " + address + " is not HTTP", Hint: "check whether the registry expects TLS"}
	case brokenConnection(err):
		return &reason{Trouble: Broken, Why: address + " closed the connection"}
	}
	return &reason{Trouble: Other, Why: sanitize.Line(err.Error())}
}

// brokenConnection reports whether the connection was lost during a call. It has to match
// strings, because net/http uses untyped errors for a connection that closed before the
// request.
func brokenConnection(err error) bool {
	for _, is := range []error{io.EOF, io.ErrUnexpectedEOF, net.ErrClosed, syscall.ECONNRESET, syscall.EPIPE} {
		if errors.Is(err, is) {
			return true
		}
	}
	return strings.Contains(err.Error(), "EOF") || strings.Contains(err.Error(), "server closed idle connection") ||
		strings.Contains(err.Error(), "transport connection broken")
}
