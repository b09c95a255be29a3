package record

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// Origin is what a release is made from and stands on, on all its engines. Releases of 0.4 lack it.
type Origin struct {
	Project   string    `json:"project,omitempty"` // Compose's, which names its networks, volumes and long-lived parts
	Commit    string    `json:"commit,omitempty"`
	Committed time.Time `json:"committed,omitzero"`
	Engines   []string  `json:"engines,omitempty"`
	Stores    []Store   `json:"stores,omitempty"`
	Needs     []Need    `json:"needs,omitempty"`

	Environment string `json:"environment,omitempty"` // for the services of other configurations
	Lasting     bool   `json:"lasting,omitempty"`     // its relative directories for data are no copies

	Local   string `json:"local,omitempty"`   // the ID of an image that has no digest
	Clean   bool   `json:"clean,omitempty"`   // its run built it from Commit, and nothing was uncommitted
	Repeats string `json:"repeats,omitempty"` // the rolled back release that had the same image and settings
	Inputs  string `json:"inputs,omitempty"`  // a checksum of its parts' files and numbers

	Variables   compose.Variables `json:"variables,omitzero"`
	KeepsGuards bool              `json:"keeps_guards,omitempty"` // its routers had every guard of its labels

	Requested time.Time `json:"requested,omitzero"` // when its command was started, by the server's clock
}

// Need is a long-lived part that has to run for as long as the release is live.
type Need struct {
	Engine string `json:"engine"`
	Part   string `json:"part"`
}

// Store is where a long-lived part keeps data.
type Store struct {
	Engine  string `json:"engine"`
	Part    string `json:"part"`
	Source  string `json:"source"` // a volume, or a path on the host
	Unnamed bool   `json:"unnamed,omitempty"`
}

const labelProject = "com.docker.compose.project"

// Sealed returns a part's settings with fingerprints in place of their secrets.
func (p Part) Sealed() (spec docker.Spec, recorded bool) {
	err := json.Unmarshal(p.Settings, &spec)
	return spec, err == nil
}

// ComposeProject returns the release's project, or "" if not even its settings show it.
func (r Release) ComposeProject() string {
	project := r.Project
	for _, part := range r.Parts {
		if project != "" {
			break
		}

		spec, _ := part.Sealed()
		for _, n := range spec.Own {
			project = cmp.Or(project, n.Labels[labelProject])
		}
		for _, n := range spec.Needs {
			project = cmp.Or(project, n.Project)
		}
	}
	return sanitize.Line(project)
}

// ComposeProject returns the project of the newest release that shows one, or "".
func (h History) ComposeProject() string {
	for _, r := range h.Releases {
		if project := r.ComposeProject(); project != "" {
			return project
		}
	}
	if h.Adoption != nil {
		return h.Adoption.Project
	}
	return ""
}

// Services returns the names of those that have something on an engine.
func Services(containers []*docker.Container, records []docker.Record) []string {
	names := map[string]bool{}
	for _, c := range containers {
		names[c.Labels[fleet.LabelService]] = true
	}
	for _, r := range records {
		names[r.Service] = true
	}
	delete(names, "")
	return slices.Sorted(maps.Keys(names))
}

// Owners returns the services on an engine whose Compose project has the given name.
func Owners(project string, containers []*docker.Container, records []docker.Record) (owners []string) {
	isOnItsNetwork := func(c *docker.Container) bool {
		return slices.ContainsFunc(c.Networks, func(name string) bool { return strings.HasPrefix(name, project+"_") })
	}
	for _, service := range Services(containers, records) {
		has := Gather(service, containers, records)
		recorded := has.History.ComposeProject()
		if project != "" && (recorded == project || (recorded == "" && slices.ContainsFunc(has.Containers, isOnItsNetwork))) {
			owners = append(owners, service)
		}
	}
	return owners
}

// Variables names those that differ between two definitions. One that has become empty is removed.
type Variables struct{ Added, Changed, Removed []string }

// Compare adds the differences between the sealed settings of a release and today's.
func (v *Variables) Compare(sealed docker.Spec, run string, today docker.Spec) {
	was, is := valuesOf(sealed), valuesOf(today)
	for name, value := range was {
		switch now, kept := is[name]; {
		case !kept && strings.HasSuffix(strings.ToLower(name), "_proxy"): // Docker's client adds those
		case !kept:
			v.Removed = append(v.Removed, name)
		case now != value && fingerprint(run, now) != value:
			v.Changed = append(v.Changed, name)
		}
	}
	for name := range is {
		if was[name] == "" {
			v.Added = append(v.Added, name)
		}
	}
}

func valuesOf(spec docker.Spec) map[string]string {
	values := map[string]string{}
	for _, variable := range spec.Config.Env {
		if name, value, _ := strings.Cut(variable, "="); value != "" {
			values[sanitize.Line(name)] = value
		}
	}
	return values
}
