package backup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/backends/base/human"
	"ringside/backends/base/network"
	"ringside/backends/fleet"
)

// neighbour is another service of this configuration whose backups are on the disk of a new one.
type neighbour struct {
	service fleet.Service
	next    *folder // stands for the backup that it would make now
}

func (n neighbour) listEvictable() []Entry { return listEvictable(n.service, n.next, false) }

// findNeighbours asks no server, so it takes each project from the newest backup; see checkNeighbour.
func findNeighbours(f *fleet.Fleet, s fleet.Service, fresh *folder) (found []neighbour) {
	ours, isKnown := measureDisk(fresh.dir)
	if f == nil || !isKnown || !isHome(s, filepath.Dir(fresh.dir)) {
		return nil
	}

	for _, other := range f.Services {
		if other.Name == s.Name || other.Backups.Keep.IsAll() {
			continue
		}
		dir, err := NewDir(other, "next", fresh.Began)
		if err != nil {
			continue
		}
		if theirs, isKnown := measureDisk(dir); !isKnown || theirs.device != ours.device {
			continue
		}

		folders := listFolders(filepath.Dir(dir))
		newest := slices.IndexFunc(folders, func(b *folder) bool { return b.Service == other.Name && b.describe().isExactly(other) })
		if newest < 0 {
			continue
		}
		m := Manifest{Service: other.Name, Environment: other.Environment, Project: folders[newest].Project, Site: other.SiteURL(), Alias: aliasOf(other), Began: fresh.Began}
		found = append(found, neighbour{other, &folder{Manifest: m, dir: dir}})
	}
	return found
}

// checkNeighbour fails unless the backups are the neighbour's own, and no run may need one of them.
func (c copier) checkNeighbour(ctx context.Context, n neighbour) error {
	ctx, cancel := context.WithTimeout(network.Untracked(ctx), services.ReadLimit) // containers may be paused meanwhile
	defer cancel()

	estate, err := services.ReadReachableEstate(ctx, c.world, n.service)
	switch {
	case err != nil:
		return err
	case estate.Project != n.next.Project:
		return errors.New("they are of another Compose project")
	case estate.History.Restore.Unfinished:
		return errors.New("a restore has not finished")
	}

	if holds := guards.Held(ctx, c.env, []fleet.Target{n.service.Target()}); holds != nil {
		return errors.New(holds[0].Text)
	}
	holder, err := lock.FindHolder(ctx, c.env, c.world, n.service)
	if holder != "" {
		return fmt.Errorf("a run may need them: %s", holder)
	}
	return err
}

// noteNeighbours tells a plan's reader which backups of other services may give way.
func noteNeighbours(t *services.Findings, f *fleet.Fleet, s fleet.Service, planned *folder) {
	for _, n := range findNeighbours(f, s, planned) {
		if spares := n.listEvictable(); spares != nil {
			t.Add("backup/spares", actions.Note, n.service.Name, "if the disk is short of space, loses up to %s that only the 48 hours keep", human.Count(len(spares), "backup"))
		}
	}
}
