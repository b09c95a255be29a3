package series

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"ringside/backends/base/human"
)

// Read implements Source. A missing file is an empty one.
func (s *Store) Read(ctx context.Context, q Query) (a Answer, err error) {
	if err := q.Check(); err != nil {
		return a, err
	}

	if info, missing := os.Stat(s.path); missing == nil && info.Size() > 0 {
		err = s.inTransaction(ctx, "deferred", func(tx *sql.Tx) (err error) {
			a, err = (&reading{ctx: ctx, tx: tx, query: q}).answer()
			return err
		})
	}
	switch {
	case errors.Is(err, ErrTooLarge):
		return Answer{}, err
	case isDamaged(err):
		return Answer{}, fmt.Errorf("the file of graphs is damaged; delete %s, which holds nothing else", s.path)
	case err != nil:
		return Answer{}, fmt.Errorf("cannot read %s: %w", s.path, err)
	}

	if err := s.checkRoom(); err != nil {
		a.Notes = append(a.Notes, "recording has stopped: "+err.Error())
	} else if s.hasFailed.Load() { // its error may have a path, and serve offers these notes to others
		a.Notes = append(a.Notes, "recording has stopped: the file of graphs cannot be written; the log says why")
	}
	return a, nil
}

// reading answers one query.
type reading struct {
	ctx   context.Context
	tx    *sql.Tx
	query Query

	byID   map[int64]*totals
	values []int64 // a buffer
}

// totals gathers the columns of one series.
type totals struct {
	key     Key
	columns []total
}

func (r *reading) answer() (a Answer, err error) {
	var lastMinute, lost int64
	var leftOut int
	var loss string
	err = r.tx.QueryRowContext(r.ctx, `SELECT last_minute, left_out, loss, lost FROM state`).Scan(&lastMinute, &leftOut, &loss, &lost)
	if err != nil {
		return a, err
	}
	if lostAt := time.Unix(lost, 0); lostAt.After(r.query.Since) {
		a.Notes = append(a.Notes, describeLoss(loss, lostAt))
	}
	if leftOut > 0 {
		a.Notes = append(a.Notes, "this fleet has "+human.Count(leftOut, "number")+` more than Ringside records; name a Prometheus under "graphs:"`)
	}

	if err := r.findSeries(); err != nil {
		return a, err
	}
	if err := r.addAll(lastMinute); err != nil {
		return a, err
	}
	for _, t := range r.byID {
		if s, hasValues := t.series(); hasValues {
			a.Series = append(a.Series, s)
		}
	}
	a.Sort()
	return a, nil
}

func describeLoss(loss string, at time.Time) string {
	when := at.Format("2 Jan at 15:04 MST")
	if loss == lossByClock {
		return "the clock was set back; the minutes that it repeated, last on " + when + ", show their first values"
	}
	return "the file of graphs was " + loss + ", so they begin on " + when
}

func (r *reading) findSeries() error {
	query := `SELECT id, subject, metric, part FROM series WHERE metric IN (SELECT value FROM json_each(?))`
	args := []any{asJSON(r.query.Metrics)}
	if len(r.query.Subjects) > 0 {
		query += ` AND subject IN (SELECT value FROM json_each(?))`
		args = append(args, asJSON(r.query.Subjects))
	}

	var id int64
	var key Key
	r.byID = map[int64]*totals{}
	err := eachRow(r.ctx, r.tx, []any{&id, &key.Subject, &key.Metric, &key.Part}, func() { r.byID[id] = &totals{key: key} }, query, args...)
	return errors.Join(err, r.query.CheckSize(len(r.byID)))
}

func asJSON[T string | int64](list []T) string {
	text, _ := json.Marshal(list) // strings and numbers cannot fail
	return string(text)
}

// addAll reads the coarse tier if the columns allow that. It lacks the ten minutes that are being written.
func (r *reading) addAll(lastMinute int64) error {
	from, to := fine.slotOf(r.query.Since), fine.slotOf(r.query.Until())
	if r.query.Step%CoarseStep != 0 || from%minutesPerCoarseSlot != 0 {
		return r.add(fine, from, to)
	}

	if err := r.add(coarse, from/minutesPerCoarseSlot, to/minutesPerCoarseSlot); err != nil {
		return err
	}
	open := lastMinute - lastMinute%minutesPerCoarseSlot
	return r.add(fine, max(from, open), min(to, open+minutesPerCoarseSlot))
}

// add counts the slots from one up to, but without, another.
func (r *reading) add(t tier, from, to int64) error {
	if from >= to {
		return nil
	}

	var key int64
	var data sql.RawBytes
	addBlock := func() { r.addBlock(t, key, data, from, to) }
	return eachRow(r.ctx, r.tx, []any{&key, &data}, addBlock,
		`SELECT b.key, b.data FROM periods p CROSS JOIN json_each(?) ids CROSS JOIN blocks b ON b.key = p.base + ids.value WHERE p.base BETWEEN ? AND ?`,
		asJSON(slices.Sorted(maps.Keys(r.byID))), t.baseOf(from), t.baseOf(to-1))
}

func (r *reading) addBlock(t tier, key int64, data []byte, from, to int64) {
	into := r.byID[key&idMask]
	if into.columns == nil {
		into.columns = make([]total, r.query.Columns)
	}

	origin, perColumn := t.slotOf(r.query.Since), int64(r.query.Step/t.step)
	columnOf := func(slot int64) int64 { return (slot - origin) / perColumn }
	first := t.firstSlotOf(key)
	from, to = max(from, first), min(to, first+t.slots)
	if column := columnOf(from); to-from == t.slots && column == columnOf(to-1) {
		all, _ := cutTotal(data)
		into.columns[column] = into.columns[column].plus(all)
		return
	}

	r.values = decode(r.values, data)
	for from < to {
		column := columnOf(from)
		end := min(to, origin+(column+1)*perColumn)
		into.columns[column] = into.columns[column].plus(t.sumUp(t.slice(r.values, from-first, end-first)))
		from = end
	}
}

func (t *totals) series() (s Series, hasValues bool) {
	scale := MetricNamed(t.key.Metric).Scale
	s = Series{Key: t.key, Mean: Gaps(len(t.columns)), Peak: Gaps(len(t.columns))}
	for i, c := range t.columns {
		if c.minutes > 0 {
			s.Mean[i] = float64(c.sum) / float64(c.minutes) / scale
			s.Peak[i] = float64(c.peak) / scale
			hasValues = true
		}
	}
	return s, hasValues && scale > 0
}
