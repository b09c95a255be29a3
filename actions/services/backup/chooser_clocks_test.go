package backup

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"ringside/backends/fleet"
)

// keptBy08 is the retention of release 0.8, for backups that are copied and of one size.
func keptBy08(series []Entry, keep fleet.Keep) (kept []Entry) {
	if !series[0].isGood() {
		return series
	}
	good := slices.DeleteFunc(slices.Clone(series), func(e Entry) bool { return !e.isGood() })

	for i, e := range series {
		newerGood := len(slices.DeleteFunc(slices.Clone(series[:i]), func(e Entry) bool { return !e.isGood() }))
		isAttempt := func(e Entry) bool { return e.BeforeMigration && e.liveRun == series[0].liveRun }
		isVerified := func(e Entry) bool { return e.IsVerified }
		reasons := []bool{
			newerGood < max(keep.Last, 1),
			isAttempt(e) && !slices.ContainsFunc(series[i+1:], isAttempt),
			isVerified(e) && !slices.ContainsFunc(series[:i], isVerified),
			e.isGood() && isKeptByCalendarOf08(good, newerGood, keep),
		}
		if slices.Contains(reasons, true) {
			kept = append(kept, e)
		}
	}
	return kept
}

func isKeptByCalendarOf08(good []Entry, i int, keep fleet.Keep) bool {
	day := func(e Entry) string { return e.Began.Format(time.DateOnly) }
	week := func(e Entry) string { return fmt.Sprint(e.Began.ISOWeek()) }
	month := func(e Entry) string { return e.Began.Format("2006-01") }

	isWithin := func(period func(Entry) string, count int) bool {
		periods := map[string]bool{}
		for _, e := range good[:i+1] {
			periods[period(e)] = true
		}
		return len(periods) <= count
	}
	isFirst := func(period func(Entry) string) bool { return i == len(good)-1 || period(good[i+1]) != period(good[i]) }
	endsDay := i == 0 || day(good[i-1]) != day(good[i])

	return slices.Contains([]bool{
		(isFirst(day) || endsDay) && isWithin(day, keep.Days),
		isFirst(week) && isWithin(week, keep.Weeks),
		isFirst(month) && isWithin(month, keep.Months),
	}, true)
}

// Promise (data): Retention keeps all that release 0.8 kept, and a wrong clock pushes no backup out.
func TestRetentionWithBurstsAndWrongClocks(t *testing.T) {
	const day = 24 * time.Hour
	pauses := []time.Duration{time.Second, 5 * time.Second, 20 * time.Second, 3 * time.Hour, day, day}
	clockErrors := []time.Duration{-9 * day, -3 * day, 3 * day, 9 * day, 0, 0, 0, 0, 0, 0, 0, 0}

	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 0))
		keep := fleet.Keep{Last: 1 + r.IntN(3), Days: r.IntN(2) * r.IntN(8), Weeks: r.IntN(2) * r.IntN(5), Months: r.IntN(2)}
		trueTime, release := firstNight, 0

		var stored []Entry
		for n := range 150 {
			trueTime = trueTime.Add(pauses[r.IntN(len(pauses))])
			fresh := newEntry(trueTime.Add(clockErrors[r.IntN(len(clockErrors))]), 1e6)
			fresh.Name = fmt.Sprint(n, "-", fresh.Name)
			fresh.BeforeMigration = seed%2 == 0
			release += r.IntN(2)
			fresh.liveRun = fmt.Sprint(release)
			if fresh.IsVerified = r.IntN(6) == 0; !fresh.IsVerified && r.IntN(6) == 0 {
				fresh.Flaw = "incomplete"
			}
			stored = append(stored, fresh)
			sortNewestFirst(stored)

			// The wrong clock is the server's, or that of a machine which still dates its own backups.
			now := []time.Time{fresh.Began, trueTime}[r.IntN(2)]
			expired := chooseExpired(stored, keep, now)
			for _, e := range expired {
				if why := findBrokenPromise(e, stored, keep, now); why != "" {
					t.Fatalf("seed %d, keeping %s, at %v: %s is deleted, although %s", seed, keep, now, e.Name, why)
				}
			}
			stored = slices.DeleteFunc(stored, func(e Entry) bool { return hasEntry(expired, e) })
		}

		if len(stored) > 75 {
			t.Errorf("seed %d, keeping %s: got %d of 150 backups left, want at most half", seed, keep, len(stored))
		}
	}
}

func findBrokenPromise(deleted Entry, stored []Entry, keep fleet.Keep, now time.Time) string {
	counted := slices.DeleteFunc(slices.Clone(stored), func(e Entry) bool { return e.Began.After(now.Add(time.Hour)) })
	switch {
	case hasEntry(keptBy08(stored, keep), deleted):
		return "0.8 kept it"
	case !hasEntry(counted, deleted):
		return "its date is ahead"
	case hasEntry(keptBy08(counted, keep), deleted):
		return "only a date that is ahead has pushed it out"
	case keep != (fleet.Keep{Last: keep.Last}) && deleted.Began.After(now.Add(-48*time.Hour)):
		return "it is under 48 hours old"
	}
	return ""
}

func TestHotfixesLeaveTheBackupsBeforeTheLastMigrations(t *testing.T) {
	var series []Entry
	for release := range 5 {
		e := newEntry(firstNight.AddDate(0, 0, 3*release), 1e6)
		e.BeforeMigration = true
		e.liveRun = fmt.Sprint(release)
		series = slices.Insert(series, 0, e)
	}

	got, want := listNames(chooseExpired(series, fleet.Keep{Last: 1}, series[0].Began)), listNames(series[3:])
	if !slices.Equal(got, want) {
		t.Errorf("got %q deleted, want %q", got, want)
	}
}

func TestAServersClockThatJumpsAheadDeletesNothingRecent(t *testing.T) {
	keep, serverTime := fleet.Keep{Days: 7}, firstNight.AddDate(0, 0, 10)
	series := []Entry{newEntry(serverTime, 900)}
	for minutes := range 4 {
		series = append(series, newEntry(firstNight.Add(-time.Duration(minutes)*time.Minute), 900))
	}

	for localTime, want := range map[time.Time]int{firstNight: 0, serverTime: 2} {
		if got := dropRecentHere(chooseExpired(series, keep, serverTime), keep, localTime); len(got) != want {
			t.Errorf("at %v on this machine: got %q deleted, want %d backups", localTime, listNames(got), want)
		}
	}
}
