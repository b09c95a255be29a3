package bmc

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
)

// networkAdapter is HPE's own resource, with PhysicalPorts, or the standard's, with links.
type networkAdapter struct {
	Name, Model, Location string
	PhysicalPorts         []networkPort
	Ports, NetworkPorts   link
}

type networkPort struct {
	PortID, PhysicalPortNumber, LinkStatus string
	Status                                 statusOf
}

// maxAdapters limits the requests for adapters, and for the ports of each.
const maxAdapters = 16

// describeFaultyPorts says which ports may be behind a fault in the summary of the network, or returns "".
// It takes the paths of the system and its chassis. What cannot be read is left out: the fault stands anyway.
func (w *walk) describeFaultyPorts(ctx context.Context, holders []string) string {
	for _, path := range holders {
		var holder struct {
			NetworkAdapters link
			OEM             struct {
				HPE struct {
					Links struct{ NetworkAdapters link }
				}
			}
		}
		if decode(w.read[path], &holder) != nil {
			continue
		}

		var faulty, down []string
		for _, adapter := range readMembers[networkAdapter](ctx, w.d, cmp.Or(holder.OEM.HPE.Links.NetworkAdapters, holder.NetworkAdapters)) {
			linked := readMembers[networkPort](ctx, w.d, cmp.Or(adapter.Ports, adapter.NetworkPorts))
			for i, port := range slices.Concat(adapter.PhysicalPorts, linked) {
				number := cmp.Or(port.PhysicalPortNumber, port.PortID, strconv.Itoa(i+1))
				text := tidy(cmp.Or(adapter.Model, adapter.Name)+" "+adapter.Location) + " port " + tidy(number)
				if port.LinkStatus == "LinkDown" || port.LinkStatus == "Down" {
					text += " has no link"
					down = append(down, text)
				}
				if healthOf(port.Status.Health).Faulty() {
					faulty = append(faulty, text)
				}
			}
		}

		if text := cmp.Or(strings.Join(faulty, "; "), strings.Join(down, "; ")); text != "" {
			return text
		}
	}
	return ""
}

// readMembers returns those of a small collection that can be read.
func readMembers[T any](ctx context.Context, d *redfish, list link) (members []T) {
	var all collection
	if found, _ := d.part(ctx, list.ID, &all); !found {
		return nil
	}

	paths := all.links()
	for _, path := range paths[:min(len(paths), maxAdapters)] {
		var member T
		if found, _ := d.part(ctx, path, &member); found {
			members = append(members, member)
		}
	}
	return members
}
