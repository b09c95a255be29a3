package rings

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/records"
	"ringside/backends/swift"
)

// round is one push. It is recorded once it has passed the gate, and is never built again.
type round struct {
	swift.Shipment
	Number int               `json:"Number"`
	Rings  []string          `json:"Rings"`  // those that change
	Sums   map[string]string `json:"Sums"`   // of its files, such as "old/object.builder"
	Pushed time.Time         `json:"Pushed"` // when every host had it, or a later one
	Proof  string            `json:"Proof"`  // of its data's arrival
}

// journal is the directory of a run's rounds. Each has its files in N/old and N/new.
type journal string

const (
	recordName = "round.json"
	maxFile    = 64 << 20
)

func (j journal) path(number int, name string) string {
	return filepath.Join(string(j), strconv.Itoa(number), name)
}

func (r *round) sides() map[string]swift.RingFiles {
	return map[string]swift.RingFiles{"old": r.Old, "new": r.New}
}

// add writes the record last, so a round is either whole or absent.
func (j journal) add(r *round) error {
	r.Sums = map[string]string{}
	for side, files := range r.sides() {
		if err := os.MkdirAll(j.path(r.Number, side), 0o700); err != nil {
			return err
		}
		for name, data := range files {
			r.Sums[side+"/"+name] = files.Sum(name)
			if err := records.Save(j.path(r.Number, side+"/"+name), records.Text(data)); err != nil {
				return err
			}
		}
	}
	return j.update(r)
}

func (j journal) update(r *round) error { return records.Save(j.path(r.Number, recordName), r) }

// loadLast returns nil before the first round.
func (j journal) loadLast() (last *round, err error) {
	for number := 1; ; number++ {
		r := &round{}
		switch err := records.Load(j.path(number, recordName), r); {
		case err == nil:
			last = r
		case !errors.Is(err, fs.ErrNotExist):
			return nil, fmt.Errorf("cannot read round %d: %w", number, err)
		case last == nil:
			return nil, nil
		default:
			return last, j.loadFiles(last)
		}
	}
}

func (j journal) loadFiles(r *round) (err error) {
	r.Old, r.New = swift.RingFiles{}, swift.RingFiles{}
	for file, sum := range r.Sums {
		side, name, _ := strings.Cut(file, "/")
		files := r.sides()[side]
		if files == nil {
			return fmt.Errorf("%s is damaged", j.path(r.Number, recordName))
		}
		if files[name], err = bound.File(j.path(r.Number, file), maxFile); err != nil {
			return err
		}
		if files.Sum(name) != sum {
			return fmt.Errorf("%s has changed since it was built", j.path(r.Number, file))
		}
	}
	return nil
}

// listSums returns, by file name, the checksums of all versions that the rounds have replaced or built.
func (j journal) listSums() map[string][]string {
	sums := map[string][]string{}
	for number := 1; j != ""; number++ {
		var r round
		if records.Load(j.path(number, recordName), &r) != nil {
			break
		}
		for file, sum := range r.Sums {
			if _, name, _ := strings.Cut(file, "/"); !slices.Contains(sums[name], sum) {
				sums[name] = append(sums[name], sum)
			}
		}
	}
	return sums
}
