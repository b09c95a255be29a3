package bmc

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"

	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet/advice"
)

// httpError is a non-2xx response, with the BMC's messages.
type httpError struct {
	status   int
	messages []message
}

// message is one entry of @Message.ExtendedInfo (DSP0266 section 8.6).
type message struct {
	ID   string `json:"MessageId"` // "Base.1.8.SessionLimitExceeded"
	Text string `json:"Message"`
}

func (e *httpError) Error() string { return e.text() }

// text returns the BMC's message, or else the HTTP status.
func (e *httpError) text() string {
	for _, m := range e.messages {
		if t := sanitize.Line(m.Text); t != "" {
			return strings.TrimSuffix(t, ".")
		}
	}
	for _, m := range e.messages { // iLO sends only an ID
		if key := sanitize.Line(m.ID[strings.LastIndexByte(m.ID, '.')+1:]); key != "" {
			return key
		}
	}
	return fmt.Sprintf("HTTP %d %s", e.status, http.StatusText(e.status))
}

// says reports whether any message has one of the IDs, ignoring its registry and version.
func (e *httpError) says(ids ...string) bool {
	for _, m := range e.messages {
		for _, id := range ids {
			if m.ID == id || strings.HasSuffix(m.ID, "."+id) {
				return true
			}
		}
	}
	return false
}

func messagesIn(body []byte) []message {
	var e struct {
		Error struct {
			Code    string    `json:"code"`
			Message string    `json:"message"`
			Info    []message `json:"@Message.ExtendedInfo"`
		} `json:"error"`
	}
	if json.Unmarshal(body, &e) != nil {
		return nil
	}
	if len(e.Error.Info) == 0 && (e.Error.Code != "" || e.Error.Message != "") {
		return []message{{e.Error.Code, e.Error.Message}}
	}
	return e.Error.Info
}

// full reports whether the BMC is out of sessions. Each vendor words this differently.
func (e *httpError) full() bool {
	if e.says("SessionLimitExceeded", "CreateLimitReachedForResource", "MaximumSessionsReached") {
		return true
	}
	text := strings.ToLower(e.text())
	return strings.Contains(text, "session") && (strings.Contains(text, "maximum") || strings.Contains(text, "limit") || strings.Contains(text, "too many"))
}

// login reports whether the error is about authentication rather than the resource.
func (e *httpError) login() bool {
	return e.status == http.StatusUnauthorized || e.status == http.StatusForbidden || e.full()
}

// rejectsAccount reports whether a request for a session may count as a failed login.
func (e *httpError) rejectsAccount() bool {
	return !e.full() && (e.login() || e.says("UnauthorizedLoginAttempt"))
}

func (e *httpError) needsLicence() bool {
	mentionsIt := func(m message) bool { return strings.Contains(strings.ToLower(m.ID+m.Text), "licen") }
	return e.status == http.StatusForbidden && slices.ContainsFunc(e.messages, mentionsIt)
}

// refusal returns the error for a login that was refused.
// e is nil if the login succeeded without a token.
func refusal(e *httpError) error {
	switch {
	case e != nil && e.full():
		return &reason{Trouble: bmcstate.SessionsFull, Why: "all BMC sessions are in use", Hint: "close other consoles, or wait for their sessions to expire", Err: e}
	case e != nil && e.status == http.StatusForbidden:
		return &reason{Trouble: bmcstate.WrongPassword, Why: "the account is not allowed to log in: " + e.text(), Hint: "check the credential and its role", Err: e}
	}
	return &reason{Trouble: bmcstate.WrongPassword, Why: "the BMC rejected the user name or password", Hint: "check the credential"}
}

// statuses explains the HTTP statuses that mean the same for every request.
var statuses = map[int]reason{
	http.StatusUnauthorized:       {Trouble: bmcstate.WrongPassword, Why: "the BMC rejected the session it just created", Hint: "check the credential"},
	http.StatusForbidden:          {Trouble: bmcstate.WrongPassword, Why: "the account lacks permission", Hint: "use a more privileged account"},
	http.StatusNotFound:           {Trouble: bmcstate.Unsupported, Why: "not found on this BMC"},
	http.StatusMethodNotAllowed:   {Trouble: bmcstate.Unsupported, Why: "read-only on this BMC"},
	http.StatusNotImplemented:     {Trouble: bmcstate.Unsupported, Why: "not supported by this BMC"},
	http.StatusTooManyRequests:    {Trouble: bmcstate.Booting, Why: "the BMC is rate limiting requests"},
	http.StatusServiceUnavailable: {Trouble: bmcstate.Booting, Why: "the BMC is temporarily unavailable"},
	http.StatusBadGateway:         {Trouble: bmcstate.Booting, Why: "the BMC's services are starting"},
	http.StatusGatewayTimeout:     {Trouble: bmcstate.Booting, Why: "the BMC's services are starting"},
}

// words explains a failed request. method matters because a write may have taken effect even
// without a response.
func (d *redfish) words(ctx context.Context, err error, method string) error {
	var (
		r      *reason
		e      *httpError
		shown  *tls.CertificateVerificationError
		record tls.RecordHeaderError
	)
	switch {
	case err == nil, errors.As(err, &r):
		return err
	case errors.As(err, &e):
		if row, ok := statuses[e.status]; ok {
			row.Err = err
			if e.needsLicence() {
				row.Why = "the BMC lacks a licence"
				row.Hint = "install the vendor's licence for this feature"
			}
			if len(e.messages) > 0 {
				row.Why += ": " + e.text()
			}
			return &row
		}
		return &reason{Trouble: bmcstate.Rejected, Why: "the BMC refused: " + e.text(), Err: err}
	case ctx.Err() != nil && changes(method):
		return interrupted(ctx)
	case ctx.Err() != nil:
		return ctx.Err()
	case bound.Of(err) != nil && !changes(method):
		return &reason{Trouble: bmcstate.Rejected, Why: bound.Of(err).Error(), Hint: "check that it is a BMC", Err: err}
	case errors.As(err, &shown):
		return d.mistrust(shown)
	case errors.As(err, &record), strings.Contains(err.Error(), "server gave HTTP response to HTTPS client"):
		return &reason{Trouble: bmcstate.BadTLS, Why: d.address + " does not speak TLS", Hint: "check the port, or set plain: true", Err: err}
	case strings.Contains(err.Error(), "protocol version"):
		return &reason{Trouble: bmcstate.BadTLS, Why: d.address + " supports only TLS 1.1 or older, which is insecure", Hint: "update the BMC's firmware, or set driver: ipmi", Err: err}
	case strings.Contains(err.Error(), "tls:"):
		return &reason{Trouble: bmcstate.BadTLS, Why: "TLS error with " + d.address + ": " + lastWords(err), Hint: "update the BMC's firmware, or set driver: ipmi", Err: err}
	}
	if r := badName(d.address, err); r != nil {
		return r
	}
	return d.lost(err, method)
}

// mistrust explains why a certificate was rejected and how to accept it. BMC certificates
// are often self-signed, with a wrong or missing name.
func (d *redfish) mistrust(err *tls.CertificateVerificationError) error {
	var name x509.HostnameError
	var invalid x509.CertificateInvalidError
	r := &reason{Trouble: bmcstate.BadTLS, Err: err}
	of, pin := "the certificate of "+d.address, ""
	if len(err.UnverifiedCertificates) > 0 {
		pin = "pin this certificate with tls.fingerprint: " + fingerprint(err.UnverifiedCertificates[0])
	}
	if d.takesPin {
		pin = "run " + advice.Command("power pin").WithFlag("all").String() + ", or " + pin
	}

	switch {
	case errors.Is(err, errPinDiffers):
		r.Why, r.Hint = of+" has changed since it was pinned", "if you expected this change, "+pin
	case errors.As(err, &name) && len(name.Certificate.DNSNames)+len(name.Certificate.IPAddresses) == 0:
		r.Why, r.Hint = of+" has no SAN, so its name cannot be verified", pin
	case errors.As(err, &name):
		r.Why, r.Hint = of+" is for a different name: "+sanitize.Line(name.Error()), "set tls.server_name, or fix the address, or "+pin
	case errors.As(err, &invalid):
		r.Why, r.Hint = of+" is not valid: "+sanitize.Line(invalid.Error()), "renew it, or "+pin
	default:
		r.Why, r.Hint = of+" is not trusted: unknown CA", "set its CA file in tls.ca, or "+pin
	}
	return r
}

// changes reports whether method modifies a resource. Session login and logout are handled
// separately.
func changes(method string) bool { return method == http.MethodPost || method == http.MethodPatch }

// lost explains a failed or broken connection.
func (d *redfish) lost(err error, method string) error {
	silent := &reason{Trouble: bmcstate.Silent, Why: "no answer from " + d.address, Hint: "check the BMC and the network", Err: err}
	switch {
	case refused(err):
		return &reason{Trouble: bmcstate.Refused, Why: "TCP port " + d.address + " is closed", Hint: "check that Redfish is enabled on the BMC", Err: err}
	case errors.Is(err, syscall.ENETUNREACH), errors.Is(err, syscall.EHOSTUNREACH):
		silent.Why, silent.Hint = "no route to "+d.address, "check the network"
	case changes(method) && !strings.Contains(err.Error(), "dial "):
		silent.Why = "no answer from " + d.address + ": the command may still have run"
		silent.Hint = "check the state before you retry"
	case !timedOut(err):
		silent.Why = d.address + " closed the connection: " + lastWords(err)
		silent.Hint = "the BMC may be starting"
	}
	return silent
}

// lastWords returns the innermost part of an error message. The rest only repeats the
// request.
func lastWords(err error) string {
	s := sanitize.Line(err.Error())
	if i := strings.LastIndex(s, ": "); i >= 0 {
		s = s[i+2:]
	}
	return s
}
