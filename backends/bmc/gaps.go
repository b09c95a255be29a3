package bmc

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"slices"
)

// Gap is why something that a BMC offers was not read. Hosts with the same gap have the same remedy.
type Gap string

// Gaps; "" if there is none.
const (
	GapUnpinned Gap = "certificate" // Pin closes it
	GapChanged  Gap = "certificate_changed"
	GapTLS      Gap = "tls"
	GapLogin    Gap = "login"
	GapRedfish  Gap = "redfish"
	GapTime     Gap = "time"
	GapParts    Gap = "parts"
	GapFirmware Gap = "firmware"
	GapOld      Gap = "old"
	GapOff      Gap = "off"
	GapDrives   Gap = "drives"
)

// SkippedError reports a second source that was not read. The first one was, so no command fails for it.
type SkippedError struct{ Gap Gap }

func (e *SkippedError) Error() string { return "a source was not read: " + string(e.Gap) }

// gapOf classifies the error of a reading of parts.
func gapOf(err error) Gap {
	if skipped, ok := errors.AsType[*SkippedError](err); ok {
		return skipped.Gap
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return GapTime
	}
	if errors.As(err, new(*httpError)) && troubleOf(err) == Booting {
		return GapRedfish
	}
	return GapParts
}

// errNoRedfish is among the causes of an error if nothing suggests that the BMC has Redfish.
var errNoRedfish = errors.New("the BMC has no Redfish")

// classifyRedfish tells a BMC without Redfish from one whose Redfish cannot be used.
func (c *Controller) classifyRedfish(ctx context.Context, r *redfish, err error) error {
	trouble := troubleOf(err)
	dial, isNetwork := errors.AsType[*net.OpError](err)
	answer, isHTTP := errors.AsType[*httpError](err)
	pin, _ := c.Pinned() // a handshake reports a damaged one

	nobodyListens := isNetwork && dial.Op == "dial" && c.host.BMC.TLS == nil && pin == ""
	serverFails := isHTTP && answer.status >= 500 && trouble != Unsupported
	onlyWebPages := (trouble == Unsupported || trouble == Rejected) && !serverFails
	noTLS := errors.Is(err, http.ErrSchemeMismatch) || errors.As(err, new(tls.RecordHeaderError))

	switch {
	case ctx.Err() != nil:
		return &SkippedError{GapTime}
	case !r.exists.Load() && (nobodyListens || onlyWebPages || noTLS):
		return errNoRedfish
	case errors.Is(err, errPinDiffers):
		return &SkippedError{GapChanged}
	case errors.As(err, new(*tls.CertificateVerificationError)) && c.takesPin():
		return &SkippedError{GapUnpinned}
	case trouble == BadTLS:
		return &SkippedError{GapTLS}
	case trouble == WrongPassword:
		return &SkippedError{GapLogin}
	}
	return &SkippedError{GapRedfish}
}

// CheckRedfish logs in to the Redfish of a BMC whose power is read over IPMI, and returns what keeps
// its parts from being read there.
func (c *Controller) CheckRedfish(ctx context.Context) Gap {
	err := c.withRedfish(ctx, "check Redfish", statusLimit, func(context.Context, *redfish) error { return nil })
	if err == nil || errors.Is(err, errNoRedfish) {
		return ""
	}
	return gapOf(err)
}

// NeedsAttention reports whether a gap is a problem of the fleet. The others pass, or have no remedy.
func (g Gap) NeedsAttention() bool {
	return !slices.Contains([]Gap{"", GapTime, GapOld, GapOff, GapDrives}, g)
}
