package data

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/moby/moby/api/types/mount"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/docker/layer"
	"ringside/backends/fleet"
)

// FindingDiscarded is the warning of data that a release leaves behind in the live containers.
const FindingDiscarded = "data/discarded"

// Limits on the check of a release.
const (
	discardLimit = time.Minute // for reading a container, and again for comparing its files with the volumes
	maxReads     = 8           // containers at a time
)

// Replaced is a live container that a release does without.
type Replaced struct {
	Engine    *docker.Engine
	Container *docker.Container
	Part      string

	// Mounts returns those of its successor. It is called only if the container has data.
	Mounts func() []docker.Storage
}

// ListReplaced returns the web containers, workers and singletons of a live colour.
func ListReplaced(w services.World, st deployed.Service, mountsOf func(engine, role string) []docker.Storage) (list []Replaced) {
	for _, at := range st.Colour(st.Live).Engines {
		e, isConfigured := w.Engine(at.Engine)
		if !isConfigured || at.Err != nil { // the plan says so itself
			continue
		}

		for _, c := range at.Web() {
			list = append(list, Replaced{e, c, st.Compose.Service, func() []docker.Storage { return mountsOf(at.Engine, "") }})
		}
		for _, r := range at.Current() {
			if r.Kind().Lasts() {
				list = append(list, Replaced{e, r.Container, r.Called(), func() []docker.Storage { return mountsOf(at.Engine, r.Called()) }})
			}
		}
	}
	return list
}

// DiscardCheck finds the data outside volumes that users lose with a release.
type DiscardCheck struct {
	Service fleet.Service
	Project string // Compose's
	History record.History

	IsWayBack  bool // it gets only notes, and little time
	KeepsUsers bool // they stay on the live release for now, so it gets only notes
}

// Begin reads the containers beside the rest of a plan, so that they cost it few round trips.
func (ck DiscardCheck) Begin(ctx context.Context, replaced []Replaced) (wait func() services.Findings) {
	if actions.WantsOnlyBlocks(ctx) {
		replaced = nil
	}

	found := make([]services.Findings, len(replaced))
	var reading safe.Group
	reading.Go("read the files of "+ck.Service.Name, func() {
		safe.Each("read a container's files", replaced, maxReads, func(i int, r Replaced) { found[i] = ck.judge(ctx, r) })
	})
	return func() services.Findings {
		reading.Wait()
		return slices.Concat(found...)
	}
}

func (ck DiscardCheck) judge(ctx context.Context, r Replaced) (findings services.Findings) {
	limit := discardLimit
	if ck.IsWayBack {
		limit = carryover.ReadLimit / 2
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	subject := r.Engine.Spec().Name + "/" + r.Container.Name
	found, err := readUnmounted(limited, r.Engine, r.Container, r.Part, ck.Service, ck.History)
	if docker.IsNotFound(err) {
		return nil
	}

	var mounts []docker.Storage
	if !found.IsEmpty() && !ck.IsWayBack {
		mounts = slices.DeleteFunc(r.Mounts(), func(m docker.Storage) bool { return !IsIn(m) })
		err = errors.Join(err, dropCopied(ctx, r, &found, mounts))
	}
	if found.IsEmpty() {
		if err != nil {
			findings.Lead("data/layer-unknown", subject, "not checked: whether users lose data that %s has outside volumes: %s", r.Part, fleet.Reason(err))
		}
		return findings
	}

	files := human.Few(found.Files.Leaves(), 4)
	cure := move{Replaced: r, project: ck.Project, mounts: mounts}.describe(found.ListPlaces())
	switch {
	case ck.IsWayBack:
		findings.Lead(FindingDiscarded, subject, "users lose the data that %s has outside volumes: %s; to fetch it first, run on %s: %s",
			r.Part, files, r.Engine.Spec().Name, carryover.DescribeFetch(r.Container.Name, found.Files.Places()))
	case ck.KeepsUsers:
		findings.Lead(FindingDiscarded, subject, "with the swap, users lose the data that %s has outside volumes: %s. %s", r.Part, files, cure)
	default:
		findings.Add(FindingDiscarded, actions.Warn, subject, "users lose the data that %s has outside volumes: %s. %s", r.Part, files, cure)
	}
	return findings
}

// dropCopied leaves out the files that one of the mounts has too: at the same path, or else at its top. After an
// error, it has left out some that the mount has, but whose content it could not compare.
func dropCopied(ctx context.Context, r Replaced, found *carryover.Data, mounts []docker.Storage) (uncompared error) {
	ctx, cancel := context.WithTimeout(ctx, discardLimit)
	defer cancel()

	for _, m := range mounts {
		withMount(ctx, r, m, func(scratch string) {
			drop := func(from string, isChosen func(name string) bool) {
				copied := layer.Copy{From: from, Container: scratch, To: scratchMount}
				hasAll, err := found.Files.OnlyLeaves(isChosen).AreIn(ctx, r.Engine, r.Container.ID, copied)
				if hasAll {
					found.Files = found.Files.OnlyLeaves(func(name string) bool { return !isChosen(name) })
					uncompared = errors.Join(uncompared, err)
				}
			}

			drop(m.Path, func(name string) bool {
				innermost, _ := FindMountOf(mounts, name)
				return innermost == m
			})
			for _, place := range found.ListPlaces() {
				drop(path.Dir(place.Path), func(name string) bool {
					return slices.Contains(place.Files, name) || strings.HasPrefix(name, place.Path+"/")
				})
			}
		})
		if found.IsEmpty() {
			break
		}
	}
	return uncompared
}

// scratchMount is where a scratch container has the volume that is compared.
const scratchMount = "/ringside-volume"

// withMount calls use with a container that has a volume or a directory, and never starts. It does
// nothing if that storage does not exist or cannot be read, since no copy is proven then.
func withMount(ctx context.Context, r Replaced, m docker.Storage, use func(scratch string)) {
	readOnly := mount.Mount{Type: mount.TypeBind, Source: m.OnHost, Target: scratchMount, ReadOnly: true}
	if m.Volume != "" {
		if missing, err := r.Engine.LacksVolumes(ctx, m.Volume); err != nil || missing != nil { // the engine would create it
			return
		}
		readOnly = r.Engine.Within(docker.Resource{Name: m.Volume}, ".", scratchMount, true)
	}

	spec := docker.Idle(r.Container.ImageID)
	spec.Host.Mounts = []mount.Mount{readOnly}
	_ = r.Engine.WithScratch(ctx, fmt.Sprintf("volume-%.12s", r.Container.ID), spec, func(id string) error {
		use(id)
		return nil
	})
}
