package containers

import (
	"context"
	"fmt"
	"slices"

	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
)

// position is a container's place in the order of a plan.
type position struct {
	Depth  int         `json:"depth,omitempty"`  // how many of the plan's containers start before it, one after another
	Awaits []condition `json:"awaits,omitempty"` // what must hold before it starts
	Job    bool        `json:"job,omitempty"`    // another container waits for its exit
}

// condition is a state that another container must reach.
type condition struct {
	Name string `json:"name"`
	When string `json:"when"` // docker.WhenHealthy or docker.WhenCompleted
}

// graph holds the dependencies between containers: those that Compose has recorded, shared
// namespaces and links.
type graph struct {
	needs map[*docker.Container][]*docker.Container
}

// readGraph returns the dependencies of the chosen containers. They may lead through others.
func readGraph(ctx context.Context, engines Engines, chosen []*docker.Container) (graph, error) {
	g := graph{needs: map[*docker.Container][]*docker.Container{}}
	byEngine := map[string][]*docker.Container{}
	for _, c := range chosen {
		byEngine[c.Engine] = append(byEngine[c.Engine], c)
	}

	for name, own := range byEngine {
		var listed []*docker.Container
		if len(own) > 1 && slices.ContainsFunc(own, func(c *docker.Container) bool { return len(c.DependsOn()) > 0 }) {
			e, _ := engines.Engine(name)
			limited, cancel := bound.Silence(ctx, readLimit)
			var err error
			listed, err = e.Brief(limited)
			cancel()
			if err != nil {
				return g, fmt.Errorf("cannot read the dependencies: %w", err)
			}
		}

		others := slices.DeleteFunc(listed, func(c *docker.Container) bool {
			return slices.ContainsFunc(own, func(o *docker.Container) bool { return o.ID == c.ID })
		})
		g.add(slices.Concat(own, others))
	}
	return g, nil
}

// add takes the containers of one engine.
func (g graph) add(all []*docker.Container) {
	for _, c := range all {
		for _, other := range all {
			_, inProject := sharing.Dependency(c, other)
			if other != c && (inProject || sharing.IsTiedTo(c, other)) {
				g.needs[c] = append(g.needs[c], other)
			}
		}
	}
}

// below returns all that c depends on, directly or not.
func (g graph) below(c *docker.Container) []*docker.Container {
	found := []*docker.Container{c}
	for i := 0; i < len(found); i++ {
		for _, need := range g.needs[found[i]] {
			if !slices.Contains(found, need) {
				found = append(found, need)
			}
		}
	}
	return found[1:]
}

// stoppedBy returns the containers whose replacement c cannot run through: it asks to restart with them, is
// tied to them, or would meet their migration.
func (g graph) stoppedBy(c *docker.Container) (found []*docker.Container) {
	for stopping := []*docker.Container{c}; len(stopping) > 0; stopping = stopping[1:] {
		dependent := stopping[0]
		for _, need := range g.needs[dependent] {
			if need == c || slices.Contains(found, need) {
				continue
			}

			when, isDeclared := sharing.Dependency(dependent, need)
			followsRestart := sharing.IsTiedTo(dependent, need) || (isDeclared && dependent.RestartsWith(need.Service))
			if followsRestart || when == docker.WhenCompleted {
				found = append(found, need)
			}
			if followsRestart && need.State == docker.Running {
				stopping = append(stopping, need)
			}
		}
	}
	return found
}

// positions orders the planned containers. They wait only for those that are chosen, since nothing
// would start the others.
func (g graph) positions(planned, chosen []*docker.Container) map[*docker.Container]position {
	below := map[*docker.Container][]*docker.Container{}
	for _, c := range planned {
		below[c] = g.below(c)
	}

	// A container has more below it than each of its dependencies, unless the labels form a cycle.
	positions := map[*docker.Container]position{}
	for _, c := range slices.SortedStableFunc(slices.Values(planned), func(a, b *docker.Container) int { return len(below[a]) - len(below[b]) }) {
		p := position{Job: len(g.awaitingExit(c, chosen)) > 0}
		for _, need := range below[c] {
			if earlier, placed := positions[need]; placed {
				p.Depth = max(p.Depth, earlier.Depth+1)
			}
		}
		for _, need := range g.needs[c] {
			when := c.DependsOn()[need.Service]
			takesTime := when == docker.WhenHealthy || when == docker.WhenCompleted
			if takesTime && slices.Contains(chosen, need) && !slices.Contains(below[need], c) {
				p.Awaits = append(p.Awaits, condition{need.Name, when})
			}
		}
		positions[c] = p
	}
	return positions
}

// awaitingExit returns the containers among others that start only once job has completed.
func (g graph) awaitingExit(job *docker.Container, others []*docker.Container) (found []*docker.Container) {
	for _, c := range others {
		if slices.Contains(g.needs[c], job) && c.DependsOn()[job.Service] == docker.WhenCompleted {
			found = append(found, c)
		}
	}
	return found
}

// projectOf returns the project that all of several containers belong to, or "".
func projectOf(containers []*docker.Container) string {
	if len(containers) < 2 || slices.ContainsFunc(containers, func(c *docker.Container) bool { return c.Project != containers[0].Project }) {
		return ""
	}
	return containers[0].Project
}

func inProject(name string) string {
	if name == "" {
		return ""
	}
	return " (project " + name + ")"
}
