package team

import (
	"context"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/actions/store/team/database"
	"ringside/backends/base/bound"
	"ringside/backends/base/records"
	"ringside/backends/fleet"
)

// The records of changes, installs, builds and bills stay files in the state directory, which their
// systems read and write without knowing of a team. The database has a copy of each, under its path.

// recordPatterns returns the paths of the records that a fleet shares.
func recordPatterns(f *fleet.Fleet) (out []string) {
	for _, c := range fleet.Changes.Of(f) {
		out = append(out, "changes/"+c.Name+"/*.json")
	}
	for _, b := range fleet.Builds.Of(f) {
		out = append(out, "builds/"+b.Name+"/*.json")
	}
	if fleet.Profiles.Of(f) != nil {
		out = append(out, "installs/*.json")
	}
	if fleet.Templates.Of(f) != nil {
		out = append(out, ownBills, teamBills)
	}
	return out
}

// Every journal adds to a bill of its own, so the others store it under a name with its ID.
const (
	ownBills  = "sandboxes-????-??.jsonl"
	teamBills = "sandboxes-????-??.*.jsonl"
)

func (l *Ledger) keyOf(file string) string {
	if own, _ := path.Match(ownBills, file); own {
		return strings.TrimSuffix(file, "jsonl") + l.bastion + ".jsonl"
	}
	return file
}

// mirror is what this account knows of the database's records.
type mirror struct {
	Patterns []string          `json:"patterns"`
	After    int64             `json:"after"` // it has seen all versions up to this
	Files    map[string]copied `json:"files"` // by key
}

type copied struct {
	Version int64  `json:"version"`
	Sum     string `json:"sum"`
	Settled int64  `json:"settled,omitempty"` // the file's mtime, once that shows changes reliably
}

// record is a row of the table of records.
type record struct {
	Key     string `json:"key"`
	Body    string `json:"body"`
	At      int64  `json:"at"`
	Version int64  `json:"version"`

	sum string
}

const (
	recordBatch = 200
	maxRecord   = 16 << 20
)

// SharesRecords reports whether the fleet has a system whose records are shared.
func (l *Ledger) SharesRecords() bool { return recordPatterns(l.o.Fleet) != nil }

// swapRecords uploads the records that have changed here, and fetches those that have changed elsewhere.
func (l *Ledger) swapRecords(ctx context.Context) error {
	patterns := recordPatterns(l.o.Fleet)
	if patterns == nil {
		return nil
	}
	l.swapping.Lock()
	defer l.swapping.Unlock()
	file, m := filepath.Join(l.dir, "records.json"), mirror{Files: map[string]copied{}}
	_ = load(file, &m) // without it, the later of two copies stands
	before := body(m)
	if !slices.Equal(m.Patterns, patterns) {
		m.Patterns, m.After = patterns, 0
	}
	changed := l.changedRecords(&m)
	var err error
	for more := true; more && err == nil; {
		sent := changed[:min(len(changed), recordBatch)]
		changed = changed[len(sent):]
		p := object{"after": m.After, "limit": recordBatch}
		if len(sent) > 0 {
			p["records"] = sent
		}
		if len(changed) > 0 {
			p["limit"] = 0 // fetch nothing over a change that has not been sent
		}
		var answer struct {
			Taken   map[string]int64 `json:"taken"`
			Refused []record         `json:"refused"`
			Newer   []record         `json:"newer"`
		}
		if err = l.DB.Call(ctx, "swap_records", p, &answer); err != nil {
			break
		}
		for _, r := range sent {
			m.Files[r.Key] = copied{Version: answer.Taken[r.Key], Sum: r.sum}
		}
		for _, r := range slices.Concat(answer.Refused, answer.Newer) {
			if err == nil {
				err = l.storeRecord(&m, r)
			}
		}
		if n := len(answer.Newer); n > 0 && err == nil {
			m.After = answer.Newer[n-1].Version
		}
		more = len(changed) > 0 || len(answer.Newer) == recordBatch
	}
	if body(m) != before {
		_ = records.Save(file, m) // as above
	}
	return err
}

func (l *Ledger) changedRecords(m *mirror) (out []record) {
	for _, pattern := range m.Patterns {
		if pattern == teamBills || l.o.ReadOnly {
			continue
		}
		files, _ := fs.Glob(os.DirFS(l.o.Dir), pattern) // names hold no pattern characters
		for _, file := range files {
			key := l.keyOf(file)
			was := m.Files[key]
			info, err := os.Stat(filepath.Join(l.o.Dir, file))
			if err != nil || info.ModTime().UnixNano() == was.Settled {
				continue
			}
			text, err := bound.File(filepath.Join(l.o.Dir, file), maxRecord)
			if err != nil {
				continue // its system reports that
			}
			if sum := short(string(text)); sum != was.Sum {
				out = append(out, record{key, database.Text(string(text)), info.ModTime().UnixNano(), was.Version, sum})
			} else if time.Since(info.ModTime()) > 2*time.Second {
				was.Settled = info.ModTime().UnixNano()
				m.Files[key] = was
			}
		}
	}
	return out
}

// storeRecord writes a record of the database to its file, unless that has changed since it was last sent.
func (l *Ledger) storeRecord(m *mirror, r record) error {
	shared := func(pattern string) bool { ok, _ := path.Match(pattern, r.Key); return ok && pattern != ownBills }
	was := m.Files[r.Key]
	if !slices.ContainsFunc(m.Patterns, shared) || !filepath.IsLocal(r.Key) || strings.Contains(r.Key, `\`) || was.Version >= r.Version || strings.HasSuffix(r.Key, l.bastion+".jsonl") {
		return nil
	}
	file := filepath.Join(l.o.Dir, r.Key)
	if text, err := bound.File(file, maxRecord); err == nil && short(string(text)) != was.Sum && !strings.HasSuffix(r.Key, ".jsonl") {
		return nil // the next exchange decides
	}
	if err := records.Save(file, records.Text(r.Body)); err != nil {
		return err
	}
	m.Files[r.Key] = copied{Version: r.Version, Sum: short(r.Body)}
	return os.Chtimes(file, time.Time{}, time.Unix(0, r.At)) // a copy is no later than its original
}
