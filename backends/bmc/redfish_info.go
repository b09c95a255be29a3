package bmc

import (
	"context"
	"fmt"

	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
)

func (d *redfish) info(ctx context.Context) (Info, error) {
	s, err := d.system(ctx)
	if err != nil {
		return Info{}, err
	}
	root, err := d.rootOf(ctx)
	if err != nil {
		return Info{}, err
	}
	out := Info{
		Vendor: sanitize.Line(s.Manufacturer), Model: sanitize.Line(s.Model), Serial: sanitize.Line(s.SerialNumber),
		AssetTag: sanitize.Line(s.AssetTag), BIOS: sanitize.Line(s.BIOS), GUID: sanitize.Line(s.UUID),
		Protocol: "Redfish " + sanitize.Line(root.Version), Policy: policyOf(s),
	}
	managers, err := d.members(ctx, s.Links.ManagedBy, root.Managers)
	if err != nil {
		return out, err
	}
	if len(managers) > 0 {
		var m struct {
			Firmware string `json:"FirmwareVersion"`
		}
		if _, err := d.part(ctx, managers[0], &m); err != nil {
			return out, err
		}
		out.Firmware = sanitize.Line(m.Firmware)
	}
	// Redfish does not report the session limit.
	var sessions collection
	if root.Links.Sessions.ID != "" {
		if found, _ := d.part(ctx, root.Links.Sessions.ID, &sessions); found {
			out.Sessions = fmt.Sprint(len(sessions.Members))
		}
	}
	return out, ctx.Err()
}

// members returns the paths in links or, if there are none, the members of the collection
// named by the "all" argument. A missing collection is not an error.
func (d *redfish) members(ctx context.Context, links []link, all link) ([]string, error) {
	var out []string
	for _, l := range links {
		if l.ID != "" {
			out = append(out, l.ID)
		}
	}
	if len(out) > 0 || all.ID == "" {
		return out, nil
	}
	var c collection
	found, err := d.part(ctx, all.ID, &c)
	if found {
		err = d.rest(ctx, &c)
	}
	return c.links(), err
}

// maxPages limits how much of a collection is read. Some BMCs return a log oldest first, 50
// entries per page.
const maxPages = 400

var errEndless = &reason{Trouble: bmcstate.Other, Why: "the list is incomplete: the BMC keeps returning more pages"}

// rest adds the members on a collection's remaining pages.
func (d *redfish) rest(ctx context.Context, c *collection) error {
	for seen := map[string]bool{}; c.Next != ""; {
		if seen[c.Next] || len(seen) == maxPages {
			return errEndless
		}
		seen[c.Next] = true
		var page collection
		if _, err := d.get(ctx, c.Next, &page); err != nil {
			return err
		}
		if c.Members, c.Next = append(c.Members, page.Members...), page.Next; len(page.Members) == 0 {
			break
		}
	}
	return nil
}

// identify sets the light on the system or else its chassis, using LocationIndicatorActive
// or the older IndicatorLED.
func (d *redfish) identify(ctx context.Context, on bool) error {
	s, err := d.system(ctx)
	if err != nil {
		return err
	}
	path, err := d.systemPath(ctx)
	if err != nil {
		return err
	}
	if s.Location != nil || s.Indicator != "" {
		return d.setLight(ctx, path, s.ETag, s.Location != nil, on)
	}
	root, err := d.rootOf(ctx)
	if err != nil {
		return err
	}
	chassis, err := d.members(ctx, s.Links.Chassis, root.Chassis)
	if err != nil {
		return err
	}
	for _, p := range chassis {
		var c struct {
			ETag      string `json:"@odata.etag"`
			Indicator string `json:"IndicatorLED"`
			Location  *bool  `json:"LocationIndicatorActive"`
		}
		if _, err := d.part(ctx, p, &c); err != nil {
			return err
		}
		if c.Location != nil || c.Indicator != "" {
			return d.setLight(ctx, p, c.ETag, c.Location != nil, on)
		}
	}
	return &reason{Trouble: bmcstate.Unsupported, Why: "this BMC has no identify light"}
}

func (d *redfish) setLight(ctx context.Context, path, etag string, location, on bool) error {
	body := map[string]any{"IndicatorLED": map[bool]string{true: "Blinking", false: "Off"}[on]}
	if location {
		body = map[string]any{"LocationIndicatorActive": on}
	}
	err := d.change(ctx, path, etag, body)
	if !location && on && troubleOf(err) == bmcstate.Rejected {
		err = d.change(ctx, path, etag, map[string]any{"IndicatorLED": "Lit"})
	}
	return err
}
