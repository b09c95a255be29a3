package backup

import (
	"path/filepath"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/fleet"
)

// spares are the backups that give way to a new one on a full disk. A nil value has none.
type spares struct {
	left    []Entry // oldest first
	deleted []string
	pr      actions.Progress
}

// listSpares returns the backups beside a new one that are kept only because they were recent, oldest first.
func listSpares(s fleet.Service, fresh *folder) (found []Entry) {
	if s.Backups.Keep.IsAll() || !isHome(s, filepath.Dir(fresh.dir)) {
		return nil
	}

	for _, beforeMigration := range []bool{false, true} {
		like := *fresh
		like.BeforeMigration = beforeMigration
		series, _ := listSeries(&like, nil)
		found = append(found, chooseSpares(series[1:], s.Backups.Keep)...)
	}
	sortNewestFirst(found)
	slices.Reverse(found)
	return found
}

// deleteOldest reports whether there was one left to try.
func (s *spares) deleteOldest() bool {
	if s == nil || len(s.left) == 0 {
		return false
	}

	oldest := s.left[0]
	s.left = s.left[1:]
	if err := removeBackup(oldest.Dir); err != nil {
		s.pr.Log("warning: cannot delete %s to make room: %v", oldest.Name, err)
		return true
	}
	s.pr.Log("deleted the backup %s to make room", oldest.Name)
	s.deleted = append(s.deleted, oldest.Name)
	return true
}

// clearForDraft makes the room that an empty draft needs.
func (s *spares) clearForDraft(dir string) {
	for {
		if free, isKnown := findRoom(dir); !isKnown || free >= minReserve || !s.deleteOldest() {
			return
		}
	}
}

func (s *spares) describeDeleted() []string {
	if s.deleted == nil {
		return nil
	}
	return []string{"Deleted early, to make room: " + strings.Join(s.deleted, ", ") + "."}
}
