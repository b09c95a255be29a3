package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
)

// An empty file in a backup has the result of its verification.
const (
	passedFile = "VERIFIED"
	failedFile = "FAILED-VERIFICATION"
)

// markVerification does nothing unless the backup has passed or failed.
func markVerification(dir string, result record.Verification) error {
	mark, opposite := passedFile, failedFile
	if result == record.Unloadable {
		mark, opposite = opposite, mark
	} else if result != record.Verified {
		return nil
	}

	_ = os.Remove(filepath.Join(dir, opposite)) // there seldom is one
	if err := addNote(dir, mark, ""); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

func (f *folder) has(name string) bool {
	_, err := os.Stat(filepath.Join(f.dir, name))
	return err == nil
}

// isGood reports whether a backup is complete, still has its files, and has not failed a verification.
func (f *folder) isGood() bool {
	for name := range f.sums {
		if !f.has(name) {
			return false
		}
	}
	return f.Missing == nil && !f.has(failedFile)
}

// givenName matches the end of a name from NewDir. The data from before a restore or an upgrade has a
// longer one, and so may a backup that somebody wants to keep.
var givenName = lazyregexp.New(`^-\d{8}-\d{6}-\w{4}$`)

// listSeries returns the earlier backups that are counted together with a new one, newest first.
func listSeries(fresh *folder) (series []*folder) {
	home := filepath.Dir(fresh.dir)
	entries, _ := os.ReadDir(home) // what cannot be read is not deleted
	for _, e := range entries {
		ending, isOfService := strings.CutPrefix(e.Name(), fresh.Service)
		if !e.IsDir() || !isOfService || !givenName.MatchString(ending) {
			continue
		}
		f, err := openFolder(filepath.Join(home, e.Name()))
		if err != nil {
			continue
		}

		isOwn := f.Service == fresh.Service && f.Environment == fresh.Environment && f.Project == fresh.Project
		if isOwn && f.BeforeMigration == fresh.BeforeMigration && f.Began.Before(fresh.Began) {
			series = append(series, f)
		}
	}

	slices.SortFunc(series, func(a, b *folder) int { return b.Began.Compare(a.Began) })
	return series
}

// findExpired returns the backups that are older than the last good one to keep, counting the new one.
func findExpired(fresh *folder, result record.Verification, keep int) (expired []*folder) {
	series := listSeries(fresh)

	// A deploy that is typed again saves what its first attempt has migrated, so that one's backup stays.
	var newestVerified, firstAttempt *folder
	for _, f := range series {
		if result != record.Verified && f.has(passedFile) && f.isGood() {
			newestVerified = cmp.Or(newestVerified, f)
		}
		if f.BeforeMigration && f.LiveRun == fresh.LiveRun {
			firstAttempt = f
		}
	}

	spared := append(findLastBeforeLoss(fresh, series), newestVerified, firstAttempt)

	kept := 1
	for _, f := range series {
		if kept >= keep && !slices.Contains(spared, f) {
			expired = append(expired, f)
		} else if f.isGood() {
			kept++
		}
	}
	return expired
}

// Data of at least minLoss bytes may be lost if it has shrunk by lossFactor.
const (
	minLoss    = 64 << 10
	lossFactor = 10
)

// findLastBeforeLoss returns, for each item that has shrunk, the last good backup from before that.
// A server that awaits its restore has complete backups too, of nothing.
func findLastBeforeLoss(fresh *folder, series []*folder) (found []*folder) {
	for _, it := range fresh.Items {
		muchMore := max(minLoss, lossFactor*fresh.measureSaved(it.Name()))
		hasMuchMore := func(f *folder) bool { return f.measureSaved(it.Name()) >= muchMore && f.isGood() }
		if i := slices.IndexFunc(series, hasMuchMore); i >= 0 {
			found = append(found, series[i])
		}
	}
	return found
}

// measureSaved returns the size of a source's files. It ignores engines, since a new server may have a new name.
func (f *folder) measureSaved(source string) (size int64) {
	for _, it := range f.Items {
		if it.Name() != source {
			continue
		}
		for _, name := range it.allFiles() {
			if info, err := os.Stat(filepath.Join(f.dir, name)); err == nil { // see isGood
				size += info.Size()
			}
		}
	}
	return size
}

// planRetention returns the names of the backups that a planned one replaces, if all goes well.
func planRetention(t *services.Findings, s fleet.Service, planned *folder, hoped record.Verification) (names []string) {
	if s.Backups.Keep == 0 {
		return nil
	}
	if !isHome(s, filepath.Dir(planned.dir)) {
		t.Add("backup/keep", actions.Note, s.Name, "deletes no backup: keep applies only to backups.directory")
		return nil
	}

	for _, f := range findExpired(planned, hoped, s.Backups.Keep) {
		names = append(names, filepath.Base(f.dir))
	}
	if names != nil {
		t.Lead("backup/keep", s.Name, "keeps %s; once the new one is complete, deletes %s", human.Count(s.Backups.Keep, "backup"), strings.Join(names, ", "))
	}
	return names
}

func isHome(s fleet.Service, dir string) bool {
	home, _ := findHome(s)
	home, _ = filepath.Abs(home)
	return home == dir
}

// deleteExpired deletes those of the planned backups that have expired, now that the new one is in dir.
func deleteExpired(dir string, keep int, planned []string) (deleted []string, _ error) {
	if keep == 0 || planned == nil {
		return nil, nil
	}
	fresh, err := openFolder(dir)
	if err != nil || !fresh.isGood() {
		return nil, err
	}

	var result record.Verification
	if fresh.has(passedFile) {
		result = record.Verified
	}
	for _, f := range findExpired(fresh, result, keep) {
		name := filepath.Base(f.dir)
		if !slices.Contains(planned, name) {
			continue
		}
		if failure := f.remove(); failure != nil {
			err = errors.Join(err, fmt.Errorf("cannot delete the old backup %s: %w", name, failure))
		} else {
			deleted = append(deleted, name)
		}
	}
	return deleted, err
}

// remove leaves any file that somebody has added. The description goes last, so that the next backup can
// finish a removal that was killed.
func (f *folder) remove() error {
	var names []string
	for _, it := range f.Items {
		names = append(names, it.allFiles()...)
	}

	for _, name := range append(names, passedFile, failedFile, ignoreFile, manifestFile, sumsFile) {
		if name != filepath.Base(name) {
			continue
		}
		if err := os.Remove(filepath.Join(f.dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	_ = os.Remove(f.dir) // unless it has such files
	return nil
}
