package bmc

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	generic "github.com/bmc-toolbox/bmclib/v2/providers/redfish"

	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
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

// findSlots returns the drive that holds an image, or else those to try, best first. Like bmclib, it
// looks at the BMC before the system.
func (d *redfish) findSlots(ctx context.Context) (slots []*mediaSlot, err error) {
	s, m, err := d.manager(ctx)
	if err != nil {
		return nil, err
	}

	for _, collection := range []link{m.VirtualMedia, s.Media} {
		paths, err := d.members(ctx, nil, collection)
		if err != nil {
			return nil, err
		}
		for _, path := range slices.Sorted(slices.Values(paths)) {
			slot := &mediaSlot{path: path, collection: collection.ID}
			if _, err := d.part(ctx, path, slot); err != nil {
				return nil, err
			}
			if slot.kind = cmp.Or(spelt("CD", slot.MediaTypes), spelt("DVD", slot.MediaTypes)); slot.kind == "" {
				continue
			}
			if slot.Inserted {
				return []*mediaSlot{slot}, nil
			}
			slots = append(slots, slot)
		}
		if slots != nil {
			return chooseSlots(s, slots), nil
		}
	}
	return nil, &reason{Trouble: bmcstate.Unsupported, Why: "this BMC has no virtual CD drive"}
}

// chooseSlots leaves out the drives that a vendor cannot boot a URL from.
func chooseSlots(s *computerSystem, sorted []*mediaSlot) []*mediaSlot {
	external := slices.DeleteFunc(slices.Clone(sorted), func(slot *mediaSlot) bool { return !strings.Contains(slot.path, "/EXT") })

	switch {
	case s.isMadeBy("dell"):
		return sorted[:1]
	case s.isMadeBy("lenovo") && len(external) > 0: // the others are for uploads and the remote console
		return external
	}
	return sorted
}

// Media returns the image in the virtual CD drive, without any login or query, or "" if it is empty.
func (c *Controller) Media(ctx context.Context) (image string, err error) {
	err = c.withRedfish(ctx, "read virtual media", actLimit, func(ctx context.Context, d *redfish) error {
		slots, err := d.findSlots(ctx)
		if err != nil || !slots[0].Inserted {
			return err
		}

		image = "an unnamed image"
		if u, err := url.Parse(cmp.Or(slots[0].Image, slots[0].ImageName)); err == nil {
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
		slots, firstErr := d.findSlots(ctx)
		for _, slot := range slots {
			err := d.setSlot(ctx, slot, image)
			if answer, refused := errors.AsType[*httpError](err); !refused || answer.status >= 500 { // it may be mounted
				return err
			}
			firstErr = cmp.Or(firstErr, err)
		}
		return firstErr
	})
}

func (d *redfish) setSlot(ctx context.Context, slot *mediaSlot, image string) error {
	if slot.Actions.Insert.Target == "" { // Lenovo has no such action, and bmclib no other way
		body := map[string]any{"Image": nil, "Inserted": image != ""}
		if image != "" {
			body["Image"] = image
		}
		return d.change(ctx, slot.path, slot.ETag, body)
	}

	b, err := newBridge(ctx, d)
	if err != nil {
		return err
	}
	b.narrow(slot.collection, slot.path)
	err = b.useProvider(func(p *generic.Conn) error {
		_, err := p.SetVirtualMedia(ctx, slot.kind, image)
		return err
	})

	if image != "" && wantsProtocol(err) { // bmclib never sends it
		scheme, _, _ := strings.Cut(strings.ToUpper(image), ":")
		body := map[string]any{"Image": image, "TransferProtocolType": strings.Replace(scheme, "SMB", "CIFS", 1)}
		_, err = d.ask(ctx, request{method: http.MethodPost, path: slot.Actions.Insert.Target, body: body}, nil)
	}
	return err
}

func wantsProtocol(err error) bool {
	answer, refused := errors.AsType[*httpError](err)
	return refused && (answer.says("ActionParameterMissing", "PropertyMissing") || strings.Contains(answer.text(), "TransferProtocolType"))
}
