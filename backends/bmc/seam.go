package bmc

import (
	"context"
	"errors"

	bmclib "github.com/bmc-toolbox/bmclib/v2/bmc"
)

// Changes go through bmclib's provider interfaces, so that its drivers for other kinds of
// machines can be added beside ours. Its client is not used, because it links every vendor's
// driver into the binary. Reads bypass bmclib, which cannot represent faults, lights or
// transitional states.

func switchPower(ctx context.Context, d driver, v Verb) error {
	_, _, err := bmclib.SetPowerStateFromInterfaces(ctx, actLimit, string(v), []any{&provider{d: d}})
	return cause(err)
}

func overrideBoot(ctx context.Context, d driver, b Boot) error {
	_, _, err := bmclib.SetBootDeviceFromInterfaces(ctx, actLimit, string(b.Device), b.Persistent, b.EFI, []any{&provider{d: d, mode: b.EFIKnown}})
	return cause(err)
}

// cause extracts our own error from bmclib's wrapping.
func cause(err error) error {
	var r *reason
	switch {
	case errors.As(err, &r):
		return r
	case errors.Is(err, context.Canceled):
		return context.Canceled
	case errors.Is(err, context.DeadlineExceeded):
		return context.DeadlineExceeded
	}
	return err
}

// provider adapts one of our drivers to bmclib.
type provider struct {
	d    driver
	mode bool // also set the boot mode; bmclib cannot express "unchanged"
}

func (p *provider) Name() string { return p.d.name() }

func (p *provider) PowerSet(ctx context.Context, state string) (bool, error) {
	return true, p.d.power(ctx, Verb(state))
}

func (p *provider) BootDeviceSet(ctx context.Context, device string, persistent, efi bool) (bool, error) {
	return true, p.d.setBoot(ctx, Boot{Device: Device(device), Persistent: persistent, EFI: efi, EFIKnown: p.mode})
}
