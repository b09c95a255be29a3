package power

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

// devices lists the supported boot devices.
var devices = []string{string(bmc.PXE), string(bmc.Disk), string(bmc.BIOS), string(bmc.CDROM), string(bmc.NoDevice)}

var boot = act{
	verb: "boot", title: "Set the boot device", does: "boot", blind: true, setsBoot: true, effect: actions.Changes,
	help: "Set and verify the boot device: pxe, disk, bios (setup), cdrom, or none (BIOS order).",
	args: []actions.Arg{
		{Name: "device", Required: true, OneOf: devices, Check: checkDevice, Help: strings.Join(devices, ", ")},
		{Name: "always", Flag: true, Default: "false", Check: checkBool, Help: "for every boot, not just the next one"},
		{Name: "efi", Flag: true, Default: "false", Check: checkBool, Help: "boot with EFI; without efi or legacy, the mode stays if the BMC reports it, and is EFI otherwise"},
		{Name: "legacy", Flag: true, Default: "false", Check: checkBool, Help: "boot with legacy BIOS"},
	},
	parse: func(a actions.Args, p *params) error {
		p.Boot = bmc.Boot{Device: bmc.Device(a["device"]), Persistent: a["always"] == "true", EFI: a["efi"] == "true",
			EFIKnown: a["efi"] == "true" || a["legacy"] == "true", PersistentKnown: true}
		switch {
		case p.Boot.Device == bmc.NoDevice && (p.Boot.Persistent || p.Boot.EFIKnown):
			return errors.New("device none clears the boot setting, so leave out always, efi and legacy")
		case p.Boot.EFI && a["legacy"] == "true":
			return errors.New("use efi or legacy, not both")
		}
		return nil
	},
	text: func(p params) string {
		if p.Boot.Device == bmc.NoDevice {
			return " in BIOS order"
		}
		return " from " + Words(p.Boot)
	},
	read: func(ctx context.Context, j *job) (err error) {
		if j.params.bootsImage() && !j.params.Virtual {
			j.chooseDrive(ctx)
		}
		j.seen.Boot, err = j.Controller.Boot(ctx)
		if keepsMode := j.params.Boot.Device != bmc.NoDevice && !j.params.Boot.EFIKnown; keepsMode && err == nil {
			j.seen.Mode, err = j.BootMode(ctx)
		}
		return err
	},
	same: func(s seen, p params) string {
		if sameBoot(s.Boot, p.Boot) && !s.Boot.Lingers && !s.hasOtherMode(s.Boot) {
			return "already has this boot setting"
		}
		return ""
	},
	notes: bootNotes,
	done: func(ctx context.Context, j *job) (bool, error) {
		b, err := j.Controller.Boot(ctx)
		if err != nil {
			return false, err
		}
		switch want := j.params.Boot; {
		case want.Device == bmc.NoDevice && b.Lingers && j.sent.IsZero():
			return false, actions.Observed("still has a boot device set")
		case j.seen.hasOtherMode(b) && j.sent.IsZero():
			return false, actions.Observed("boots from " + Words(b))
		case sameBoot(b, want) && (want.Persistent && !b.PersistentKnown || want.EFIKnown && !b.EFIKnown):
			return !j.sent.IsZero(), actions.Unconfirmed("the BMC reports only " + Words(b) + ": check the next boot")
		case sameBoot(b, want):
			return true, nil
		case b == j.seen.Boot && !j.sent.IsZero() && time.Since(j.sent) > settle: // some BMCs apply the setting but never report it
			return true, actions.Unconfirmed("the BMC accepted the request but still reports " + Words(b) + ": check the next boot")
		}
		return false, actions.Observed("boots from " + Words(b))
	},
	do:   func(ctx context.Context, j *job) error { return j.setBoot(ctx, j.params.Boot) },
	undo: func(ctx context.Context, j *job) error { return j.setBoot(ctx, j.seen.Boot) },
}

// hasOtherMode reports whether an override would boot the host in another mode than its own.
func (s seen) hasOtherMode(b bmc.Boot) bool { return s.Mode.Known && b.EFIKnown && b.EFI != s.Mode.EFI }

// chooseDrive makes cdrom mean the virtual drive while an image is mounted there.
func (j *job) chooseDrive(ctx context.Context) {
	note := func(text string) {
		j.seen.findings = append(j.seen.findings, actions.NewFinding("boot/image", actions.Note, "", text))
	}

	switch image, err := j.Media(ctx); {
	case image != "":
		j.seen.Virtual = true
		j.Controller = imageBooter{j.Controller}
		note("cdrom is the mounted image, " + image)
	case err != nil && fleet.TroubleOf(err) != bmcstate.Unsupported:
		note("cdrom may not boot a mounted image, since its virtual drive cannot be read: " + fleet.Reason(err))
	}
}

// bootNotes lists what may prevent a host from booting as requested.
func bootNotes(s seen, p params) (out []actions.Finding) {
	note := func(key, text string) {
		out = append(out, actions.Finding{Guard: "boot", Key: key, Level: actions.Note, Text: text})
	}
	if p.Boot.Device == bmc.NoDevice {
		return nil
	}
	switch {
	case p.Boot.EFIKnown:
	case s.Mode.Known && s.Mode.EFI:
		note("mode", "keeps the boot mode that its BMC reports: EFI")
	case s.Mode.Known:
		note("mode", "keeps the boot mode that its BMC reports: legacy")
	default:
		note("mode-unknown", "boot mode unknown: over IPMI, Ringside requests EFI unless you choose legacy")
	}
	if !p.Boot.Persistent {
		note("expires", "start the host right after this: many BMCs forget a one-time boot device after 60 s")
	}
	return out
}

// readBoot reads the boot override for netboots. A BMC that does not report it must not keep its
// host from starting.
func readBoot(ctx context.Context, j *job) error {
	if j.seen.Power == bmcstate.On && j.seen.Asked == "" { // it is not going to start
		return nil
	}
	if b, err := j.Controller.Boot(ctx); err == nil && b.Device != bmc.NoDevice && b.Device != bmc.Disk {
		j.seen.Boot = b
	}
	return nil
}

// netboots warns of a host that is about to boot from something other than its disk. If a recent run
// has asked for that, it is the purpose of this one, and only noted.
func netboots(s seen, _ params) []actions.Finding {
	if s.Boot.Device == "" {
		return nil
	}

	level, consequence := actions.Warn, "may start an installer"
	if s.bootChosen {
		level = actions.Note
	}
	if s.Boot.Device == bmc.BIOS {
		consequence = "will not boot its operating system"
	}
	return []actions.Finding{actions.NewFinding("boot/network", level, "", consequence+": its BMC is set to boot from "+Words(s.Boot)+"; power boot --device none clears that")}
}

// findChosenBoots returns the boot device that a run of the last hour has set, by host.
func findChosenBoots(ctx context.Context, env *actions.Env) map[string]bmc.Device {
	if env.Ledger == nil {
		return nil
	}

	chosen := map[string]bmc.Device{}
	runs, _ := env.Ledger.Runs(ctx, actions.RunQuery{Kind: "power.boot", Since: env.Now().Add(-time.Hour)}) // without them, the plan warns
	for _, run := range slices.Backward(runs) {
		var p params
		if json.Unmarshal(run.Params, &p) != nil || run.Back {
			continue
		}
		for _, t := range run.Changed() {
			chosen[t.Name] = p.Boot.Device
		}
	}
	return chosen
}

// setBoot sets the boot device and logs what the BMC reports back.
func (j *job) setBoot(ctx context.Context, want bmc.Boot) error {
	got, err := j.SetBoot(ctx, want)
	if err != nil {
		return err
	}
	j.sent = time.Now()
	j.pr.Detail("requested: %s", Words(want))
	j.pr.Detail("read back: %s", Words(got))
	if got.Device == want.Device && got.EFIKnown && want.EFIKnown && got.EFI != want.EFI {
		return errors.New("the BMC still reports " + Words(got) + ": the mode is set in the host's BIOS")
	}
	return nil
}

// sameBoot reports whether got matches want, ignoring fields that the BMC does not report.
func sameBoot(got, want bmc.Boot) bool {
	if got.Device != want.Device || want.Device == bmc.NoDevice {
		return got.Device == want.Device
	}
	return (!got.PersistentKnown || got.Persistent == want.Persistent) && (!got.EFIKnown || !want.EFIKnown || got.EFI == want.EFI)
}

// Words formats a boot override for display: "pxe once (EFI)".
func Words(b bmc.Boot) string {
	if b.Device == bmc.NoDevice || b.Device == "" {
		return "the BIOS order"
	}
	text := string(b.Device)
	switch {
	case b.PersistentKnown && b.Persistent:
		text += " always"
	case b.PersistentKnown:
		text += " once"
	}
	switch {
	case b.EFIKnown && b.EFI:
		text += " (EFI)"
	case b.EFIKnown:
		text += " (legacy)"
	}
	return text
}

func checkDevice(text string) error {
	if !slices.Contains(devices, text) {
		return errors.New("must be one of " + strings.Join(devices, ", "))
	}
	return nil
}
