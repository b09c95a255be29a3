// Package removal takes a service off its servers.
package removal

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/actions/services/deploy"
	"ringside/actions/services/inplace"
	"ringside/actions/services/lock"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// ID is the action's ID.
const ID = "service.remove"

// params holds what a removal takes away.
type params struct {
	Run         string         `json:"run"`
	Service     string         `json:"service"`
	Project     string         `json:"project,omitempty"` // "" if other services keep it
	Routes      []string       `json:"routes,omitempty"`  // the proxies whose file goes
	Containers  []doomed       `json:"containers,omitempty"`
	Volumes     []fleet.Target `json:"volumes,omitempty"`
	Kept        []string       `json:"kept,omitempty"`        // volumes
	Directories []string       `json:"directories,omitempty"` // of releases in place, whose stores go
	DeleteData  bool           `json:"delete_data,omitempty"`
	Remains     []string       `json:"remains,omitempty"` // for the verdict
	Takeover    []string       `json:"takeover,omitempty"`
}

// doomed is a container of the service.
type doomed struct {
	fleet.Target
	Running   bool `json:"running,omitempty"`
	LongLived bool `json:"long_lived,omitempty"`
	Stays     bool `json:"stays,omitempty"` // it is only stopped, since it has data outside named volumes
}

// Action returns the action.
func Action(w services.World) actions.Action {
	return actions.Action{
		ID: ID, Verb: "remove", Title: "Remove the service", Takes: fleet.KindService,
		Menu: actions.Menu{Group: actions.GroupRemove},
		Help: "Remove a service's route and containers. Its data stays, unless you add --delete-data.",
		Args: []actions.Arg{{Name: "delete-data", Flag: true, Default: "false", Help: "also delete its volumes, with its databases, and its record"}},
		Why:  services.Always, Build: services.Building(w, build), Rebuild: services.Rebuilding(w, params.plan),
	}
}

const labelProject = "com.docker.compose.project"

// planLimit bounds the readings of a plan, which measure what each container has written.
const planLimit = 2 * time.Minute

func build(ctx context.Context, env *actions.Env, w services.World, s fleet.Service, args actions.Args) (*actions.Plan, error) {
	ctx, cancel := context.WithTimeout(ctx, planLimit)
	defer cancel()
	estate, err := services.ReadEstate(ctx, w, s)
	if err != nil {
		return nil, fmt.Errorf("remove: %w", err)
	}

	var t services.Findings
	p := params{Run: actions.NewID(env.Now()), Service: s.Name, Project: estate.Project, DeleteData: args["delete-data"] == "true"}
	for _, on := range estate.Engines {
		if len(on.CoOwners) > 0 && p.Project != "" {
			p.Project = ""
			p.keep("the long-lived parts and volumes of %s, which %s uses too", estate.Project, human.Few(on.CoOwners, 3))
		}
	}
	for _, on := range estate.Engines {
		if err := p.addEngine(ctx, &t, estate, on); err != nil {
			return nil, fmt.Errorf("remove: %w", err)
		}
	}
	p.addRoutes(ctx, &t, w)
	p.addStores(&t, estate.History)

	forgetsRecord := p.DeleteData && estate.History.Releases != nil
	if len(p.Routes)+len(p.Containers)+len(p.Volumes) == 0 && !forgetsRecord && t == nil {
		return nil, fmt.Errorf("remove: %w: %s has no containers", actions.ErrNothingToDo, s.Name)
	}

	p.describe(&t)
	if err := p.judgeDeleted(ctx, &t, env, estate); err != nil {
		return nil, fmt.Errorf("remove: %w", err)
	}
	p.Takeover = lock.Check(ctx, &t, env, w, s)
	return t.Into(p.plan(env, w, s))
}

func (p *params) keep(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(p.Remains, text) {
		p.Remains = append(p.Remains, text)
	}
}

func (p *params) addEngine(ctx context.Context, t *services.Findings, estate services.Estate, on services.EngineEstate) error {
	s := estate.Service
	going := slices.Clone(on.Releases)
	if p.Project != "" {
		going = append(going, on.Picture.Where(func(c *docker.Container) bool {
			successor, _ := c.Replaced()
			return slices.ContainsFunc(on.LongLived, func(part *docker.Container) bool { return part == c || part.Name == successor })
		})...)
	}
	isOther := func(c *docker.Container) bool {
		return !slices.ContainsFunc(going, func(own *docker.Container) bool { return own.ID == c.ID })
	}

	var volumes []string
	named := slices.Clone(estate.History.Left)
	for _, u := range estate.History.Upgrades {
		named = append(named, slices.DeleteFunc([]string{u.Kept, u.To}, func(source string) bool { return !strings.HasPrefix(source, p.Project+"_") })...)
	}
	for i, c := range going {
		d := doomed{Target: services.ContainerTarget(s, c.Engine, c.ID, c.Name), Running: services.IsActive(c), LongLived: i >= len(on.Releases)}
		for _, m := range c.Storage {
			switch {
			case m.Unnamed && !p.DeleteData && !d.LongLived:
				p.keep("the unnamed volume %.12s, which was at %s", m.Volume, m.Path)
			case m.Unnamed:
				volumes = append(volumes, m.Volume)
			case m.Volume != "":
				named = append(named, m.Volume)
			case data.IsIn(m):
				p.keep("%s on %s", m.OnHost, c.Engine)
			}
		}
		if d.Stays = d.LongLived && !p.DeleteData && hasLooseData(ctx, on.Engine, c); d.Stays {
			p.keep("the stopped container %s, which has data outside named volumes", c.Name)
		}
		p.Containers = append(p.Containers, d)

		callers := on.Picture.DependentsOf(c).Callers
		if at := slices.IndexFunc(callers, isOther); at >= 0 {
			t.Add("remove/needed", actions.Block, d.String(), "is used by %s, which is not part of %s", callers[at].Name, s.Name)
		}
	}

	named = slices.Compact(slices.Sorted(slices.Values(named)))
	missing, err := on.Engine.LacksVolumes(ctx, named...)
	if err != nil {
		return err
	}
	external := deploy.FindExternalVolumes(ctx, s, estate.History)
	for _, name := range named {
		users := on.Picture.Where(func(c *docker.Container) bool { return !c.IsScratch() && services.MountsAny(c, name) })
		switch {
		case p.Project == "", slices.Contains(missing, name):
		case slices.ContainsFunc(users, isOther):
			p.keep("volume %s, which other containers use", name)
		case slices.Contains(external, name):
			p.keep("volume %s, which the Compose file calls external", name)
		case !strings.HasPrefix(name, p.Project+"_"):
			p.keep("volume %s, which is not named after the project", name)
		case !p.DeleteData:
			p.keep("volume %s", name)
			p.Kept = append(p.Kept, name)
		default:
			volumes = append(volumes, name)
		}
	}

	if p.DeleteData {
		for _, name := range slices.Compact(slices.Sorted(slices.Values(volumes))) {
			p.Volumes = append(p.Volumes, services.VolumeTarget(s, on.Engine.Spec().Name, name))
		}

		// A backup or restore that was killed leaves a container on the volume.
		for _, c := range on.Picture.Where(func(c *docker.Container) bool { return c.IsScratch() && services.MountsAny(c, volumes...) }) {
			p.Containers = append(p.Containers, doomed{Target: services.ContainerTarget(s, c.Engine, c.ID, c.Name), Running: services.IsActive(c)})
		}
	}
	return nil
}

// addStores covers what releases in place keep on the server: copies of the data, and Compose files with their secrets.
func (p *params) addStores(t *services.Findings, h record.History) {
	for _, r := range h.Releases {
		if r.Layout == nil || slices.Contains(p.Directories, r.Layout.Directory) {
			continue
		}

		what := "the copies of its data and its rendered Compose files, in " + inplace.StorePath(p.Service, r.Layout.Directory)
		if p.DeleteData {
			p.Directories = append(p.Directories, r.Layout.Directory)
			t.Lead("remove/copies", p.Service, "loses %s", what)
		} else {
			p.keep("%s", what)
		}
	}
}

// hasLooseData reports whether a later deploy would not find the container's data again.
func hasLooseData(ctx context.Context, e *docker.Engine, c *docker.Container) bool {
	return slices.ContainsFunc(c.Storage, func(m docker.Storage) bool { return m.Unnamed }) ||
		slices.ContainsFunc(carryover.Behind(ctx, e, c).Findings, func(f actions.Finding) bool { return f.Level > actions.Note })
}

func (p *params) addRoutes(ctx context.Context, t *services.Findings, w services.World) {
	for _, proxy := range w.Proxies(p.Service) {
		if !proxy.OwnsFile() {
			p.keep("its route in %s: remove the lines that you added there, or users will reach the next program that uses its ports", proxy.Spec())
			continue
		}

		if _, isGone, err := proxy.Presume(ctx); err != nil {
			t.Unseen("proxy/unread", actions.Block, p.Service+"/"+proxy.Spec().Name, "its route would stay: %v", err)
		} else if !isGone {
			p.Routes = append(p.Routes, proxy.Spec().Name)
		}
	}
}

func (p params) describe(t *services.Findings) {
	if p.Containers != nil {
		t.Add("remove/down", actions.Warn, p.Service, "goes down permanently, with %s", human.Count(len(p.Containers), "container"))
	}
	for _, text := range p.Remains {
		t.Add("remove/remains", actions.Note, p.Service, "leaves %s", text)
	}
}

// judgeDeleted says which data goes, and warns again of whatever no good backup has.
func (p params) judgeDeleted(ctx context.Context, t *services.Findings, env *actions.Env, estate services.Estate) error {
	if p.Volumes == nil {
		return nil
	}
	found, err := data.Survey(ctx, estate)
	if err != nil {
		return err
	}

	last := estate.History.Backup
	var names, unsaved, excepted []string
	for _, v := range p.Volumes {
		names = append(names, v.Name)
		i := slices.IndexFunc(found.Sources, func(s data.Source) bool { return slices.Contains(data.Targets(estate.Service, s), v) })
		isUnsaved := slices.Contains(estate.History.Left, v.Name) && (last.Incomplete || last.Excepted != nil || slices.Contains(estate.History.Unsaved, v.Name))
		if i >= 0 {
			isUnsaved = found.StateOf(found.Sources[i]) == data.Unsaved
		}
		if i >= 0 && found.LacksDatabaseOf(found.Sources[i]) {
			excepted = append(excepted, v.Name)
		} else if isUnsaved {
			unsaved = append(unsaved, v.Name)
		}
	}

	t.Add("remove/data", actions.Warn, p.Service, "its data is deleted: %s; last backup: %s%s", strings.Join(names, ", "), data.DescribeBackup(last, env.Now()), data.DescribePlace(last))
	switch {
	case last.IsDoubtful():
		t.Add("remove/unsaved", actions.Warn, p.Service, "loses data whose last backup may not be restorable")
	case unsaved != nil && !last.Began.IsZero():
		t.Add("remove/unsaved", actions.Warn, p.Service, "loses data that is not in the last backup, in %s", strings.Join(unsaved, ", "))
	}
	if excepted != nil {
		t.Add("remove/unsaved", actions.Warn, p.Service, "is only partly saved: it loses a database that backups.except excludes, in %s", strings.Join(excepted, ", "))
	}
	return nil
}
