package backup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"ringside/actions/reading/record"
	"ringside/backends/base/bound"
	"ringside/backends/fleet"
)

// Marks are small files that say what has happened to a backup since it was made.
const (
	passedFile = "VERIFIED"
	failedFile = "FAILED-VERIFICATION"
	copiedFile = "COPIED" // to the off-site repository
	siteFile   = "SITE"   // has the URL, if the manifest is too old to have it; see findInherited
)

var allMarks = []string{passedFile, failedFile, copiedFile, siteFile}

func addMark(dir, name, text string) error {
	if err := addNote(dir, name, text); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// markVerification does nothing unless the backup has passed or failed.
func markVerification(dir string, result record.Verification) error {
	mark, opposite := passedFile, failedFile
	if result == record.Unloadable {
		mark, opposite = opposite, mark
	} else if result != record.Verified {
		return nil
	}

	_ = os.Remove(filepath.Join(dir, opposite)) // there seldom is one
	return addMark(dir, mark, "")
}

func (f *folder) has(name string) bool {
	_, err := os.Stat(filepath.Join(f.dir, name))
	return err == nil
}

// findSite returns the key of the backup's site, or "".
func (f *folder) findSite() string {
	if f.Site != "" {
		return fleet.SiteKey(f.Site)
	}
	marked, _ := bound.File(filepath.Join(f.dir, siteFile), bound.Small) // few backups have one
	return fleet.SiteKey(string(marked))
}

const lacksFiles = "lacks files"

// findFlaw returns "" for a good backup.
func (f *folder) findFlaw() string {
	for name := range f.sums {
		if !f.has(name) {
			return lacksFiles
		}
	}

	switch {
	case f.Missing != nil:
		return "incomplete"
	case f.has(failedFile):
		return "failed its verification"
	}
	return ""
}
