package instancerules

import (
	"slices"

	"ringside/actions/problem"
	"ringside/actions/reading/vms"
	"ringside/backends/base/human"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// findDeadNodes returns one problem for each compute node that nova calls down.
func findDeadNodes(f *fleet.Fleet, s *watch.State) (out []problem.Problem) {
	isDown := map[string]bool{}
	for _, c := range fleet.Clouds.Of(f) {
		for _, node := range vms.PlacementOf(s, c.Name).Down {
			if !isDown[node] {
				out = append(out, describeDeadNode(f, s, c, node))
			}
			isDown[node] = true
		}
	}
	return out
}

func describeDeadNode(f *fleet.Fleet, s *watch.State, c fleet.Cloud, node string) problem.Problem {
	p := problem.Problem{
		ID:       problem.ComputeNodeDown.Of(node),
		System:   "instances",
		Severity: problem.Warning,
		Scope:    fleet.KindCloud + "/" + c.Name,
		Subject:  fleet.Target{Kind: fleet.KindCloud, Name: c.Name, Site: c.Site, Environment: c.Environment},
		Text:     "compute node " + node + " is down",
		Why:      "nova reports its service as down",
		Do:       "check the host and its nova-compute",
	}

	if h, configured := f.Host(vms.IndexNodes(f, func(string) bool { return true }).HostOf(node)); configured {
		p.Subject = h.Target()
	}

	guests := vms.ListGuests(f, s, func(_ fleet.Cloud, on string) string {
		if on != node {
			return ""
		}
		return on
	})

	p.Affects = vms.NameGuests(slices.DeleteFunc(guests, func(g vms.Guest) bool { return g.State == cloud.Stopped }))
	if p.Affects != nil {
		p.Severity = problem.Critical
		p.Text += ", with " + human.Count(len(p.Affects), "instance")
		p.Why += "; state unknown: " + human.Some(p.Affects)
	}
	return p
}
