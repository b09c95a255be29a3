package backup

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"ringside/actions"
	"ringside/actions/guards"
	"ringside/actions/impact"
	"ringside/actions/services"
	"ringside/actions/services/record"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// restoring holds the parameters of a restore.
type restoring struct {
	Run      string         `json:"run"`
	Service  string         `json:"service"`
	Dir      string         `json:"dir"`
	Sum      string         `json:"sum"` // of its manifest
	Loads    []load         `json:"loads"`
	Writers  []fleet.Target `json:"writers,omitempty"` // the containers that are stopped meanwhile
	Always   []string       `json:"always,omitempty"`  // IDs of those that a boot would start again
	Safety   string         `json:"safety,omitempty"`  // where the present data is saved; "" if it is not
	Takeover []string       `json:"takeover,omitempty"`
	Verify   bool           `json:"verify,omitempty"`
	Earlier  record.Restore `json:"earlier,omitzero"` // the restore before this one
}

// load says what an item of the backup replaces.
type load struct {
	Item int    `json:"item"`
	To   Source `json:"to"`

	Objects []fleet.Target `json:"objects,omitempty"` // the container and volumes of To
}

func (p restoring) places() (sources []Source) {
	for _, l := range p.Loads {
		sources = append(sources, l.To)
	}
	return sources
}

func buildRestore(ctx context.Context, env *actions.Env, w services.World, s fleet.Service, args actions.Args) (*actions.Plan, error) {
	from, err := findBackup(s, args["backup"])
	if err != nil {
		return nil, &actions.ArgumentError{Err: fmt.Errorf("restore: %w", err)}
	}
	found, err := takeSurvey(ctx, w, s)
	if err != nil {
		return nil, fmt.Errorf("restore: %w", err)
	}

	var t services.Tell
	p := restoring{Run: actions.NewID(env.Now()), Service: s.Name, Dir: from.dir, Sum: from.sums[manifestFile], Earlier: found.History.Restore}
	judgeOrigin(&t, from, s, args["from"])
	if p.matchItems(ctx, &t, from, found); p.Loads == nil {
		return nil, fmt.Errorf("restore: %s has none of the backup's databases and volumes; first deploy it, with --swap --start-missing", s.Name)
	}
	p.chooseWriters(&t, env.Fleet, found)
	p.inheritWriters(&t, found)
	p.Verify = args["without-verifying"] != "true" && slices.ContainsFunc(p.places(), Source.isServer)

	t.Add("restore/replaces", actions.Warn, s.Name, "is down while the backup of %s (%s) replaces %s",
		from.Began.Local().Format("2006-01-02 15:04"), human.Relative(from.Began, env.Now()), describeSources(p.places()))
	for _, text := range from.LeftOut {
		t.Add("restore/left-out", actions.Note, s.Name, "stays as it is: %s", sanitize.Line(text))
	}

	if args["without-saving"] == "true" {
		t.Add("restore/unsaved", actions.Block, s.Name, "its present data is not saved, and is lost for good")
	} else {
		dir, err := NewDir(s, p.Run, env.Now())
		if err != nil {
			return nil, err
		}
		p.Safety = dir + "-before-restore"
		t.Add("restore/saved", actions.Note, s.Name, "its present data is saved first, in %s", p.Safety)
	}

	p.Takeover = t.Locks(ctx, env, w, s)
	plan, err := p.plan(env, w, s)
	if err != nil {
		return nil, err
	}

	// Scripts rely on this refusal. For the backup of another machine, the run waits.
	if l, isLocked := guards.LockOn(ctx, env, plan, dataOf(s)); isLocked {
		t.Refuse("restore/backing-up", s.Name, "is being backed up by run %s; wait for it, or cancel it", l.Run)
	}
	return t.Into(plan, nil)
}

// findBackup takes a path, or the name of a backup in the service's directory.
func findBackup(s fleet.Service, dir string) (*folder, error) {
	if home, _ := findHome(s); !exists(dir) && exists(filepath.Join(home, dir)) {
		dir = filepath.Join(home, dir)
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	return openFolder(dir)
}

func judgeOrigin(t *services.Tell, from *folder, s fleet.Service, accepted string) {
	origin := sanitize.Line(from.Service + " in " + cmp.Or(from.Environment, "no environment"))
	sameEnvironment := from.Environment == s.Environment || fleet.SameEnvironment(from.Environment, s.Environment)
	switch {
	case from.Service == s.Name && sameEnvironment:
	case accepted != from.Service:
		t.Refuse("restore/other", s.Name, "the backup is of %s; to fill this service from it, add --from %s", origin, sanitize.Line(from.Service))
	case fleet.IsProduction(s.Environment) && !sameEnvironment:
		t.Add("restore/into-production", actions.Block, s.Name, "is in production, and would get the data of %s", origin)
	}
}

// matchItems finds the place for each item of the backup.
func (p *restoring) matchItems(ctx context.Context, t *services.Tell, from *folder, found *survey) {
	for i, it := range from.Items {
		to, ok := found.findPlaceFor(it.Source, from.Manifest)
		if !ok || slices.ContainsFunc(p.places(), to.isSame) {
			t.Add("restore/no-place", actions.Block, p.Service, "has no place for the backup's %s; an override restores the rest", sanitize.Line(it.Source.String()))
			continue
		}

		if !to.isServer() {
			on := found.on(to.Engine)
			all := slices.Concat(on.LongLived, on.Releases, on.Picture.Containers)
			if at := slices.IndexFunc(all, func(c *docker.Container) bool { return on.Engine.HasShell(ctx, c.ID) }); at >= 0 {
				to.Image = all[at].ImageID
			} else {
				t.Refuse("restore/no-shell", to.Engine, "needs an image with a shell to empty %s; run there: docker create busybox", to)
			}
		}
		p.Loads = append(p.Loads, load{i, to, targetsOf(found.Service, to)})
	}
}

func (s Source) isSame(o Source) bool {
	return s.Engine == o.Engine && s.Container == o.Container && s.Volume == o.Volume
}

// findUsers returns the running containers that may write to the places, except the servers themselves.
func (v *survey) findUsers(places []Source) (users []*docker.Container) {
	var releases []*docker.Container
	for _, place := range places {
		on := v.on(place.Engine)
		if server := on.Picture.Named(place.Container); server != nil {
			needy := on.Picture.DependentsOf(server)
			users = slices.Concat(users, needy.Declared, needy.Callers)
		} else if !place.isServer() {
			users = slices.Concat(users, findWriters(on, place.Volume), findReleasesOn(on, place.Volume))
		}
	}
	for _, on := range v.Engines {
		ofCoOwners := on.Picture.Where(func(c *docker.Container) bool { return slices.Contains(on.CoOwners, c.Labels[fleet.LabelService]) })
		releases = slices.Concat(releases, on.Releases, ofCoOwners)
	}

	users = append(users, releases...)
	seen := map[string]bool{}
	return slices.DeleteFunc(users, func(c *docker.Container) bool {
		isRepeat := seen[c.ID]
		seen[c.ID] = true
		return isRepeat || !services.IsActive(c) || slices.ContainsFunc(v.sources, Source{Engine: c.Engine, Container: c.Name}.isSame)
	})
}

// findReleasesOn returns the containers of any service that mount a volume, even if they only read it.
func findReleasesOn(on services.EngineEstate, volume string) []*docker.Container {
	return on.Picture.Where(func(c *docker.Container) bool {
		return c.Labels[fleet.LabelService] != "" && services.MountsAny(c, volume)
	})
}

// chooseWriters lists the containers to stop, and blocks if the data is also somebody else's.
func (p *restoring) chooseWriters(t *services.Tell, f *fleet.Fleet, found *survey) {
	for _, c := range found.findUsers(p.places()) {
		target := services.ContainerTarget(found.Service, c.Engine, c.ID, c.Name)
		p.Writers = append(p.Writers, target)
		if c.Policy == restartAlways {
			p.Always = append(p.Always, c.ID)
		}

		owner, isKnown := f.Service(c.Labels[fleet.LabelService])
		isSameApplication := isKnown && owner.Environment == found.Environment && owner.Compose.File == found.Compose.File
		switch {
		case impact.Role{Container: c}.Kind() == fleet.Job, c.Fleeting:
			t.Refuse("restore/job", target.String(), "is still working, and could not be started again; wait for it, or stop it")
		case !isSameApplication && !record.OfProject(c, found.Project):
			t.Add("restore/shared", actions.Block, target.String(), "is not part of %s, but uses the data that is replaced; an override stops it meanwhile", p.Service)
		}
	}
}

// inheritWriters adds the containers that an unfinished restore has stopped, so that this one starts them.
func (p *restoring) inheritWriters(t *services.Tell, found *survey) {
	if !p.Earlier.Unfinished {
		return
	}
	t.Add("restore/again", actions.Note, p.Service, "its present data may be incomplete: the restore in run %s has not finished", p.Earlier.Run)
	p.Always = append(p.Always, p.Earlier.Always...)

	for _, on := range found.Engines {
		for _, c := range on.Picture.Containers {
			if slices.Contains(p.Earlier.Stopped, c.ID) && !services.IsActive(c) {
				p.Writers = append(p.Writers, services.ContainerTarget(found.Service, c.Engine, c.ID, c.Name))
			}
		}
	}
}
