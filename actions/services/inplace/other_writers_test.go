package inplace

import (
	"cmp"
	"testing"

	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

func TestDataIsRestoredOnlyIfNobodyElseCanHaveWritten(t *testing.T) {
	t.Parallel()
	neighbour := func(image, network string, state docker.State) *docker.Container {
		return &docker.Container{Name: "other", Image: image, State: state, Networks: []string{network}}
	}
	for name, c := range map[string]struct {
		port      uint16
		neighbour *docker.Container
		routed    fleet.Colour
		policy    fleet.RestorePolicy
		want      bool
	}{
		"alone":                    {want: true},
		"a published port":         {port: 5432},
		"a neighbour":              {neighbour: neighbour("hook", "shop_default", docker.Running)},
		"a stopped neighbour":      {neighbour: neighbour("hook", "shop_default", docker.Exited), want: true},
		"one on another network":   {neighbour: neighbour("hook", "blog_default", docker.Running), want: true},
		"the proxy":                {neighbour: neighbour("traefik", "shop_default", docker.Running), want: true},
		"opened by hand":           {routed: fleet.Green},
		"never":                    {policy: fleet.RestoreNever},
		"always":                   {port: 5432, policy: fleet.RestoreAlways, want: true},
		"always, but it had users": {routed: fleet.Green, policy: fleet.RestoreAlways},
	} {
		now := killedIn(record.Started, docker.Exited)
		db := &docker.Container{Service: "db", Command: "postgres", State: docker.Running, Networks: []string{"shop_default"}, Ports: []docker.Port{{Private: 5432, Public: c.port}}}
		now.members = append(now.members, db)
		if c.neighbour != nil {
			now.picture.Containers = []*docker.Container{c.neighbour}
		}

		s := shop
		s.RestoreData = c.policy
		routed := cmp.Or(c.routed, fleet.Blue)
		now.reviewCopy(s, []*traffic.View{{Live: routed, Kept: routed}})
		if got := now.findCopyToRestore(s) != ""; got != c.want {
			t.Errorf("%s: got a restore %t, want %t", name, got, c.want)
		}
	}
}
