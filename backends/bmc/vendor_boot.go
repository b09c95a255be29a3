package bmc

import (
	"context"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/command/app"

	"ringside/backends/bmc/bmcstate"
)

// An iDRAC has a boot setting of its own beside the standard override. Users see the two as one.

// dellEnterprise is Dell's number with IANA, by which IPMI names a manufacturer.
const dellEnterprise = 674

// readBoot prefers the vendor's setting if the override is not set, or if the setting names the virtual drive.
func (c *Controller) readBoot(ctx context.Context, main driver) (Boot, error) {
	b, err := main.boot(ctx)
	if err != nil {
		return b, err
	}

	err = c.useVendorSetting(ctx, main, func(_ bootSetting, own Boot) error {
		if own.Device == CDROM || (own.Device != NoDevice && b.Device == NoDevice) {
			b = own
			b.ByVendor = true
		}
		return nil
	})
	return b, err
}

// writeBoot clears the vendor's setting before it sets the override. It restores a setting that readBoot
// has found there.
func (c *Controller) writeBoot(ctx context.Context, main driver, b Boot) error {
	if b.ByVendor {
		if err := main.setBoot(ctx, Boot{Device: NoDevice}); err != nil {
			return err
		}
		return c.useVendorSetting(ctx, main, func(setting bootSetting, _ Boot) error { return setting.setBoot(ctx, b) })
	}

	err := c.useVendorSetting(ctx, main, func(setting bootSetting, own Boot) error {
		if own.Device == NoDevice {
			return nil
		}
		return setting.setBoot(ctx, Boot{Device: NoDevice})
	})
	if err != nil {
		return err
	}

	if main.name() == "ipmi" && b.Device != NoDevice && !b.EFIKnown { // IPMI has no way to say "keep the mode"
		mode := c.findBootMode(ctx, main)
		b.EFI = mode.EFI
		b.EFIKnown = mode.Known
	}
	return main.setBoot(ctx, b)
}

// findBootMode asks Redfish. IPMI knows only the mode of an override that somebody has set.
func (c *Controller) findBootMode(ctx context.Context, main driver) (mode BootMode) {
	_ = c.consultRedfish(ctx, main, "the boot mode", func(ctx context.Context, r *redfish) error {
		s, err := r.lately(ctx)
		if err == nil {
			mode = BootMode{EFI: s.Boot.Mode == "UEFI", Known: s.Boot.Mode != ""}
		}
		return err
	})
	if mode.Known || main.name() != "ipmi" {
		return mode
	}

	override, err := main.boot(ctx)
	return BootMode{EFI: override.EFI, Known: err == nil && override.EFIKnown && override.Device != NoDevice}
}

// useVendorSetting calls use with the vendor's setting and its value, if the BMC has one that can be read.
func (c *Controller) useVendorSetting(ctx context.Context, main driver, use func(bootSetting, Boot) error) error {
	if overIPMI, ok := main.(*ipmi); ok && (!c.auto() || !overIPMI.isDell(ctx)) {
		return nil
	}

	var failure error
	err := c.consultRedfish(ctx, main, "its own boot setting", func(ctx context.Context, r *redfish) error {
		if s, err := r.lately(ctx); err != nil || !s.isMadeBy("dell") {
			return err
		}
		setting, err := r.findImageSetting(ctx)
		if _, isReadable := setting.(dellAttributes); err != nil || !isReadable {
			return err
		}

		own, err := setting.boot(ctx)
		if err == nil {
			failure = use(setting, own)
		}
		return err
	})

	// An account that may only use IPMI must still be able to set the override.
	_, isMain := main.(*redfish)
	lacksSetting := err == nil || troubleOf(err) == bmcstate.Unsupported || spoilt(err)
	if isMain && !lacksSetting {
		return err
	}
	return failure
}

func (d *ipmi) isDell(ctx context.Context) bool {
	maker, err := d.readMaker(ctx)
	return err == nil && maker == dellEnterprise
}

// readMaker returns the number that the BMC's manufacturer has with IANA.
func (d *ipmi) readMaker(ctx context.Context) (uint32, error) {
	id, err := d.readDeviceID(ctx)
	return id.ManufacturerID, err
}

func (d *ipmi) readDeviceID(ctx context.Context) (id app.GetDeviceIDResponse, err error) {
	err = d.read(ctx, func(ctx context.Context, c *client.Client) error {
		return c.Exchange(ctx, &app.GetDeviceIDRequest{}, padded{&id, 5, 11})
	})
	return id, err
}
