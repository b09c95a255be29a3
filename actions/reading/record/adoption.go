package record

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Adoption makes the containers of "docker compose up" a release. Their labels cannot change, so it
// says which they would have.
type Adoption struct {
	Project string          `json:"project"`
	Run     string          `json:"run"`
	Colour  fleet.Colour    `json:"colour"`
	Web     []string        `json:"web,omitempty"`   // container names, which outlast an update by Compose
	Roles   map[string]Duty `json:"roles,omitempty"` // by name, so that a later "docker compose up" is noticed too
}

// Duty says how an adopted role runs.
type Duty struct {
	Kind    fleet.RoleKind `json:"kind"`
	Restart string         `json:"restart"`
}

// adopter stands where a release names who deployed it.
const adopter = "docker compose"

// Adopted reports whether a container is part of a release by adoption.
func Adopted(c *docker.Container) bool { return c != nil && c.Labels[fleet.LabelBy] == adopter }

// OfProject reports whether "docker compose up" made a container for the project.
func OfProject(c *docker.Container, project string) bool {
	oneOff := strings.EqualFold(c.Labels["com.docker.compose.oneoff"], "true")
	return project != "" && c.Project == project && !oneOff && c.Labels[fleet.LabelService] == ""
}

// Relabel returns a copy of an adopted container with the labels of its release, and nil for any other.
func (a *Adoption) Relabel(service string, c *docker.Container) *docker.Container {
	if a == nil || !OfProject(c, a.Project) {
		return nil
	}

	labels := map[string]string{fleet.LabelService: service, fleet.LabelRun: a.Run, fleet.LabelBy: adopter}
	if i := slices.Index(a.Web, c.Name); i >= 0 {
		labels[fleet.LabelColour], labels[fleet.LabelReplica] = string(a.Colour), strconv.Itoa(i+1)
	} else if duty, ok := a.Roles[c.Service]; ok {
		labels[fleet.LabelRole], labels[fleet.LabelRoleKind] = c.Service, string(duty.Kind)
		labels[fleet.LabelRoleColour], labels[fleet.LabelRoleRestart] = string(a.Colour), duty.Restart
	} else {
		return nil
	}

	adopted := *c
	adopted.Labels = maps.Clone(c.Labels)
	maps.Copy(adopted.Labels, labels)
	return &adopted
}
