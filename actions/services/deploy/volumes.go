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
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// volumeCheck decides which volumes the new containers inherit.
type volumeCheck struct{ *look }

// searchLimit is the timeout for looking into the volumes of one container.
const searchLimit = time.Minute

// judgeVolumes gives each new container the unnamed volumes of the one that it succeeds, as Compose does.
func (l volumeCheck) judgeVolumes(ctx context.Context) {
	for i, f := range l.found {
		if f.err != nil {
			continue
		}
		if !l.s.Headless() {
			l.judgeRelatives(ctx, f.engine, &l.p.Places[i], f.relatives)
			for n := range l.s.Ports.Replicas() {
				l.carry(ctx, f.engine, &l.p.Places[i], n+1, f.spec)
			}
		}

		for k, pl := range l.p.Roles {
			if at := slices.IndexFunc(f.roles, func(p part) bool { return p.role == pl.Role }); at >= 0 && pl.Engine == l.engines[i] {
				l.judgeRelatives(ctx, f.engine, &l.p.Roles[k], f.roles[at].Relatives)
				l.carry(ctx, f.engine, &l.p.Roles[k], pl.Nth, f.roles[at].Spec)
			}
		}
	}
	l.judgeVolumesElsewhere(ctx)
}

// predecessor returns the container that the nth of a role succeeds on an engine. If that has been
// pruned, it returns its unnamed volumes instead.
func (l volumeCheck) predecessor(engine, role string, nth int) (*docker.Container, map[string]string) {
	for _, c := range []fleet.Colour{l.st.Live, l.colour} {
		at, _ := l.st.Colour(c).On(engine)
		own := at.Web()
		if at.Behind = false; role != "" {
			own = nil
			for _, r := range at.Current() {
				if r.Called() == role {
					own = append(own, r.Container)
				}
			}
		}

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
			own = slices.DeleteFunc(slices.Clone(l.projects[engine]), func(c *docker.Container) bool { return c.Service != cmp.Or(role, l.s.Compose.Service) })
		}
		if nth <= len(own) {
			return own[nth-1], nil
		}
	}
	return nil, nil
}

// recallVolumes returns the unnamed volumes that the last deploy passed on, if the engine has lost
// its record and all containers of the service.
func (l volumeCheck) recallVolumes(ctx context.Context, pl place, nth int) map[string]string {
	if at, _ := l.st.Colour(l.colour).On(pl.Engine); at.History.Releases != nil {
		return nil
	}

	runs, err := services.ReadRuns(ctx, l.env, l.s)
	if err != nil {
		l.Unseen("volume/unrecalled", actions.Warn, pl.Engine, "unnamed volumes of an earlier release would not be carried over: Ringside's records cannot be read: %v", err)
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
			l.Add("volume/carried", actions.Note, pl.Engine, "%s gets the unnamed volume that run %s used; it starts empty if that volume was pruned", paths, runs[i].ID)
			return volumes
		}
	}
	return nil
}

// carry finds the volumes for one new container.
func (l volumeCheck) carry(ctx context.Context, e *docker.Engine, pl *place, nth int, spec docker.Spec) {
	if pl.Volumes == nil {
		pl.Volumes = map[int]map[string]string{}
	}
	old, recorded := l.predecessor(pl.Engine, pl.Role.Name, nth)
	if old == nil && recorded == nil {
		recorded = l.recallVolumes(ctx, *pl, nth)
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
		l.Unseen("volume/unread", actions.Block, subject, "its unnamed volumes would not be carried over: %v", err)
	}

	carried := map[string]string{}
	overlaps := !stopped(old) && (pl.Role.Name == "" || pl.Role.Kind == fleet.Worker)
	for _, m := range mounts {
		source, readOnly := spec.SourceAt(m.Path)
		twoWriters := overlaps && m.Written && !readOnly
		shared := source != "" && (source == m.Volume || m.Volume == "")

		switch {
		case spec.Copies(m.Path), pl.Lasting[m.Path] != "":
		case shared && twoWriters:
			if kind, err := e.ServerDatabaseAt(ctx, old.ID, m.Path); err != nil {
				l.Unseen("volume/unread", actions.Block, subject, "cannot tell whether %s holds a database, which would get a second writer: %v", m.Path, err)
			} else if kind != "" {
				l.Add("volume/database", actions.Block, subject, "the %s files in %s would get a second writer, since both colours run at once: make the database a long-lived role, or mount them with :ro", kind, m.Path)
			}
		case !m.Unnamed || shared:
		case source != "":
			l.Add("volume/replaced", actions.Note, subject, "the files in %s stay in the volume %.12s: the Compose file now mounts %s there", m.Path, m.Volume, source)
		case !twoWriters || l.mayShare(ctx, e, old, m):
			carried[m.Path] = m.Volume
		}
	}

	if len(carried) > 0 {
		pl.Volumes[nth] = carried
		l.Add("volume/carried", actions.Note, subject, "the new release keeps using its unnamed volume at %s", strings.Join(slices.Sorted(maps.Keys(carried)), ", "))
	}
}

// mayShare reports whether both colours may write to an unnamed volume, and blocks the plan if not.
func (l volumeCheck) mayShare(ctx context.Context, e *docker.Engine, old *docker.Container, m docker.Storage) bool {
	subject := e.Spec().Name + "/" + old.Name
	kind, err := e.DatabaseIn(ctx, old.ID, m.Path)
	if errors.Is(err, docker.ErrTooLarge) || docker.IsNotFound(err) {
		l.p.noteUnsearched(m.Path, err)
		l.Add("volume/unsearched", actions.Note, subject, "both colours write to %s, and it was not fully checked for a database: %s", m.Path, fleet.Reason(err))
	} else if err != nil {
		l.Unseen("volume/unsearched", actions.Warn, subject, "both colours write to %s, which may hold a database: %s", m.Path, fleet.Reason(err))
	}
	if kind != "" {
		l.Add("volume/database", actions.Block, subject, "%s would start empty: it holds %s files, which two processes must not write to at once. Make the database a long-lived role; "+
			"if two processes may share it, mount the volume %s there as an external volume", m.Path, kind, m.Volume)
	}
	return kind == ""
}

// noteUnsearched tells a directory that is too large for any search from one whose search has failed.
func (p *params) noteUnsearched(path string, why error) {
	if errors.Is(why, docker.ErrTooLarge) {
		p.Unsearched = append(p.Unsearched, path)
	} else {
		p.Unreadable = append(p.Unreadable, path)
	}
}

// judgeVolumesElsewhere warns of unnamed volumes on engines that only the live colour runs on.
func (l volumeCheck) judgeVolumesElsewhere(ctx context.Context) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	for _, at := range l.st.Colour(l.st.Live).Engines {
		e, ok := l.Engine(at.Engine)
		if !ok || at.Container == nil || slices.Contains(l.engines, at.Engine) {
			continue
		}
		volumes, err := services.UnnamedVolumes(ctx, e, at.Container.ID)
		if err != nil { // no block: a swap must work while that engine is down
			l.Unseen("volume/unread", actions.Warn, at.Engine+"/"+at.Container.Name, "it may have files that the new release will not get: %v", err)
		}
		for _, dir := range slices.Sorted(maps.Keys(volumes)) {
			if !l.found[0].spec.Copies(dir) && !data.IsScratch(dir) {
				l.Add("volume/elsewhere", actions.Warn, at.Engine+"/"+at.Container.Name, "the files in %s are not carried over: %s runs on other engines", dir, l.colour)
			}
		}
	}
}
