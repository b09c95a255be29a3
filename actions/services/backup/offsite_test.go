package backup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
)

// A run holds its claim until no later stage uses the data.
func TestTheCopyFollowsInAStageThatUsesNoData(t *testing.T) {
	p := saving{Verify: true, Judged: true, Copies: true, Forgets: true, Uses: []fleet.Target{{Kind: fleet.KindVolume, Name: "uploads"}}}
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
