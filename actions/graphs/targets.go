package graphs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/reading/deployed"
	"ringside/actions/store/series"
	"ringside/actions/store/timeline"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// Target is a subject, or some of its disks, mounts and links.
type Target struct {
	Subject string
	Parts   []string // none for all of it
}

// Kind returns that of the subject.
func (t Target) Kind() string {
	kind, _, _ := strings.Cut(t.Subject, ":")
	return kind
}

// Name returns that of the subject.
func (t Target) Name() string {
	_, name, _ := strings.Cut(t.Subject, ":")
	return name
}

// Title returns what lists call the target.
func (t Target) Title(f *fleet.Fleet) string {
	return sanitize.Line(strings.Join(append([]string{f.NameParts(t.Name())}, t.Parts...), " "))
}

func (t Target) includes(part string) bool { return t.Parts == nil || slices.Contains(t.Parts, part) }

// TargetsOf returns what has graphs in a page's selection. A unit or an engine stands for its host.
func TargetsOf(f *fleet.Fleet, state *watch.State, selection []fleet.Target) (all []Target) {
	for _, selected := range selection {
		for _, t := range timeline.Unfold(selected) {
			all = append(all, targetsOf(f, state, t)...)
		}
	}
	return withoutRepeats(all)
}

// AllOf returns the fleet's endpoints or its Swift clusters, whose pages have nothing to select.
func AllOf(f *fleet.Fleet, kind string) (all []Target) {
	switch kind {
	case fleet.KindEndpoint:
		for _, t := range endpoint.Of(f) {
			all = append(all, Target{Subject: subjectOf(kind, t.Name)})
		}
	case fleet.KindCluster:
		for _, c := range f.Clusters {
			all = append(all, Target{Subject: subjectOf(kind, c.Name)})
		}
	}
	return all
}

func targetsOf(f *fleet.Fleet, state *watch.State, t fleet.Target) []Target {
	host := f.HostOf(t)
	switch t.Kind {
	case fleet.KindContainer, fleet.KindEndpoint, fleet.KindCluster, fleet.KindSync:
		return []Target{{Subject: timeline.Subject(t)}}
	case fleet.KindService:
		return withSites(f, t.Name)
	case fleet.KindProxy:
		return withSites(f, t.Scope)
	case fleet.KindRack:
		return listHosts(f, func(h fleet.Host) bool { return h.Rack == t.Name && h.Site == cmp.Or(t.Scope, h.Site) })
	case fleet.KindSite:
		return listHosts(f, func(h fleet.Host) bool { return h.Site == t.Name })
	case fleet.KindUnit:
		host = t.Scope
	}

	host = cmp.Or(f.Addresses()[strings.ToLower(host)], host) // a ring may know a node only by its address
	hosts := listHosts(f, func(h fleet.Host) bool { return h.Name == host })
	if t.Kind == fleet.KindDevice && hosts != nil {
		hosts[0].Parts = findDisk(state, host, path.Base(t.Name))
	}
	return hosts
}

// findDisk returns the block device and the mount of a Swift disk, or nil if the host has not named them.
func findDisk(state *watch.State, host, nameInRing string) []string {
	if facts, _ := survey.Latest(state, host); facts != nil {
		for device, disk := range facts.Counters.Disks {
			if i := slices.IndexFunc(disk.Mounts, func(mount string) bool { return path.Base(mount) == nameInRing }); i >= 0 {
				return []string{device, disk.Mounts[i]}
			}
		}
	}
	return nil
}

func withSites(f *fleet.Fleet, service string) []Target {
	all := []Target{{Subject: subjectOf(fleet.KindService, service)}}
	for _, site := range endpointrules.SitesOf(f, service) {
		all = append(all, Target{Subject: subjectOf(fleet.KindEndpoint, site.Name)})
	}
	return all
}

func listHosts(f *fleet.Fleet, isChosen func(fleet.Host) bool) (all []Target) {
	for _, h := range f.Hosts {
		if isChosen(h) {
			all = append(all, Target{Subject: subjectOf(fleet.KindHost, h.Name)})
		}
	}
	return all
}

func withoutRepeats(targets []Target) []Target {
	seen := map[string]bool{}
	return slices.DeleteFunc(targets, func(t Target) bool {
		key := fmt.Sprint(t)
		wasSeen := seen[key]
		seen[key] = true
		return wasSeen
	})
}

// ErrUnknownTarget is wrapped by the error for a name that nothing has.
var ErrUnknownTarget = errors.New("nothing with graphs has that name")

// Find resolves what a user has typed. It looks for containers among the series of the range, so it finds
// those that are gone, and asks no engine.
func (r Reader) Find(ctx context.Context, names []string, within series.Range) (all []Target, err error) {
	for _, name := range names {
		found := r.findConfigured(name)
		if found == nil || found[0].Parts != nil { // app1/email may be a container, though it looks like a link
			containers, err := r.findContainers(ctx, name, within)
			if err != nil {
				return nil, err
			} else if containers != nil {
				found = containers
			}
		}
		if found == nil {
			return nil, fmt.Errorf("%s: %w; a target is a host, a range, rack:NAME, HOST/DISK, HOST/LINK, a service, an endpoint, "+
				"a Swift cluster, a sync, or a container that Ringside or cAdvisor has recorded in that time", name, ErrUnknownTarget)
		}
		all = append(all, found...)
	}
	return withoutRepeats(all), nil
}

func (r Reader) findConfigured(text string) (all []Target) {
	f := r.Fleet
	nameAs := func(kind string) string { return strings.TrimPrefix(text, kind+":") }
	add := func(kind string, isKnown bool) {
		if isKnown {
			all = append(all, targetsOf(f, nil, fleet.Target{Kind: kind, Name: nameAs(kind)})...)
		}
	}

	_, isService := f.Service(nameAs(fleet.KindService))
	add(fleet.KindService, isService)
	_, isCluster := f.Cluster(nameAs(fleet.KindCluster))
	add(fleet.KindCluster, isCluster)
	_, isSync := f.Sync(nameAs(fleet.KindSync))
	add(fleet.KindSync, isSync)
	_, isEngine := f.Engine(nameAs(fleet.KindEngine))
	add(fleet.KindEngine, isEngine)
	add(fleet.KindEndpoint, slices.ContainsFunc(endpoint.Of(f), func(t endpoint.Target) bool { return t.Name == nameAs(fleet.KindEndpoint) }))

	pattern, device, hasDevice := strings.Cut(nameAs(fleet.KindHost), "/")
	if selection, err := f.Select(pattern); err == nil && (!hasDevice || survey.IsDevice(device)) {
		for _, host := range listHosts(f, selection.Has) {
			if hasDevice {
				host.Parts = []string{device}
			}
			all = append(all, host)
		}
	}
	return all
}

// findContainers takes NAME or ENGINE/NAME.
func (r Reader) findContainers(ctx context.Context, text string, within series.Range) (all []Target, err error) {
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	recorded, err := r.Source.Read(ctx, series.Query{Range: asOneColumn(within), Metrics: []string{series.ContainerMemory}})

	text = strings.TrimPrefix(text, fleet.KindContainer+":")
	for _, s := range recorded.Series {
		t := Target{Subject: s.Subject}
		engine, name, _ := strings.Cut(t.Name(), "/")
		wanted := strings.TrimPrefix(text, engine+"/")
		isOfDeploy := r.Fleet.NameParts(name) != name
		isOfColour := isOfDeploy && wanted == name[:strings.LastIndexByte(name, '-')] // web-green, without the run's ID
		if name == wanted || isOfColour || deployed.IsCalled(r.Fleet, &docker.Container{Name: name}, wanted) {
			all = append(all, t)
		}
	}
	return all, err
}

func asOneColumn(r series.Range) series.Range {
	return series.Range{Since: r.Since, Step: r.Until().Sub(r.Since), Columns: 1}
}
