package services

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

// estateLimit is how long an engine may be silent while all its containers are read.
const estateLimit = 20 * time.Second

// Estate is everything that a service has on its engines, in the order of the configuration.
type Estate struct {
	fleet.Service
	Project string // Compose's, from the record; "" if it has none
	History record.History
	Engines []EngineEstate
	Silent  []SilentEngine // see ReadReachableEstate
}

// SilentEngine is one that could not be read.
type SilentEngine struct {
	Name string
	Err  error
}

// CheckWhole fails if an engine is silent.
func (e Estate) CheckWhole() error {
	var errs []error
	for _, silent := range e.Silent {
		errs = append(errs, silent.Err)
	}
	return errors.Join(errs...)
}

// EngineEstate is the share of one engine.
type EngineEstate struct {
	Engine    *docker.Engine
	Picture   sharing.Picture
	Releases  []*docker.Container // of both colours
	LongLived []*docker.Container
	CoOwners  []string // other services with the same Compose project
}

// ReadEstate fails unless every engine answers. It asks no proxy.
func ReadEstate(ctx context.Context, w World, s fleet.Service) (Estate, error) {
	estate, _ := ReadReachableEstate(ctx, w, s)
	return estate, estate.CheckWhole()
}

// ReadReachableEstate fails only if no engine answers. The estate's service has only those that do.
func ReadReachableEstate(ctx context.Context, w World, s fleet.Service) (Estate, error) {
	ctx, cancel := bound.Silence(ctx, estateLimit)
	defer cancel()

	shares := make([]EngineEstate, len(s.Engines))
	errs := make([]error, len(s.Engines))
	safe.Each("read an engine of "+s.Name, s.Engines, safe.AllAtOnce, func(i int, name string) {
		on := &shares[i]
		if on.Engine, errs[i] = FindEngine(w, name); errs[i] == nil {
			on.Picture, errs[i] = sharing.Inspect(ctx, on.Engine)
		}
	})

	estate := Estate{Service: s}
	estate.Service.Engines = nil
	for i, name := range s.Engines {
		if errs[i] != nil {
			estate.Silent = append(estate.Silent, SilentEngine{name, errs[i]})
			continue
		}
		estate.Service.Engines = append(estate.Service.Engines, name)
		estate.Engines = append(estate.Engines, shares[i])
	}
	if estate.Engines == nil {
		return estate, estate.CheckWhole()
	}

	for i, on := range estate.Engines {
		has := record.Gather(s.Name, on.Picture.Containers, on.Picture.Records)
		estate.Engines[i].Releases = has.Containers
		estate.History = record.Merge(estate.History, has.History)
	}
	estate.Project = cmp.Or(s.Compose.Project, estate.History.ComposeProject())

	for i := range estate.Engines {
		on := &estate.Engines[i]
		on.Releases = append(on.Releases, on.Picture.Where(estate.isCompanion)...)
		on.LongLived = on.Picture.Where(func(c *docker.Container) bool {
			isAdopted := slices.ContainsFunc(on.Releases, func(r *docker.Container) bool { return r.ID == c.ID })
			return record.OfProject(c, estate.Project) && c.IsProjectMember() && !isAdopted
		})
		owners := record.Owners(estate.Project, on.Picture.Containers, on.Picture.Records)
		on.CoOwners = slices.DeleteFunc(owners, func(name string) bool {
			return name == s.Name || record.Gather(name, on.Picture.Containers, on.Picture.Records).Containers == nil
		})
	}
	return estate, nil
}

// isCompanion reports whether a container runs the application beside the web part, in a release in place.
// One with data of its own may be a database.
func (e Estate) isCompanion(c *docker.Container) bool {
	live := cmp.Or(e.History.KeptIn(fleet.Blue), e.History.KeptIn(fleet.Green))
	isMember := record.OfProject(c, e.Project) && c.IsProjectMember()
	if live == nil || !e.InPlace || !isMember {
		return false
	}
	m := live.Layout.Member(c.Service)
	if m.Name == "" || m.Database {
		return false
	}
	hasWebImage := m.Image == live.Layout.Member(e.Compose.Service).Image
	return hasWebImage || !sharing.KeepsData(c)
}

// FindEngine returns an engine that a plan names.
func FindEngine(w World, name string) (*docker.Engine, error) {
	e, ok := w.Engine(name)
	if !ok {
		return nil, fmt.Errorf("engine %s is not in the fleet any more", name)
	}
	return e, nil
}

// MountsAny reports whether a container mounts one of the volumes.
func MountsAny(c *docker.Container, volumes ...string) bool {
	return slices.ContainsFunc(c.Storage, func(m docker.Storage) bool { return slices.Contains(volumes, m.Volume) })
}

// IsOutsideRelease reports whether a part of the Compose file is neither the web role nor deployed with it.
func IsOutsideRelease(s fleet.Service, part string) bool {
	if role, isRole := s.Role(part); isRole {
		return role.Kind == fleet.LongLived
	}
	return part != "" && part != s.Compose.Service
}

// FindLongLived returns the containers of a long-lived part. An engine that does not answer is an error
// only if no other has the part.
func FindLongLived(ctx context.Context, w World, st deployed.Service, part string) (found []*docker.Container, _ error) {
	ctx, cancel := bound.Silence(ctx, estateLimit)
	defer cancel()

	project := cmp.Or(st.Compose.Project, st.History.ComposeProject())
	var unread error
	for _, name := range st.Engines {
		e, err := FindEngine(w, name)
		var all []*docker.Container
		if err = cmp.Or(err, st.EngineErr(name)); err == nil {
			all, err = Project(ctx, e, project)
		}
		unread = cmp.Or(unread, err)
		found = append(found, slices.DeleteFunc(all, func(c *docker.Container) bool { return c.Service != part || !c.IsProjectMember() })...)
	}

	if found != nil {
		return found, nil
	}
	return nil, cmp.Or(unread, fmt.Errorf("%s has %w %q", st.Name, ErrNoPart, part))
}

// ErrNoPart means that no engine has a container of a part.
var ErrNoPart = errors.New("no container of")
