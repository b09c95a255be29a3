package backup

import (
	"io"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/base/cron"
)

func TestWhenTheScheduleStarts(t *testing.T) {
	built, nightly, later, serveStart := time.Unix(1, 0), time.Unix(2, 0), time.Unix(3, 0), time.Unix(4, 0)
	for name, c := range map[string]struct {
		backups []record.Backup
		want    time.Time
	}{
		"rebuilt server":          {nil, built},
		"and a migration":         {[]record.Backup{{Began: later, BeforeMigration: true}}, built},
		"migration since":         {[]record.Backup{{Began: nightly}, {Began: later, BeforeMigration: true}}, nightly},
		"incomplete since":        {[]record.Backup{{Began: nightly}, {Began: later, Incomplete: true}}, later},
		"killed in its test":      {[]record.Backup{{Began: nightly}, {Began: later, Verification: record.Verifying}}, nightly},
		"dated by a fast clock":   {[]record.Backup{{Began: nightly}, {Began: later.AddDate(0, 0, 3)}}, nightly},
		"made on another machine": {[]record.Backup{{Began: later, Machine: "laptop"}}, later},
	} {
		h := record.History{Releases: []record.Release{{At: later}, {At: built}}}
		for _, b := range c.backups {
			h.SetBackup(b)
		}
		if got := findScheduleStart(h, serveStart, serveStart); !got.Equal(c.want) {
			t.Errorf("%s: got second %d, want %d", name, got.Unix(), c.want.Unix())
		}
	}

	if got := findScheduleStart(record.History{}, serveStart, serveStart); !got.Equal(serveStart) {
		t.Errorf("without a record: got %v, want the start of serve", got)
	}
}

func TestFailuresSlowRetriesButNotTheNextBackup(t *testing.T) {
	times, _ := cron.Parse("0 3 * * *")
	table := timetable{times: times}
	now := time.Date(2026, 1, 1, 3, 0, 0, 0, time.Local)
	env := &actions.Env{Now: func() time.Time { return now }}

	attempts := 0
	for end := now.AddDate(0, 0, 1); now.Before(end); now = now.Add(time.Minute) {
		if !table.isPausing(now) {
			attempts++
			table.noteEnd(env, actions.RunRecord{}, io.EOF)
		}
	}
	if attempts < 48 || attempts > 55 || table.isPausing(now) {
		t.Errorf("got %d attempts in a day, and a pause at the next scheduled time: %t; want two an hour, and none", attempts, table.isPausing(now))
	}
}

// A container's label keeps the record as it was at the deploy.
func TestAWrongDateInAnOldCopyOfTheRecordHidesNoBackup(t *testing.T) {
	var label record.History
	label.SetBackup(record.Backup{Began: firstNight.AddDate(0, 0, 3)})

	current := label
	current.DropBackupsAhead(firstNight)
	current.SetBackup(record.Backup{Began: firstNight})

	for _, h := range []record.History{record.Merge(current, label), record.Merge(label, current)} {
		if got := findScheduleStart(h, time.Time{}, firstNight.AddDate(0, 0, 4)); !got.Equal(firstNight) {
			t.Errorf("got %v, want %v", got, firstNight)
		}
	}
}
