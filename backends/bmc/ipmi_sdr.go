package bmc

import (
	"context"
	"maps"
	"reflect"
	"strings"
	"sync"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/types"

	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
)

// maxRecords stops the walk if a repository never ends.
const maxRecords = 2000

// lastRecord is the ID that marks the end of the records (section 33.12).
const lastRecord = 0xffff

// sdrCache caches a BMC's sensor data records. Reading them takes hundreds of commands, and
// they change only with the firmware.
type sdrCache struct {
	stamp   repository
	sensors []sensorRecord
	names   map[sensorKey]string
	units   []replaceable
}

// replaceable is a FRU device other than the machine itself (section 43.8).
type replaceable struct {
	device uint8
	name   string
}

// repository identifies one version of the SDR repository (section 33.9).
type repository struct {
	records       uint16
	added, erased int64
}

type sensorKey struct {
	owner  types.GeneratorID
	number uint8
}

// sensorRecord holds what is needed to read a sensor and interpret the result.
type sensorRecord struct {
	key    sensorKey
	name   string
	place  string // such as " (power supply 2)", if the name does not say which part it watches
	entity entity
	typ    types.SensorType
	class  types.EventReadingType
	full   *types.SDRFull // nil for a sensor with states but no numeric reading
	unit   types.SensorUnit
	owner  uint8
	lun    uint8

	implied bool // it has only a share in the record of an earlier sensor
}

// records returns the sensor records, reloading them if the BMC reports a change.
func (d *ipmi) records(ctx context.Context) (*sdrCache, error) {
	var stamp repository
	err := d.read(ctx, func(ctx context.Context, c *client.Client) error {
		r, err := c.GetSDRRepoInfo(ctx)
		if err == nil {
			stamp = repository{r.RecordCount, r.MostRecentAdditionTime.Unix(), r.MostRecentEraseTime.Unix()}
		}
		return err
	})
	if err != nil && troubleOf(err) != bmcstate.Unsupported {
		return nil, err
	}
	d.known.Lock()
	cache := d.sdrs
	d.known.Unlock()
	if cache != nil && cache.stamp == stamp {
		return cache, nil
	}
	cache = &sdrCache{stamp: stamp, names: map[sensorKey]string{}}
	id := uint16(0)
	for range maxRecords {
		var sdr *types.SDR
		var next uint16
		err := reserved(ctx, func() (err error) {
			sdr, next, err = d.record(ctx, id)
			return err
		})
		if id == 0 && answered(err, types.CodeRequestedDataNotPresent) { // it has no records
			break
		}
		if err != nil {
			return nil, err
		}
		cache.add(sdr)
		if next == lastRecord || next == id {
			break
		}
		id = next
	}
	cache.dropCovered()
	cache.addPlaces()
	cache.share()
	d.known.Lock()
	d.sdrs = cache
	d.known.Unlock()
	return cache, nil
}

// record reads one record, or returns nil if it cannot be parsed. It takes the lock per
// record, so that other commands can interleave.
func (d *ipmi) record(ctx context.Context, id uint16) (sdr *types.SDR, next uint16, err error) {
	next = lastRecord
	err = d.read(ctx, func(ctx context.Context, c *client.Client) error {
		r, err := c.GetSDR(ctx, id)
		if err != nil {
			return err
		}
		next = r.NextRecordID
		if sdr, err = types.ParseSDR(r.RecordData, next); err != nil {
			sdr = nil
		}
		return nil
	})
	return sdr, next, err
}

func (c *sdrCache) add(sdr *types.SDR) {
	if sdr == nil {
		return
	}
	switch {
	case sdr.Full != nil:
		f := sdr.Full
		r := sensorRecord{key: sensorKey{f.GeneratorID, uint8(f.SensorNumber)}, name: sensorName(f.IDStringBytes), typ: f.SensorType,
			class: f.SensorEventReadingType, unit: f.SensorUnit, entity: entity{f.SensorEntityID, f.SensorEntityInstance}}
		if f.HasAnalogReading() {
			r.full = f
		}
		c.put(r)
	case sdr.Compact != nil:
		for _, r := range expandRecord(sdr.Compact) {
			c.put(r)
		}
	case sdr.FRUDeviceLocator != nil:
		if f := sdr.FRUDeviceLocator; f.IsLogicalFRUDevice && f.FRUDeviceID_SlaveAddress != 0 {
			c.units = append(c.units, replaceable{f.FRUDeviceID_SlaveAddress, sensorName(f.DeviceIDBytes)})
		}
	case sdr.EventOnly != nil:
		c.names[sensorKey{sdr.EventOnly.GeneratorID, uint8(sdr.EventOnly.SensorNumber)}] = sensorName(sdr.EventOnly.IDStringBytes)
	}
}

func (c *sdrCache) put(r sensorRecord) {
	r.owner, r.lun = r.key.owner.OwnerID(), r.key.owner.LUN()
	c.sensors = append(c.sensors, r)
}

func sensorName(b []byte) string {
	return strings.TrimSpace(sanitize.Line(strings.TrimRight(string(b), "\x00")))
}

// models holds the first few different sets of sensor records. A fleet has many hosts, but few models.
var models struct {
	sync.Mutex
	seen []*sdrCache
}

// share makes c use the records of another BMC, if they are the same.
func (c *sdrCache) share() {
	const most = 64

	models.Lock()
	defer models.Unlock()
	for _, other := range models.seen {
		if maps.Equal(other.names, c.names) && reflect.DeepEqual(other.sensors, c.sensors) {
			c.sensors, c.names = other.sensors, other.names
			return
		}
	}
	if len(models.seen) < most {
		models.seen = append(models.seen, c)
	}
}
