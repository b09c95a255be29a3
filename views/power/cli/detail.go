package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringside/actions/power"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/views/cli"
)

// sensorRow is one sensor of one host.
type sensorRow struct {
	Host   string   `json:"host"`
	Sensor string   `json:"sensor"`
	Kind   string   `json:"kind"`   // temperature, fan, power, voltage, current, other
	Value  *float64 `json:"value"`  // in Unit; null if the BMC has no reading
	Unit   string   `json:"unit"`   // C, RPM, W, V, A or %; "" for a discrete sensor
	State  string   `json:"state"`  // ok, warning, critical or free text; "" if not reported
	Health string   `json:"health"` // what State means: ok, warning, critical or ""
}

func sensors(a *cli.App) *cobra.Command {
	kinds := []string{"temperature", "fan", "power", "voltage", "current", "other"}
	c := &cobra.Command{Use: "sensors HOST...", Short: "Show host sensors: temperatures, fans, power draw"}
	choice := &bmcChoice{}
	choice.Flags(a, c)
	kind := cli.AddAnyOf(c, "kind", "only sensors of this `KIND`: "+strings.Join(kinds, ", "))
	_ = c.RegisterFlagCompletionFunc("kind", cobra.FixedCompletions(kinds, cobra.ShellCompDirectiveNoFileComp))
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		for _, k := range *kind {
			if !slices.Contains(kinds, k) {
				return cli.Usagef("--kind %q: must be one of %s", k, strings.Join(kinds, ", "))
			}
		}
		return readHosts(ctx, a, choice, args, walkLimit, func(ctx context.Context, c *bmc.Controller) ([]sensorRow, error) {
			list, err := c.Sensors(ctx)
			var out []sensorRow
			for _, s := range list {
				if !kind.Selects(s.Kind) {
					continue
				}
				r := sensorRow{Host: c.Host().Name, Sensor: s.Name, Kind: s.Kind, Unit: s.Unit, State: s.State, Health: string(s.Health)}
				if !s.Absent {
					r.Value = &s.Value
				}
				out = append(out, r)
			}
			return out, err
		}, sensorColumns)
	})
	return c
}

var sensorColumns = []cli.Column[sensorRow]{
	{Title: "HOST", Cell: cli.TextCell(func(r sensorRow) string { return r.Host })},
	{Title: "KIND", Drop: 1, Cell: cli.TextCell(func(r sensorRow) string { return r.Kind })},
	{Title: "SENSOR", Flex: true, Cell: cli.TextCell(func(r sensorRow) string { return r.Sensor })},
	{Title: "VALUE", Right: true, Cell: cli.TextCell(func(r sensorRow) string {
		switch {
		case r.Value == nil:
			return "no reading"
		case r.Unit == "":
			return ""
		}
		return bmc.FormatReading(*r.Value) + " " + r.Unit
	})},
	{Title: "STATE", Cell: func(r sensorRow) cli.Cell {
		if bmcstate.Health(r.Health).Faulty() && r.State != r.Health {
			r.State = r.Health + ": " + r.State
		}
		return cli.Cell{Text: r.State, Style: healthStyles[r.Health]}
	}},
}

// infoRow is what a BMC reports about itself and its host.
type infoRow struct {
	Host       string `json:"host"`
	Vendor     string `json:"vendor"`
	Model      string `json:"model"`
	Serial     string `json:"serial"`
	AssetTag   string `json:"asset_tag"`
	Firmware   string `json:"firmware"` // BMC firmware version
	BIOS       string `json:"bios"`
	Protocol   string `json:"protocol"`
	GUID       string `json:"guid"`
	Sessions   string `json:"sessions"`    // "2 of 4"; "" if not reported
	BootDevice string `json:"boot_device"` // none, pxe, disk, cdrom or bios; "" if unreadable
	BootAlways *bool  `json:"boot_always"` // null if not reported
	BootEFI    *bool  `json:"boot_efi"`
	Policy     string `json:"restore_policy"` // after an outage: on, off or last; "" if not reported
}

func info(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "info HOST...", Short: "Show BMC details: model, serial, firmware, boot device"}
	choice := &bmcChoice{}
	choice.Flags(a, c)
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		return readHosts(ctx, a, choice, args, bmcLimit, func(ctx context.Context, c *bmc.Controller) ([]infoRow, error) {
			i, err := c.Info(ctx)
			if err != nil {
				return nil, err
			}
			r := infoRow{Host: c.Host().Name, Vendor: i.Vendor, Model: i.Model, Serial: i.Serial, AssetTag: i.AssetTag, Firmware: i.Firmware,
				BIOS: i.BIOS, Protocol: i.Protocol, GUID: i.GUID, Sessions: i.Sessions, Policy: string(i.Policy)}
			b, err := c.Boot(ctx)
			if err != nil {
				return []infoRow{r}, err
			}
			r.BootDevice = string(b.Device)
			if b.PersistentKnown {
				r.BootAlways = &b.Persistent
			}
			if b.EFIKnown {
				r.BootEFI = &b.EFI
			}
			return []infoRow{r}, nil
		}, infoColumns)
	})
	return c
}

var infoColumns = []cli.Column[infoRow]{
	{Title: "HOST", Cell: cli.TextCell(func(r infoRow) string { return r.Host })},
	{Title: "MODEL", Flex: true, Cell: cli.TextCell(func(r infoRow) string { return strings.TrimSpace(r.Vendor + " " + r.Model) })},
	{Title: "SERIAL", Cell: cli.TextCell(func(r infoRow) string { return r.Serial })},
	{Title: "BMC", Drop: 1, Cell: cli.TextCell(func(r infoRow) string { return r.Firmware })},
	{Title: "BIOS", Drop: 2, Cell: cli.TextCell(func(r infoRow) string { return r.BIOS })},
	{Title: "PROTOCOL", Drop: 3, Cell: cli.TextCell(func(r infoRow) string { return r.Protocol })},
	{Title: "SESSIONS", Drop: 4, Cell: cli.TextCell(func(r infoRow) string { return r.Sessions })},
	{Title: "OUTAGE", Drop: 5, Cell: cli.TextCell(func(r infoRow) string { return r.Policy })},
	{Title: "BOOT", Cell: cli.TextCell(func(r infoRow) string {
		if r.BootDevice == "" {
			return ""
		}
		b := bmc.Boot{Device: bmc.Device(r.BootDevice)}
		if b.PersistentKnown = r.BootAlways != nil; b.PersistentKnown {
			b.Persistent = *r.BootAlways
		}
		if b.EFIKnown = r.BootEFI != nil; b.EFIKnown {
			b.EFI = *r.BootEFI
		}
		return power.Words(b)
	})},
}
