package vms

import (
	"strings"

	"ringside/actions"
	"ringside/backends/build"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Origin is the run of a build that made an instance's image. It is zero if none is known.
type Origin struct{ Build, Run string }

// Name returns what the releases of that image are called: "20270110-051000".
func (o Origin) Name() string {
	if at, isKnown := actions.TimeOfID(o.Run); isKnown {
		return at.UTC().Format("20060102-150405")
	}
	return o.Run
}

// String returns "web 20270110-051000".
func (o Origin) String() string { return strings.TrimSpace(o.Build + " " + o.Name()) }

// Origins has the builds on record, by cloud and by its name for their images.
type Origins map[[2]string]Origin

// IndexOrigins indexes the builds in a state.
func IndexOrigins(f *fleet.Fleet, s *watch.State) Origins {
	all := Origins{}
	for _, facts := range watch.Latest[*build.Facts](s) {
		for _, records := range facts.Records {
			for _, r := range records {
				all.add(f, r)
			}
		}
	}
	return all
}

func (all Origins) add(f *fleet.Fleet, r build.Record) {
	for _, c := range fleet.Clouds.Of(f) {
		for _, m := range r.Machines {
			for _, ref := range m.RefsIn(r.Build, c) {
				all[[2]string{c.Name, ref}] = Origin{r.Build, r.Run}
			}
		}
	}
}

// Of returns where an instance's image comes from. The tags of a build count only while it has that image, since
// nova can rebuild it from another.
func (all Origins) Of(cloudName string, in cloud.Instance) Origin {
	if in.Tags[fleet.LabelBuild] != "" && in.Tags[fleet.LabelImage] == in.Image {
		return Origin{in.Tags[fleet.LabelBuild], in.Tags[fleet.LabelBuildRun]}
	}
	return all[[2]string{cloudName, in.Image}]
}
