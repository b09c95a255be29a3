package impact

import (
	"fmt"
	"slices"
	"time"

	"ringside/actions/reading/vms"
	"ringside/backends/base/human"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/sandbox"
	"ringside/backends/watch"
)

// sandboxesOn returns the running sandboxes that go down with the hosts, and their owners.
func sandboxesOn(f *fleet.Fleet, s *watch.State, hosts map[string]bool, _ time.Time) (out []Loss) {
	for _, e := range f.Engines {
		facts, _ := docker.Latest(s, e.Name)
		if e.Host == "" || !hosts[e.Host] || facts == nil {
			continue
		}

		var names []string
		for _, c := range facts.Containers {
			if name, owner := sandbox.Of(c); name != "" && c.State == docker.Running {
				names = append(names, name+" of "+owner)
			}
		}
		slices.Sort(names)
		names = slices.Compact(names)
		if names != nil {
			out = append(out, Loss{
				ID:      "sandboxes/down",
				Level:   "warn",
				Subject: e.Host,
				affects: names,
				Text:    fmt.Sprintf("takes down %s: %s", human.Count(len(names), "sandbox"), human.Some(names)),
			})
		}
	}
	return out
}

// SandboxOf returns the sandbox that corresponds to an instance in the latest listing, or
// nil.
func SandboxOf(s *watch.State, t fleet.Target) *sandbox.Sandbox {
	list, _ := vms.Instances(s, t.Scope)
	if i := slices.IndexFunc(list.Items, func(in cloud.Instance) bool { return in.ID == t.ID }); i >= 0 {
		return sandbox.OfInstance(list.Items[i])
	}
	return nil
}
