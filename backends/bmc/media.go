package bmc

import (
	"cmp"
	"context"
	"net/url"

	generic "github.com/bmc-toolbox/bmclib/v2/providers/redfish"

	"ringside/backends/base/sanitize"
)

// mediaSlot is a virtual CD or DVD drive.
type mediaSlot struct {
	path, collection, kind string

	ETag             string `json:"@odata.etag"`
	Image, ImageName string
	Inserted         bool
	MediaTypes       []string
	Actions          struct {
		Insert struct{ Target string } `json:"#VirtualMedia.InsertMedia"`
	}
}

// findSlot returns the drive that holds an image, or else the first. Like bmclib, it looks at the BMC
// before the system.
func (d *redfish) findSlot(ctx context.Context) (first *mediaSlot, err error) {
	s, m, err := d.manager(ctx)
	if err != nil {
		return nil, err
	}

	for _, collection := range []link{m.VirtualMedia, s.Media} {
		paths, err := d.members(ctx, nil, collection)
		if err != nil {
			return nil, err
		}
		for _, path := range paths {
			slot := &mediaSlot{path: path, collection: collection.ID}
			if _, err := d.part(ctx, path, slot); err != nil {
				return nil, err
			}
			if slot.kind = cmp.Or(spelt("CD", slot.MediaTypes), spelt("DVD", slot.MediaTypes)); slot.kind == "" {
				continue
			}
			if slot.Inserted {
				return slot, nil
			}
			first = cmp.Or(first, slot)
		}
		if first != nil {
			return first, nil
		}
	}
	return nil, &reason{Trouble: Unsupported, Why: "this BMC has no virtual CD drive"}
}

// Media returns the image in the virtual CD drive, without any login or query, or "" if it is empty.
func (c *Controller) Media(ctx context.Context) (image string, err error) {
	err = c.withRedfish(ctx, "read virtual media", actLimit, func(ctx context.Context, d *redfish) error {
		slot, err := d.findSlot(ctx)
		if err != nil || !slot.Inserted {
			return err
		}

		image = "an unnamed image"
		if u, err := url.Parse(cmp.Or(slot.Image, slot.ImageName)); err == nil {
			u.User, u.RawQuery = nil, ""
			image = cmp.Or(sanitize.Line(u.String()), image)
		}
		return nil
	})
	return image, err
}

// SetMedia has the BMC mount the image at a URL as a CD. An empty URL ejects it.
func (c *Controller) SetMedia(ctx context.Context, image string) error {
	return c.withRedfish(ctx, "set virtual media", actLimit, func(ctx context.Context, d *redfish) error {
		slot, err := d.findSlot(ctx)
		if err != nil {
			return err
		}

		if slot.Actions.Insert.Target == "" { // Lenovo has no such action, and bmclib no other way
			body := map[string]any{"Image": nil, "Inserted": image != ""}
			if image != "" {
				body["Image"] = image
			}
			return d.change(ctx, slot.path, slot.ETag, body)
		}

		b, err := d.newBridge(ctx)
		if err != nil {
			return err
		}
		b.narrow(slot.collection, slot.path)
		return b.useProvider(func(p *generic.Conn) error {
			_, err := p.SetVirtualMedia(ctx, slot.kind, image)
			return err
		})
	})
}
