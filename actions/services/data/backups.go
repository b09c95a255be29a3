package data

import (
	"slices"
	"time"

	"ringside/actions/reading/record"
	"ringside/backends/base/databases"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/dump"
)

// State is what the last backup has of a source.
type State string

// States.
const (
	Verified State = "verified"
	Saved    State = "saved"
	Partly   State = "partly saved"
	Doubtful State = "may not restore"
	Unsaved  State = "not saved"
	Excepted State = "excepted"
)

// StateOf returns that of one of the list's sources.
func (l *List) StateOf(s Source) State {
	last := l.History.Backup
	isInIt := slices.Contains(last.Saved, s.Key())
	if isOfEarlierRelease := last.Dir == "" && !last.Began.IsZero(); isOfEarlierRelease {
		wasLeftOut := func(m docker.Storage) bool { return slices.Contains(l.History.Unsaved, m.Volume) }
		isInIt = s.Directory == "" && !slices.ContainsFunc(s.Storage(), wasLeftOut)
	}

	switch {
	case s.Excepted:
		return Excepted
	case !isInIt:
		return Unsaved
	case last.IsDoubtful():
		return Doubtful
	case l.LacksDatabaseOf(s):
		return Partly
	case last.Verification == record.Verified && s.Database == "": // no server was started on such files
		return Verified
	}
	return Saved
}

// ExceptsDatabase reports whether the configuration keeps a database of the source out of backups.
// Redis does not count, since whoever excepts it uses it as a cache.
func (s Source) ExceptsDatabase() bool {
	switch {
	case s.IsServer():
		return s.Excepted || len(s.Inner) > 0
	case s.Database != "":
		return s.Excepted && s.Database != dump.Redis
	}
	return s.Excepted && databases.HasSQLiteName(s.Path) || slices.ContainsFunc(s.Inner, databases.HasSQLiteName)
}

// LacksDatabaseOf reports whether a database of the source is excepted, or was at the last backup.
func (l *List) LacksDatabaseOf(s Source) bool {
	return s.ExceptsDatabase() || slices.Contains(l.History.Backup.Excepted, s.Key())
}

// Margin returns the room that a second copy of some data must leave on a server, for the live data to grow.
func Margin(size int64) int64 { return min(max(size/2, 64<<20), 1<<30) }

// DescribeBackup returns a backup's age with what speaks for or against it, or "none".
func DescribeBackup(b record.Backup, now time.Time) string {
	age := human.Relative(b.Began, now)
	if b.Excepted != nil {
		age += ", " + string(Partly)
	}

	switch {
	case b.Began.IsZero():
		return "none"
	case b.Verification == record.Unloadable:
		return "failed its verification " + age
	case b.Incomplete:
		return "incomplete, " + age
	case b.IsDoubtful():
		return "verification unfinished, " + age
	case b.Verification == record.NoRoom:
		return age + ", not verified: no room"
	case b.Verification == record.Verified:
		return age + ", verified"
	}
	return age
}

// DescribePlace returns the words that follow those of DescribeBackup, or "" if the place is unknown.
func DescribePlace(b record.Backup) string {
	if b.Dir == "" {
		return ""
	}
	return ", in " + b.Machine + ":" + b.Dir
}
