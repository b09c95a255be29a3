package lab

import (
	"errors"

	"ringside/backends/fleet"
)

// AddAll adds every optional system to the lab and its fleet, as in the demo. It returns the
// targets that start out on hold, with the reason, and the simulated Packer.
func (l *Lab) AddAll(f *fleet.Fleet) (held map[fleet.Target]string, packer *Packer, err error) {
	fleet.Commands.Set(f,
		fleet.Command{Name: "ticket", Title: "Open a ticket", For: fleet.KindHost, Key: "f2", Command: []string{"echo", "ticket opened for {name}"}},
		fleet.Command{Name: "dump", Title: "Take a heap dump", For: fleet.KindContainer, Key: "f2", Command: []string{"echo", "dumped {name} on {engine}"}},
		fleet.Command{Name: "purge", Title: "Purge its cache", For: fleet.KindService, Key: "f2", Command: []string{"echo", "purged {name}"}})

	// Maintenance would wait for these nodes for ever. A presenter can bring the fault back.
	l.cluster.Stale("sw042", false)
	l.cluster.Stale("sw103", false)

	l.AddStock(f)
	if held, err = l.AddChanges(f); err == nil {
		err = errors.Join(l.AddInstalls(f), l.AddSandboxes(f))
	}
	if err == nil {
		packer, err = l.AddBuilds(f)
	}
	if err == nil {
		err = l.AddClouds(f)
	}
	if err == nil {
		err = l.AddEndpoints(f)
	}
	return held, packer, err
}
