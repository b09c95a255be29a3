package backup

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
)

// A run holds its claim until no later stage uses the data.
func TestTheCopyFollowsInAStageThatUsesNoData(t *testing.T) {
	p := saving{Verify: true, Copies: true, Forgets: true, Uses: []fleet.Target{{Kind: fleet.KindVolume, Name: "uploads"}}}
	plan, err := p.plan(&actions.Env{}, nil, newShop(fleet.Backups{}))
	if err != nil {
		t.Fatal(err)
	}

	for _, step := range plan.Steps {
		isOffsite := step.Key == keyCopy || step.Key == keyForget
		if isLater, usesData := step.Stage > 0, step.Effects != nil; isLater != isOffsite || usesData == isOffsite {
			t.Errorf("%s is in stage %d, with the effects %v", step.Key, step.Stage, step.Effects)
		}
	}
}

func TestADamagedBackupIsNotCopied(t *testing.T) {
	s := newShop(fleet.Backups{Directory: t.TempDir()})
	b := drawnBackup{size: 100}
	b.Manifest = Manifest{Service: s.Name, Environment: s.Environment, Site: s.SiteURL(), Began: firstNight}
	b.dir, _ = NewDir(s, "7k2p", b.Began)
	b.write(t)
	if err := os.Truncate(filepath.Join(b.dir, "uploads.tar"), 50); err != nil {
		t.Fatal(err)
	}

	err := storeIfIntact(t.Context(), unwatched{}, nil, listCopyable(s, s.Backups.Directory)[0])
	if left := listCopyable(s, s.Backups.Directory); !errors.Is(err, errDamaged) || left != nil {
		t.Errorf("got %v, and %+v left to copy; want a damaged backup, and none", err, left)
	}
}

func TestOldBackupsAreDeletedAfterTheCopyEvenIfThatFails(t *testing.T) {
	p := saving{Copies: true, Forgets: true, Expired: []string{"old"}}
	plan, err := p.plan(&actions.Env{}, nil, newShop(fleet.Backups{}))
	if err != nil {
		t.Fatal(err)
	}

	var keys []string
	for _, step := range plan.Steps[2:] {
		keys = append(keys, step.Key)
	}
	if want := []string{keyCopy, keyExpire, keyForget}; !slices.Equal(keys, want) {
		t.Fatalf("got the steps %q, want %q", keys, want)
	}

	const complete, copying, expire, forget = 1, 2, 3, 4
	if got, before := plan.Steps[expire].Stage, plan.Steps[copying].Stage; got <= before {
		t.Errorf("got stage %d, want one after the copy's %d, which a failure ends", got, before)
	}
	got := []bool{plan.Unaffected(copying, expire), plan.Unaffected(copying, forget), plan.Unaffected(complete, expire)}
	if want := []bool{true, false, false}; !slices.Equal(got, want) {
		t.Errorf("deleting here and off-site after a failed copy, and here after an incomplete backup: got %v, want %v", got, want)
	}
}

func TestAReplacedSnapshotIsNoCopy(t *testing.T) {
	left := dropReplaced([]Entry{
		{Name: "monday", Snapshot: "partial"},
		{Name: "monday", Snapshot: "whole", replaces: []string{"partial", "other"}},
		{Name: "tuesday", Snapshot: "other"},
	})
	if len(left) != 2 || left[0].Snapshot != "whole" || !slices.Equal(left[0].replaces, []string{"partial"}) {
		t.Errorf("got %+v, want the whole snapshot, and that of the other backup", left)
	}
}
