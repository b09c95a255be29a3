package impact

import (
	"slices"

	"ringside/backends/fleet"
	"ringside/backends/swift"
)

// RunsOn lists what Ringside knows to be running on a host: "engine tokyo-1", "service web".
func RunsOn(f *fleet.Fleet, clusters []*swift.Overview, host string) (out []string) {
	for _, e := range f.WithEnginesPlaced().Engines {
		if e.Host != host {
			continue
		}
		out = append(out, "engine "+e.Name)
		for _, s := range f.Services {
			if slices.Contains(s.Engines, e.Name) {
				out = append(out, "service "+s.Name)
			}
		}
	}

	for _, s := range f.Services {
		if runsOnHypervisor(f, s, host) {
			out = append(out, "service "+s.Name)
		}
	}

	for i, o := range clusters {
		if len(o.NodesOf(host)) > 0 {
			out = append(out, "Swift node of "+f.Clusters[i].Name)
		}
	}
	return out
}

// runsOnHypervisor reports whether one of the hosts is the KVM cloud of a service's machines.
func runsOnHypervisor(f *fleet.Fleet, s fleet.Service, hosts ...string) bool {
	if s.Machines == nil {
		return false
	}
	c, _ := f.Cloud(s.Machines.Cloud)
	return slices.Contains(hosts, c.Host)
}
