package bmc

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bougou/go-ipmi/pkg/types"
)

// entity is the part that a sensor watches (section 39).
type entity struct {
	id       types.EntityID
	instance types.EntityInstance
}

func (e entity) String() string {
	const deviceRelative = 0x60 // such instances count from here
	kind, _, _ := strings.Cut(strings.ToLower(e.id.String()), " (")
	return fmt.Sprintf("%s %d", kind, uint8(e.instance)%deviceRelative)
}

// expandRecord returns every sensor that a compact record stands for (section 43.2). Dell has one
// record for 15 drive bays.
func expandRecord(f *types.SDRCompact) (sensors []sensorRecord) {
	count := min(max(1, int(f.ShareCount)), 256-int(f.SensorNumber))
	for i := range count {
		r := sensorRecord{key: sensorKey{f.GeneratorID, uint8(int(f.SensorNumber) + i)}, name: sensorName(f.IDStringBytes), typ: f.SensorType,
			class: f.SensorEventReadingType, unit: f.SensorUnit, entity: entity{f.SensorEntityID, f.SensorEntityInstance}, implied: i > 0}
		if count > 1 {
			r.name = nameShared(f, i)
		}
		if f.EntityInstanceSharing {
			r.entity.instance += types.EntityInstance(i)
		}
		sensors = append(sensors, r)
	}
	return sensors
}

// nameShared returns the name of a shared record's sensor with the given index.
func nameShared(f *types.SDRCompact, index int) string {
	const alphabetic, letters = 1, 26
	name, first := sensorName(f.IDStringBytes), int(f.IDStringInstanceModifierOffset)
	n := first + index

	switch {
	case f.IDStringInstanceModifierType != alphabetic:
		return fmt.Sprint(strings.TrimSuffix(name, fmt.Sprint(" ", first)), " ", n) // a record may be named after its first sensor
	case n < letters:
		return fmt.Sprintf("%s %c", name, 'A'+n)
	}
	return fmt.Sprintf("%s %c%c", name, 'A'+n/letters-1, 'A'+n%letters)
}

// dropCovered drops the sensors of shared records whose number has a record of its own, which may
// give its states another meaning.
func (c *sdrCache) dropCovered() {
	hasRecord := map[sensorKey]bool{}
	for _, r := range c.sensors {
		hasRecord[r.key] = hasRecord[r.key] || !r.implied
	}
	c.sensors = slices.DeleteFunc(c.sensors, func(r sensorRecord) bool { return r.implied && hasRecord[r.key] })
}

// addPlaces tells namesakes apart. Dell calls the sensors of all supplies and processors "Status".
func (c *sdrCache) addPlaces() {
	uses := map[string]int{}
	for _, r := range c.sensors {
		uses[r.name]++
		uses[r.name+r.entity.String()]++
	}

	for i := range c.sensors {
		r := &c.sensors[i]
		switch {
		case uses[r.name+r.entity.String()] > 1:
			r.place = fmt.Sprintf(" (%s, sensor %d)", r.entity, r.key.number)
		case uses[r.name] > 1, r.name == "Status", r.name == "Presence":
			r.place = fmt.Sprintf(" (%s)", r.entity)
		}
		c.names[r.key] = r.name + r.place
	}
}
