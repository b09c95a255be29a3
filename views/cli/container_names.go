package cli

import (
	"context"
	"slices"
	"strings"

	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// NameContainers returns, by ID, what commands print for the containers whose names a deploy has generated.
// Where an engine has several of one name, each has its release: "shop worker (green, 4f2a9c1)". No proxy is
// read, so the names do not say what is live.
func NameContainers(f *fleet.Fleet, all []*docker.Container) map[string]string {
	names := deployed.Standings{}.NameContainers(f, all)
	for _, same := range fleet.GroupBy(all, func(c *docker.Container) string { return c.Engine + "/" + f.NameParts(c.Name) }) {
		for _, c := range same {
			if len(same) == 1 || names[c.ID] == "" {
				continue
			}
			if release := deployed.ReleaseOf(c).Name(); release != "" {
				names[c.ID] = strings.TrimSuffix(names[c.ID], ")") + ", " + release + ")"
			} else {
				delete(names, c.ID)
			}
		}
	}
	return names
}

// FindContainer is like the function, but also takes a name of the console's, such as "shop worker (green, live)".
// Only for those does it read the proxies.
func (w *Engines) FindContainer(arg string) (*docker.Container, error) {
	all := w.Containers()
	plain, hasStanding := cutStanding(arg)
	if !hasStanding || w.readStandings == nil {
		return FindContainer(w.Fleet, all, arg)
	}
	return findByStanding(w.Fleet, all, w.readStandings(), arg, plain)
}

func findByStanding(f *fleet.Fleet, all []*docker.Container, standings deployed.Standings, arg, plain string) (*docker.Container, error) {
	names, name := standings.NameContainers(f, all), arg[strings.IndexByte(arg, '/')+1:]
	fitting := slices.DeleteFunc(slices.Clone(all), func(c *docker.Container) bool { return names[c.ID] != name })

	c, err := FindContainer(f, fitting, plain)
	if c == nil && err == nil {
		return nil, Usagef("no container is known to be %q now; for what is live, see %s", arg, advice.Command("services list"))
	}
	return c, err
}

// cutStanding turns "shop web (blue, live)" into "shop web (blue)".
func cutStanding(name string) (plain string, found bool) {
	for _, s := range []deployed.Standing{deployed.StandsLive, deployed.StandsIdle, deployed.StandsCanary} {
		if rest, ok := strings.CutSuffix(name, ", "+string(s)+")"); ok {
			return rest + ")", true
		}
	}
	return name, false
}

// readStandings reads the services that run on the engines.
func (l *Loader) readStandings(ctx context.Context, w *Engines) deployed.Standings {
	var targets []fleet.Target
	for _, c := range w.Containers() {
		if c.Labels[fleet.LabelService] != "" {
			targets = append(targets, c.Target())
		}
	}

	state := l.clients.Reader().ReadWorkloads(ctx, w.Fleet, targets)
	return deployed.StandingsOf(deployed.Services(w.Fleet, state)...)
}
