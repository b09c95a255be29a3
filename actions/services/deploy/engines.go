package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/present"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// engineCheck covers the engines that join, leave or do not answer.
type engineCheck struct{ *look }

// enlistment gives the colour all its servers in a proxy's file.
type enlistment struct {
	Proxy string   `json:"proxy"`
	Was   []string `json:"was"` // the servers of the release that the deploy replaces
}

// judgeEngines says what follows from servers that have come or gone since the live release.
func (l engineCheck) judgeEngines(ctx context.Context, whole fleet.Service) {
	grows := false
	for i, x := range l.deployment.Proxies(l.s.Name) {
		if v := l.st.Proxies[i].View; v != nil {
			l.judgeListed(x, v)
			grows = grows || v.Side(l.st.Live).Lacks != nil
		}
	}

	specs := []docker.Spec{l.found[0].spec}
	for _, p := range l.found[0].roles {
		if p.role.Kind == fleet.Worker {
			specs = append(specs, p.Spec)
		}
	}
	switch split := describeSplit(specs...); {
	case split == "" || len(l.engines) < 2:
	case grows:
		l.Add("data/per-server", actions.Warn, l.s.Name, "%s", split)
	default:
		l.Lead("data/per-server", l.s.Name, "%s", split)
	}

	for _, engine := range l.st.Colour(l.st.Live).Record().Engines {
		if !slices.Contains(whole.Engines, engine) {
			l.judgeDeparted(ctx, engine)
		}
	}
}

func (l engineCheck) judgeListed(x *traffic.Proxy, v *traffic.View) {
	spec, live, idle := x.Spec(), v.Side(l.st.Live), v.Side(l.colour)
	subject := l.s.Name + "/" + spec.Name
	if t := spec.Traefik; t != nil && t.Router == "" && len(t.Values(l.colour)) < len(l.engines) {
		level, serving := actions.Note, l.st.Colour(l.st.Live)
		isNew := func(at deployed.EngineColour) bool {
			return at.Err == nil && at.History.Releases == nil && at.Lead() == nil
		}
		if !serving.Empty() && slices.ContainsFunc(serving.Engines, isNew) {
			level = actions.Warn
		}
		l.Add("proxy/unlisted", level, subject, "has no address for some engines, so they get no users; delete blue: and green: under traefik:, so that Ringside derives the addresses from engines and ports")
	}

	if v.Fixed && (idle.Lacks != nil || live.Lacks != nil) {
		l.Add("proxy/fixed", actions.Block, subject, `cannot add a server to %s: write its servers as lines of "- url: ADDRESS"`, spec.Traefik.File)
	}
	if idle.Lacks != nil {
		l.p.Enlist = append(l.p.Enlist, enlistment{spec.Name, idle.Listed})
	}
	if live.Lacks != nil {
		l.Lead("differs/servers", subject, "sends users to %s too, from the swap on", strings.Join(live.Lacks, ", "))
	}

	gone := slices.DeleteFunc(slices.Clone(live.Listed), func(server string) bool { return slices.Contains(spec.Names(l.st.Live), server) })
	if len(gone) > 0 {
		l.Add("differs/servers-removed", actions.Warn, subject, "the swap stops sending users to %s, because this ringside.yaml does not list it", strings.Join(gone, ", "))
	}
}

// judgeDeparted names what keeps running on an engine that the service no longer lists.
func (l engineCheck) judgeDeparted(ctx context.Context, engine string) {
	ctx, cancel := bound.Silence(ctx, present.AnswerLimit)
	defer cancel()
	has, err := services.Holdings(ctx, l.World, engine, l.s.Name)
	if err != nil {
		l.Lead("differs/engine-left", engine, "is no longer one of the service's engines: its containers keep running, and its volumes stay")
	}

	for _, c := range has.Containers {
		stop := advice.Command("containers stop", engine+"/"+c.Name)
		switch role := (deployed.Role{Container: c}); {
		case stopped(c):
		case role.Kind() == fleet.Singleton:
			l.Add("differs/singleton-left", actions.Block, engine, "is no longer one of the service's engines, so %s would run twice; first run: %s", role.Called(), stop)
		default:
			l.Lead("differs/engine-left", engine, "is no longer one of the service's engines; after the swap, run: %s", stop)
		}
	}
}

func (d *deployment) enlistSteps(s fleet.Service, p params) (steps []actions.Step) {
	for _, x := range d.Proxies(s.Name) {
		i := slices.IndexFunc(p.Enlist, func(e enlistment) bool { return e.Proxy == x.Spec().Name })
		if i < 0 {
			continue
		}

		enlist := func(servers []string) func(context.Context, actions.Progress) error {
			return func(ctx context.Context, _ actions.Progress) error { return x.Enlist(ctx, p.Colour, servers) }
		}
		steps = append(steps, actions.Step{Target: x.Target(s.Environment), Key: services.StepEnlist, Name: fmt.Sprintf("give %s all its servers in %s", p.Colour, x.Spec().Name),
			Do: enlist(x.Spec().Names(p.Colour)), Undo: enlist(p.Enlist[i].Was),
			Done: func(ctx context.Context) (bool, error) {
				v, err := x.LookAtRoute(ctx)
				return err == nil && v.Side(p.Colour).Lacks == nil, err
			}})
	}
	return steps
}
