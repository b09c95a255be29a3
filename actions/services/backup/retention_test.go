package backup

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/fleet"
)

// drawnBackup is what the test knows of a backup, without reading it.
type drawnBackup struct {
	folder
	result    record.Verification
	isForeign bool
	isOld     bool // of a release that recorded no site
	size      int
}

func (b drawnBackup) isSound() bool { return b.Missing == nil && b.result != record.Unloadable }

const oldNights = 8

func newShop(b fleet.Backups) fleet.Service {
	return fleet.Service{Name: "shop", Environment: "production", OwnProxy: fleet.OwnProxy{URL: "https://shop.example"}, Backups: b}
}

func drawBackup(r *rand.Rand, s fleet.Service, night int) (b drawnBackup) {
	b.Manifest = Manifest{Service: s.Name, Environment: "production", Project: "shop", Site: s.SiteURL(), Began: time.Unix(1e9, 0).AddDate(0, 0, night)}
	b.dir, _ = NewDir(s, "7k2p", b.Began)
	b.LiveRun = fmt.Sprint(night / 6)
	if b.BeforeMigration = r.IntN(4) == 0; !b.BeforeMigration {
		b.result = []record.Verification{"", "", record.NoRoom, record.Verified, record.Unloadable}[r.IntN(5)]
	}
	if r.IntN(5) == 0 {
		b.Missing = []Gap{{Name: "db"}}
	}

	if b.isForeign = r.IntN(4) == 0; b.isForeign {
		*[]*string{&b.Service, &b.Environment, &b.Project, &b.dir, &b.Site, &b.Site}[r.IntN(6)] += "-other"
	}

	if b.isOld = night < oldNights; b.isOld {
		if b.Site != s.SiteURL() { // only the other server's record has its release
			b.LiveRun = "other"
		}
		b.Site = ""
	}
	return b
}

func (b drawnBackup) write(t *testing.T) {
	d, err := beginDraft(b.dir, unwatched{})
	if err != nil {
		t.Fatal(err)
	}
	b.Items = []Item{{Files: []string{"uploads.tar"}}}
	fill := func(w io.Writer) error {
		_, err := w.Write(make([]byte, b.size))
		return err
	}
	if err := errors.Join(d.write("uploads.tar", fill), d.finish(b.Manifest, b.dir), markVerification(b.dir, b.result)); err != nil {
		t.Fatal(err)
	}
}

// Promise (data): Retention deletes only the service's own old backups that the plan has named, and only after a complete one.
func TestRetentionOverDrawnNights(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			playRetention(t, rand.New(rand.NewPCG(seed, 0)))
		})
	}
}

func playRetention(t *testing.T, r *rand.Rand) {
	home := t.TempDir()
	s := newShop(fleet.Backups{Directory: home, Keep: fleet.Keep{Last: r.IntN(4)}})
	history := record.History{Releases: []record.Release{{Run: "1"}, {Run: "0"}}}
	var present []drawnBackup // newest first
	var strangers []string

	for night := range 30 {
		b := drawBackup(r, s, night)
		var planned []string
		if !b.isForeign && !b.isOld {
			planned = planRetention(new(services.Findings), s, history, &b.folder, record.Verified)
			markInherited(&b.folder, history)
			history = record.History{} // which must not make them strangers again
		}
		b.write(t)

		stranger := []string{b.dir + ".tgz", b.dir + "/notes", strings.Replace(b.dir, "7k2p", "mine", 1) + "/backup.json"}[r.IntN(3)]
		strangers = append(strangers, stranger)
		_, err := deleteExpired(b.dir, s.Backups.Keep, planned)
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(stranger), 0o700), os.WriteFile(stranger, nil, 0o600)); err != nil {
			t.Fatal(err)
		}

		present = slices.Insert(present, 0, b)
		for i, old := range present {
			why := findReasonToStay(present, i, s.Backups.Keep.Last)
			stays := old.has("uploads.tar")
			if stays != (why != "") || !stays && !slices.Contains(planned, filepath.Base(old.dir)) {
				t.Fatalf("night %d: %s stays: %t; reason to stay: %q; planned: %v", night, old.dir, stays, why, planned)
			}
		}
		present = slices.DeleteFunc(present, func(old drawnBackup) bool { return !exists(old.dir) })
	}

	for _, file := range strangers {
		if _, err := os.Stat(file); err != nil {
			t.Error(err)
		}
	}
}

func findReasonToStay(present []drawnBackup, i, keep int) string {
	fresh, old := present[0], present[i]
	isInSeries := func(b drawnBackup) bool { return !b.isForeign && b.BeforeMigration == fresh.BeforeMigration }
	isVerified := func(b drawnBackup) bool { return b.isSound() && b.result == record.Verified }
	isAttempt := func(b drawnBackup) bool { return isInSeries(b) && b.BeforeMigration && b.LiveRun == old.LiveRun }
	laterRuns := map[string]bool{}
	for _, b := range present[:i] {
		if isInSeries(b) && b.LiveRun != old.LiveRun {
			laterRuns[b.LiveRun] = true
		}
	}
	isOfRecentRelease := isAttempt(old) && len(laterRuns) < 3
	newer := slices.DeleteFunc(slices.Clone(present[:i]), func(b drawnBackup) bool { return !isInSeries(b) || !b.isSound() })

	switch {
	case keep == 0, fresh.isForeign, fresh.isOld, !fresh.isSound():
		return "nothing may be deleted"
	case !isInSeries(old):
		return "it is of another series"
	case len(newer) < keep:
		return "it is recent"
	case isVerified(old) && !slices.ContainsFunc(newer, isVerified):
		return "it is the newest verified one"
	case isOfRecentRelease && !slices.ContainsFunc(present[i+1:], isAttempt):
		return "it is from before the first attempt to migrate"
	case isOfRecentRelease && !slices.ContainsFunc(present[1:i], isAttempt):
		return "it is from before the last attempt to migrate"
	}
	return ""
}

func TestBackupsOfAnEmptyServerLeaveTheLastWithData(t *testing.T) {
	s := fleet.Service{Name: "shop", Backups: fleet.Backups{Directory: t.TempDir(), Keep: fleet.Keep{Last: 1}}}
	var dirs []string

	for night, c := range []struct {
		size int
		want []int // the nights whose backups are left
	}{{300e3, []int{0}}, {200e3, []int{1}}, {2e3, []int{1, 2}}, {2e3, []int{1, 3}}, {200e3, []int{4}}} {
		b := drawnBackup{size: c.size, result: record.Verified}
		b.Manifest = Manifest{Service: s.Name, Began: time.Unix(1e9, 0).AddDate(0, 0, night)}
		b.dir, _ = NewDir(s, "7k2p", b.Began)
		dirs = append(dirs, b.dir)

		planned := planRetention(new(services.Findings), s, record.History{}, &b.folder, record.Verified)
		b.write(t)
		if _, err := deleteExpired(b.dir, s.Backups.Keep, planned); err != nil {
			t.Fatal(err)
		}

		for i, dir := range dirs {
			if exists(dir) != slices.Contains(c.want, i) {
				t.Errorf("night %d: backup %d exists: %t; want %v", night, i, exists(dir), c.want)
			}
		}
	}
}

func TestTheNewestUncopiedBackupStays(t *testing.T) {
	s := newShop(fleet.Backups{Directory: t.TempDir(), Keep: fleet.Keep{Last: 1}})
	var dirs []string

	for night, c := range []struct {
		copies []int // the nights whose backups reach the repository afterwards
		want   []int // those that are left
	}{{[]int{0}, []int{0}}, {nil, []int{1}}, {nil, []int{1, 2}}, {[]int{2, 3}, []int{2, 3}}, {[]int{4}, []int{4}}} {
		var b drawnBackup
		b.Manifest = Manifest{Service: s.Name, Site: s.SiteURL(), ForOffsite: true, Began: time.Unix(1e9, 0).AddDate(0, 0, night)}
		b.dir, _ = NewDir(s, "7k2p", b.Began)
		dirs = append(dirs, b.dir)

		planned := planRetention(new(services.Findings), s, record.History{}, &b.folder, "")
		b.write(t)
		_, err := deleteExpired(b.dir, s.Backups.Keep, planned)
		for _, copied := range c.copies {
			err = errors.Join(err, addMark(dirs[copied], copiedFile, ""))
		}
		if err != nil {
			t.Fatal(err)
		}

		for i, dir := range dirs {
			if _, err := os.Stat(dir); (err == nil) != slices.Contains(c.want, i) {
				t.Errorf("night %d: backup %d: %v; want only %v", night, i, err, c.want)
			}
		}
	}
}
