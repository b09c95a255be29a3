package backup

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"ringside/actions/reading/record"
	"ringside/backends/fleet"
)

// recentFor is how long retention by the calendar keeps every backup.
const recentFor = 48 * time.Hour

// chooseExpired is the retention of directories and repositories alike. The series is sorted newest
// first, and now is the server's time.
func chooseExpired(series []Entry, keep fleet.Keep, now time.Time) []Entry {
	counted := slices.DeleteFunc(slices.Clone(series), func(e Entry) bool { return record.IsAhead(e.Began, now) })
	ifDatesAreRight := chooseUnneeded(series, keep) // the server's own clock may be the wrong one

	return slices.DeleteFunc(chooseUnneeded(counted, keep), func(e Entry) bool {
		return isKeptAsRecent(e, keep, now) || !hasEntry(ifDatesAreRight, e)
	})
}

// dropRecentHere leaves out what is recent by this machine's clock, since the server's may have jumped ahead.
func dropRecentHere(expired []Entry, keep fleet.Keep, localTime time.Time) []Entry {
	return slices.DeleteFunc(expired, func(e Entry) bool {
		return isKeptAsRecent(e, keep, localTime) && !record.IsAhead(e.Began, localTime)
	})
}

// newestKept is how many backups never give way to a full disk.
const newestKept = 3

// chooseEvictable returns the earlier backups that the last retention has kept only because they were recent.
// written has the new backup once it counts, and is empty until then.
func chooseEvictable(written, earlier []Entry, keep fleet.Keep) []Entry {
	if len(earlier) == 0 {
		return nil
	}

	all := slices.Concat(written, earlier)
	good := slices.DeleteFunc(slices.Clone(all), func(e Entry) bool { return !e.isGood() })
	protected := slices.Concat(all[:min(len(all), newestKept)], good[:min(len(good), newestKept)])
	if i := slices.IndexFunc(earlier, func(e Entry) bool { return e.awaitsCopy }); i >= 0 {
		protected = append(protected, earlier[i])
	}

	newestGood := slices.IndexFunc(all, Entry.isGood)
	if newestGood < 0 {
		newestGood = len(all)
	}
	lastRetention := earlier[max(slices.IndexFunc(earlier, Entry.isGood), 0)].Began

	sinceGood := keepRecent(chooseUnneededFlawed(all[:newestGood], all[newestGood:], keep), keep, earlier[0].Began)
	untilGood := keepRecent(chooseUnneeded(all[newestGood:], keep), keep, lastRetention)
	return slices.DeleteFunc(slices.Concat(sinceGood, untilGood), func(e Entry) bool { return hasEntry(protected, e) })
}

func keepRecent(entries []Entry, keep fleet.Keep, now time.Time) []Entry {
	return slices.DeleteFunc(entries, func(e Entry) bool { return !isKeptAsRecent(e, keep, now) })
}

// chooseUnneededFlawed is for the backups since the last good one. Nothing else has their data, so the
// rules apply to them as if they were good. One replaces another only if both have the same flaw and sources.
func chooseUnneededFlawed(flawed, older []Entry, keep fleet.Keep) (unneeded []Entry) {
	alike := map[string][]Entry{}
	for _, e := range flawed {
		kind := fmt.Sprint(e.Flaw, slices.Sorted(maps.Keys(e.sizes)))
		e.Flaw = ""
		alike[kind] = append(alike[kind], e)
	}

	for _, series := range alike {
		unneeded = append(unneeded, chooseUnneeded(slices.Concat(series, older), keep)...)
	}
	return slices.DeleteFunc(slices.Clone(flawed), func(e Entry) bool { return !hasEntry(unneeded, e) })
}

func isKeptAsRecent(e Entry, keep fleet.Keep, now time.Time) bool {
	goesByCalendar := keep.Days+keep.Weeks+keep.Months > 0
	return goesByCalendar && now.Sub(e.Began) < recentFor
}

func hasEntry(entries []Entry, e Entry) bool {
	return slices.ContainsFunc(entries, func(other Entry) bool { return other.Name == e.Name })
}

// chooseUnneeded applies the rules that need no clock. All are needed unless the series begins with a good backup.
func chooseUnneeded(series []Entry, keep fleet.Keep) (unneeded []Entry) {
	if keep.IsAll() || len(series) == 0 || !series[0].isGood() {
		return nil
	}

	good := slices.DeleteFunc(slices.Clone(series), func(e Entry) bool { return !e.isGood() })
	spared := slices.Concat(chooseByCalendar(good, keep), findProtected(good), findBeforeMigrations(series))

	newerGood := 0
	for _, e := range series {
		isAmongLast := newerGood < max(keep.Last, 1)
		if !isAmongLast && !hasEntry(spared, e) {
			unneeded = append(unneeded, e)
		}
		if e.isGood() {
			newerGood++
		}
	}
	return unneeded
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

	var protected []Entry
	for _, l := range findLosses(newest, earlier) {
		protected = append(protected, l.before)
	}

	if i := slices.IndexFunc(good, func(e Entry) bool { return e.IsVerified }); i >= 0 {
		protected = append(protected, good[i])
	}
	if i := slices.IndexFunc(earlier, func(e Entry) bool { return e.awaitsCopy }); i >= 0 && newest.awaitsCopy {
		protected = append(protected, earlier[i])
	}
	return protected
}

// findBeforeMigrations returns the backups from before the migrations of the coming, the live and the
// previous release. The attempts to deploy one release are those that found the same release live. The
// first has the data that no attempt has migrated, and the last has what users wrote since.
func findBeforeMigrations(series []Entry) (found []Entry) {
	const releases = 3

	var liveRuns []string
	for _, e := range series {
		if e.BeforeMigration && len(liveRuns) < releases && !slices.Contains(liveRuns, e.liveRun) {
			liveRuns = append(liveRuns, e.liveRun)
		}
	}

	for _, run := range liveRuns {
		attempts := slices.DeleteFunc(slices.Clone(series[1:]), func(e Entry) bool { return !e.BeforeMigration || e.liveRun != run })
		if len(attempts) > 0 {
			found = append(found, attempts[0], attempts[len(attempts)-1])
		}
	}
	return found
}

// Data of at least minLoss bytes may be lost if it has shrunk by lossFactor.
const (
	minLoss    = 64 << 10
	lossFactor = 10
)

// loss is a database or a volume that has shrunk.
type loss struct {
	source string
	before Entry // the last backup in which it was large
}

// findLosses compares a backup with earlier ones. A server that awaits its restore has complete backups too, of nothing.
func findLosses(backup Entry, earlier []Entry) (found []loss) {
	for _, source := range slices.Sorted(maps.Keys(backup.sizes)) {
		muchMore := max(minLoss, lossFactor*backup.sizes[source])
		if i := slices.IndexFunc(earlier, func(e Entry) bool { return e.sizes[source] >= muchMore }); i >= 0 {
			found = append(found, loss{source, earlier[i]})
		}
	}
	return found
}
