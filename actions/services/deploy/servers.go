package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// serverCheck covers the engines that join, leave or are left out.
type serverCheck struct {
	*facts
	services.Findings
	serverPlan
}

// serverPlan says how the colour's servers change in the proxies.
type serverPlan struct {
	enlist  []enlistment
	takeOut []record.Server
	putBack []record.Server
}

func checkServers(ctx context.Context, f *facts) (serverPlan, services.Findings) {
	ck := serverCheck{facts: f}
	ck.judgeEngines(ctx)
	ck.judgeWithout()
	return ck.serverPlan, ck.Findings
}

// enlistment gives the colour all its servers in a proxy's file.
type enlistment struct {
	Proxy string   `json:"proxy"`
	Was   []string `json:"was"` // the servers of the release that the deploy replaces
}

// judgeEngines says what follows from servers that have come or gone since the live release.
func (ck *serverCheck) judgeEngines(ctx context.Context) {
	grows := false
	for i, x := range ck.Proxies(ck.service.Name) {
		if v := ck.state.Proxies[i].View; v != nil {
			ck.judgeListed(x, v)
			grows = grows || v.Side(ck.state.Live).Lacks != nil
		}
	}

	specs := []docker.Spec{ck.onEngines[0].web.Spec}
	for _, p := range ck.onEngines[0].roles {
		if p.role.Kind == fleet.Worker {
			specs = append(specs, p.Spec)
		}
	}

	switch split := describeSplit(specs...); {
	case split == "" || len(ck.engines) < 2: // all files are in one place
	case grows:
		ck.Add("data/per-server", actions.Warn, ck.service.Name, "%s", split)
	default:
		ck.Lead("data/per-server", ck.service.Name, "%s", split)
	}

	for _, engine := range ck.liveColour().Record().Engines {
		if !slices.Contains(ck.whole.Engines, engine) {
			ck.judgeDeparted(ctx, engine)
		}
	}
}

func (ck *serverCheck) judgeListed(x *traffic.Proxy, v *traffic.View) {
	spec := x.Spec()
	live := v.Side(ck.state.Live)
	idle := v.Side(ck.colour)
	subject := ck.service.Name + "/" + spec.Name
	if t := spec.Traefik; t != nil && t.Router == "" && len(t.Values(ck.colour)) < len(ck.engines) {
		level := actions.Note
		serving := ck.liveColour()
		isNew := func(at deployed.EngineColour) bool {
			return at.Err == nil && at.History.Releases == nil && at.Lead() == nil
		}
		if !serving.Empty() && slices.ContainsFunc(serving.Engines, isNew) {
			level = actions.Warn
		}
		ck.Add("proxy/unlisted", level, subject, "has no address for some engines, so they get no users; delete blue: and green: under traefik:, so that Ringside derives the addresses from engines and ports")
	}

	if v.Fixed && (idle.Lacks != nil || live.Lacks != nil) {
		ck.Add("proxy/fixed", actions.Block, subject, `cannot add a server to %s: write its servers as lines of "- url: ADDRESS"`, spec.Traefik.File)
	}
	if idle.Lacks != nil {
		ck.enlist = append(ck.enlist, enlistment{spec.Name, idle.Listed})
	}
	if live.Lacks != nil {
		ck.Lead("differs/servers", subject, "also sends users to %s after the swap", strings.Join(live.Lacks, ", "))
	}

	gone := slices.DeleteFunc(slices.Clone(live.Listed), func(server string) bool { return slices.Contains(spec.Names(ck.state.Live), server) })
	if len(gone) > 0 {
		ck.Add("differs/servers-removed", actions.Warn, subject, "the swap stops sending users to %s, because this ringside.yaml does not list it", strings.Join(gone, ", "))
	}
}

// judgeDeparted names what keeps running on an engine that the service no longer lists.
func (ck *serverCheck) judgeDeparted(ctx context.Context, engine string) {
	ctx, cancel := bound.Silence(ctx, livestate.AnswerLimit)
	defer cancel()

	has, err := services.Holdings(ctx, ck.World, engine, ck.service.Name)
	if err != nil {
		ck.Lead("differs/engine-left", engine, "is no longer one of the service's engines: its containers keep running, and its volumes stay")
	}

	for _, c := range has.Containers {
		stop := advice.Command("containers stop", engine+"/"+c.Name)
		switch role := (deployed.Role{Container: c}); {
		case isStopped(c):
			continue
		case role.Kind() == fleet.Singleton:
			ck.Add("differs/singleton-left", actions.Block, engine, "is no longer one of the service's engines, so %s would run twice; first run: %s", role.Called(), stop)
		default:
			ck.Lead("differs/engine-left", engine, "is no longer one of the service's engines; after the swap, run: %s", stop)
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
