package data

import (
	"testing"
	"time"

	"ringside/actions/reading/record"
	"ringside/backends/docker"
)

func TestOnlyAGoodBackupReassures(t *testing.T) {
	began := time.Unix(1e9, 0)
	uploads := Source{Engine: "e", Volume: "shop_uploads"}
	for _, c := range []struct {
		backup record.Backup
		want   State
		isGood bool
	}{
		{record.Backup{Saved: []string{uploads.Key()}}, Saved, true},
		{record.Backup{Saved: []string{uploads.Key()}, Verification: record.Verified}, Verified, true},
		{record.Backup{Saved: []string{uploads.Key()}, Verification: record.Verifying}, Doubtful, false},
		{record.Backup{Saved: []string{uploads.Key()}, Verification: record.Unloadable}, Doubtful, false},
		{record.Backup{Saved: []string{uploads.Key()}, Verification: record.NoRoom}, Saved, true},
		{record.Backup{Saved: []string{uploads.Key()}, Excepted: []string{uploads.Key()}}, Partly, true},
		{record.Backup{Incomplete: true, Verification: record.Verified}, Unsaved, false},
	} {
		var list List
		c.backup.Began = began
		c.backup.Dir = "/backups/shop"
		list.History.SetBackup(c.backup)

		isGood := list.History.BackedUp.Equal(began) // all that an earlier release reads
		if got := list.StateOf(uploads); got != c.want || isGood != c.isGood {
			t.Errorf("%+v: got %q and %t, want %q and %t", c.backup, got, isGood, c.want, c.isGood)
		}
	}
}

func TestTheSystemsDirectoriesAreNoData(t *testing.T) {
	for onHost, want := range map[string]bool{
		"/srv/photos": true, "/home/ops/app/data": true, "/var/lib/gitea": true, "/library": true,
		"/": false, "/home": false, "/etc/ssl": false, "/var/run/docker.sock": false, "/var/lib/docker": false, "/srv/nginx.conf": false,
	} {
		if got := IsIn(docker.Storage{Path: "/data", OnHost: onHost, Written: true}); got != want {
			t.Errorf("%s: got %t, want %t", onHost, got, want)
		}
	}
}

func TestTheLastGoodBackupOutlastsFailures(t *testing.T) {
	var h record.History
	h.SetBackup(record.Backup{Began: time.Unix(1, 0), Dir: "good"})
	h.SetBackup(record.Backup{Began: time.Unix(2, 0), Incomplete: true})
	for _, result := range []record.Verification{record.Verifying, record.NoRoom, record.Unloadable} {
		h.SetBackup(record.Backup{Began: time.Unix(3, 0), Verification: result})
	}

	if got := record.Merge(h).LastGoodBackup(); got.Dir != "good" {
		t.Errorf("got %+v, want the first backup", got)
	}
}

func TestBackupsBeforeMigrationsAreNotRegular(t *testing.T) {
	var h record.History
	for i, c := range []struct {
		backup record.Backup
		want   int64
	}{
		{record.Backup{Began: time.Unix(1, 0)}, 1},
		{record.Backup{Began: time.Unix(2, 0), BeforeMigration: true}, 1},
		{record.Backup{Began: time.Unix(3, 0), BeforeMigration: true}, 1},
		{record.Backup{Began: time.Unix(4, 0), Incomplete: true}, 1},
		{record.Backup{Began: time.Unix(5, 0), Verification: record.Verifying}, 1},
		{record.Backup{Began: time.Unix(6, 0), BeforeMigration: true}, 1},
		{record.Backup{Began: time.Unix(5, 0), Verification: record.Verified}, 5},
		{record.Backup{Began: time.Unix(7, 0)}, 7},
		{record.Backup{Began: time.Unix(7, 0), Verification: record.Unloadable}, 5},
	} {
		h.SetBackup(c.backup)
		if got := record.Merge(h).LastRegularBackup().Unix(); got != c.want {
			t.Errorf("after backup %d: got the one of second %d, want %d", i, got, c.want)
		}
	}
}
