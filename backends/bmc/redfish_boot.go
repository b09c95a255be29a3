package bmc

import (
	"cmp"
	"context"
	"strings"

	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
)

// redfishDevices lists the BootSourceOverrideTarget values for each device: the standard
// one, then vendor variants.
var redfishDevices = map[Device][]string{NoDevice: {"None"}, PXE: {"Pxe", "Network"}, Disk: {"Hdd", "HardDisk"},
	CDROM: {"Cd", "CD/DVD", "UsbCd"}, BIOS: {"BiosSetup", "Setup"}}

// bootPlace is a resource that holds a boot override.
type bootPlace struct {
	bootOverride
	path, etag string
}

func (o bootOverride) set() bool { return o.Enabled != "Disabled" && targetOf(o.Target) != NoDevice }

// overrides returns the boot override of the system, and that of its pending settings. The path
// of the second is "" if there are none.
func (d *redfish) overrides(ctx context.Context) (now, next bootPlace, err error) {
	s, err := d.lately(ctx)
	if err != nil {
		return now, next, err
	}
	path, err := d.systemPath(ctx)
	if err != nil {
		return now, next, err
	}
	at := cmp.Or(s.Settings.Object.ID, strings.TrimSuffix(path, "/")+"/SD") // AMI does not always link to them
	var pending computerSystem
	found, err := d.part(ctx, at, &pending)
	if found {
		if next = (bootPlace{pending.Boot, at, pending.ETag}); next.Allowed == nil {
			next.Allowed = s.Boot.Allowed
		}
	}
	return bootPlace{s.Boot, path, s.ETag}, next, err
}

func (d *redfish) boot(ctx context.Context) (Boot, error) {
	o, next, err := d.overrides(ctx)
	if err != nil {
		return Boot{}, err
	}
	if next.Target != "" && (next.set() || !o.set() || d.onlyPending.Load()) {
		o = next
	}
	if o.Target == "" && o.Enabled == "" {
		return Boot{}, &reason{Trouble: bmcstate.Unsupported, Why: "this BMC does not report the boot device"}
	}
	b := Boot{Device: NoDevice, EFI: o.Mode == "UEFI", EFIKnown: o.Mode != "",
		Persistent: o.Enabled == "Continuous", PersistentKnown: o.Enabled != ""}
	if o.set() {
		b.Device = targetOf(o.Target)
		if o.nameOf(Boot{Device: b.Device}) != o.Target {
			b.Native = sanitize.Line(o.Target)
		}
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
	return Device(strings.ToLower(sanitize.Line(target)))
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

// setBoot changes the pending settings if they hold an override, and otherwise the system. To
// remove an override, it clears both.
func (d *redfish) setBoot(ctx context.Context, b Boot) error {
	now, next, err := d.overrides(ctx)
	if err != nil {
		return err
	}
	if next.Target == "" {
		if err = d.patchBoot(ctx, now, b); troubleOf(err) == bmcstate.Rejected && next.path != "" {
			next.bootOverride = now.bootOverride
			if d.patchBoot(ctx, next, b) == nil {
				d.onlyPending.Store(true)
				return nil
			}
		}
		return err
	}
	if err = d.patchBoot(ctx, next, b); err != nil || b.Device != NoDevice || !now.set() {
		return err
	}
	if err = d.patchBoot(ctx, now, b); err != nil && (troubleOf(err) == bmcstate.Rejected || troubleOf(err) == bmcstate.Unsupported) {
		d.onlyPending.Store(true)
		return nil
	}
	return err
}

func (d *redfish) patchBoot(ctx context.Context, now bootPlace, b Boot) error {
	boot := map[string]string{"BootSourceOverrideEnabled": "Once"}
	switch {
	case b.Device == NoDevice:
		boot["BootSourceOverrideEnabled"] = "Disabled"
	case b.Persistent:
		boot["BootSourceOverrideEnabled"] = "Continuous"
	}
	target := now.nameOf(b)
	if target == "" && b.Device != NoDevice {
		return &reason{Trouble: bmcstate.Unsupported, Why: "this BMC cannot boot its host from " + string(b.Device),
			Hint: "it supports " + sanitize.Line(strings.Join(now.Allowed, ", "))}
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
	err := d.change(ctx, now.path, now.etag, map[string]any{"Boot": boot})
	// Some BMCs treat the mode as a BIOS setting and reject the whole request; others reject
	// "None" as a target. The caller reads back what was stored.
	optional := []string{"BootSourceOverrideMode"}
	if b.Device == NoDevice {
		optional = append(optional, "BootSourceOverrideTarget")
	}
	for _, key := range optional {
		if _, sent := boot[key]; sent && troubleOf(err) == bmcstate.Rejected {
			delete(boot, key)
			err = d.change(ctx, now.path, now.etag, map[string]any{"Boot": boot})
		}
	}
	return err
}

// nameOf returns the BMC's name for a boot device, or "" if it has none.
func (o bootOverride) nameOf(b Boot) string {
	target := b.Native
	for _, name := range redfishDevices[b.Device] {
		if o.Allowed != nil {
			name = spelt(name, o.Allowed)
		}
		target = cmp.Or(target, name)
	}
	return target
}
