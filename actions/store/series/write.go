package series

import (
	"context"
	"database/sql"
	"maps"
	"math"
	"slices"
	"time"
)

// maxNames bounds the series that have any block. Short-lived containers bring new names all the time.
const maxNames = 4 * MaxSeries

// Append stores the samples of the minute that contains at. Beyond MaxSeries, the last ones are left out.
func (s *Store) Append(ctx context.Context, at time.Time, samples []Sample) error {
	return s.change(ctx, at, func(tx *sql.Tx) error { return writing{ctx, tx}.appendMinute(fine.slotOf(at), samples) })
}

// writing is a transaction that has the write lock.
type writing struct {
	ctx context.Context
	tx  *sql.Tx
}

func (w writing) exec(query string, args ...any) error {
	_, err := w.tx.ExecContext(w.ctx, query, args...)
	return err
}

const minutesPerCoarseSlot = int64(CoarseStep / time.Minute)

func (w writing) appendMinute(minute int64, samples []Sample) error {
	var last int64
	if err := w.tx.QueryRowContext(w.ctx, `SELECT last_minute FROM state`).Scan(&last); err != nil {
		return err
	}
	if last != 0 && last/minutesPerCoarseSlot != minute/minutesPerCoarseSlot {
		if err := w.summarise(last / minutesPerCoarseSlot); err != nil {
			return err
		}
	}

	byID, leftOut, err := w.identify(samples)
	if err != nil {
		return err
	}
	wasTaken, err := w.putSlot(fine, minute, byID)
	if err != nil {
		return err
	}
	if wasTaken && minute != last { // serve may repeat the minute in which it takes over
		if err := w.exec(`UPDATE state SET loss = ?, lost = ?`, lossByClock, minute*60); err != nil {
			return err
		}
	}
	return w.exec(`UPDATE state SET last_minute = ?, left_out = ?`, minute, leftOut)
}

// identify returns the samples as whole numbers, by the IDs of their series. It adds the series that are new.
func (w writing) identify(samples []Sample) (byID map[int64][]int64, leftOut int, err error) {
	var id int64
	var key Key
	ids := map[Key]int64{}
	err = eachRow(w.ctx, w.tx, []any{&id, &key.Subject, &key.Metric, &key.Part}, func() { ids[key] = id }, `SELECT id, subject, metric, part FROM series`)
	if err != nil {
		return nil, 0, err
	}

	byID = make(map[int64][]int64, len(samples))
	for _, s := range samples {
		scaled := math.Round(s.Value * MetricNamed(s.Metric).Scale)
		if isUsable := scaled >= 0 && scaled < 1<<50; !isUsable { // nor is NaN
			continue
		}

		id, isKnown := ids[s.Key]
		hasNoRoomForName := !isKnown && len(ids) >= maxNames
		if len(byID) == MaxSeries || hasNoRoomForName {
			leftOut++
			continue
		}
		if !isKnown {
			row := w.tx.QueryRowContext(w.ctx, `INSERT INTO series (subject, metric, part) VALUES (?, ?, ?) RETURNING id`, s.Subject, s.Metric, s.Part)
			if err := row.Scan(&id); err != nil {
				return nil, 0, err
			}
			ids[s.Key] = id
		}
		byID[id] = []int64{int64(scaled)}
	}
	return byID, leftOut, nil
}

// summarise stores the mean and the peak of ten minutes.
func (w writing) summarise(slot int64) error {
	first := slot * minutesPerCoarseSlot
	blocks, err := w.readPeriod(fine.baseOf(first))
	if err != nil {
		return err
	}

	byID := make(map[int64][]int64, len(blocks))
	var values []int64
	for id, data := range blocks {
		values = decode(values, data)
		if all := fine.sumUp(fine.slice(values, first%fine.slots, first%fine.slots+minutesPerCoarseSlot)); all.minutes > 0 {
			byID[id] = []int64{(all.sum + all.minutes/2) / all.minutes, all.peak}
		}
	}

	if _, err := w.putSlot(coarse, slot, byID); err != nil {
		return err
	}
	if endsHour := (first+minutesPerCoarseSlot)%fine.slots == 0; !endsHour {
		return nil
	}
	return w.exec(`DELETE FROM series WHERE NOT EXISTS (SELECT 1 FROM periods CROSS JOIN blocks ON key = base + series.id)`)
}

func (w writing) readPeriod(base int64) (byID map[int64][]byte, err error) {
	var key int64
	var data []byte
	byID = map[int64][]byte{}
	err = eachRow(w.ctx, w.tx, []any{&key, &data}, func() { byID[key&idMask] = data }, `SELECT key, data FROM blocks WHERE key BETWEEN ? AND ?`, base, base+idMask)
	return byID, err
}

// putSlot sets one slot of some series. It replaces no value, so a clock that is set back cannot erase the past.
// It writes the period again in order, which leaves its pages full.
func (w writing) putSlot(t tier, slot int64, byID map[int64][]int64) (wasTaken bool, err error) {
	base := t.baseOf(slot)
	blocks, err := w.readPeriod(base)
	if err != nil {
		return false, err
	}

	index := int(slot % t.slots * t.values)
	var values []int64
	for id, added := range byID {
		values = decode(values, blocks[id])
		if index < len(values) && values[index] != gap {
			wasTaken = true
			continue
		}
		values = put(values, index, added...)
		blocks[id] = t.encode(values)
	}
	if err := w.dropOldPeriods(t, base); err != nil {
		return false, err
	}
	return wasTaken, w.writePeriod(base, blocks)
}

func (w writing) writePeriod(base int64, blocks map[int64][]byte) error {
	if err := w.exec(`DELETE FROM blocks WHERE key BETWEEN ? AND ?`, base, base+idMask); err != nil {
		return err
	}
	insert, err := w.tx.PrepareContext(w.ctx, `INSERT INTO blocks (key, data) VALUES (?, ?)`)
	if err != nil {
		return err
	}
	defer insert.Close()

	unhurried := context.WithoutCancel(w.ctx) // the driver would start a goroutine for each row; the transaction has the deadline
	for _, id := range slices.Sorted(maps.Keys(blocks)) {
		if _, err := insert.ExecContext(unhurried, base+id, blocks[id]); err != nil {
			return err
		}
	}
	return nil
}

// dropOldPeriods keeps those that were written last, of which base is now the newest. It does not go by their
// times, so a clock that jumps a year ahead expires nothing.
func (w writing) dropOldPeriods(t tier, base int64) error {
	if err := w.exec(`INSERT OR REPLACE INTO periods (base) VALUES (?)`, base); err != nil {
		return err
	}

	var expired []int64
	var old int64
	err := eachRow(w.ctx, w.tx, []any{&old}, func() { expired = append(expired, old) },
		`DELETE FROM periods WHERE base IN (SELECT base FROM periods WHERE base >> ? = ? ORDER BY age_order DESC LIMIT -1 OFFSET ?) RETURNING base`, tierShift, t.id, t.keep)
	for i := 0; err == nil && i < len(expired); i++ {
		err = w.writePeriod(expired[i], nil)
	}
	return err
}
