package remains

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/backends/docker"
	"ringside/backends/docker/layer"
)

// CopyWhole copies what a stopped container has written outside volumes into another one of the same image.
func CopyWhole(ctx context.Context, e *docker.Engine, from *docker.Container, to string) error {
	r := Rule{ByPlace: true}.For(e, from)
	all, err := layer.Read(ctx, e, from.ID, func(name string) bool { return isWorthKeeping(name) || r.carries(name) })
	if err != nil {
		return err
	}
	return all.Copy(ctx, e, from.ID, to)
}

// Handover is what a container of another image gets of its predecessor's files. A file that the new image
// has changed is never overwritten.
type Handover struct {
	Files     layer.Files
	Conflicts []string // they would come along, but the new image has changed them too
	Data      []string // what Files has of databases and users' data
	LeftData  []string // and what it lacks
}

// ReadHandover compares the old container's files with those of both images. fresh must not have run.
func (r Rule) ReadHandover(ctx context.Context, e *docker.Engine, old, fresh *docker.Container) (h Handover, _ error) {
	r = r.For(e, old)
	left, err := e.Left(ctx, old.ID)
	if err != nil {
		return h, err
	}
	own, err := layer.Select(left, r.carries)
	if err != nil {
		return h, err
	}
	changes, err := own.CompareImages(ctx, e, old, fresh)

	// Half of a database, or of the accounts, would be worse than either whole.
	wholeOf := func(name string) string {
		if accountList.MatchString(name) {
			return "accounts"
		}
		return cmp.Or(findPlace(r.Databases, name), name)
	}
	isGivenUp := map[string]bool{}
	for _, name := range changes.OnBothSides {
		isGivenUp[wholeOf(name)] = true
		isListed, _ := r.findListed(name)
		if (isListed || r.isInCarriedPlace(name)) && !accountList.MatchString(name) && !systemList.MatchString(name) {
			h.Conflicts = append(h.Conflicts, name)
		}
	}

	h.Files = own.Only(func(name string) bool { return !changes.IsImages[name] && !isGivenUp[wholeOf(name)] })
	h.Data = h.Files.Only(r.isData).Places()
	lacking, _ := layer.Select(left, func(name string) bool { return r.isData(name) && (!own.Has(name) || isGivenUp[wholeOf(name)]) })
	if lacking.HasContent(ctx, e, old.ID) {
		h.LeftData = lacking.Places()
	}
	return h, err
}

// CheckNothingLost returns an error if the old container has the only copy of a database or of users' data.
// hasHandedOver means that the successor got all that the rule carries, and may have changed it since.
func (r Rule) CheckNothingLost(ctx context.Context, e *docker.Engine, old *docker.Container, successor string, hasHandedOver bool) error {
	r = r.For(e, old)
	files, err := layer.Read(ctx, e, old.ID, func(name string) bool {
		switch {
		case slices.Contains(r.Keys, name), slices.Contains(r.Unproven, name):
			return true
		case r.carries(name):
			return !hasHandedOver && (r.isData(name) || !r.ByPlace)
		}
		return r.ByPlace && r.isData(name)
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
	const limit = 20 * time.Second // large files must not delay a rollback
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	files, err := layer.Read(ctx, e, successor.ID, func(name string) bool { return isWorthNaming(name) || isInDataPlace(name) })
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
