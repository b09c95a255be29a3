package deployed

import (
	"ringside/backends/docker"
	"ringside/backends/traffic/dynamic"
)

// LabelsByName returns the labels of the containers that run.
func LabelsByName(containers []*docker.Container) dynamic.Labels {
	labels := dynamic.Labels{}
	for _, c := range containers {
		if c.State == docker.Running {
			labels[c.Engine+"/"+c.Name] = c.Labels
		}
	}
	return labels
}

// LabelsByPart returns the labels of one Compose project's containers.
func LabelsByPart(containers []*docker.Container, project string) dynamic.Labels {
	labels := dynamic.Labels{}
	for _, c := range containers {
		if c.Project == project && c.Service != "" {
			labels[c.Service] = c.Labels
		}
	}
	return labels
}
