package backup

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/fleet"
)

// Each of seven earlier backups, and the new one, takes 10 of a disk of 200.
//
// Promise (data): The newest three backups are never deleted to make room, nor is one that a rule under `keep` keeps.
func TestOnlyWhatItsAgeHasKeptGivesWay(t *testing.T) {
	const earlier = 7
	week := fleet.Keep{Days: 7}

	for name, c := range map[string]struct {
		keep        fleet.Keep
		others      int64 // taken by other files
		isOtherDisk bool
		isUnknown   bool
		change      func(i int, b *drawnBackup)

		whileWriting, afterwards []int // deleted by then
	}{
		"above the floor":      {keep: week, others: 70},
		"only what is needed":  {keep: week, others: 85, whileWriting: []int{1, 2}, afterwards: []int{1, 2}},
		"the newest three":     {keep: week, others: 120, whileWriting: []int{1, 2, 3}, afterwards: []int{1, 2, 3, 4}},
		"the last five":        {keep: fleet.Keep{Days: 7, Last: 5}, others: 120, whileWriting: []int{1}, afterwards: []int{1, 2}},
		"no rule of 48 hours":  {keep: fleet.Keep{Last: 2}, others: 120},
		"no retention":         {others: 120},
		"unknown free space":   {keep: week, others: 120, isUnknown: true},
		"fits on another disk": {keep: week, others: 120, isOtherDisk: true},
		"another disk is full": {keep: week, others: 125, isOtherDisk: true, whileWriting: []int{1}, afterwards: []int{1}},
		"verified, or not copied yet": {keep: week, others: 120, whileWriting: []int{3}, afterwards: []int{3, 4}, change: func(i int, b *drawnBackup) {
			b.ForOffsite = i == 2
			if i == 1 {
				b.result = record.Verified
			}
		}},
		"incomplete ones replace nothing": {keep: week, others: 120, whileWriting: []int{1, 2}, afterwards: []int{1, 2}, change: func(i int, b *drawnBackup) {
			if i >= 6 {
				b.Missing = []Gap{{Name: "db"}}
			}
		}},
		"incomplete ones since the last good one": {keep: week, others: 120, whileWriting: []int{2, 3}, afterwards: []int{2, 3, 4}, change: func(i int, b *drawnBackup) {
			if i >= 2 {
				b.Missing = []Gap{{Name: "db"}}
			}
		}},
		"never a complete one": {keep: week, others: 120, whileWriting: []int{1, 3}, afterwards: []int{1, 3, 4}, change: func(i int, b *drawnBackup) {
			b.Missing = []Gap{{Name: "db"}}
			if i == 2 {
				b.result = record.Verified
			}
		}},
		"incomplete, without the rule of 48 hours": {keep: fleet.Keep{Last: 2}, others: 120, change: func(_ int, b *drawnBackup) {
			b.Missing = []Gap{{Name: "db"}}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(fleet.Backups{Directory: t.TempDir(), Keep: c.keep})
			var b drawnBackup
			var names []string
			for i := range earlier + 1 {
				b = drawnBackup{}
				b.Manifest = Manifest{Service: s.Name, Site: s.SiteURL(), Began: firstNight.Add(time.Duration(i) * time.Minute)}
				b.dir, _ = NewDir(s, "7k2p", b.Began)
				names = append(names, filepath.Base(b.dir))
				if c.change != nil {
					c.change(i, &b)
				}
				if i < earlier {
					b.write(t)
				}
			}

			f := &floor{service: s, fresh: &b.folder, pr: unwatched{}, isSiteDisk: !c.isOtherDisk}
			f.measure = func(string) (disk, bool) {
				used := c.others + 10*int64(len(listFolders(s.Backups.Directory)))
				return disk{free: 200 - used, size: 200}, !c.isUnknown
			}
			expectDeleted := func(when string, want []int) {
				t.Helper()
				var gone, reported []int
				for i, name := range names[:earlier] {
					if !exists(filepath.Join(s.Backups.Directory, name)) {
						gone = append(gone, i)
					}
				}
				for _, name := range f.deleted {
					reported = append(reported, slices.Index(names, name))
				}
				if !slices.Equal(gone, want) || !slices.Equal(reported, want) {
					t.Errorf("%s: deleted %v, and reported %v; want %v", when, gone, reported, want)
				}
			}

			f.makeRoom(10, 0)
			expectDeleted("while writing", c.whileWriting)
			b.write(t)
			f.countNewBackup()
			expectDeleted("afterwards", c.afterwards)
		})
	}
}

func TestAnIncompleteBackupStaysIfLaterOnesLackItsData(t *testing.T) {
	var series []Entry
	for i, source := range []string{"files", "files", "files", "files", "db", "files"} {
		began := firstNight.Add(time.Duration(10-i) * time.Minute)
		series = append(series, Entry{Name: strconv.Itoa(i), Began: began, Flaw: "incomplete", sizes: map[string]int64{source: 1}})
	}
	if got := listNames(chooseEvictable(nil, series, fleet.Keep{Days: 7})); !slices.Equal(got, []string{"3"}) {
		t.Errorf("%v may give way, want only 3", got)
	}
}

// writeBackups makes six, a minute apart. Only the second and the third are spares under "days".
func writeBackups(t *testing.T, s fleet.Service, first time.Time) (dirs []string) {
	for i := range 6 {
		var b drawnBackup
		b.Manifest = Manifest{Service: s.Name, Environment: s.Environment, Site: s.SiteURL(), Began: first.Add(time.Duration(i) * time.Minute)}
		b.dir, _ = NewDir(s, "7k2p", b.Began)
		b.write(t)
		dirs = append(dirs, b.dir)
	}
	return dirs
}

// newFullFloor is on a disk that stays full, whatever is deleted.
func newFullFloor(s fleet.Service, ending string) *floor {
	fresh := &folder{Manifest: Manifest{Service: s.Name, Environment: s.Environment, Site: s.SiteURL(), Began: firstNight.Add(time.Hour)}}
	dir, _ := NewDir(s, "7k2p", fresh.Began)
	fresh.dir = dir + ending
	return &floor{service: s, fresh: fresh, pr: unwatched{}, isSiteDisk: true, measure: func(string) (disk, bool) { return disk{size: 200}, true }}
}

func TestSparesGiveWayToARestoreExceptItsOwnBackup(t *testing.T) {
	s := newShop(fleet.Backups{Directory: t.TempDir(), Keep: fleet.Keep{Days: 7}})
	dirs := writeBackups(t, s, firstNight)
	f := newFullFloor(s, "-before-restore")
	f.inUse = filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dirs[1], f.inUse); err != nil {
		t.Skip(err)
	}
	want := []string{filepath.Base(dirs[2])}

	var findings services.Findings
	p := restoring{Dir: f.inUse, Safety: f.fresh.dir}
	p.planSpares(&findings, nil, &data.List{Estate: services.Estate{Service: s}}, f.fresh.Began)
	if len(findings) != 1 || !strings.Contains(findings[0].Text, "deleting "+want[0]+",") {
		t.Errorf("the plan says %v, want a note that names only %v", findings, want)
	}

	if f.makeRoom(10, 0); !slices.Equal(f.deleted, want) {
		t.Errorf("deleted %v, want %v", f.deleted, want)
	}
}

func TestSparesOfOtherConfiguredServicesGiveWay(t *testing.T) {
	week := fleet.Backups{Directory: t.TempDir(), Keep: fleet.Keep{Days: 7}}
	named := func(name string, b fleet.Backups) fleet.Service {
		s := newShop(b)
		s.Name = name
		s.OwnProxy.URL = "https://" + name + ".example"
		return s
	}

	blog := named("blog", fleet.Backups{Directory: week.Directory})
	shop := named("shop", week)
	wiki := named("wiki", fleet.Backups{Directory: t.TempDir(), Keep: fleet.Keep{Days: 7, Last: 4}})
	busy := named("busy", week)
	keepsAll := named("archive", blog.Backups)
	otherSite := shop
	otherSite.OwnProxy.URL = "https://other.example"
	otherEnvironment := shop
	otherEnvironment.Environment = "staging"

	ofShop := writeBackups(t, shop, firstNight.Add(time.Second))
	ofWiki := writeBackups(t, wiki, firstNight)
	for i, s := range []fleet.Service{blog, busy, keepsAll, otherSite, otherEnvironment, named("unconfigured", week)} {
		writeBackups(t, s, firstNight.Add(time.Duration(2+i)*time.Second))
	}

	f := newFullFloor(blog, "")
	f.neighbours = findNeighbours(&fleet.Fleet{Services: []fleet.Service{blog, shop, wiki, busy, keepsAll}}, blog, f.fresh)
	f.mayTake = func(n neighbour) bool { return n.service.Name != busy.Name }
	f.makeRoom(10, 0)
	if want := []string{filepath.Base(ofWiki[1]), filepath.Base(ofShop[1]), filepath.Base(ofShop[2])}; !slices.Equal(f.deleted, want) {
		t.Errorf("deleted %v, want %v", f.deleted, want)
	}
}
