package swift

import (
	"ringside/backends/base/selector"
	"ringside/backends/swift"
)

// FilterNodes returns the nodes that match all of some filters, as on the page Nodes.
func FilterNodes(o *swift.Overview, filters []string) (kept []*swift.NodeView, _ error) {
	found, err := applyFilters(&nodeKind.Language, filters, nodesOf(o))
	for _, n := range found {
		kept = append(kept, n.NodeView)
	}
	return kept, err
}

// FilterDisks is FilterNodes for the disks in the rings.
func FilterDisks(o *swift.Overview, filters []string) (kept []*swift.DeviceView, _ error) {
	found, err := applyFilters(&diskKind.Language, filters, disksOf(o, &ringFigures{}))
	for _, d := range found {
		if !d.stray {
			kept = append(kept, d.DeviceView)
		}
	}
	return kept, err
}

func applyFilters[T any](l *selector.Language[T], filters []string, all []T) ([]T, error) {
	query := l.Parse(filters...)
	return query.Select(all), query.Check()
}
