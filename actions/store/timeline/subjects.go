package timeline

import (
	"slices"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// WholeFleet is the subject of the events without a target.
const WholeFleet = "*"

// Subject returns the name under which a target's events are found. It has no ID, so a container
// keeps its history when it is replaced.
func Subject(t fleet.Target) string {
	if t.Kind == fleet.KindNode || t.Kind == fleet.KindInstall { // these are named after their hosts
		return fleet.KindHost + ":" + t.Name
	}
	return t.Kind + ":" + t.String()
}

// parents maps the kind of a target to that of its scope.
var parents = map[string]string{
	fleet.KindContainer: fleet.KindEngine, fleet.KindImage: fleet.KindEngine, fleet.KindVolume: fleet.KindEngine,
	fleet.KindUnit: fleet.KindHost, fleet.KindProxy: fleet.KindService, fleet.KindInstance: fleet.KindCloud,
	fleet.KindNode: fleet.KindCluster, fleet.KindDevice: fleet.KindCluster, fleet.KindTag: fleet.KindRegistry,
}

// SubjectsOf returns the subjects that find an event with these targets: each target, what it is part
// of, and its name alone.
func SubjectsOf(targets []fleet.Target) (subjects []string) {
	if len(targets) == 0 {
		return []string{WholeFleet}
	}

	for _, t := range targets {
		subjects = append(subjects, Subject(t))
		if parent := parents[t.Kind]; parent != "" {
			subjects = append(subjects, parent+":"+t.Scope, t.Kind+":"+t.Name)
		}
		if node, _, _ := strings.Cut(t.Name, "/"); t.Kind == fleet.KindDevice {
			subjects = append(subjects, fleet.KindHost+":"+node)
		}
	}
	slices.Sort(subjects)
	return slices.Compact(subjects)
}

// Around returns the subjects that make up the history of the given ones. That of a host includes its
// engines, and the holds on its rack and site. That of a rack or site includes its hosts.
func Around(f *fleet.Fleet, own []string) []string {
	wanted, hosts := map[string]bool{}, map[string]bool{}
	for _, subject := range own {
		wanted[subject] = true
	}

	subjects := slices.Clone(own)
	for _, h := range f.Hosts {
		rack := Subject(fleet.Target{Kind: fleet.KindRack, Scope: h.Site, Name: h.Rack})
		places := []string{fleet.KindHost + ":" + h.Name, rack, fleet.KindRack + ":" + h.Rack, fleet.KindSite + ":" + h.Site}
		if slices.ContainsFunc(places, func(place string) bool { return wanted[place] }) {
			hosts[h.Name] = true
			subjects = append(subjects, places...)
		}
	}

	for _, e := range f.Engines {
		if hosts[e.Host] || wanted[fleet.KindSite+":"+e.Site] {
			subjects = append(subjects, fleet.KindEngine+":"+e.Name)
		}
	}
	slices.Sort(subjects)
	return slices.Compact(subjects)
}

// Names returns targets in a few words: "sw[001-004]". It names only those of the first one's kind.
func Names(targets []fleet.Target) string {
	var names []string
	for _, t := range targets {
		if t.Kind == targets[0].Kind {
			names = append(names, t.String())
		}
	}

	slices.Sort(names)
	names = slices.Compact(names)
	if len(names) > 1 && targets[0].Kind == fleet.KindHost {
		return fleet.Fold(names)
	}
	return human.Few(names, 3)
}
