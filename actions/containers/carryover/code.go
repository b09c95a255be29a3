package carryover

import (
	"context"
	"path"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/layer"
)

// A start may unpack a release only if its directory is missing, as Tomcat does. So a guess never creates a
// directory in which the old container has code.

const (
	longestStart = time.Minute     // until it has unpacked its code
	restOfStart  = 2 * time.Second // after that
)

// findUnpackedData returns the added directories around users' data into which the first start has put code.
// What came later, such as an uploaded page, is data.
func (r Rule) findUnpackedData(ctx context.Context, e *docker.Engine, c *docker.Container, left docker.Left) (dirs []string) {
	files, _ := layer.Select(left, func(name string) bool { return findDataDirectory(name) != "" }) // the handover reports that
	isCandidate := func(name string) bool { return layer.IsCode(name) && !uploadsPlace.MatchString(name) }
	code := files.OnlyLeaves(isCandidate)

	ctx, cancel := context.WithTimeout(ctx, timesLimit)
	defer cancel()
	inventory := code.Measure(ctx, e, c.ID, nil)
	for _, root := range code.Roots {
		isUnpacked := slices.ContainsFunc(code.Leaves(), func(name string) bool {
			h := inventory.Header(name)
			return h != nil && strings.HasPrefix(name, root+"/") && h.ModTime.Before(r.FirstStart.Add(restOfStart)) && !mayBeBrought(c, h.ModTime)
		})
		if isUnpacked {
			dirs = append(dirs, root)
		}
	}
	return dirs
}

// mayBeBrought reports whether an earlier update may have copied a file into c.
func mayBeBrought(c *docker.Container, written time.Time) bool {
	return c.Labels[docker.LabelReplaces] != "" && written.Before(c.Created.Truncate(time.Second))
}

// findLackedCode returns the outermost directories around guessed files that the new image lacks, and in which
// the old container has code.
func (r Rule) findLackedCode(ctx context.Context, e *docker.Engine, oldID string, old docker.Left, lacks func(dir string) (bool, error)) (dirs []string, _ error) {
	if r.FirstStart.IsZero() { // the run's plan has promised to copy those files
		return nil, nil
	}

	hasOwnCode, isAround := map[string]bool{}, map[string]bool{}
	for _, c := range old.Changes {
		if layer.IsCode(c.Path) && isWorthNaming(c.Path) && findDataDirectory(c.Path) == "" {
			markParents(hasOwnCode, c.Path)
		}
		if r.isGuessed(c.Path) {
			markParents(isAround, c.Path)
		}
	}
	for _, dir := range r.Unpacked {
		hasOwnCode[dir] = true
		markParents(hasOwnCode, dir)
	}

	isMountedInto := map[string]bool{} // the engine creates those anyway
	for _, mount := range old.Mounts {
		markParents(isMountedInto, mount)
	}

	all, _ := layer.Select(old, func(string) bool { return true }) // its roots are not used
	outermostFirst := slices.SortedFunc(slices.Values(old.Changes), func(a, b docker.Change) int { return strings.Compare(a.Path, b.Path) })
	for _, c := range outermostFirst {
		mayHaveCode := hasOwnCode[c.Path] || !c.Added
		if !isAround[c.Path] || !mayHaveCode || isMountedInto[c.Path] || findPlace(dirs, c.Path) != "" {
			continue
		}

		isLacked, err := lacks(c.Path)
		if err != nil {
			return nil, err
		}
		if isLacked && (hasOwnCode[c.Path] || all.MayHaveImageCodeIn(ctx, e, oldID, c.Path)) {
			dirs = append(dirs, c.Path)
		}
	}
	return dirs, nil
}

func markParents(set map[string]bool, name string) {
	for dir := path.Dir(name); !set[dir]; dir = path.Dir(dir) {
		set[dir] = true
	}
}

// findUndecided returns the places of the guessed files in r.lackedCode that have changed since the first start of c,
// or that an earlier update has brought.
func (r Rule) findUndecided(ctx context.Context, e *docker.Engine, c *docker.Container, left docker.Left) (places []string) {
	all, _ := layer.Select(left, func(name string) bool { return findPlace(r.lackedCode, name) != "" }) // its roots are merged
	guessed := all.OnlyLeaves(func(name string) bool {
		isTemporary := !r.isWithDatabase(name) && scratchPlace.MatchString(name)
		return r.isGuessed(name) && !isDisposable(name) && !isTemporary
	})
	if len(guessed.Roots) == 0 {
		return nil
	}

	inventory := all.Measure(ctx, e, c.ID, nil)
	start := firstStart{created: c.Created, end: r.findEndOfStart(all, inventory), files: all, headerOf: inventory.Header}
	start.timeOfDirectory = func(dir string) time.Time {
		_, written, _ := e.Stat(ctx, c.ID, dir) // no time is no proof
		return written
	}

	// An unpacked file may keep its time. Its directories show when it came, but not when the start ended.
	unpacking := start
	unpacking.end = r.FirstStart.Add(longestStart)

	changed := guessed.OnlyLeaves(func(name string) bool {
		h := inventory.Header(name)
		switch {
		case h == nil:
			return inventory.HasFile(name)
		case !inventory.HasFile(name):
			return false
		case mayBeBrought(c, h.ModTime):
			return true
		case h.ModTime.Before(c.Created.Truncate(time.Second)):
			return !unpacking.explains(name)
		}
		return !start.explains(name)
	})

	for _, name := range changed.WithoutOriginals(ctx, e, c).Leaves() {
		places = append(places, r.placeToList(name))
	}
	slices.Sort(places)
	return slices.Compact(places)
}

// findEndOfStart goes by the code that the first start has written.
func (r Rule) findEndOfStart(files layer.Files, inventory layer.Inventory) time.Time {
	last := r.FirstStart
	for _, name := range files.Leaves() {
		h := inventory.Header(name)
		isCode := h != nil && layer.IsCode(name) && !uploadsPlace.MatchString(name)
		if isCode && h.ModTime.After(last) && h.ModTime.Before(r.FirstStart.Add(longestStart)) {
			last = h.ModTime
		}
	}
	return last.Add(restOfStart)
}

// placeToList returns the path with which a list decides about a file and its like, but about no code.
func (r Rule) placeToList(name string) string {
	if dir := findPlace(r.Extra, name); dir != "" {
		return dir
	}
	if dir := findDataDirectory(name); dir != "" && findPlace(r.Unpacked, name) == "" {
		return dir
	}
	return r.wholeOf(name)
}

// DescribeUndecided asks about the result of Handover.FindUndecided. It follows the container's name.
func DescribeUndecided(places []string) string {
	const most = 10
	return "has changed data among code, in a directory that the new image lacks: " + human.Few(places, most) +
		". A copy would create that directory, and the new release might then not unpack itself. To carry it, list it in the engine's update_carry (or the label " +
		labelCarry + "); to leave it in the old container, list it in update_leave (or " + labelLeave + ")"
}
