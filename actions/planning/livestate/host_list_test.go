package livestate

import (
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/inventory"
)

func TestOutdatedHostsAreBlocked(t *testing.T) {
	t.Parallel()
	a := &HostList{InUse: &inventory.List{Hosts: []fleet.Host{{Name: "h1"}, {Name: "h2"}, {Name: "h3"}, {Name: "h4"}}}}
	p := &actions.Plan{}
	for _, h := range a.InUse.Hosts[:3] {
		p.Targets = append(p.Targets, h.Target())
	}
	if got := a.blockOutdated(t.Context(), nil, p).Findings; len(got) > 0 {
		t.Errorf("nothing has changed: %+v", got)
	}
	a.Newer.Store(&NewList{List: &inventory.List{Hosts: []fleet.Host{{Name: "h1"}, {Name: "h2", Site: "osaka"}}}})
	if got := a.blockOutdated(t.Context(), nil, p).Findings; len(got) != 1 || got[0].Subject != "h[2-3]" || got[0].Level != actions.Block {
		t.Errorf("h2 has moved and h3 is gone: %+v", got)
	}
}
