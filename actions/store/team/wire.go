package team

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/identity"
	"ringside/actions/store/ledger"
	"ringside/actions/store/team/database"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// body returns a value as the database stores it. The values are plain data, so encoding cannot fail.
func body(v any) string {
	text, _ := json.Marshal(redact.Fields(v))
	return database.Text(string(text))
}

// decode reads a body. Another machine wrote it, so its text is made safe for a terminal.
func decode(text string, into any) error {
	if err := json.Unmarshal([]byte(text), into); err != nil {
		return fmt.Errorf("%w: a record is damaged: %w", actions.ErrNoTeam, err)
	}
	clean(reflect.ValueOf(into))
	return nil
}

func clean(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		if v.CanSet() && !sanitize.Harmless(v.String()) {
			v.SetString(sanitize.Lines(v.String()))
		}
	case reflect.Pointer:
		clean(v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				clean(v.Field(i))
			}
		}
	case reflect.Map: // of notes
		for _, list := range v.Seq2() {
			clean(list)
		}
	case reflect.Slice:
		for i := 0; i < v.Len() && v.Type().Elem().Kind() != reflect.Uint8; i++ {
			clean(v.Index(i))
		}
	}
}

// stepBody is a step without its log.
type stepBody struct {
	actions.StepRecord
	Notes actions.Notes `json:"notes,omitempty"`
}

// stepRow is a row of the table of steps. A write leaves alone what is nil.
type stepRow struct {
	Index int     `json:"idx"`
	Body  *string `json:"body"`
	Log   *string `json:"log"`
}

func rowOf(s actions.StepRecord) stepRow {
	row := stepRow{Index: s.Index}
	if s.Log != nil {
		row.Log = new(body(redact.Lines(s.Log)))
	}
	s.Log = nil
	row.Body = new(body(stepBody{s, s.Notes}))
	return row
}

// attempts identifies the executions of a run, the latest first.
func attempts(run actions.RunRecord) (out []string) {
	for i, a := range slices.Backward(append(slices.Clip(run.Earlier), run.Actor)) {
		out = append(out, fmt.Sprintf("%d-%s", i, short(a.Session)))
	}
	return out
}

// whole returns the argument that stores a run.
func (l *Ledger) whole(run actions.RunRecord, keys actions.Keys, live bool) object {
	steps, targets := make([]stepRow, len(run.Steps)), make([]string, len(run.Targets))
	for i, s := range run.Steps {
		steps[i] = rowOf(s)
	}
	for i, t := range run.Targets {
		targets[i] = database.Text(t.Key())
	}
	p := object{"id": run.ID, "kind": run.Kind, "bastion": l.bastion, "title": database.Text(run.Title), "actor": body(run.Actor), "status": run.Status, "error": database.Text(redact.Free(run.Error)),
		"created": stamp(run.Created), "ended": stamp(run.Ended), "targets": targets, "keys": keys, "building": run.Building(), "attempts": attempts(run),
		"steps": steps, "live": live, "lease": l.o.Fleet.Team.Lease.Seconds()}
	run.Steps = nil
	p["body"] = body(run)
	return p
}

// keysOf returns what a run on targets locks.
func (l *Ledger) keysOf(targets []fleet.Target) actions.Keys {
	keys := append(identity.KeysOf(l.o.Env(), targets...), identity.NamesOf(targets...)...)
	slices.Sort(keys)
	return keys
}

func stamp(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}

// runRow is an answer of read_runs. Body is empty if we know that version.
type runRow struct {
	ID      string         `json:"ID"`
	Body    string         `json:"Body"`
	Error   string         `json:"Error"`
	Version int64          `json:"Version"`
	Ended   int64          `json:"Ended"`
	Alive   bool           `json:"Alive"`
	Status  actions.Status `json:"Status"`
	Steps   []stepRow      `json:"Steps"`
}

func (r runRow) record() (run actions.RunRecord, err error) {
	run.Version = actions.Unversioned // unless the body has one
	if err := decode(r.Body, &run); err != nil {
		return run, err
	}
	run.ID, run.Status, run.Error, run.Alive, run.Ended = sanitize.Line(r.ID), actions.Status(sanitize.Line(string(r.Status))), sanitize.Lines(r.Error), r.Alive, time.Time{}
	if r.Ended != 0 {
		run.Ended = time.Unix(0, r.Ended)
	}
	run.Steps = make([]actions.StepRecord, len(r.Steps))
	for i, row := range r.Steps {
		var s stepBody
		if row.Body != nil {
			err = decode(*row.Body, &s)
		}
		if row.Log != nil && err == nil {
			err = decode(*row.Log, &s.Log)
		}
		if err != nil {
			return run, err
		}
		s.StepRecord.Notes = s.Notes
		run.Steps[i] = s.StepRecord
	}
	ledger.ConvertRun(&run)
	return run, nil
}

// lockRow is the lock of one run on all its targets.
type lockRow struct {
	Run      string       `json:"Run"`
	Role     string       `json:"Role"`
	Title    string       `json:"Title"`
	Actor    string       `json:"Actor"`
	Keys     actions.Keys `json:"Keys"`
	Building bool         `json:"Building"`
	Expired  bool         `json:"Expired"`
	Since    time.Time    `json:"Since"`
}

func (r lockRow) lock() actions.Lock {
	l := actions.Lock{Run: sanitize.Line(r.Run), Title: sanitize.Line(r.Title), Since: r.Since, Building: r.Building, Account: sanitize.Line(r.Role),
		Keys: slices.Sorted(slices.Values(r.Keys)), Team: true, Expired: r.Expired}
	_ = decode(r.Actor, &l.Actor) // the lock stands without it
	return l
}
