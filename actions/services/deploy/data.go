package deploy

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

// dataCheck makes sure that the release keeps the live data, and gets nobody else's.
type dataCheck struct {
	*facts
	*services.Findings
	needs needPlan
}

// findUndeclaredWriters returns the other services that write to some storage, unless the configuration says so.
func (t tenancy) findUndeclaredWriters(f *fleet.Fleet, s fleet.Service, m docker.Storage) []string {
	declares := func(s fleet.Service) bool {
		return slices.ContainsFunc(s.Shares, func(shared string) bool { return path.Clean(shared) == m.Source() })
	}
	if declares(s) {
		return nil
	}
	return distinct(slices.DeleteFunc(t.writersOf(m), func(name string) bool { return name == s.Name || isSibling(f, s, name) }))
}

// judgeWriters blocks a container from becoming the second service that writes to its storage.
// s has only the project that its configuration declares.
func (t tenants) judgeWriters(findings *services.Findings, f *fleet.Fleet, s fleet.Service, engine string, storage []docker.Storage) {
	on := t[engine]
	declared := s.Compose.Project
	for _, m := range storage {
		ofDeclaredProject := declared != "" && strings.HasPrefix(m.Volume, declared+"_")
		if !data.IsIn(m) || ofDeclaredProject || slices.Contains(on.writersOf(m), s.Name) {
			continue
		}
		if others := on.findUndeclaredWriters(f, s, m); others != nil {
			findings.AddOnce("data/second-writer", actions.Block, engine, "%s holds the data of %s, and %s would write to it too: give it separate storage, such as %[1]s-${RINGSIDE_SERVICE} in a copy of the file, or add \"shares: [%[1]s]\" to the service",
				m.Source(), human.Few(others, 3), s.Name)
		}
	}
}

// judgeStores returns where the long-lived parts keep their data, and blocks a plan that leaves those
// of the live release.
func (ck dataCheck) judgeStores(ctx context.Context) (stores []record.Store) {
	var existing, fresh []record.Store
	for _, n := range ck.needs.longLived {
		on := ck.tenants[n.Engine]
		if c := on.find(n.Project, n.Service); c != nil {
			existing = append(existing, storesIn(n, c.Storage)...)
			continue
		}

		e, _ := ck.Engine(n.Engine)
		in, _ := n.query(ck.service, e, ck.colour, ck.want.tag).read(ctx) // checkNeeds has blocked what it cannot create
		_ = n.followUpgrade(ck.state.History, &in)                        // likewise
		fresh = append(fresh, storesIn(n, in.Storage())...)
		ck.tenants.judgeWriters(ck.Findings, ck.env.Fleet, ck.state.Service, n.Engine, in.Storage())
	}
	stores = slices.Concat(existing, fresh)

	for _, old := range ck.findLiveStores(ctx) {
		old.Source = ck.state.History.SourceNow(old.Engine, old.Source)
		isStillUsed := slices.ContainsFunc(existing, func(s record.Store) bool { return s.Source == old.Source }) ||
			slices.ContainsFunc(fresh, func(s record.Store) bool { return s.Source == old.Source && s.Engine == old.Engine })
		isCreated := slices.ContainsFunc(ck.needs.toStart, func(n dependency) bool { return n.Service == old.Part && n.Sum != "" })

		switch {
		case isStillUsed, old.Unnamed && !isCreated:
			continue
		case slices.Contains(ck.without, old.Engine), slices.Contains(ck.service.Engines, old.Engine) && ck.state.EngineErr(old.Engine) != nil: // it cannot be seen now
			stores = append(stores, old)
		default:
			ck.AddOnce("data/left", actions.Block, old.Engine, "the live data of %s is in %.40s, and this release would not use it: keep that part's volume, project and engine, or move the data first", old.Part, old.Source)
		}
	}
	return stores
}

func storesIn(n dependency, storage []docker.Storage) (stores []record.Store) {
	for _, m := range storage {
		if data.IsIn(m) {
			stores = append(stores, record.Store{Engine: n.Engine, Part: n.Service, Source: m.Source(), Unnamed: m.Unnamed})
		}
	}
	return stores
}

// findLiveStores goes by what runs, if the live release has not recorded them.
func (ck dataCheck) findLiveStores(ctx context.Context) (stores []record.Store) {
	live := ck.liveColour().Record()
	if live.Engines != nil {
		return live.Stores
	}

	var parts []string
	for _, n := range ck.needs.longLived {
		parts = append(parts, n.Service)
	}
	for _, part := range live.Parts {
		sealed, _ := part.Sealed()
		for _, n := range sealed.Needs {
			if role, isRole := ck.service.Role(n.Service); n.Service != ck.service.Compose.Service && (!isRole || role.Kind == fleet.LongLived) {
				parts = append(parts, n.Service)
			}
		}
	}

	project := ck.tenants.findOwnProject(ctx, ck.state)
	for _, engine := range ck.service.Engines {
		for _, part := range distinct(parts) {
			if c := ck.tenants[engine].find(project, part); c != nil {
				stores = append(stores, storesIn(dependency{Engine: engine, Service: part}, c.Storage)...)
			}
		}
	}
	return stores
}

// judgeMounts says how a part's mounts differ from the live one's, and blocks the plan if it leaves data
// behind.
func (ck dataCheck) judgeMounts(engine, part string, live docker.Spec, today compose.Container) {
	for _, was := range live.Storage() {
		source, readOnly := today.SourceAt(was.Path)
		switch old := sanitize.Line(was.Source()); {
		case was.Unnamed, path.Clean(source) == was.Source(), today.Copies(was.Path):
			continue
		case was.OnHost != "" && isLasting(today.Relatives, was.Path):
			continue
		case data.IsIn(was) && !readOnly && !data.IsKept(was, today.Storage()):
			ck.AddOnce("data/left", actions.Block, engine, "the live files of %s are in %s, and this release would get %s: mount the same storage again in %s, or move the data first and override this", was.Path, old, cmp.Or(source, "none"), part)
		default:
			ck.Lead("differs/mounts", ck.service.Name, "%s was %s, and becomes %s", was.Path, old, cmp.Or(source, "part of the container"))
		}
	}

	for _, m := range today.Storage() {
		if source, _ := live.SourceAt(m.Path); source == "" && !live.Copies(m.Path) {
			ck.Lead("differs/mounts", ck.service.Name, "mounts %s at %s", m.Source(), m.Path)
		}
	}
}

// judgeMountsOfDropped blocks the plan if a part that is gone leaves data which nothing in the release mounts.
func (ck dataCheck) judgeMountsOfDropped(engine string, live docker.Spec, inUse []string) {
	for _, was := range live.Storage() {
		if data.IsIn(was) && !was.Unnamed && !slices.Contains(inUse, was.Source()) {
			ck.AddOnce("data/left", actions.Block, engine, "the live files of %s are in %s, and this release would mount nothing there: mount the same storage again, or move the data first", was.Path, sanitize.Line(was.Source()))
		}
	}
}

// describeSplit names the storage of which each engine has its own, or returns "".
func describeSplit(specs ...docker.Spec) string {
	var split []string
	for _, spec := range specs {
		for _, m := range spec.Storage() {
			if data.IsIn(m) && !spec.HasDriver(m.Volume) {
				split = append(split, m.Source())
			}
		}
	}
	if split == nil {
		return ""
	}
	return "each server has its own " + human.Few(distinct(split), 4) + ": unless that is shared storage, a file written on one server is missing on the others"
}

// checkOnlyServer returns an error if starting c would put a second server on a database's files.
func checkOnlyServer(ctx context.Context, e *docker.Engine, c *docker.Container) error {
	if c.Storage == nil || !isStopped(c) {
		return nil
	}
	all, err := e.Brief(ctx)
	if err != nil {
		return err
	}

	for {
		rival, err := sharing.SecondServer(ctx, e, c, all)
		if rival == nil {
			return err
		}
		all = slices.DeleteFunc(all, func(o *docker.Container) bool { return o == rival })

		// The engine starts a stopped container with this policy at its next boot.
		if rival, err = e.Get(ctx, rival.ID); err != nil {
			return err
		}
		if !isStopped(rival) || rival.Policy == "always" {
			return fmt.Errorf("%s would corrupt the database of %s, which serves the same files; stop and remove that container first, which keeps its named volumes", c.Name, rival.Name)
		}
	}
}

// FindExternalVolumes returns the volumes that a service uses, but does not own. It asks the record
// too, since the Compose file may be gone.
func FindExternalVolumes(ctx context.Context, s fleet.Service, h record.History) (volumes []string) {
	for _, r := range h.Releases {
		for _, part := range r.Parts {
			sealed, _ := part.Sealed()
			volumes = append(volumes, sealed.External...)
		}
	}

	w := queryLeadPart(s, s.Engines[0], fleet.Blue)
	for _, w.role = range append([]fleet.Role{w.role}, s.Roles...) {
		in, _ := w.read(ctx)
		volumes = append(volumes, in.External...)
	}
	return volumes
}

// checkDiscarded begins to look for the data that the live containers have outside volumes.
func checkDiscarded(ctx context.Context, f *facts) (wait func() services.Findings) {
	mountsOf := func(engine, role string) []docker.Storage {
		i := slices.Index(f.engines, engine)
		if i < 0 {
			return nil
		}
		at := f.onEngines[i]
		if k := slices.IndexFunc(at.roles, func(p part) bool { return p.role.Name == role }); k >= 0 {
			return at.roles[k].Storage()
		}
		if role == "" {
			return at.web.Storage()
		}
		return nil
	}

	check := data.DiscardCheck{
		Service:    f.service,
		Project:    cmp.Or(f.service.Compose.Project, f.state.History.ComposeProject(), f.onEngines[0].web.Project),
		History:    f.state.History,
		KeepsUsers: !f.hasFlag("swap"),
	}
	return check.Begin(ctx, data.ListReplaced(f.World, f.state, mountsOf))
}
