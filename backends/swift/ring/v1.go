package ring

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
)

// headerV1 is the JSON header of a version 1 ring. Pointers distinguish absent fields from
// zero values.
type headerV1 struct {
	ByteOrder     string          `json:"byteorder"`
	Devices       json.RawMessage `json:"devs"`
	PartShift     *int            `json:"part_shift"`
	Rows          *int            `json:"replica_count"`
	Version       *int            `json:"version"`
	NextPartPower *int            `json:"next_part_power"`
}

// parseV1 parses the part of a version 1 ring that follows the magic number: a big-endian
// uint32 length, the JSON header, then one row of uint16 device IDs per replica (see
// deserialize_v1 in swift/common/ring/ring.py).
func parseV1(s *source) (spec Spec, err error) {
	b, err := s.take(4, "the header length")
	if err != nil {
		return spec, err
	}
	length := binary.BigEndian.Uint32(b)
	if length > maxHeader {
		return spec, s.fail(s.at-4, "a header of %d bytes exceeds the limit of %d", length, maxHeader)
	}
	start := s.at
	text, err := s.take(int(length), "the header")
	if err != nil {
		return spec, err
	}
	var h headerV1
	if err := json.Unmarshal(text, &h); err != nil {
		return spec, s.fail(start+jsonOffset(err), "invalid JSON in the header: %w", err)
	}
	order, rows, err := h.check()
	if err != nil {
		return spec, s.fail(start, "%w", err)
	}
	spec.PartPower = 32 - *h.PartShift
	spec.Version, spec.NextPartPower = value(h.Version), value(h.NextPartPower)
	if spec.Devices, err = decodeDevices(h.Devices); err != nil {
		return spec, s.fail(start, "%w", err)
	}
	for i := range rows {
		row, err := s.row(1<<spec.PartPower, 2, order, i)
		if err != nil {
			return spec, err
		}
		if len(row) == 0 && i == rows-1 && i > 0 {
			break // the fractional replica is too small to cover any partition
		}
		spec.Rows = append(spec.Rows, row)
		if len(row) < 1<<spec.PartPower && i < rows-1 {
			return spec, s.fail(s.at, "replica %d of %d has %d of %d partitions: the data is truncated", i, rows, len(row), 1<<spec.PartPower)
		}
	}
	return spec, s.end()
}

// check returns the byte order and the number of rows.
func (h *headerV1) check() (order binary.ByteOrder, rows int, err error) {
	switch h.ByteOrder {
	case "", "little": // before 2.12, Swift wrote native byte order; assume x86
		order = binary.LittleEndian
	case "big":
		order = binary.BigEndian
	default:
		return nil, 0, fmt.Errorf("byteorder %q is neither little nor big", h.ByteOrder)
	}
	if err := checkShift(h.PartShift); err != nil {
		return nil, 0, err
	}
	if h.Rows == nil {
		return nil, 0, fmt.Errorf("the header has no replica_count")
	}
	return order, *h.Rows, checkSize(32-*h.PartShift, *h.Rows)
}

// checkShift validates a header's part_shift.
func checkShift(shift *int) error {
	switch {
	case shift == nil:
		return fmt.Errorf("the header has no part_shift")
	case *shift > 32 || *shift < 32-maxPartPower:
		return fmt.Errorf("part_shift %d is not between %d and 32", *shift, 32-maxPartPower)
	}
	return nil
}

// checkSize rejects a ring with too many replicas.
func checkSize(partPower, rows int) error {
	switch {
	case rows < 0 || rows > maxRows:
		return fmt.Errorf("replica count %d is not between 0 and %d", rows, maxRows)
	case rows<<partPower > maxSlots:
		return fmt.Errorf("%d replicas of %d partitions exceed the limit of %d in total", rows, 1<<partPower, maxSlots)
	}
	return nil
}

func value(n *int) int {
	if n == nil {
		return 0
	}
	return *n
}
