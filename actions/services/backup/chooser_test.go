package backup

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/restic"
)

var firstNight = time.Date(2026, 1, 1, 3, 30, 0, 0, time.UTC)

func newEntry(began time.Time, size int64) Entry {
	return Entry{
		Name:   "shop-" + began.Format("20060102-150405") + "-7k2p",
		Began:  began,
		Origin: Origin{Service: "shop", Environment: "production", Site: "shop.example"},
		sizes:  map[string]int64{"db, the first": size},
	}
}

// drawSnapshot returns one of the shop's own, or one that differs from those in a single way.
func drawSnapshot(r *rand.Rand, began time.Time) (_ restic.Snapshot, isOwn bool) {
	e := newEntry(began, 1e6)
	e.Release = "1.9,beta"
	kind := r.IntN(12)
	switch kind {
	case 0:
		e.Site += ".de"
	case 1:
		e.Environment = "staging"
	case 2:
		e.Alias = "other"
	case 3:
		e.Service, e.Name = "shop-2", "shop-2"+strings.TrimPrefix(e.Name, "shop")
	}

	tags := strings.Split(strings.Join(e.listTags(), ","), ",") // as restic does
	if kind == 4 {
		tags = []string{ownTag, "site=shop.example"}
	}
	return restic.Snapshot{ID: e.Name, Time: began, Tags: tags}, kind > 4
}

// Promise (data): Off-site retention deletes only the site's own snapshots, and a backup made by hand replaces no nightly one.
func TestOffsiteRetentionOverADrawnYear(t *testing.T) {
	for seed := range uint64(5) {
		r := rand.New(rand.NewPCG(seed, 0))
		keep := fleet.Keep{Last: r.IntN(3), Days: 1 + r.IntN(7), Weeks: r.IntN(5), Months: r.IntN(7)}
		s := newShop(fleet.Backups{Offsite: &fleet.Offsite{Keep: keep}})

		var stored []Entry
		var made []time.Time // the site's own, oldest first
		isOwn := map[string]bool{}
		for hour := range 365 * 24 {
			if isNightly := hour%24 == 0; !isNightly && (hour%24 > 20 || r.IntN(30) > 0) {
				continue
			}
			snapshot, own := drawSnapshot(r, firstNight.Add(time.Duration(hour)*time.Hour))
			if isOwn[snapshot.ID] = own; own {
				made = append(made, snapshot.Time)
			}
			e, isBackup := describeSnapshot(snapshot)
			if !isBackup || !e.IsOf(s) {
				continue
			}
			stored = slices.Insert(stored, 0, e)

			for _, e := range chooseExpired(stored, keep, snapshot.Time) {
				stored = slices.DeleteFunc(stored, func(other Entry) bool { return other.Name == e.Name })
			}
			if !isOwn[stored[0].Snapshot] {
				t.Fatalf("seed %d: %q counts as the site's own", seed, snapshot.Tags)
			}
		}

		var got []time.Time
		for _, e := range slices.Backward(stored) {
			got = append(got, e.Began)
		}
		if want := listWanted(made, keep); !slices.Equal(got, want) {
			t.Errorf("seed %d, keeping %s: got %v, want %v", seed, keep, got, want)
		}
	}
}

// listWanted applies the manual's rules once, to all backups that were ever made.
func listWanted(made []time.Time, keep fleet.Keep) (wanted []time.Time) {
	day := func(t time.Time) int { return t.YearDay() }
	week := func(t time.Time) int { return (t.YearDay() + 2) / 7 } // 2026 begins on a Thursday
	month := func(t time.Time) int { return int(t.Month()) }

	for i, at := range made {
		isRecent := func(period func(time.Time) int, count int) bool {
			periods := map[int]bool{}
			for _, later := range made[i:] {
				periods[period(later)] = true
			}
			return len(periods) <= count
		}
		isFirst := func(period func(time.Time) int) bool { return i == 0 || period(made[i-1]) != period(at) }
		endsDay := i == len(made)-1 || day(made[i+1]) != day(at)

		reasons := []bool{
			len(made)-i <= keep.Last,
			made[len(made)-1].Sub(at) < 48*time.Hour,
			(isFirst(day) || endsDay) && isRecent(day, keep.Days),
			isFirst(week) && isRecent(week, keep.Weeks),
			isFirst(month) && isRecent(month, keep.Months),
		}
		if slices.Contains(reasons, true) {
			wanted = append(wanted, at)
		}
	}
	return wanted
}

func TestASnapshotsNameStaysInTheDirectory(t *testing.T) {
	for _, origin := range []string{"../shop", "/etc/shop", "a/shop"} {
		e := newEntry(firstNight, 1)
		e.Service, e.Name = origin, origin+strings.TrimPrefix(e.Name, "shop")
		if _, isBackup := describeSnapshot(restic.Snapshot{Tags: e.listTags()}); isBackup {
			t.Errorf("%s is taken for a backup's name", e.Name)
		}
	}
}

func TestLatest(t *testing.T) {
	night := func(n int, size int64, changes ...func(*Entry)) Entry {
		e := newEntry(firstNight.AddDate(0, 0, n), size)
		for _, change := range changes {
			change(&e)
		}
		return e
	}
	incomplete := func(e *Entry) { e.Flaw = "incomplete" }
	beforeRestore := func(e *Entry) { e.Name, e.madeFor = e.Name+"-before-restore", "before restore" }

	for name, c := range map[string]struct {
		entries []Entry
		want    string // the night and the number passed over, or a part of the error
	}{
		"plain":               {[]Entry{night(1, 1e6), night(0, 2e6)}, "night 1, 0 passed"},
		"flawed":              {[]Entry{night(2, 1e6, beforeRestore), night(1, 1e6, incomplete), night(0, 1e6)}, "night 0, 2 passed"},
		"empty server":        {[]Entry{night(3, 900), night(2, 900), night(1, 1e6), night(0, 1e6)}, "night 3, 0 passed"},
		"restored since":      {[]Entry{night(2, 1e6), night(1, 900), night(0, 1e6)}, "night 2, 0 passed"},
		"tiny":                {[]Entry{night(1, 10), night(0, 1000)}, "night 1, 0 passed"},
		"shrunk long ago":     {[]Entry{night(90, 900), night(0, 1e6)}, "night 90, 0 passed"},
		"renamed":             {[]Entry{night(1, 1e6, func(e *Entry) { e.Name = "keep-me" }), night(0, 1e6)}, "night 1, 0 passed"},
		"renamed safety copy": {[]Entry{night(1, 1e6, func(e *Entry) { e.Name, e.madeFor = "keep-me", "before restore" }), night(0, 1e6)}, "night 0, 1 passed"},
		"fast clock":          {[]Entry{night(94, 1e6), night(93, 1e6), night(90, 1e6)}, "whether shop-20260405-033000-7k2p or shop-20260401-033000-7k2p"},
		"fast, but flawed":    {[]Entry{night(93, 1e6, incomplete), night(90, 1e6)}, "night 90, 1 passed"},
		"fast, but alone":     {[]Entry{night(93, 1e6)}, "night 93, 0 passed"},
		"old, but not small":  {[]Entry{night(90, 1e6, incomplete), night(0, 1e6)}, "night 0, 1 passed"},
		"none":                {[]Entry{night(0, 1e6, incomplete)}, "no complete backup"},
		"two sites":           {[]Entry{night(1, 1e6), night(0, 1e6, func(e *Entry) { e.Site += ".de" })}, "name the one"},
		"of release 0.7":      {[]Entry{night(1, 1e6), night(0, 1e6, func(e *Entry) { e.Site = "" })}, "night 1, 0 passed"},
	} {
		chosen, passed, err := chooseLatest(c.entries, firstNight.AddDate(0, 0, 90).Add(-time.Hour))
		got := fmt.Sprintf("night %d, %d passed", chosen.Began.Sub(firstNight)/(24*time.Hour), len(passed))
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestLatestWarnsOfABackupOfAServerThatAwaitsItsRestore(t *testing.T) {
	old, built, empty := newEntry(firstNight, 900), firstNight.Add(time.Hour), newEntry(firstNight.AddDate(0, 0, 1), 800)
	from := source{folder: &folder{Manifest: Manifest{Began: empty.Began}}, isLatest: true, candidates: []Entry{empty, old}}

	for restore, wantsWarning := range map[string]bool{"": true, "run": false} {
		var found services.Findings
		from.judgeChoice(&found, newShop(fleet.Backups{}), record.History{Releases: []record.Release{{At: built}}, Restore: record.Restore{Run: restore}}, empty.Began)
		if warns := len(found) == 1 && found[0].Level == actions.Warn && actions.HarmOf(found[0].ID()) == actions.HarmLoss && strings.Contains(found[0].Text, old.Name); warns != wantsWarning {
			t.Errorf("after the restore %q: got %+v, want a warning: %t", restore, found, wantsWarning)
		}
	}
}

func TestABackupOfANewServerKeepsItsWarning(t *testing.T) {
	old, built, empty := newEntry(firstNight, 900), firstNight.Add(time.Hour), newEntry(firstNight.AddDate(0, 0, 1), 800)
	newServer := record.History{Releases: []record.Release{{At: built}}}
	from := source{folder: &folder{Manifest: Manifest{Began: empty.Began, NewServerSince: findNewServerSince(newServer)}}, isLatest: true, candidates: []Entry{empty, old}}

	for name, h := range map[string]record.History{
		"after a restore":   {Releases: newServer.Releases, Restore: record.Restore{Run: "run"}},
		"on a third server": {Releases: []record.Release{{At: empty.Began.Add(time.Hour)}}},
	} {
		if got, isFound := from.findLastOfOldServer(h); got.Name != old.Name {
			t.Errorf("%s: got %q, %t as the last backup of the old server, want %s", name, got.Name, isFound, old.Name)
		}
	}
}

func TestAServerWithManyReleasesIsNotNew(t *testing.T) {
	busy := record.History{Releases: slices.Repeat([]record.Release{{At: firstNight}}, services.RecordedReleases)}
	if got := findNewServerSince(busy); !got.IsZero() {
		t.Errorf("got a server that is new since %v, want none that is new", got)
	}
}

func TestLatestNamesTheBackupThatASlowClockHasDated(t *testing.T) {
	right, older, slow := newEntry(firstNight, 900), newEntry(firstNight.Add(-time.Hour), 900), newEntry(firstNight.AddDate(0, 0, -3), 900)
	from := source{folder: &folder{Manifest: Manifest{Began: right.Began}}, isLatest: true, candidates: []Entry{right, older, slow}}

	var found services.Findings
	from.judgeChoice(&found, newShop(fleet.Backups{}), record.History{Misdated: []time.Time{right.Began, older.Began}, BackedUp: slow.Began, Backup: record.Backup{Began: slow.Began}}, right.Began)
	if len(found) != 1 || !strings.Contains(found[0].Text, right.Name+" or "+slow.Name) {
		t.Errorf("got %+v, want a refusal that names %s and %s", found, right.Name, slow.Name)
	}
}

func TestLatestWarnsOfDataThatHasShrunk(t *testing.T) {
	full, drained := newEntry(firstNight, 92e3), newEntry(firstNight.AddDate(0, 0, 30), 900)
	from := source{folder: &folder{Manifest: Manifest{Began: drained.Began}}, isLatest: true, shrunk: describeLosses(drained, []Entry{drained, full})}

	var found services.Findings
	from.judgeChoice(&found, newShop(fleet.Backups{}), record.History{}, drained.Began)
	want := fmt.Sprintf("db, the first has %s in this backup, and had %s in %s", human.Size(900), human.Size(92e3), full.Name)
	if len(found) != 1 || found[0].ID() != "restore/shrunk" || !strings.Contains(found[0].Text, want) {
		t.Errorf("got %+v, want a warning that needs its key, with %q", found, want)
	}
}

func TestLatestRefusesAWrongDateAlsoOnceItHasPassed(t *testing.T) {
	fast, right := newEntry(firstNight.Add(time.Hour), 900), newEntry(firstNight, 900)
	from := source{folder: &folder{Manifest: Manifest{Began: fast.Began}}, isLatest: true, candidates: []Entry{fast, right}}

	var found services.Findings
	from.judgeChoice(&found, newShop(fleet.Backups{}), record.History{Misdated: []time.Time{fast.Began}}, fast.Began)
	if len(found) != 1 || !found[0].Firm || !strings.Contains(found[0].Text, fast.Name+" or "+right.Name) {
		t.Errorf("got %+v, want a refusal that names both", found)
	}
}

func TestLatestWarnsOfABackupOfTheServerThatASiteHasLeft(t *testing.T) {
	moved := firstNight
	later := moved.Add(time.Hour)
	for name, c := range map[string]struct {
		backup       Manifest
		recorded     time.Time
		wantsWarning bool
	}{
		"the old server's, after the move":      {backup: Manifest{Began: later, LiveRun: "there"}, recorded: moved, wantsWarning: true},
		"the one that the move has restored":    {backup: Manifest{Began: moved.Add(-time.Minute), LiveRun: "there"}},
		"this server's, which it has not noted": {backup: Manifest{Began: later, LiveRun: "here"}, recorded: moved},
		"this server's, many releases ago":      {backup: Manifest{Began: later, LiveRun: "forgotten"}, recorded: later},
	} {
		history := record.History{Releases: []record.Release{{Run: "here"}}, Restore: record.Restore{Run: "move"}, BackedUp: c.recorded, Backup: record.Backup{Began: c.recorded}}
		from := source{folder: &folder{Manifest: c.backup}, isLatest: true}

		var found services.Findings
		from.judgeChoice(&found, newShop(fleet.Backups{}), history, later)
		if warns := actions.HasFinding(found, "restore/old-server"); warns != c.wantsWarning {
			t.Errorf("%s: got %+v, want a warning: %t", name, found, c.wantsWarning)
		}
	}
}

func TestBackupsOutliveTheSettingOfAnEnvironment(t *testing.T) {
	s := newShop(fleet.Backups{})
	s.Environment = "production"
	madeIn := func(environment, site string, began time.Time) Entry {
		e := newEntry(began, 900)
		e.Origin = Origin{Service: s.Name, Environment: environment, Site: site}
		return e
	}
	site, later := fleet.SiteKey(s.SiteURL()), firstNight.Add(time.Hour)
	before, since := madeIn("", site, later), madeIn("production", site, firstNight)

	for name, c := range map[string]struct{ entries, want []Entry }{
		"only from before":    {[]Entry{before}, []Entry{before}},
		"also with one":       {[]Entry{before, since}, []Entry{since}},
		"of another site":     {[]Entry{madeIn("", "test.example", later)}, nil},
		"without a site":      {[]Entry{madeIn("", "", later)}, nil},
		"of its staging copy": {[]Entry{madeIn("staging", site, later)}, nil},
	} {
		got := keepRequested(c.entries, s, nil)
		if !slices.EqualFunc(got, c.want, func(a, b Entry) bool { return a.Origin == b.Origin }) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}

	var found services.Findings
	var restore restoring
	restore.judgeOrigin(&found, &folder{Manifest: Manifest{Service: s.Name, Site: s.SiteURL()}}, s, nil)
	if len(found) != 1 || found[0].ID() != "restore/no-environment" || restore.IsCopy {
		t.Errorf("got %+v, as a copy: %t; want one warning and a whole restore", found, restore.IsCopy)
	}
}

func TestTheNameTellsServicesWithoutAURLApart(t *testing.T) {
	home := t.TempDir()
	named := func(name string) fleet.Service {
		return fleet.Service{Name: "jobs", Backups: fleet.Backups{Directory: home, Offsite: &fleet.Offsite{Name: name}}}
	}
	var b drawnBackup
	b.Manifest = Manifest{Service: "jobs", Alias: "jobs-a", ForOffsite: true, Began: firstNight}
	b.dir, _ = NewDir(named("jobs-a"), "7k2p", b.Began)
	b.write(t)

	for name, want := range map[string]int{"jobs-a": 1, "jobs-b": 0} {
		var found services.Findings
		new(restoring).judgeOrigin(&found, &b.folder, named(name), nil)
		if copied := listCopyable(named(name), home); len(copied) != want || (found == nil) != (want == 1) {
			t.Errorf("%s copies %d backups, and its restore finds %+v; want %d, and a refusal for the other", name, len(copied), found, want)
		}
	}
}

// Promise (data): Another site's backup is restored only on request.
func TestWhoseBackupIsRestored(t *testing.T) {
	for _, c := range []struct {
		service, site, environment string
		args                       actions.Args
		want                       string
	}{
		{"shop", "http://Shop.example:80/", "production", nil, "whole"},
		{"shop", "", "prod", nil, "whole"},
		{"shop", "https://shop.example.de", "production", nil, "refused"},
		{"shop", "https://shop.example.de", "production", actions.Args{argFrom: "shop"}, "copy"},
		{"shop", "https://shop.example.de", "production", actions.Args{argMovedFrom: "shop.example.de"}, "whole"},
		{"store", "https://store.example", "production", actions.Args{argMovedFrom: "https://store.example"}, "whole"},
		{"shop", "https://shop.example.de", "production", actions.Args{argMovedFrom: "shop.example.fr"}, "refused"},
		{"shop", "https://stage.example", "staging", actions.Args{argMovedFrom: "stage.example"}, "refused"},
	} {
		var p restoring
		var found services.Findings
		p.judgeOrigin(&found, &folder{Manifest: Manifest{Service: c.service, Site: c.site, Environment: c.environment}}, newShop(fleet.Backups{}), c.args)

		got := "whole"
		if slices.ContainsFunc(found, func(f actions.Finding) bool { return f.Firm }) {
			got = "refused"
		} else if p.IsCopy {
			got = "copy"
		}
		if got != c.want {
			t.Errorf("%+v: got %s: %+v", c, got, found)
		}
	}
}

func TestAnOldSafetyCopyIsKnownByItsName(t *testing.T) {
	for name, want := range map[string]string{"shop-20270101-030000-abcd-before-restore": "before restore", "shop-20270101-030000-abcd": ""} {
		f := &folder{Manifest: Manifest{Service: "shop"}, dir: "/backups/" + name}
		if f.bringUpToDate(); f.Occasion != want {
			t.Errorf("%s: got the occasion %q, want %q", name, f.Occasion, want)
		}
	}
}
