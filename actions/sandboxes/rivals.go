package sandboxes

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/services/data"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/routes"
	"ringside/backends/fleet"
	"ringside/backends/sandbox"
)

// starting is a sandbox that a step starts.
type starting struct {
	sandbox.Handle
	target fleet.Target
	recipe sandbox.Recipe // empty if its containers exist
}

func (s *starting) effects() []actions.Effect {
	return []actions.Effect{{Verb: actions.Changes, Target: s.target, Detail: s}}
}

// checkRivals stops a sandbox that would be a second writer of some data, or take another
// container's requests.
func checkRivals(ctx context.Context, _ *actions.Env, p *actions.Plan) actions.Answer {
	var found []actions.Finding
	all := actions.DetailsOf[*starting](p)
	for _, s := range all {
		rivals, err := s.Rivals(ctx, s.target.Name, s.recipe)
		if err != nil {
			f := actions.NotChecked("sandbox/rivals-unread", s.target.String(), "who else uses its data and routes: "+fleet.Reason(err))
			if !p.Undo {
				f.Level = actions.Block // a job would run past a warning
			}
			found = append(found, f)
		}

		for _, r := range rivals {
			startsToo := slices.ContainsFunc(all, func(o *starting) bool { return o.target.Name == r.Sandbox && o.target.Scope == s.target.Scope })
			r.Running = r.Running || startsToo
			found = append(found, judgeRival(s.Set.Fleet, s.target, r)...)
		}
	}
	return actions.FoundIfAny(found)
}

// judgeRival passes over a sandbox that sleeps, since that meets this guard when it wakes.
func judgeRival(f *fleet.Fleet, own fleet.Target, r sandbox.Rival) (found []actions.Finding) {
	service, _ := data.FindOwner(f, r.Among, r.Container)
	level, who := actions.Block, r.Name
	switch {
	case r.Running:
	case r.Sandbox != "":
		return nil
	case service != "" && len(r.Writes) > 0: // a job would run past a warning
		who = "the stopped " + r.Name
	case r.InProject:
		level, who = actions.Warn, "the stopped "+r.Name
	default:
		level, who = actions.Note, "the stopped "+r.Name
	}

	if len(r.Writes) > 0 {
		first := slices.MinFunc(r.Writes, func(a, b docker.Outlet) int { return strings.Compare(a.String(), b.String()) })
		if i := slices.IndexFunc(r.Writes, func(o docker.Outlet) bool { return o.Kind == docker.NamedVolume }); i >= 0 {
			first = r.Writes[i]
		}
		text := fmt.Sprintf("may overwrite the data of %s: both write to %s; use a plain volume, or mount it read-only", who, first)
		found = append(found, actions.NewFinding("sandbox/second-writer", level, own.String(), text).Affecting(r.Name))
	}
	if len(r.Routes) > 0 {
		first := r.Routes[max(0, slices.IndexFunc(r.Routes, func(r routes.Route) bool { return r.Kind == routes.Host }))]
		text := fmt.Sprintf("would take requests from %s: both claim the %s; put ${COMPOSE_PROJECT_NAME} in that route, and create the sandbox again", who, first)
		found = append(found, actions.NewFinding("sandbox/second-route", level, own.String(), text).Affecting(r.Name))
	}
	if name := sanitize.Line(r.CalledAs); name != "" {
		text := fmt.Sprintf("would use the data of %s: its settings point to %s, on a shared network; add that service to the template, or override if this is intended", who, name)
		if r.Ambiguous {
			level = min(level, actions.Warn)
			text = fmt.Sprintf("may reach %s instead of its own %s: both have that name, and they share a network; rename the service", who, name)
		}
		found = append(found, actions.NewFinding("sandbox/calls-outside", level, own.String(), text).Affecting(r.Name))
	}
	return found
}

// reroute gives a new sandbox its own names for the routes that are taken, and returns those. It
// leaves to checkRivals what it cannot read or rename.
func (b *planner) reroute(s *sandbox.Sandbox, recipe sandbox.Recipe) []routes.Route {
	place, err := b.set.Provider(s.RunsOn.Name)
	if err != nil || !recipe.MayHaveRivals() {
		return nil
	}
	rivals, _ := sandbox.Handle{Set: b.set, Provider: place, ID: s.ID}.Rivals(b.ctx, s.Name, recipe)

	var claimed []routes.Route
	if recipe.Revision != nil {
		claimed = slices.Clone(recipe.Revision.Renamed)
	}
	for _, r := range rivals {
		claimed = append(claimed, r.Routes...)
	}

	renaming := routes.Renaming{Owner: s.Name}
	var changes []string
	for _, route := range claimed {
		fixed := slices.ContainsFunc(claimed, func(r routes.Route) bool { return r.Fixed && r.Kind == route.Kind && r.Name == route.Name })
		if renamed := renaming.NewName(route.Kind, route.Name) != route.Name; fixed || renamed {
			continue
		}
		renaming.Taken = append(renaming.Taken, route)
		changes = append(changes, sanitize.Line(route.Kind+" "+route.Name+" becomes "+renaming.NewName(route.Kind, route.Name)))
	}

	if changes != nil {
		b.say("mapped-route", actions.Note, s, "its routes are already in use, so %s", strings.Join(changes, ", "))
	}
	recipe.Reroute(renaming)

	// A live site that is down at this moment claims nothing, and will share its name when it returns.
	isOwn := func(host string) bool { return strings.Contains(host, strings.ToLower(s.Name)) }
	if common := slices.DeleteFunc(recipe.Hosts(), isOwn); len(common) > 0 {
		b.say("mapped-route", actions.Note, s, "it gets the requests for %s; if a live site uses that name too, put ${COMPOSE_PROJECT_NAME} in the route", sanitize.Line(human.Few(common, 3)))
	}
	return renaming.Taken
}
