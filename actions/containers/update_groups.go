package containers

import (
	"context"
	"slices"

	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
)

// isSameRelease reports whether two containers are of one project and one image, as replicas and their worker are.
func isSameRelease(a, b *docker.Container) bool {
	isSameProject := a.Project != "" && a.Project == b.Project && a.Engine == b.Engine
	return isSameProject && a.ImageID == b.ImageID
}

// readSiblings returns the other containers of c's release.
func readSiblings(ctx context.Context, engines Engines, c *docker.Container) ([]*docker.Container, error) {
	if c.Project == "" {
		return nil, nil
	}

	e, _ := engines.Engine(c.Engine)
	all, err := e.Brief(ctx)
	return sharing.Picture{Containers: all}.Where(func(o *docker.Container) bool {
		return o.ID != c.ID && isSameRelease(c, o) && o.IsProjectMember()
	}), err
}

// partition splits containers into the sets that a relation connects, in either direction. It keeps their order.
func partition(all []*docker.Container, connects func(a, b *docker.Container) bool) (sets [][]*docker.Container) {
	neighbours := graph{needs: map[*docker.Container][]*docker.Container{}}
	for i, a := range all {
		for _, b := range all[:i] {
			if a.Engine == b.Engine && (connects(a, b) || connects(b, a)) {
				neighbours.needs[a] = append(neighbours.needs[a], b)
				neighbours.needs[b] = append(neighbours.needs[b], a)
			}
		}
	}

	setOf := map[*docker.Container]int{}
	for _, c := range all {
		if _, isPlaced := setOf[c]; !isPlaced {
			for _, m := range append(neighbours.below(c), c) {
				setOf[m] = len(sets)
			}
			sets = append(sets, nil)
		}
		sets[setOf[c]] = append(sets[setOf[c]], c)
	}
	return sets
}

// groupApplications returns the containers that move together, and return together.
func (s *sweep) groupApplications(planned []*docker.Container) [][]*docker.Container {
	return partition(planned, func(a, b *docker.Container) bool {
		ref := s.outdated[a].Ref
		getSameImage := ref != "" && ref == s.outdated[b].Ref
		isSameProject := a.Project != "" && a.Project == b.Project
		return (isSameProject && getSameImage) || slices.Contains(s.below(a), b)
	})
}

// turn is a member's place among those of its group that go down one after another.
type turn struct {
	Turn     int `json:"turn,omitempty"`
	Replicas int `json:"replicas,omitempty"` // how many its service has, if they go one at a time
}

// sortIntoTurns takes a group in the order of its dependencies. Replicas go first, each alone, unless they
// must stop for a dependency. The others are down together only if one needs another.
func (s *sweep) sortIntoTurns(group []*docker.Container) map[*docker.Container]turn {
	canGoAlone := func(c *docker.Container) bool {
		isBound := slices.ContainsFunc(group, func(o *docker.Container) bool { return slices.Contains(s.below(c), o) || sharing.IsTiedTo(o, c) })
		return c.State == docker.Running && !isBound && s.awaitingExit(c, group) == nil
	}

	replicas := map[string]int{}
	for _, c := range group {
		if canGoAlone(c) {
			replicas[serviceOf(c)]++
		}
	}

	turns := map[*docker.Container]turn{}
	var others []*docker.Container
	for _, c := range group {
		if n := replicas[serviceOf(c)]; n > 1 && canGoAlone(c) {
			turns[c] = turn{Turn: len(turns), Replicas: n}
		} else {
			others = append(others, c)
		}
	}

	first := len(turns)
	for i, set := range partition(others, func(a, b *docker.Container) bool { return slices.Contains(s.below(a), b) }) {
		for _, c := range set {
			turns[c] = turn{Turn: first + i}
		}
	}

	slices.SortStableFunc(group, func(a, b *docker.Container) int { return turns[a].Turn - turns[b].Turn })
	return turns
}

// splitTurns returns the members that are down together, in their order.
func splitTurns(group []member) (turns [][]member) {
	for i, m := range group {
		if i == 0 || m.Turn != group[i-1].Turn {
			turns = append(turns, nil)
		}
		turns[len(turns)-1] = append(turns[len(turns)-1], m)
	}
	return turns
}
