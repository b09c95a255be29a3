package sitecheck

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"

	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// plainCauses words the usual failures of a connection or a file.
var plainCauses = []struct {
	cause error
	why   string
}{
	{context.Canceled, "cancelled"},
	{os.ErrNotExist, "not found"},
	{os.ErrPermission, "permission denied"},
	{syscall.ECONNREFUSED, "connection refused"},
	{syscall.ENOSPC, "the disk is full"},
	{io.EOF, "the connection closed without a response"},
}

// FindCause returns which of the usual failures an error is, and its plain words, or else nil. Every
// timeout is context.DeadlineExceeded.
func FindCause(err error) (why string, cause error) {
	for _, row := range plainCauses {
		if errors.Is(err, row.cause) {
			return row.why, row.cause
		}
	}
	if IsTimeout(err) {
		return "timed out", context.DeadlineExceeded
	}
	return "", nil
}

// IsTimeout reports whether a context or a connection has run out of time.
func IsTimeout(err error) bool {
	timed, ok := errors.AsType[net.Error](err)
	return errors.Is(err, context.DeadlineExceeded) || (ok && timed.Timeout())
}

// MayBeOwnTrouble reports whether a request has failed over what this machine believes: its DNS, its
// certificate authorities or its clock.
func MayBeOwnTrouble(err error) bool {
	return errors.As(err, new(*net.DNSError)) || errors.As(err, new(*tls.CertificateVerificationError))
}

// explained is an error in plain words.
type explained struct {
	why string
	err error
}

func (e explained) Error() string { return e.why }
func (e explained) Unwrap() error { return e.err }

// Explain wraps an error in words such as "192.0.2.1:80: connection refused". It returns nil for nil.
func Explain(err error) error {
	if err == nil {
		return nil
	}
	why, cause := FindCause(err)
	file, isOfFile := errors.AsType[*os.PathError](err)
	socket, isOfSocket := errors.AsType[*net.OpError](err)

	switch {
	case cause == nil:
		why = strings.TrimSpace(sanitize.Line(err.Error()))
	case isOfFile:
		why = sanitize.Line(file.Path) + ": " + why
	case isOfSocket && socket.Addr != nil:
		why = sanitize.Line(socket.Addr.String()) + ": " + why
	}
	return explained{why, err}
}

// describeBriefly leaves out the address, for a text that has named the site or the port already.
func describeBriefly(err error) string {
	if timed, ok := errors.AsType[net.Error](err); ok && timed.Timeout() {
		return "timed out"
	}
	if number, ok := errors.AsType[syscall.Errno](err); ok {
		return number.Error()
	}
	if failure, ok := errors.AsType[*fleet.Error](err); ok {
		return failure.Why
	}
	return sanitize.Line(fmt.Sprintf("%.120s", err))
}
