package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// listNamesakes returns the earlier backups beside a new one that have the same service, environment and project.
func listNamesakes(fresh *folder) []*folder {
	return slices.DeleteFunc(listFolders(filepath.Dir(fresh.dir)), func(f *folder) bool {
		hasSameNames := f.Service == fresh.Service && f.Environment == fresh.Environment && f.Project == fresh.Project
		return !hasSameNames || !f.Began.Before(fresh.Began)
	})
}

// findInherited returns the directories of the backups that do not name their site, and that the service's
// record shows as its own. A ledger cannot: two sites with one name share it.
func findInherited(fresh *folder, h record.History) (dirs []string) {
	if fresh.Site == "" {
		return nil
	}

	for _, f := range listNamesakes(fresh) {
		isRecorded := f.Began.Equal(h.Backup.Began) || f.Began.Equal(h.BackedUp) || f.Began.Equal(h.EarlierBackup.Began)
		isOfOwnRelease := f.LiveRun != "" && h.Release(f.LiveRun) != nil
		if f.findSite() == "" && (isRecorded || isOfOwnRelease) {
			dirs = append(dirs, f.dir)
		}
	}
	return dirs
}

// markInherited keeps that knowledge, since the record forgets.
func markInherited(fresh *folder, h record.History) {
	for _, dir := range findInherited(fresh, h) {
		_ = addMark(dir, siteFile, fresh.Site) // without it, the backup is only kept
	}
}

// listSeries returns a new backup and the earlier ones that are counted together with it, newest first.
// Strangers have the same names, but not its site.
func listSeries(fresh *folder, inherited []string) (series, strangers []Entry) {
	series = []Entry{fresh.describe()}
	for _, f := range listNamesakes(fresh) {
		switch e := f.describe(); {
		case e.Occasion() != "", e.BeforeMigration != fresh.BeforeMigration:
		case e.Alias != "" && e.Alias != fresh.Alias:
			strangers = append(strangers, e)
		case e.Site == series[0].Site, slices.Contains(inherited, e.Dir):
			series = append(series, e)
		default:
			strangers = append(strangers, e)
		}
	}
	return series, strangers
}

// planRetention returns the names of the backups that a planned one replaces, if all goes well.
func planRetention(t *services.Findings, s fleet.Service, h record.History, planned *folder, hoped record.Verification) (names []string) {
	keep := s.Backups.Keep
	if keep.IsAll() {
		return nil
	}
	if !isHome(s, filepath.Dir(planned.dir)) {
		t.Add("backup/keep", actions.Note, s.Name, "deletes no backup: keep applies only to backups.directory")
		return nil
	}

	series, strangers := listSeries(planned, findInherited(planned, h))
	series[0].IsVerified = hoped == record.Verified
	names = listNames(dropRecentHere(chooseExpired(series, keep, planned.Began), keep, time.Now()))

	if names != nil {
		t.Lead("backup/keep", s.Name, "keeps %s; once the new one is complete, deletes %s", keep, strings.Join(names, ", "))
	}
	isExpired := func(name string) bool { return slices.Contains(names, name) }
	noteSpares(t, s.Name, slices.DeleteFunc(listNames(listEvictable(s, planned, true)), isExpired))
	if strangers != nil {
		t.Add("backup/other-site", actions.Note, s.Name, "does not count or delete %s that may belong to another site, such as %s", human.Count(len(strangers), "backup"), strangers[0].Name)
	}
	return names
}

func listNames(entries []Entry) (names []string) {
	for _, e := range entries {
		names = append(names, e.Name)
	}
	return names
}

func isHome(s fleet.Service, dir string) bool {
	home, _ := findHome(s)
	home, _ = filepath.Abs(home)
	return home == dir
}

// deleteExpired deletes those of the planned backups that have expired, now that the new one is in dir.
func deleteExpired(dir string, keep fleet.Keep, planned []string) (deleted []string, _ error) {
	if planned == nil {
		return nil, nil
	}
	fresh, err := openFolder(dir)
	if err != nil {
		return nil, err
	}

	series, _ := listSeries(fresh, nil)
	for _, e := range chooseExpired(series, keep, fresh.Began) {
		if !slices.Contains(planned, e.Name) {
			continue
		}
		if failure := removeBackup(e.Dir); failure != nil {
			err = errors.Join(err, fmt.Errorf("cannot delete the old backup %s: %w", e.Name, failure))
		} else {
			deleted = append(deleted, e.Name)
		}
	}
	return deleted, err
}

// removeBackup leaves any file that somebody has added. The description goes last, so that the next backup
// can finish a removal that was killed.
func removeBackup(dir string) error {
	f, err := openFolder(dir)
	if err != nil {
		return err
	}

	var names []string
	for _, it := range f.Items {
		names = append(names, it.allFiles()...)
	}

	for _, name := range slices.Concat(names, allMarks, []string{ignoreFile, manifestFile, sumsFile}) {
		if name != filepath.Base(name) {
			continue
		}
		if err := os.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	_ = os.Remove(dir) // unless it has such files
	return nil
}
