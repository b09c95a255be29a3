package layer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"ringside/backends/docker"
)

// Changes is how a new image differs from the old one, in the files that a container has changed.
type Changes struct {
	IsImages    map[string]bool // the new image has changed the file, or has it as a directory
	OnBothSides []string        // those whose content the container has changed too, and differently
}

// CompareImages reads the files in the old container, in its image, and in fresh, which must not have run.
func (s Files) CompareImages(ctx context.Context, e *docker.Engine, old, fresh *docker.Container) (c Changes, _ error) {
	if s.Roots == nil {
		return c, nil
	}
	copied, err := Read(ctx, e, fresh.ID, s.Has) // by an attempt that was cut short
	if err != nil {
		return c, err
	}
	open := s.Only(func(name string) bool { return !copied.Has(name) })

	inNewImage, unread := open.readSums(ctx, e, fresh.ID)
	inOldImage, err := open.Only(func(name string) bool { return !s.added[name] }).readInImage(ctx, e, old)
	if err := cmp.Or(unread, err); err != nil {
		return c, err
	}

	isNewRelease := func(name string) bool { return inNewImage[name] != inOldImage[name] }
	c.IsImages = map[string]bool{}
	for name := range open.added {
		c.IsImages[name] = isNewRelease(name) || inNewImage[name] == sumOfDirectory
	}

	contested, err := open.Only(isNewRelease).readSums(ctx, e, old.ID)
	for _, name := range slices.Sorted(maps.Keys(contested)) {
		if sum := contested[name]; sum != inNewImage[name] && sum != inOldImage[name] { // or only its owner or mode has changed
			c.OnBothSides = append(c.OnBothSides, name)
		}
	}
	return c, err
}

// readInImage finds nothing if the container's image is gone, so that its files count as changed.
func (s Files) readInImage(ctx context.Context, e *docker.Engine, c *docker.Container) (sums map[string]string, _ error) {
	if len(s.Roots) == 0 {
		return nil, nil
	}

	err := e.WithScratch(ctx, fmt.Sprintf("files-%.12s", c.ID), docker.Idle(c.ImageID), func(id string) (err error) {
		sums, err = s.readSums(ctx, e, id)
		return err
	})
	if docker.IsNotFound(err) {
		return nil, nil
	}
	return sums, err
}

// ImageLacks returns a test of whether a container's image lacks a directory, even if the container has made it.
// left has that container's files, or is nil if they are not read yet.
func ImageLacks(ctx context.Context, e *docker.Engine, id string, left *docker.Left) func(dir string) (bool, error) {
	return func(dir string) (bool, error) {
		if dir == "/" {
			return false, nil
		}
		if left == nil {
			read, err := e.Left(ctx, id)
			if err != nil {
				return false, err
			}
			left = &read
		}
		if i := slices.IndexFunc(left.Changes, func(c docker.Change) bool { return c.Path == dir }); i >= 0 {
			return left.Changes[i].Added, nil
		}

		_, err := e.ModeOf(ctx, id, dir)
		if docker.IsNotFound(err) {
			return true, nil
		}
		return false, err
	}
}

// FindDifferent returns the files of one container that the other lacks, or has with other content.
func (s Files) FindDifferent(ctx context.Context, e *docker.Engine, id, other string) (names []string, _ error) {
	own, unread := s.readSums(ctx, e, id)
	others, err := s.readSums(ctx, e, other)
	for _, name := range slices.Sorted(maps.Keys(own)) {
		if own[name] != sumOfDirectory && own[name] != others[name] {
			names = append(names, name)
		}
	}
	return names, cmp.Or(unread, err)
}

// Copy is where another container may have the files of a directory.
type Copy struct{ From, Container, To string }

func (c Copy) pathOf(name string) string { return path.Join(c.To, strings.TrimPrefix(name, c.From)) }

// AreIn reports whether a copy has all files of a container, with the same content. If it is true with an error,
// the copy has a sample of the files, but their content is unknown.
func (s Files) AreIn(ctx context.Context, e *docker.Engine, id string, c Copy) (bool, error) {
	names := s.Leaves()
	copies := Files{added: map[string]bool{}}
	for _, name := range names {
		copies.added[c.pathOf(name)] = true
	}
	for _, root := range s.Roots {
		if isWithin(c.From, root) {
			root = c.From
		}
		copies.Roots = append(copies.Roots, c.pathOf(root))
	}

	sample, err := copies.ReadStarts(ctx, e, c.Container)
	isAbsent := func(start Start) bool { return start.header.Name == "" }
	if err != nil || len(sample) == 0 || slices.ContainsFunc(slices.Collect(maps.Values(sample)), isAbsent) {
		return false, err
	}

	theirs, err := copies.readSums(ctx, e, c.Container)
	if err != nil {
		return true, err
	}
	if slices.ContainsFunc(names, func(name string) bool { return theirs[c.pathOf(name)] == "" }) {
		return false, nil
	}

	own, err := s.readSums(ctx, e, id)
	differs := func(name string) bool { return own[name] != "" && own[name] != theirs[c.pathOf(name)] }
	return !slices.ContainsFunc(names, differs), err
}
