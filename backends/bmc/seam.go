package bmc

import (
	"context"
	"errors"
	"os"

	"github.com/bmc-toolbox/bmclib/v2"
	"github.com/bmc-toolbox/bmclib/v2/providers"
	"github.com/jacobweinstock/registrar"

	"ringside/backends/fleet"
)

func init() {
	// If set, the library prints HTTP requests to stdout, passwords included.
	_ = os.Unsetenv("DEBUG_BMCLIB")
}

// seam routes changes through bmclib's client, which has drivers for other kinds of
// machines. Only our driver is registered, so no other is tried with the password. Reads
// bypass it, because bmclib cannot represent faults, lights or transitional states.
type seam struct {
	client *bmclib.Client
	to     *provider
}

// newSeam returns a client for a single change to one host. It holds no secrets or
// connections and is not safe for concurrent use.
func newSeam(h fleet.Host, d driver) seam {
	reg := registrar.NewRegistry()
	to := &provider{d: d}
	reg.Register(d.name(), d.name(), registrar.Features{providers.FeaturePowerSet, providers.FeatureBootDeviceSet}, nil, to)
	return seam{bmclib.NewClient(h.BMC.Address, "", "", bmclib.WithRegistry(reg), bmclib.WithPerProviderTimeout(actLimit)), to}
}

func (s seam) power(ctx context.Context, v Verb) error {
	_, err := s.client.SetPowerState(ctx, string(v))
	return cause(err)
}

func (s seam) boot(ctx context.Context, b Boot) error {
	s.to.mode = b.EFIKnown
	_, err := s.client.SetBootDevice(ctx, string(b.Device), b.Persistent, b.EFI)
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
