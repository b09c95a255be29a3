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
		db.Storage = []docker.Storage{{Path: "/var/lib/postgresql/data", Volume: "db", Written: true}}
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

func TestOnlyAWayToSavedDataIsAnotherWriter(t *testing.T) {
	t.Parallel()
	named := []docker.Storage{{Path: "/data", Volume: "data", Written: true}}
	unnamed := []docker.Storage{{Path: "/data", Volume: "0f3a", Unnamed: true, Written: true}}
	s := shop
	s.Engines = []string{"server"}
	s.Ports.Blue = 7001
	s.Ports.Green = 7002

	for name, c := range map[string]struct {
		part, command string
		storage       []docker.Storage
		port          uint16
		hasNeighbour  bool
		want          bool
	}{
		"a cache without a volume":       {part: "cache", command: "redis-server", port: 6379, hasNeighbour: true},
		"a cache with its image's own":   {part: "cache", command: "redis-server", storage: unnamed, port: 6379, hasNeighbour: true},
		"a queue with a volume":          {part: "cache", command: "redis-server", storage: named, port: 6379, want: true},
		"a database with an unnamed one": {part: "db", command: "postgres", storage: unnamed, port: 5432, want: true},
		"files, and a neighbour":         {part: s.Compose.Service, storage: named, hasNeighbour: true},
		"files, and the colour's port":   {part: s.Compose.Service, storage: named, port: 7002},
		"files, and a further port":      {part: s.Compose.Service, storage: named, port: 2222, want: true},
		"a port without data":            {part: "mail", port: 8025},
	} {
		var now state
		now.members = []*docker.Container{{
			Service: c.part, Command: c.command, State: docker.Running, Storage: c.storage,
			Labels: map[string]string{labelPart: "1"}, Networks: []string{"shop_default"}, Ports: []docker.Port{{Private: 1, Public: c.port}},
		}}
		if c.hasNeighbour {
			now.picture.Containers = []*docker.Container{{Name: "monitor", State: docker.Running, Networks: []string{"shop_default"}}}
		}
		if got := now.findOtherWriter(s); (got != "") != c.want {
			t.Errorf("%s: got %q, want another writer: %t", name, got, c.want)
		}
	}
}
