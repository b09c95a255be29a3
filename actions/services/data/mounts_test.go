package data

import (
	"testing"

	"ringside/backends/docker"
)

func TestAPartKeepsItsOwnMounts(t *testing.T) {
	had := docker.Storage{Volume: "media", Path: "/media"}
	for name, c := range map[string]struct {
		mounts []docker.Storage
		want   bool
	}{
		"the same":        {[]docker.Storage{had}, true},
		"at another path": {[]docker.Storage{{Volume: "media", Path: "/files"}}, true},
		"another list":    {[]docker.Storage{{Volume: "static", Path: "/static"}}, false},
		"swapped":         {[]docker.Storage{{Volume: "media", Path: "/static"}, {Volume: "static", Path: "/media"}}, false},
	} {
		if got := IsKept(had, c.mounts); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
