package bmc

import (
	"cmp"
	"context"
	"strings"

	"ringside/backends/fleet"
)

// redfishDevices lists the BootSourceOverrideTarget values for each device: the standard
// one, then vendor variants.
var redfishDevices = map[Device][]string{NoDevice: {"None"}, PXE: {"Pxe", "Network"}, Disk: {"Hdd", "HardDisk"},
	CDROM: {"Cd", "CD/DVD", "UsbCd"}, BIOS: {"BiosSetup", "Setup"}}

// override returns the boot override and the resource that holds it: the system, or its
// pending settings.
func (d *redfish) override(ctx context.Context) (b bootOverride, path, etag string, err error) {
	s, err := d.system(ctx)
	if err != nil {
		return b, "", "", err
	}
	if at := s.Settings.Object.ID; at != "" {
		var next computerSystem
		if _, err := d.part(ctx, at, &next); err != nil {
			return b, "", "", err
		}
		if next.Boot.Target != "" {
			if next.Boot.Allowed == nil {
				next.Boot.Allowed = s.Boot.Allowed
			}
			return next.Boot, at, next.ETag, nil
		}
	}
	path, err = d.systemPath(ctx)
	return s.Boot, path, s.ETag, err
}

func (d *redfish) boot(ctx context.Context) (Boot, error) {
	o, _, _, err := d.override(ctx)
	if err != nil {
		return Boot{}, err
	}
	b := Boot{Device: NoDevice, EFI: o.Mode == "UEFI", EFIKnown: o.Mode != "",
		Persistent: o.Enabled == "Continuous", PersistentKnown: o.Enabled != ""}
	switch {
	case o.Target == "" && o.Enabled == "":
		return Boot{}, &reason{trouble: Unsupported, why: "this BMC does not report the boot device"}
	case o.Enabled != "Disabled":
		b.Device = targetOf(o.Target)
	}
	return b, nil
}

func targetOf(target string) Device {
	for d, names := range redfishDevices {
		if spelt(target, names) != "" {
			return d
		}
	}
	if target == "" {
		return NoDevice
	}
	return Device(strings.ToLower(fleet.Clean(target)))
}

// spelt returns the first item in the given list that equals name, ignoring case, or "" if
// there is none.
func spelt(name string, among []string) string {
	for _, a := range among {
		if strings.EqualFold(a, name) {
			return a
		}
	}
	return ""
}

func (d *redfish) setBoot(ctx context.Context, b Boot) error {
	now, path, etag, err := d.override(ctx)
	if err != nil {
		return err
	}
	boot := map[string]string{"BootSourceOverrideEnabled": "Once"}
	switch {
	case b.Device == NoDevice:
		boot["BootSourceOverrideEnabled"] = "Disabled"
	case b.Persistent:
		boot["BootSourceOverrideEnabled"] = "Continuous"
	}
	target := redfishDevices[b.Device][0]
	if now.Allowed != nil {
		target = ""
		for _, name := range redfishDevices[b.Device] {
			target = cmp.Or(target, spelt(name, now.Allowed))
		}
		if target == "" && b.Device != NoDevice {
			return &reason{trouble: Unsupported, why: "this BMC cannot boot its host from " + string(b.Device),
				hint: "it supports " + fleet.Clean(strings.Join(now.Allowed, ", "))}
		}
	}
	if target != "" {
		boot["BootSourceOverrideTarget"] = target
	}
	if now.Mode != "" { // even if it is unchanged: some BMCs reset a mode that is left out
		boot["BootSourceOverrideMode"] = now.Mode
		if b.Device != NoDevice && b.EFIKnown {
			boot["BootSourceOverrideMode"] = map[bool]string{true: "UEFI", false: "Legacy"}[b.EFI]
		}
	}
	err = d.change(ctx, path, etag, map[string]any{"Boot": boot})
	// Some BMCs treat the mode as a BIOS setting and reject the whole request; others reject
	// "None" as a target. The caller reads back what was stored.
	optional := []string{"BootSourceOverrideMode"}
	if b.Device == NoDevice {
		optional = append(optional, "BootSourceOverrideTarget")
	}
	for _, key := range optional {
		if _, sent := boot[key]; sent && troubleOf(err) == Rejected {
			delete(boot, key)
			err = d.change(ctx, path, etag, map[string]any{"Boot": boot})
		}
	}
	return err
}
