package backup

import (
	"fmt"
	"slices"
	"time"

	"ringside/backends/fleet"
)

// chooseExpired is the retention of directories and repositories alike. The series is sorted newest
// first. Nothing expires unless it begins with a good backup.
func chooseExpired(series []Entry, keep fleet.Keep) (expired []Entry) {
	if keep.IsAll() || len(series) == 0 || !series[0].isGood() {
		return nil
	}

	good := slices.DeleteFunc(slices.Clone(series), func(e Entry) bool { return !e.isGood() })
	spared := slices.Concat(chooseByCalendar(good, keep), findProtected(good), findFirstAttempt(series))

	newerGood := 0
	for _, e := range series {
		isRecent := newerGood < max(keep.Last, 1)
		isSpared := slices.ContainsFunc(spared, func(other Entry) bool { return other.Name == e.Name })
		if !isRecent && !isSpared {
			expired = append(expired, e)
		}
		if e.isGood() {
			newerGood++
		}
	}
	return expired
}

// chooseByCalendar keeps both ends of a day, so that a backup made by hand replaces no nightly one. It
// goes by UTC, so that all machines with one repository agree.
func chooseByCalendar(good []Entry, keep fleet.Keep) (chosen []Entry) {
	day := func(t time.Time) string { return t.Format(time.DateOnly) }
	week := func(t time.Time) string { return fmt.Sprint(t.ISOWeek()) }
	month := func(t time.Time) string { return t.Format("2006-01") }

	for _, ofDay := range groupByPeriod(good, day, keep.Days) {
		chosen = append(chosen, ofDay[0], ofDay[len(ofDay)-1])
	}
	for _, ofPeriod := range slices.Concat(groupByPeriod(good, week, keep.Weeks), groupByPeriod(good, month, keep.Months)) {
		chosen = append(chosen, ofPeriod[len(ofPeriod)-1])
	}
	return chosen
}

// groupByPeriod returns the backups of the latest periods that have any.
func groupByPeriod(entries []Entry, periodOf func(time.Time) string, count int) (groups [][]Entry) {
	var current string
	for _, e := range entries {
		if period := periodOf(e.Began.UTC()); period != current {
			current = period
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], e)
	}
	return groups[:min(len(groups), count)]
}

// findProtected returns the good backups that stay under any setting.
func findProtected(good []Entry) []Entry {
	newest, earlier := good[0], good[1:]
	protected := findLastBeforeLoss(newest, earlier)

	if i := slices.IndexFunc(good, func(e Entry) bool { return e.IsVerified }); i >= 0 {
		protected = append(protected, good[i])
	}
	if i := slices.IndexFunc(earlier, func(e Entry) bool { return e.awaitsCopy }); i >= 0 && newest.awaitsCopy {
		protected = append(protected, earlier[i])
	}
	return protected
}

// findFirstAttempt matters to a deploy that is typed again, which saves what its first attempt has migrated.
func findFirstAttempt(series []Entry) []Entry {
	for _, e := range slices.Backward(series) {
		if e.BeforeMigration && e.liveRun == series[0].liveRun {
			return []Entry{e}
		}
	}
	return nil
}

// Data of at least minLoss bytes may be lost if it has shrunk by lossFactor.
const (
	minLoss    = 64 << 10
	lossFactor = 10
)

// findLastBeforeLoss returns, for each source that has shrunk, the last backup from before that.
// A server that awaits its restore has complete backups too, of nothing.
func findLastBeforeLoss(backup Entry, earlier []Entry) (found []Entry) {
	for source, size := range backup.sizes {
		muchMore := max(minLoss, lossFactor*size)
		if i := slices.IndexFunc(earlier, func(e Entry) bool { return e.sizes[source] >= muchMore }); i >= 0 {
			found = append(found, earlier[i])
		}
	}
	return found
}
