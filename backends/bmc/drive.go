package bmc

import (
	"context"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
)

// Drive is a disk as reported by its BMC.
type Drive struct {
	Path string `json:"path"` // path of its Redfish resource
	Slot string `json:"slot"` // the label on the chassis, or else the BMC's name for the slot
}

// driveLimit allows time for one request per drive.
const driveLimit = 2 * time.Minute

type driveResource struct {
	ETag      string `json:"@odata.etag"`
	Name      string `json:"Name"`
	Serial    string `json:"SerialNumber"`
	Indicator string `json:"IndicatorLED"`
	Location  *bool  `json:"LocationIndicatorActive"`
	Physical  struct {
		Part struct {
			Label string `json:"ServiceLabel"`
		} `json:"PartLocation"`
	} `json:"PhysicalLocation"`
}

func (r driveResource) lit() bool {
	if r.Location != nil {
		return *r.Location
	}
	return r.Indicator == "Lit" || r.Indicator == "Blinking"
}

// FindDrive finds the drive with the given serial number. Exactly one drive must match, and
// it must have a light. FindDrive never guesses, because lighting the wrong slot would
// cause a healthy disk to be pulled.
func (c *Controller) FindDrive(ctx context.Context, serial string) (found Drive, err error) {
	err = c.withRedfish(ctx, "find drive", driveLimit, func(ctx context.Context, d *redfish) error {
		s, err := d.system(ctx)
		if err != nil {
			return err
		}
		controllers, err := d.members(ctx, nil, s.Storage)
		if err != nil {
			return err
		}
		matches := map[string]driveResource{} // two controllers may list the same drive
		for _, path := range controllers {
			var storage struct {
				Drives []link `json:"Drives"`
			}
			if _, err := d.part(ctx, path, &storage); err != nil {
				return err
			}
			for _, l := range storage.Drives {
				var r driveResource
				if _, err := d.part(ctx, l.ID, &r); err != nil {
					return err
				}
				if serial != "" && strings.EqualFold(strings.TrimSpace(r.Serial), serial) {
					matches[l.ID], found.Path = r, l.ID
				}
			}
		}
		r := matches[found.Path]
		if found.Slot = sanitize.Line(r.Physical.Part.Label); found.Slot == "" {
			found.Slot = sanitize.Line(r.Name)
		}
		switch {
		case len(matches) != 1:
			return &reason{Trouble: bmcstate.Unsupported, Why: "the BMC lists " + human.Count(len(matches), "drive") + " with the serial number " + sanitize.Line(serial)}
		case r.Location == nil && r.Indicator == "":
			return &reason{Trouble: bmcstate.Unsupported, Why: "the drive in " + found.Slot + " has no identify light"}
		}
		return nil
	})
	return found, err
}

// DriveLit reports whether a drive's light is on. A missing drive counts as unlit.
func (c *Controller) DriveLit(ctx context.Context, drive Drive) (lit bool, err error) {
	err = c.withRedfish(ctx, "read drive light", driveLimit, func(ctx context.Context, d *redfish) error {
		var r driveResource
		_, err := d.part(ctx, drive.Path, &r)
		lit = r.lit()
		return err
	})
	return lit, err
}

// LightDrive turns a drive's light on or off. It turns the light on only if the slot still
// holds the drive with that serial number.
func (c *Controller) LightDrive(ctx context.Context, drive Drive, serial string, on bool) error {
	return c.withRedfish(ctx, "set drive light", driveLimit, func(ctx context.Context, d *redfish) error {
		var r driveResource
		switch _, err := d.part(ctx, drive.Path, &r); {
		case err != nil:
			return err
		case on && !strings.EqualFold(strings.TrimSpace(r.Serial), serial):
			return &reason{Trouble: bmcstate.Rejected, Why: drive.Slot + " no longer holds that drive"}
		case r.lit() == on:
			return nil
		}
		return d.setLight(ctx, drive.Path, r.ETag, r.Location != nil, on)
	})
}
