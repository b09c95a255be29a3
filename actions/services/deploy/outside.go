package deploy

import (
	"cmp"
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// outsideCheck finds out whether a service is about to get another environment's outside database.
type outsideCheck struct {
	fleet   *fleet.Fleet
	world   services.World
	service fleet.Service // with its project
	tenants tenants
}

// judge takes the containers that a release starts. It asks nothing unless they name an outside database.
func (o outsideCheck) judge(ctx context.Context, t *services.Findings, specs []docker.Spec) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	named := findOutside(ctx, o.service, specs)
	users, err := o.findOtherUsers(ctx, named)
	if err != nil {
		t.Unseen("data/outside-unread", actions.Warn, o.service.Name, "cannot tell whether %s points to another environment's database: %v", named[0].Variable, err)
	}

	for _, db := range named {
		if user := users[db.String()]; user != "" {
			t.AddOnce("data/outside", actions.Warn, o.service.Name, "%s points to the database of %s, %s; give this environment its own variables, with env_files: {.env: .env.%s} under compose:",
				db.Variable, user, db, cmp.Or(o.service.Environment, o.service.Name))
		}
	}
}

func findOutside(ctx context.Context, s fleet.Service, specs []docker.Spec) (named []data.Outside) {
	for _, spec := range specs {
		named = append(named, data.FindDatabasesOfNew(spec)...)
	}
	if named == nil {
		return nil
	}

	file, _ := readOutline(ctx, s) // the plan reports it
	return slices.DeleteFunc(named, func(db data.Outside) bool { return slices.Contains(file.Hosts, db.Host) })
}

func readOutline(ctx context.Context, s fleet.Service) (compose.Outline, error) {
	return compose.ReadOutlineOf(ctx, s.Compose, compose.StandIns(s.Name, anyTag))
}

// findOtherUsers returns who else uses each database that the service does not use yet.
func (o outsideCheck) findOtherUsers(ctx context.Context, named []data.Outside) (map[string]string, error) {
	if len(named) == 0 {
		return nil, nil
	}

	fresh := slices.Clone(named)
	own, others := o.sortContainers()
	for _, c := range own {
		has, err := o.readDatabases(ctx, c)
		fresh = slices.DeleteFunc(fresh, func(db data.Outside) bool { return slices.ContainsFunc(has, db.Is) })
		if len(fresh) == 0 || err != nil {
			return nil, err
		}
	}

	users := map[string]string{}
	note := func(user string, has []data.Outside) {
		for _, db := range has {
			if slices.ContainsFunc(fresh, db.Is) {
				users[db.String()] = cmp.Or(users[db.String()], user)
			}
		}
	}

	for _, c := range others {
		has, err := o.readDatabases(ctx, c)
		if err != nil {
			return users, err
		}
		note(cmp.Or(c.Labels[fleet.LabelService], c.Project, c.Name), has)
	}

	for _, other := range o.findOriginals() {
		note(other.Name, findConfigured(ctx, other))
	}
	return users, nil
}

func (o outsideCheck) readDatabases(ctx context.Context, c *docker.Container) ([]data.Outside, error) {
	e, err := services.FindEngine(o.world, c.Engine)
	if err != nil {
		return nil, err
	}
	if slices.Contains(c.Networks, "host") {
		return data.ReadDatabases(ctx, e, c, nil)
	}
	return data.ReadDatabases(ctx, e, c, data.Loopback)
}

// sortContainers returns the service's running containers, and those that may be another environment's.
func (o outsideCheck) sortContainers() (own, others []*docker.Container) {
	for _, engine := range o.service.Engines {
		on := o.tenants[engine]
		for _, c := range on.Containers {
			owner, environment := data.FindOwner(o.fleet, on.Picture, c)
			_, isInFleet := o.fleet.Service(owner)
			switch {
			case owner == o.service.Name, record.OfProject(c, o.service.Compose.Project):
				if services.IsActive(c) {
					own = append(own, c)
				}
			case owner == "" && c.Project == "": // such as an exporter
			case isInFleet || environment != "":
				if !fleet.SameEnvironment(environment, o.service.Environment) {
					others = append(others, c)
				}
			case !fleet.IsProduction(o.service.Environment):
				others = append(others, c)
			}
		}
	}
	return own, others
}

// findOriginals returns the services of which this one may be a copy, also on other servers.
func (o outsideCheck) findOriginals() []fleet.Service {
	return slices.DeleteFunc(slices.Concat(o.fleet.Services, fleet.ServicesBeside(o.fleet.File)), func(other fleet.Service) bool {
		return !fleet.MayCopy(o.service.Environment, other.Environment)
	})
}

// findConfigured returns the databases in a service's files that every server would reach by that name.
func findConfigured(ctx context.Context, s fleet.Service) (named []data.Outside) {
	file, _ := readOutline(ctx, s) // its variables may not be on this machine
	for _, env := range file.Variables {
		named = append(named, data.FindDatabases(env, slices.Concat(file.Hosts, data.Loopback, data.OwnServer))...)
	}
	return named
}
