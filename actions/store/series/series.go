// Package series keeps a fleet's numbers over time: one a minute for 48 hours, and a mean and a peak
// for each ten minutes of 14 days. It also defines the query that every source of graphs answers.
package series

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strconv"
	"time"
)

// How long the numbers are kept, and how many.
const (
	KeepMinutes = 48 * time.Hour
	Keep        = 14 * 24 * time.Hour
	CoarseStep  = 10 * time.Minute

	MaxSeries = 12_000    // in one minute
	MaxPoints = 1_000_000 // in one answer
)

// Key names one series.
type Key struct {
	Subject string `json:"subject"` // as in the timeline: "host:sw001"
	Metric  string `json:"metric"`
	Part    string `json:"part,omitempty"` // a disk, a mount, a link, a proxy or a ring
}

// Compare orders keys by subject, metric and part.
func (k Key) Compare(other Key) int {
	return cmp.Or(cmp.Compare(k.Subject, other.Subject), cmp.Compare(k.Metric, other.Metric), cmp.Compare(k.Part, other.Part))
}

// Sample is the value of a series in one minute.
type Sample struct {
	Key
	Value float64
}

// Range is a row of columns in time. Since and Step are whole minutes.
type Range struct {
	Since   time.Time     `json:"since"`
	Step    time.Duration `json:"step"`
	Columns int           `json:"columns"`
}

// NewRange returns at most maxColumns columns that cover the time from since to until. They are aligned
// to the clock, so that a column keeps its value as time passes.
func NewRange(since, until, now time.Time, maxColumns int) Range {
	length := max(until.Sub(since), time.Minute)
	step := roundUp((length-1)/time.Duration(max(1, maxColumns))+1, time.Minute)
	if step > CoarseStep/2 || now.Sub(since) > KeepMinutes+time.Hour {
		step = roundUp(step, CoarseStep)
	}
	if step > 2*time.Hour {
		step = roundUp(step, time.Hour)
	}

	columns := int(roundUp(length, step) / step)
	end := until.Add(-1).Truncate(step).Add(step)
	return Range{Since: end.Add(-time.Duration(columns) * step), Step: step, Columns: columns}
}

func roundUp(d, unit time.Duration) time.Duration { return max(1, (d+unit-1)/unit) * unit }

// StartOf returns the time at which a column begins.
func (r Range) StartOf(column int) time.Time { return r.Since.Add(time.Duration(column) * r.Step) }

// Until returns the end of the last column.
func (r Range) Until() time.Time { return r.StartOf(r.Columns) }

// ColumnOf returns the column of a time, or the nearest one.
func (r Range) ColumnOf(t time.Time) int { return max(0, min(int(t.Sub(r.Since)/r.Step), r.Columns-1)) }

// Query asks for the series of some subjects.
type Query struct {
	Range
	Subjects []string `json:"subjects"` // none for all
	Metrics  []string `json:"metrics"`
}

// Check returns what is wrong with a query that came from outside.
func (q Query) Check() error {
	const maxLength = 2 * Keep
	isInMinutes := q.Step >= time.Minute && q.Step%time.Minute == 0 && q.Since.Equal(q.Since.Truncate(time.Minute))
	switch {
	case !isInMinutes || q.Since.Unix() < 0:
		return errors.New("the range must be in whole minutes")
	case q.Columns < 1 || q.Columns > int(maxLength/q.Step):
		return errors.New("the range must have a column, and cover at most 28 days")
	}
	return nil
}

// ErrTooLarge is the error for a query with more than MaxPoints.
var ErrTooLarge = errors.New("the answer would have more than a million points; ask for fewer targets or a shorter time")

// CheckSize refuses an answer with so many series.
func (q Query) CheckSize(series int) error {
	if series*q.Columns > MaxPoints {
		return ErrTooLarge
	}
	return nil
}

// Series has a mean and a peak for each column of a range. The peak is that of the highest minute.
type Series struct {
	Key
	Mean Values `json:"mean"`
	Peak Values `json:"peak"`
}

// Answer has the series with any value in the range, sorted by their keys.
type Answer struct {
	Series []Series `json:"series"`
	From   string   `json:"-"`               // the source, in a few words
	Notes  []string `json:"notes,omitempty"` // why numbers are missing

	IsPartial bool `json:"-"` // a source that may have more did not answer

	IsFromOtherAccount bool `json:"-"` // whose history this one cannot read
}

// FillGaps takes the series and columns that it lacks from another answer to the same query.
func (a *Answer) FillGaps(other Answer) {
	known := make(map[Key]Series, len(a.Series))
	for _, s := range a.Series {
		known[s.Key] = s
	}

	for _, from := range other.Series {
		into, isKnown := known[from.Key]
		if !isKnown {
			a.Series = append(a.Series, from)
		}
		for i, peak := range into.Peak {
			if math.IsNaN(peak) {
				into.Mean[i] = from.Mean[i]
				into.Peak[i] = from.Peak[i]
			}
		}
	}
	a.Sort()
}

// Sort puts the series in order.
func (a Answer) Sort() { slices.SortFunc(a.Series, func(x, y Series) int { return x.Compare(y.Key) }) }

// Source answers queries.
type Source interface {
	Read(context.Context, Query) (Answer, error)
}

// Values has NaN for a gap, which is null in JSON.
type Values []float64

// Gaps returns so many columns without a value.
func Gaps(columns int) Values { return slices.Repeat(Values{math.NaN()}, columns) }

// MarshalJSON implements json.Marshaler.
func (v Values) MarshalJSON() ([]byte, error) {
	text := []byte{'['}
	for i, x := range v {
		if i > 0 {
			text = append(text, ',')
		}
		if math.IsNaN(x) {
			text = append(text, "null"...)
		} else {
			text = strconv.AppendFloat(text, x, 'g', 12, 64)
		}
	}
	return append(text, ']'), nil
}

// UnmarshalJSON implements json.Unmarshaler.
func (v *Values) UnmarshalJSON(text []byte) error {
	var numbers []*float64
	if err := json.Unmarshal(text, &numbers); err != nil {
		return err
	}

	*v = Gaps(len(numbers))
	for i, x := range numbers {
		if x != nil {
			(*v)[i] = *x
		}
	}
	return nil
}
