package data

import (
	"slices"
	"time"

	"ringside/actions/services/record"
	"ringside/backends/base/human"
	"ringside/backends/docker"
)

// State is what the last backup has of a source.
type State string

// States.
const (
	Verified State = "verified"
	Saved    State = "saved"
	Doubtful State = "may not restore"
	Unsaved  State = "not saved"
	Excepted State = "excepted"
)

// StateOf returns that of one of the list's sources.
func (l *List) StateOf(s Source) State {
	last := l.History.LastBackup()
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
	case last.Verification == record.Verified:
		return Verified
	}
	return Saved
}

// DescribeBackup returns a backup's age with what speaks for or against it, or "none".
func DescribeBackup(b record.Backup, now time.Time) string {
	age := human.Relative(b.Began, now)
	switch {
	case b.Began.IsZero():
		return "none"
	case b.Verification == record.Unloadable:
		return "failed its verification " + age
	case b.Incomplete:
		return "incomplete, " + age
	case b.IsDoubtful():
		return "verification unfinished, " + age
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
