package command

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"ringside/actions/planning/livestate"
	"ringside/backends/base/human"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	changescli "ringside/views/changes/cli"
	"ringside/views/cli"
	containerscli "ringside/views/containers/cli"
	imagescli "ringside/views/images/cli"
	instancescli "ringside/views/instances/cli"
	sandboxescli "ringside/views/sandboxes/cli"
	"ringside/views/screen"
)

// holdTargets resolves racks, sites, engines and hosts from the configuration, and
// containers by querying the engines.
func holdTargets(ctx context.Context, a *cli.App, args []string) ([]fleet.Target, error) {
	a.HostList.Wait = max(a.HostList.Wait, livestate.WaitIfOld)
	f, err := a.Load()
	if err != nil {
		return nil, err
	}
	var out []fleet.Target
	var rest []string
	systems := a.Systems()
	for _, arg := range args {
		found, err := changescli.FindUnits(ctx, a, arg)
		if found == nil && err == nil {
			found, err = inFleet(f, arg)
		}
		if found == nil && err == nil {
			found = findServiceOrSite(ctx, a, arg)
		}
		if kind, name, _ := strings.Cut(arg, ":"); kind == fleet.KindSandbox && name != "" {
			found, _, err = new(sandboxescli.SandboxChoice).Targets(ctx, a, []string{name})
		} else if name != "" && len(found) == 0 && err == nil {
			if y := a.PlainSystem(systems.Locate(fleet.Target{Kind: kind}).Screen); y.Items != nil {
				found, _, err = cli.ItemChoice{System: y.Name, Kind: kind}.Targets(ctx, a, []string{name})
			} else if kind == fleet.KindImage || kind == fleet.KindVolume {
				found, _, err = (&imagescli.StockChoice{Kind: kind}).Targets(ctx, a, []string{name})
			}
		}
		if name, ok := strings.CutPrefix(arg, fleet.KindInstance+":"); ok {
			found, _, err = instancescli.InstanceChoice{}.Targets(ctx, a, []string{name})
		}
		if len(found) == 0 && err == nil {
			found, err = findMonitored(ctx, a, arg)
		}
		if err != nil {
			return nil, err
		}
		if len(found) > 0 && !systems.CanHold(found[0].Kind) {
			return nil, cli.Usagef("%s: a %s cannot be put on hold", arg, found[0].Kind)
		}
		if len(found) == 0 {
			rest = append(rest, strings.TrimPrefix(arg, fleet.KindContainer+":"))
		}
		out = append(out, found...)
	}
	if len(rest) == 0 {
		return out, nil
	}
	p := &containerscli.Picking{}
	w, err := containerscli.LookForAct(ctx, a, p.Reach(rest))
	if len(f.Engines) == 0 && len(f.Hosts) > 0 {
		_, _, noHost := cli.FindHosts(f, rest)
		err = cmp.Or(noHost, err)
	}
	if err != nil {
		return nil, err
	}
	picked, err := p.Pick(w, rest)
	if err != nil && len(rest) == 1 { // a host may have the name of its engine
		if units, _ := changescli.FindUnits(ctx, a, rest[0]+".service"); units != nil {
			return append(out, units...), nil
		}
	}
	if _, _, noHost := cli.FindHosts(f, rest); cli.CodeOf(err) == cli.ExitUsage && noHost != nil && len(f.Hosts) > 0 && !strings.Contains(rest[0], "/") {
		return nil, cli.Usagef("%w\n%w", noHost, err)
	}
	return append(out, containerscli.ContainerTargets(picked)...), err
}

// findServiceOrSite resolves service:NAME and endpoint:NAME, or such a name unless it is a container's whole name too.
func findServiceOrSite(ctx context.Context, a *cli.App, arg string) []fleet.Target {
	var known []fleet.Target
	for _, s := range a.Fleet.Services {
		known = append(known, s.Target())
	}
	for _, site := range endpoint.Of(a.Fleet) {
		known = append(known, site.Subject())
	}

	for _, t := range known {
		if arg == t.Kind+":"+t.Name || (arg == t.Name && !namesContainer(ctx, a, arg)) {
			return []fleet.Target{t}
		}
	}
	return nil
}

func namesContainer(ctx context.Context, a *cli.App, name string) bool {
	p, names := &containerscli.Picking{}, []string{name}
	w, err := containerscli.LookForAct(ctx, a, p.Reach(names))
	if err != nil {
		return false
	}

	picked, _ := p.Pick(w, names)
	return slices.ContainsFunc(containerscli.ContainerTargets(picked), func(t fleet.Target) bool { return t.Name == name })
}

// findMonitored resolves KIND:NAME for the other things that can alert. It reads the whole fleet.
func findMonitored(ctx context.Context, a *cli.App, arg string) ([]fleet.Target, error) {
	kind, name, hasKind := strings.Cut(arg, ":")
	if !hasKind || !slices.Contains(screen.MonitoredKinds, kind) {
		return nil, nil
	}
	snap, err := snapshot(ctx, a, a.Fleet)
	if err != nil {
		return nil, err
	}

	var others []string
	for _, t := range listSubjects(a.Systems(), snap) {
		if t.Kind == kind && t.String() == name {
			return []fleet.Target{t}, nil
		}
		if t.Kind == kind && !slices.Contains(others, t.String()) {
			others = append(others, t.String())
		}
	}
	return nil, cli.Usagef("unknown %s %q; the fleet has %s", kind, name, cmp.Or(human.Few(others, 8), "none"))
}

// listSubjects returns what the palette finds, and what has a problem.
func listSubjects(systems screen.Systems, snap *screen.Snapshot) (subjects []fleet.Target) {
	for _, y := range systems {
		if y.Find == nil {
			continue
		}
		for _, found := range y.Find(snap) {
			subjects = append(subjects, found.Target)
		}
	}
	for _, p := range snap.Problems {
		subjects = append(subjects, p.Subject)
	}
	return subjects
}

// inFleet resolves an argument without querying an engine. It returns nothing if the
// argument can only be a container.
func inFleet(f *fleet.Fleet, arg string) ([]fleet.Target, error) {
	what, name, _ := strings.Cut(arg, ":")
	switch what {
	case "site", "rack":
		return places(f, what, name)
	case "engine":
		e, ok := f.Engine(name)
		if !ok {
			return nil, cli.Usagef("unknown engine %q; the fleet has %s", name, cli.EngineNames(f))
		}
		return []fleet.Target{e.Target()}, nil
	}
	e, isEngine := f.Engine(arg)
	known := make(map[string]fleet.Host, len(f.Hosts))
	for _, h := range f.Hosts {
		known[h.Name] = h
	}
	_, isHost := known[arg]
	switch {
	case isHost && e.Host == arg: // a hold on the host covers its engine
	case isEngine && isHost:
		return nil, cli.Usagef("%q is both an engine and a host; use engine:%[1]s or host:%[1]s", arg)
	case isEngine:
		return []fleet.Target{e.Target()}, nil
	case isHost, what == "host", what == "tag", strings.Contains(arg, "["):
	default:
		return nil, nil
	}
	found, _, err := cli.FindHosts(f, []string{strings.TrimPrefix(arg, "host:")})
	var out []fleet.Target
	for _, h := range f.Hosts {
		if found[h.Name] {
			out = append(out, h.Target())
		}
	}
	return out, err
}

// places resolves a site, or a rack given as RACK or SITE/RACK.
func places(f *fleet.Fleet, what, name string) ([]fleet.Target, error) {
	var out []fleet.Target
	for _, h := range f.Hosts {
		t := fleet.Target{Kind: fleet.KindRack, Scope: h.Site, Name: h.Rack, Site: h.Site}
		if what == "site" {
			t = fleet.Target{Kind: fleet.KindSite, Name: h.Site, Site: h.Site}
		}
		if slices.Contains(cli.HostSelectors[what](h), name) && !slices.Contains(out, t) {
			out = append(out, t)
		}
	}
	for _, s := range f.Sites { // a site may have no hosts
		t := fleet.Target{Kind: fleet.KindSite, Name: s.Name, Site: s.Name}
		if what == "site" && s.Name == name && !slices.Contains(out, t) {
			out = append(out, t)
		}
	}
	switch len(out) {
	case 0:
		return nil, cli.Usagef("the fleet has no %s %q", what, name)
	case 1:
		return out, nil
	}
	var names []string
	for _, t := range out {
		names = append(names, "rack:"+t.String())
	}
	return nil, cli.Usagef("several sites have a rack %q; use %s", name, strings.Join(names, " or "))
}
