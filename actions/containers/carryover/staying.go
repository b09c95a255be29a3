package carryover

import (
	"context"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/shellquote"
	"ringside/backends/docker"
	"ringside/backends/docker/layer"
)

// mostPlaces is the number of places in a sentence. Only loose files in / can exceed it.
const mostPlaces = 20

// Staying is the files that a successor does not get, apart from logs and caches.
type Staying struct {
	Tops    []layer.Place
	Details []layer.Place // nil if they say no more than Tops
	Roots   []string      // for DescribeFetch, and cut off once they are too many to name
}

// planLimit is how long a plan measures one container's files. Its reading of the engine gets stale meanwhile.
const planLimit = time.Second

// selectNamed leaves out logs and caches.
func selectNamed(left docker.Left, stays func(string) bool) layer.Files {
	files, _ := layer.Select(left, func(name string) bool { // they are only named, so their number is no error
		return (isWorthNaming(name) || findDataDirectory(name) != "") && stays(name)
	})
	return files
}

func measure(ctx context.Context, limit time.Duration, e *docker.Engine, id string, files layer.Files, starts map[string]layer.Start) Staying {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	inventory := files.Measure(ctx, e, id, starts)

	roots := inventory.Roots()
	s := Staying{Tops: inventory.ByTop(), Roots: roots[:min(len(roots), mostPlaces+1)]}
	if details := inventory.ByDirectory(); len(details) > min(len(s.Tops), mostPlaces) {
		s.Details = details
	}
	return s
}

func describePlaces(places []layer.Place, most int) string {
	var texts []string
	for _, p := range places {
		texts = append(texts, p.String())
	}
	return human.Few(texts, most)
}

// String lists the top directories.
func (s Staying) String() string { return describePlaces(s.Tops, mostPlaces) }

// DescribeDetails lists every directory.
func (s Staying) DescribeDetails() string { return describePlaces(s.Details, len(s.Details)) }

// Explain says what the old container, which is kept under a name, has and how to get it. The label
// comes second, because Compose adds one by replacing the container, which deletes these files.
func (s Staying) Explain(name string) string {
	return "the old container keeps " + s.String() + "; to bring files along, list them in the engine's update_carry (for future containers, in the label " +
		labelCarry + "); to fetch them: " + DescribeFetch(name, s.Roots)
}

// DescribeFetch returns the command that copies some paths out of a container, on its engine's host.
func DescribeFetch(container string, paths []string) string {
	if len(paths) == 1 {
		return shellquote.Join("docker", "cp", container+":"+paths[0], ".")
	}

	command := shellquote.Join("mkdir", "-p", container) + " && "
	unpack := []string{"tar", "-xf", "-", "-C", container}
	if len(paths) > mostPlaces { // the engine lists all that the container has written
		list := container + ".files"
		command += shellquote.Join("docker", "diff", container) + " | " + shellquote.Join("sed", "-n", "s,^[AC] /,,p") + " >" + shellquote.Join(list) + " && "
		unpack = append(unpack, "--no-recursion", "-T", list)
	} else {
		unpack = append(unpack, "--")
		for _, p := range paths {
			unpack = append(unpack, strings.TrimPrefix(p, "/"))
		}
	}
	return command + shellquote.Join("docker", "export", container) + " | " + shellquote.Join(unpack...)
}

// Outcome is what has become of a container's files after an update.
type Outcome struct {
	Staying
	Carried  []string // the places of the databases and users' data that came along
	OnlyCopy []string // and of those that did not, unless the successor or the old image has the same contents
}

// readLeftBehind returns a replaced container's files, and a test of whether one has not come along. leftOut
// has the places that are known to have stayed.
func (r Rule) readLeftBehind(ctx context.Context, e *docker.Engine, oldID, successor string, leftOut []string) (_ docker.Left, stays func(string) bool, _ error) {
	left, err := e.Left(ctx, oldID)
	if err != nil {
		return left, nil, err
	}
	if r, err = r.placeIn(ctx, e, oldID, left, layer.ImageLacks(ctx, e, successor, nil)); err != nil {
		return left, nil, err
	}

	carried, uncopyable := layer.Select(left, r.carries)
	if left.Changes == nil && uncopyable != nil {
		return left, nil, uncopyable
	}
	return left, func(name string) bool {
		return uncopyable != nil || !carried.Has(name) || findPlace(leftOut, r.wholeOf(name)) != ""
	}, nil
}

// ReadStaying is the quick part of ReadOutcome, for a plan.
func (r Rule) ReadStaying(ctx context.Context, e *docker.Engine, old *docker.Container, successor string, leftOut []string) (Staying, error) {
	left, stays, err := r.For(e, old).readLeftBehind(ctx, e, old.ID, successor, leftOut)
	if err != nil {
		return Staying{}, err
	}
	return measure(ctx, 2*planLimit, e, old.ID, selectNamed(left, stays), nil), nil
}

// ReadOutcome compares a replaced container with its successor. givenUp is that of their Handover.
func (r Rule) ReadOutcome(ctx context.Context, e *docker.Engine, old *docker.Container, successor string, givenUp []string) (o Outcome, _ error) {
	r = r.For(e, old)
	left, stays, err := r.readLeftBehind(ctx, e, old.ID, successor, givenUp)
	if err != nil {
		return o, err
	}
	o.Staying = measure(ctx, compareLimit, e, old.ID, selectNamed(left, stays), nil)

	carried, _ := layer.Select(left, func(name string) bool { return r.isData(name) && !stays(name) })
	o.Carried = carried.Places()

	limited, cancel := context.WithTimeout(ctx, compareLimit)
	defer cancel()
	lacking, _ := layer.Select(left, func(name string) bool { return r.isData(name) && stays(name) })
	if different, err := lacking.FindDifferent(limited, e, old.ID, successor); err == nil { // otherwise they all count
		lacking = lacking.OnlyLeaves(func(name string) bool {
			_, isDifferent := slices.BinarySearch(different, name)
			return isDifferent
		})
	}
	o.OnlyCopy = lacking.WithoutOriginals(ctx, e, old).Places()
	return o, nil
}
