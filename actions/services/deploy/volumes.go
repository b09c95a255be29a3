package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// volumeCheck decides which volumes the new containers inherit.
type volumeCheck struct {
	*facts
	services.Findings
	volumePlan
}

// volumePlan has the new containers, with the volumes that they inherit.
type volumePlan struct {
	web, roles []place
	unsearched []string // paths that are too large to search for a database
	unreadable []string // paths whose search has failed
}

func checkVolumes(ctx context.Context, f *facts, web, roles []place) (volumePlan, services.Findings) {
	ck := volumeCheck{facts: f, volumePlan: volumePlan{web: slices.Clone(web), roles: slices.Clone(roles)}}
	ck.judgeVolumes(ctx)
	ck.judgeVolumesElsewhere(ctx)
	return ck.volumePlan, ck.Findings
}

// searchLimit is the timeout for looking into the volumes of one container.
const searchLimit = time.Minute

// judgeVolumes gives each new container the unnamed volumes of the one that it succeeds, as Compose does.
func (ck *volumeCheck) judgeVolumes(ctx context.Context) {
	for i, f := range ck.onEngines {
		if f.err != nil {
			continue
		}
		if !ck.service.Headless() {
			ck.judgeRelatives(ctx, f.engine, &ck.web[i], f.web.Relatives)
			for n := range ck.service.Ports.Replicas() {
				ck.inheritVolumes(ctx, f.engine, &ck.web[i], n+1, f.web.Spec)
			}
		}

		for k, pl := range ck.roles {
			if at := slices.IndexFunc(f.roles, func(p part) bool { return p.role == pl.Role }); at >= 0 && pl.Engine == ck.engines[i] {
				ck.judgeRelatives(ctx, f.engine, &ck.roles[k], f.roles[at].Relatives)
				ck.inheritVolumes(ctx, f.engine, &ck.roles[k], pl.Nth, f.roles[at].Spec)
			}
		}
	}
}

// findPredecessor returns the container that the nth of a role succeeds on an engine. If that has been
// pruned, it returns its unnamed volumes instead.
func (ck *volumeCheck) findPredecessor(engine, role string, nth int) (*docker.Container, map[string]string) {
	for _, c := range []fleet.Colour{ck.state.Live, ck.colour} {
		at, _ := ck.state.Colour(c).On(engine)
		own := findContainersOf(at, role)

		var recorded []record.Part
		if at.Record != nil {
			recorded = slices.DeleteFunc(slices.Clone(at.Record.Parts), func(p record.Part) bool { return p.Role != role })
		}
		if nth <= len(recorded) {
			if i := slices.IndexFunc(own, func(c *docker.Container) bool { return c.Name == recorded[nth-1].Name }); i >= 0 {
				return own[i], nil
			}
			return nil, recorded[nth-1].Volumes
		}

		if len(own) == 0 {
			own = slices.DeleteFunc(slices.Clone(ck.projects[engine]), func(c *docker.Container) bool { return c.Service != cmp.Or(role, ck.service.Compose.Service) })
		}
		if nth <= len(own) {
			return own[nth-1], nil
		}
	}
	return nil, nil
}

// findContainersOf returns those of a role in a colour's release. The web role is "".
func findContainersOf(at deployed.EngineColour, role string) (containers []*docker.Container) {
	if role == "" {
		return at.Web()
	}

	at.Behind = false // an engine that was left out has volumes too
	for _, r := range at.Current() {
		if r.Called() == role {
			containers = append(containers, r.Container)
		}
	}
	return containers
}

// recallVolumes returns the unnamed volumes that the last deploy passed on, if the engine has lost
// its record and all containers of the service.
func (ck *volumeCheck) recallVolumes(ctx context.Context, pl place, nth int) map[string]string {
	if at, _ := ck.idleColour().On(pl.Engine); at.History.Releases != nil {
		return nil
	}

	runs, err := services.ReadRuns(ctx, ck.env, ck.service)
	if err != nil {
		ck.Unseen("volume/unrecalled", actions.Warn, pl.Engine, "unnamed volumes of an earlier release would not be carried over: Ringside's records cannot be read: %v", err)
	}

	var last params
	i := slices.IndexFunc(runs, func(r actions.RunRecord) bool { return r.Kind == "service.deploy" && r.Status == actions.Succeeded })
	if i < 0 || json.Unmarshal(runs[i].Params, &last) != nil {
		return nil
	}

	for _, was := range slices.Concat(last.Places, last.Roles) {
		samePlace := was.Engine == pl.Engine && was.Role.Name == pl.Role.Name
		if volumes := was.Volumes[nth]; samePlace && len(volumes) > 0 {
			paths := strings.Join(slices.Sorted(maps.Keys(volumes)), ", ")
			ck.Add("volume/carried", actions.Note, pl.Engine, "%s gets the unnamed volume that run %s used; it starts empty if that volume was pruned", paths, runs[i].ID)
			return volumes
		}
	}
	return nil
}

// inheritVolumes finds the volumes for one new container.
func (ck *volumeCheck) inheritVolumes(ctx context.Context, e *docker.Engine, pl *place, nth int, spec docker.Spec) {
	if pl.Volumes == nil {
		pl.Volumes = map[int]map[string]string{}
	}
	old, recorded := ck.findPredecessor(pl.Engine, pl.Role.Name, nth)
	if old == nil && recorded == nil {
		recorded = ck.recallVolumes(ctx, *pl, nth)
	}
	if len(recorded) > 0 {
		pl.Volumes[nth] = recorded
	}
	if old == nil || old.Mounts == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, searchLimit)
	defer cancel()
	subject := pl.Engine + "/" + old.Name
	mounts, err := e.StorageOf(ctx, old.ID)
	if err != nil {
		ck.Unseen("volume/unread", actions.Block, subject, "its unnamed volumes would not be carried over: %v", err)
	}

	carried := map[string]string{}
	overlaps := !isStopped(old) && (pl.Role.Name == "" || pl.Role.Kind == fleet.Worker)
	for _, m := range mounts {
		source, readOnly := spec.SourceAt(m.Path)
		twoWriters := overlaps && m.Written && !readOnly
		shared := source != "" && (source == m.Volume || m.Volume == "")

		switch {
		case spec.Copies(m.Path), pl.Lasting[m.Path] != "": // see judgeRelatives
		case shared && twoWriters:
			if kind, err := e.ServerDatabaseAt(ctx, old.ID, m.Path); err != nil {
				ck.Unseen("volume/unread", actions.Block, subject, "cannot tell whether %s holds a database, which would get a second writer: %v", m.Path, err)
			} else if kind != "" {
				ck.Add("volume/database", actions.Block, subject, "the %s files in %s would get a second writer, since both colours run at once: make the database a long-lived role, or mount them with :ro", kind, m.Path)
			}
		case !m.Unnamed || shared: // the Compose file says where it is
		case source != "":
			ck.Add("volume/replaced", actions.Note, subject, "the files in %s stay in the volume %.12s: the Compose file now mounts %s there", m.Path, m.Volume, source)
		case !twoWriters || ck.mayShare(ctx, e, old, m):
			carried[m.Path] = m.Volume
		}
	}

	if len(carried) > 0 {
		pl.Volumes[nth] = carried
		ck.Add("volume/carried", actions.Note, subject, "the new release keeps using its unnamed volume at %s", strings.Join(slices.Sorted(maps.Keys(carried)), ", "))
	}
}

// mayShare reports whether both colours may write to an unnamed volume, and blocks the plan if not.
func (ck *volumeCheck) mayShare(ctx context.Context, e *docker.Engine, old *docker.Container, m docker.Storage) bool {
	subject := e.Spec().Name + "/" + old.Name
	kind, err := e.DatabaseIn(ctx, old.ID, m.Path)
	if errors.Is(err, docker.ErrTooLarge) || docker.IsNotFound(err) {
		ck.noteUnsearched(m.Path, err)
		ck.Add("volume/unsearched", actions.Note, subject, "both colours write to %s, and it was not fully checked for a database: %s", m.Path, fleet.Reason(err))
	} else if err != nil {
		ck.Unseen("volume/unsearched", actions.Warn, subject, "both colours write to %s, which may hold a database: %s", m.Path, fleet.Reason(err))
	}

	if kind != "" {
		ck.Add("volume/database", actions.Block, subject, "%s would start empty: it holds %s files, which two processes must not write to at once. Make the database a long-lived role, or set strategy: in-place; "+
			"if two processes may share it, mount the volume %s there as an external volume", m.Path, kind, m.Volume)
	}
	return kind == ""
}

// noteUnsearched tells a directory that is too large for any search from one whose search has failed.
func (p *volumePlan) noteUnsearched(path string, why error) {
	if errors.Is(why, docker.ErrTooLarge) {
		p.unsearched = append(p.unsearched, path)
	} else {
		p.unreadable = append(p.unreadable, path)
	}
}

// judgeVolumesElsewhere warns of unnamed volumes on engines that only the live colour runs on.
func (ck *volumeCheck) judgeVolumesElsewhere(ctx context.Context) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	for _, at := range ck.liveColour().Engines {
		e, ok := ck.Engine(at.Engine)
		if !ok || at.Container == nil || slices.Contains(ck.engines, at.Engine) {
			continue
		}
		volumes, err := services.UnnamedVolumes(ctx, e, at.Container.ID)
		if err != nil { // no block: a swap must work while that engine is down
			ck.Unseen("volume/unread", actions.Warn, at.Engine+"/"+at.Container.Name, "it may have files that the new release will not get: %v", err)
		}
		for _, dir := range slices.Sorted(maps.Keys(volumes)) {
			if !ck.onEngines[0].web.Copies(dir) && !data.IsScratch(dir) {
				ck.Add("volume/elsewhere", actions.Warn, at.Engine+"/"+at.Container.Name, "the files in %s are not carried over: %s runs on other engines", dir, ck.colour)
			}
		}
	}
}
