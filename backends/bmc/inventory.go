package bmc

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	generic "github.com/bmc-toolbox/bmclib/v2/providers/redfish"
	"github.com/bmc-toolbox/common"

	"ringside/backends/bmc/bmcstate"
)

// Inventory lists the host's parts, faulty ones first. A sensor is listed only if it reports a fault.
// With an error, the list is incomplete.
func (c *Controller) Inventory(ctx context.Context) ([]Part, error) {
	f, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}

	var parts []Part
	var unlisted error
	n, err := c.readParts(ctx, Whole, func(ctx context.Context, w *walk) { parts, unlisted = w.takeInventory(ctx) })
	c.recordReading(ctx, f, n, err)

	if i, hasIPMI := c.chosen().(*ipmi); hasIPMI && parts == nil {
		unlisted = c.call(ctx, "read parts", walkLimit, func(ctx context.Context, _ driver) (err error) {
			parts, err = i.inventory(ctx)
			return err
		})
		err = cmp.Or(unlisted, err)
	}
	for _, p := range n.parts {
		if p.Source == sectionIPMI {
			parts = append(parts, p)
		}
	}

	listed := reading{power: f.Power, parts: parts}
	listed.excuseUnpowered()
	parts = foldParts(addUnconfirmed(listed.parts, c.loadRecord().listUnconfirmed()))
	return slices.DeleteFunc(parts, func(p Part) bool {
		isAbstract := slices.Contains([]string{kindSensor, kindSubsystem, "redundancy", "storage"}, p.Kind)
		return isAbstract && !isFaulty(p)
	}), cmp.Or(err, c.fail("read parts", unlisted))
}

// addUnconfirmed gives the parts that are listed without health their recorded one, and adds the others.
func addUnconfirmed(parts, unconfirmed []Part) []Part {
	for _, kept := range unconfirmed {
		i := slices.IndexFunc(parts, func(p Part) bool {
			provesNothing := p.Health == "" || p.offline && p.Health == bmcstate.OK
			return provesNothing && p.slot.Place == kept.slot.Place && p.Name == kept.Name
		})
		if i < 0 {
			parts = append(parts, kept)
			continue
		}
		kept.Firmware = parts[i].Firmware
		parts[i] = kept
	}
	return parts
}

// parts returns the machine itself, and the firmware that goes by its model.
func (i Info) parts() []Part {
	model := strings.TrimSpace(i.Vendor + " " + i.Model)
	parts := []Part{{Kind: KindSystem, Name: "system", Model: model, Serial: i.Serial}, {Kind: "bmc", Name: "BMC", Model: model, Firmware: i.Firmware}}
	if i.BIOS != "" {
		parts = append(parts, Part{Kind: "bios", Name: "BIOS", Model: model, Firmware: i.BIOS})
	}
	return parts
}

// takeInventory joins bmclib's inventory with our own walk. bmclib knows where vendors keep firmware
// versions, but skips every system and chassis whose path is not on its list.
func (w *walk) takeInventory(ctx context.Context) ([]Part, error) {
	info, err := w.d.info(ctx)
	if err != nil {
		return slices.Clone(w.parts), err
	}
	parts := append(info.parts(), w.parts...)
	if w.failed != nil {
		return parts, w.failed
	}

	firmware, skipped := w.listFirmware(ctx)
	b, err := newBridge(ctx, w.d)
	if err != nil {
		return parts, err
	}
	maps.Copy(b.answers, w.read)

	// Whatever bmclib cannot parse, the walk has listed already.
	_ = b.useProvider(func(p *generic.Conn) error {
		device, err := p.Inventory(ctx)
		if err == nil {
			parts = joinParts(parts, partsOf(device))
		}
		return err
	})
	return append(parts, firmware...), cmp.Or(b.lost, w.unread, skipped)
}

func partsOf(device *common.Device) (parts []Part) {
	add := func(kind, id string, c common.Common) {
		p := Part{Kind: kind, id: tidy(id), Name: tidy(id), Model: tidy(c.Model), Serial: tidy(c.Serial)}
		if c.Firmware != nil {
			p.Firmware = tidy(c.Firmware.Installed)
		}
		if absent := c.Status != nil && c.Status.State == "Absent"; !absent && p.Serial+p.Firmware != "" {
			parts = append(parts, p)
		}
	}

	for _, x := range device.CPUs {
		add("processor", x.ID, x.Common)
	}
	for _, x := range device.Memory {
		add("memory", x.Slot, x.Common)
	}
	for _, x := range device.Drives {
		add("drive", x.ID, x.Common)
	}
	for _, x := range device.StorageControllers {
		add("controller", x.ID, x.Common)
	}
	for _, x := range device.NICs {
		add("network", x.ID, x.Common)
	}
	for _, x := range device.PSUs {
		add("supply", x.ID, x.Common)
	}
	for _, x := range device.TPMs {
		add("tpm", "TPM", x.Common)
	}
	for _, x := range device.CPLDs {
		add("cpld", "CPLD", x.Common)
	}
	return parts
}

// joinParts fills the gaps in ours from theirs, and adds the kinds that ours lacks.
func joinParts(ours, theirs []Part) []Part {
	joined := slices.Clone(ours)
	for _, t := range theirs {
		if !slices.ContainsFunc(ours, func(p Part) bool { return p.Kind == t.Kind }) {
			joined = append(joined, t)
		}

		for i, p := range ours {
			same := p.id == t.id
			if p.Serial != "" && t.Serial != "" {
				same = p.Serial == t.Serial
			}
			if same && p.Kind == t.Kind {
				joined[i].Model, joined[i].Firmware = cmp.Or(p.Model, t.Model), cmp.Or(p.Firmware, t.Firmware)
			}
		}
	}
	return joined
}
