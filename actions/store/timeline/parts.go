package timeline

import (
	"context"
	"strings"

	"ringside/backends/fleet"
)

// PartsKey is that of the observation whose targets are a service's pages and containers.
func PartsKey(service string) string { return "parts/" + service }

// ReadParts returns the pages and containers that some services had when they were last seen.
func ReadParts(ctx context.Context, store Store, services ...string) (parts []fleet.Target, err error) {
	var keys []string
	for _, name := range services {
		keys = append(keys, PartsKey(name))
	}
	if keys == nil { // it would mean all
		return nil, nil
	}

	observations, _, err := store.Observations(ctx, 0, keys...)
	for _, e := range observations {
		parts = append(parts, e.Targets...)
	}
	return parts, err
}

// findSubjectsOfParts returns the subjects that share the history of the services among some others.
func findSubjectsOfParts(ctx context.Context, store Store, subjects []string) (found []string, err error) {
	var services []string
	for _, subject := range subjects {
		if name, isService := strings.CutPrefix(subject, fleet.KindService+":"); isService {
			services = append(services, name)
		}
	}

	parts, err := ReadParts(ctx, store, services...)
	for _, part := range parts {
		found = append(found, Subject(part))
	}
	return found, err
}
