package database

import (
	"context"
	"time"
)

// Reading is what one process read from a source, for the others to show.
type Reading struct {
	Source string
	Body   string    // text, usually JSON
	At     time.Time // when it was read, on this machine's clock: only ages travel
}

// Publish stores readings. Of two readings of a source, the later stands.
func (d *DB) Publish(ctx context.Context, list ...Reading) error {
	all := make(map[string]any, len(list))
	for _, r := range list {
		all[Text(r.Source)] = map[string]any{"body": Text(r.Body), "age": max(0, time.Since(r.At).Seconds())}
	}
	return d.Bulk(ctx, "publish", map[string]any{"readings": all}, nil)
}

// Readings returns the readings of the sources that start with prefix. Pass 0 as after to get all,
// or the next of an earlier call to get those published since.
func (d *DB) Readings(ctx context.Context, prefix string, after int64) (list []Reading, next int64, err error) {
	var rows []struct {
		Source  string  `json:"source"`
		Body    string  `json:"body"`
		Age     float64 `json:"age"`
		Version int64   `json:"version"`
	}
	asked := time.Now() // so a reading never looks younger than it is
	err = d.Call(ctx, "read_readings", map[string]any{"prefix": prefix, "after": after}, &rows)
	for _, r := range rows {
		list, after = append(list, Reading{r.Source, r.Body, asked.Add(-time.Duration(r.Age * float64(time.Second)))}), max(after, r.Version)
	}
	return list, after, err
}
