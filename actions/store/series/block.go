package series

import (
	"encoding/binary"
	"time"
)

// A tier is one resolution. A block holds one series of a tier for one period.
type tier struct {
	id     int64
	step   time.Duration
	slots  int64 // in a period
	values int64 // in a slot
	keep   int   // periods; one is spare, for a clock that jumps
}

var (
	fine   = tier{id: 0, step: time.Minute, slots: 60, values: 1, keep: int(KeepMinutes/time.Hour) + 2}
	coarse = tier{id: 1, step: CoarseStep, slots: 144, values: 2, keep: int(Keep/(24*time.Hour)) + 2} // mean and peak
)

// slotOf numbers the steps since 1970.
func (t tier) slotOf(at time.Time) int64 { return at.Unix() / int64(t.step/time.Second) }

// A block's key is its tier, its period and the ID of its series. So the blocks of one period lie together
// in the file, and a minute's write touches few pages.
const (
	tierShift   = 60
	periodShift = 32
	idMask      = 1<<periodShift - 1
)

// baseOf returns the key of a slot's blocks, without the ID of a series.
func (t tier) baseOf(slot int64) int64 { return t.id<<tierShift | slot/t.slots<<periodShift }

// firstSlotOf returns the slot at which a block begins.
func (t tier) firstSlotOf(key int64) int64 {
	return key &^ (t.id << tierShift) >> periodShift * t.slots
}

// gap stands for a missing value. No metric is negative.
const gap = -1

// total sums up some minutes.
type total struct{ sum, minutes, peak int64 }

func (t total) plus(other total) total {
	return total{sum: t.sum + other.sum, minutes: t.minutes + other.minutes, peak: max(t.peak, other.peak)}
}

// sumUp takes the values of whole slots.
func (t tier) sumUp(values []int64) (all total) {
	minutes := int64(t.step / time.Minute)
	for ; int64(len(values)) >= t.values; values = values[t.values:] {
		if mean := values[0]; mean != gap {
			all = all.plus(total{sum: mean * minutes, minutes: minutes, peak: values[t.values-1]})
		}
	}
	return all
}

// slice returns the values of some slots, as far as a block has them.
func (t tier) slice(values []int64, from, to int64) []int64 {
	return values[min(from*t.values, int64(len(values))):min(to*t.values, int64(len(values)))]
}

// encode writes varints. The first three are the block's total, which is all that a ranking needs. Then comes
// one for each value: 0 for a gap, and otherwise the difference from the previous value, plus 1 unless it is negative.
func (t tier) encode(values []int64) []byte {
	all := t.sumUp(values)
	data := make([]byte, 0, 2*len(values))
	for _, n := range []int64{all.sum, all.minutes, all.peak} {
		data = binary.AppendVarint(data, n)
	}

	var previous int64
	for _, v := range values {
		if v == gap {
			data = append(data, 0)
			continue
		}

		change := v - previous
		if change >= 0 {
			change++
		}
		data = binary.AppendVarint(data, change)
		previous = v
	}
	return data
}

// cutTotal returns a block's total, and its values as they are encoded.
func cutTotal(data []byte) (all total, rest []byte) {
	for _, field := range []*int64{&all.sum, &all.minutes, &all.peak} {
		n, size := binary.Varint(data)
		if size <= 0 {
			return total{}, nil
		}
		*field = n
		data = data[size:]
	}
	return all, data
}

// decode reuses the room in buffer. It stops at damage.
func decode(buffer []int64, data []byte) []int64 {
	_, data = cutTotal(data)
	values := buffer[:0]
	var previous int64
	for len(data) > 0 {
		change, size := binary.Varint(data)
		if size <= 0 {
			break
		}
		data = data[size:]

		if change == 0 {
			values = append(values, gap)
			continue
		}
		if change > 0 {
			change--
		}
		previous += change
		values = append(values, previous)
	}
	return values
}

// put sets values from an index on, and fills the way there with gaps.
func put(values []int64, at int, added ...int64) []int64 {
	for len(values) < at+len(added) {
		values = append(values, gap)
	}
	copy(values[at:], added)
	return values
}
