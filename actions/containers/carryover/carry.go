package carryover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"ringside/backends/docker"
	"ringside/backends/docker/layer"
)

// compareLimit keeps large files from delaying an update or its rollback.
const compareLimit = 20 * time.Second

// CopyWhole copies what a stopped container has written outside volumes into another one of the same image.
func CopyWhole(ctx context.Context, e *docker.Engine, from *docker.Container, to string) error {
	r := Rule{}.For(e, from)
	all, err := layer.Read(ctx, e, from.ID, func(name string) bool { return isWorthKeeping(name) || r.carries(name) })
	if err != nil {
		return err
	}
	return all.Copy(ctx, e, from.ID, to)
}

// Handover is what a container of another image gets of its predecessor's files. A file that the new image
// has changed is never overwritten, except by one of Compose's configs, as Compose does.
type Handover struct {
	Files     layer.Files
	GivenUp   []string // the files and databases that would come along, but the new image has changed them too
	Conflicts []string // the files among them that somebody must agree to lose

	rule Rule
	left docker.Left
}

// FindUndecided returns the places of the changed data that only a list can carry, or leave. It may take a while.
func (h Handover) FindUndecided(ctx context.Context, e *docker.Engine, old *docker.Container) []string {
	return h.rule.findUndecided(ctx, e, old, h.left)
}

// placeIn finds what the new image has no place for: users' data whose parent it lacks, and Rule.lackedCode.
func (r Rule) placeIn(ctx context.Context, e *docker.Engine, oldID string, old docker.Left, lacks func(dir string) (bool, error)) (_ Rule, err error) {
	if r.lackedCode, err = r.findLackedCode(ctx, e, oldID, old, lacks); err != nil {
		return r, err
	}

	r.lacksParent = map[string]bool{}
	for _, c := range old.Changes {
		dir := findDataDirectory(c.Path)
		if _, isKnown := r.lacksParent[dir]; isKnown || dir == "" {
			continue
		}

		if r.lacksParent[dir], err = lacks(path.Dir(dir)); err != nil {
			return r, err
		}
	}
	return r, nil
}

// ReadHandover compares the old container's files with those of both images. fresh must not have run.
func (r Rule) ReadHandover(ctx context.Context, e *docker.Engine, old, fresh *docker.Container) (h Handover, _ error) {
	left, err := e.Left(ctx, old.ID)
	if err != nil {
		return h, err
	}
	if r, err = r.For(e, old).placeIn(ctx, e, old.ID, left, layer.ImageLacks(ctx, e, fresh.ID, nil)); err != nil {
		return h, err
	}
	h.rule, h.left = r, left
	own, err := layer.Select(left, r.carries)
	if err != nil {
		return h, err
	}
	changes, err := own.CompareImages(ctx, e, old, fresh)

	for _, name := range changes.OnBothSides {
		if r.replacesDefault(name) {
			continue
		}
		h.GivenUp = append(h.GivenUp, r.wholeOf(name))
		listed, _ := r.findListed(name)
		isSystems := accountList.MatchString(name) || systemList.MatchString(name)
		if (listed != "" || r.isInCarriedPlace(name)) && !isSystems {
			h.Conflicts = append(h.Conflicts, name)
		}
	}
	h.Files = own.Only(func(name string) bool {
		isFree := !changes.IsImages[name] && !slices.Contains(h.GivenUp, r.wholeOf(name))
		return isFree || r.replacesDefault(name)
	})
	return h, err
}

// wholeOf returns what a file comes along with. Half of a database, or of the accounts, would be worse than either whole.
func (r Rule) wholeOf(name string) string {
	if accountList.MatchString(name) {
		return "/etc/passwd"
	}
	return cmp.Or(findPlace(r.Databases, name), name)
}

// CheckNothingLost returns an error if the old container has the only copy of a database or of users' data.
// hasHandedOver means that the successor got all that the rule carries, and may have changed it since.
func (r Rule) CheckNothingLost(ctx context.Context, e *docker.Engine, old *docker.Container, successor string, hasHandedOver bool) error {
	r = r.For(e, old)
	files, err := layer.Read(ctx, e, old.ID, func(name string) bool {
		isHandedOver := hasHandedOver && (r.carries(name) || !r.FirstStart.IsZero()) // or ReadOutcome has found another copy
		return r.isData(name) && !isHandedOver
	})
	if err != nil {
		return err
	}

	lacking, err := files.FindDifferent(ctx, e, old.ID, successor)
	if err != nil {
		return fmt.Errorf("it may be the only container that has its data: %w", err)
	}
	if lacking != nil {
		return errors.New("no other container has its " + lacking[0])
	}
	return nil
}

// FindWrittenSince returns the successor's own files that the old container lacks, or has with other content.
// After an error, they are only the places of all its files.
func (r Rule) FindWrittenSince(ctx context.Context, e *docker.Engine, old, successor *docker.Container) (names []string, hasData bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, compareLimit)
	defer cancel()

	files, err := layer.Read(ctx, e, successor.ID, func(name string) bool { return isWorthNaming(name) || findDataDirectory(name) != "" })
	if err == nil {
		names, err = files.FindDifferent(ctx, e, successor.ID, old.ID)
	}
	if err != nil {
		return files.Roots, false, err
	}

	for _, db := range files.Only(mayBeDatabase).FindDatabases(nil) {
		r.Databases = append(slices.Clip(r.Databases), db.Place)
	}
	return names, slices.ContainsFunc(names, r.For(e, successor).isData), nil
}
