package bmc

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

const kindFirmware = "firmware"

var (
	// notInstalled matches the IDs of images that only wait for an update or a rollback.
	notInstalled = lazyregexp.New(`(?i)^(previous|available)-|pending|staging`)
	// macSuffix matches the address in Dell's names of network ports, which differs on every host.
	macSuffix = lazyregexp.New(` - [0-9A-Fa-f:]{17,}$`)
)

// firmwareVersion is a string in the standard, and an object in HPE's own resources.
type firmwareVersion string

// UnmarshalJSON takes any other shape for no version.
func (v *firmwareVersion) UnmarshalJSON(text []byte) error {
	var hpe struct {
		Current struct{ VersionString string }
	}
	if json.Unmarshal(text, (*string)(v)) != nil && json.Unmarshal(text, &hpe) == nil {
		*v = firmwareVersion(hpe.Current.VersionString)
	}
	return nil
}

// listFirmware returns the update service's list of installed firmware. Some BMCs want a licence for it.
func (w *walk) listFirmware(ctx context.Context) ([]Part, error) {
	root, err := w.d.rootOf(ctx)
	if err != nil || root.Updates.ID == "" {
		return nil, err
	}

	own := newWalk(w.d)
	own.read = w.read
	own.expansion = w.expansion
	own.follow(ctx, own.fetch(ctx, root.Updates.ID), slot{}, []branch{{"FirmwareInventory", kindFirmware, nil}})
	if err = cmp.Or(own.failed, own.unread); err != nil {
		err = &reason{Trouble: bmcstate.Unsupported, Why: "the list of firmware was not read: " + fleet.Reason(err), Err: &SkippedError{bmcstate.GapFirmware}}
	}
	return nameFirmware(own.parts), err
}

// nameFirmware gives each entry a name that is the same on hosts of one model, and drops repeats.
func nameFirmware(entries []Part) (named []Part) {
	entries = slices.DeleteFunc(entries, func(p Part) bool {
		return notInstalled.MatchString(p.id) || !strings.ContainsAny(p.Firmware, "0123456789")
	})
	nameOf := func(p Part) string { return macSuffix.ReplaceAllString(p.listedAs, "") }

	for _, p := range entries {
		name := nameOf(p)
		isAmbiguous := slices.ContainsFunc(entries, func(other Part) bool { return nameOf(other) == name && other.Firmware != p.Firmware })
		if isAmbiguous || name == "" {
			_, place, _ := strings.Cut(p.id, "__") // Dell's IDs begin with the version
			name = strings.TrimSpace(name + " " + cmp.Or(place, p.id))
		}

		if entry := (Part{Kind: kindFirmware, Name: name, Firmware: p.Firmware}); !slices.Contains(named, entry) {
			named = append(named, entry)
		}
	}
	return named
}
