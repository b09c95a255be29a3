package bmc

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/types"
)

// severity holds the states of a discrete sensor that are faults, one bit for each offset.
type severity struct{ warning, critical uint16 }

func offsets(list ...int) (mask uint16) {
	for _, offset := range list {
		mask |= 1 << offset
	}
	return mask
}

// specificStates judges the states of table 42-3, by sensor type. Presence, absence, a part that is
// disabled and a corrected error are no faults.
var specificStates = map[types.SensorType]severity{
	0x05: {warning: offsets(0, 1, 2, 3, 6)},               // intrusion
	0x07: {offsets(10), offsets(0, 1, 2, 3, 4, 5, 6, 11)}, // processor
	0x08: {offsets(2, 5, 6), offsets(1, 3, 4)},            // power supply
	0x09: {offsets(7), offsets(4, 5, 6)},                  // power unit
	0x0c: {offsets(5, 7, 9), offsets(1, 2, 3, 10)},        // memory
	0x0d: {offsets(2, 5, 7), offsets(1, 6, 8)},            // drive slot
	0x13: {offsets(11), offsets(4, 5, 8, 9, 10)},          // bus errors
	0x19: {critical: offsets(0, 1)},                       // chip set
	0x1b: {warning: offsets(1)},                           // cable
	0x21: {critical: offsets(0)},                          // slot
	0x29: {offsets(0), offsets(1)},                        // battery
}

// genericStates judges the states of table 42-2, by reading type. A bare "asserted" is missing: one
// vendor uses it for "power good", and another for "power failed".
var genericStates = map[types.EventReadingType]severity{
	0x04: {warning: offsets(1)},                // predictive failure
	0x05: {warning: offsets(1)},                // limit exceeded
	0x07: {offsets(1, 4), offsets(2, 3, 5, 6)}, // severity
	0x0a: {warning: offsets(6, 8)},             // availability
	0x0b: {offsets(1, 2, 3, 6, 7), offsets(5)}, // redundancy
}

// judge returns what the active states of a discrete sensor say about its part.
func (r sensorRecord) judge(states uint16) Health {
	faults, known := genericStates[r.class]
	if r.class == types.EventReadingTypeSensorSpecific {
		faults, known = specificStates[r.typ]
	}

	const reserved = 1 << 15
	switch {
	case !known, states&^reserved == 0:
		return ""
	case states&faults.critical != 0:
		return Critical
	case states&faults.warning != 0:
		return Warning
	}
	return OK
}

// parts returns the sensors that say something about health. One that fails hides no other.
func (d *ipmi) parts(ctx context.Context) (parts []Part, unread error) {
	cache, err := d.records(ctx)
	if troubleOf(err) == Unsupported {
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	for _, r := range putDrivesFirst(cache.sensors) {
		s, err := d.sensor(ctx, r)
		if err != nil && !errors.As(err, new(*types.ResponseError)) {
			return parts, err
		}
		if unread = cmp.Or(unread, err); s.Health == "" {
			continue
		}

		p := Part{Kind: kindSensor, Name: s.Name + r.place, Health: s.Health, needsPower: s.Kind == "fan" || s.Kind == "voltage"}
		if isFaulty(p) && !r.class.IsThreshold() {
			states := slices.DeleteFunc(strings.Split(s.State, ", "), func(state string) bool { return strings.Contains(state, "Presence") })
			p.Detail = strings.Join(states, ", ")
		}
		parts = append(parts, p)
	}
	return parts, unread
}

func putDrivesFirst(sensors []sensorRecord) []sensorRecord {
	var drives, others []sensorRecord
	for _, r := range sensors {
		if r.typ == types.SensorTypeDriveSlot {
			drives = append(drives, r)
		} else {
			others = append(others, r)
		}
	}
	return append(drives, others...)
}

// inventory adds the replaceable units that the BMC lists.
func (d *ipmi) inventory(ctx context.Context) ([]Part, error) {
	parts, unread := d.parts(ctx)
	info, err := d.info(ctx)
	if err != nil {
		return parts, err
	}
	parts = append(info.parts(), parts...)

	cache, err := d.records(ctx)
	if err != nil {
		return parts, unread
	}
	for _, unit := range cache.units {
		var about Info
		err := d.read(ctx, func(ctx context.Context, c *client.Client) error { return readFRU(ctx, c, unit.device, &about) })
		if err != nil && !errors.As(err, new(*types.ResponseError)) { // an empty slot answers with an error
			return parts, err
		}
		if about.Model+about.Serial != "" {
			parts = append(parts, Part{Kind: "unit", Name: unit.name, Model: about.Model, Serial: about.Serial})
		}
	}
	return parts, unread
}
