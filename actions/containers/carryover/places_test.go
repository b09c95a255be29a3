package carryover

import (
	"fmt"
	"testing"

	"ringside/backends/docker"
)

func TestPlaces(t *testing.T) {
	in, added := func(p string) docker.Change { return docker.Change{Path: p} }, func(p string) docker.Change { return docker.Change{Path: p, Added: true} }
	for _, tt := range []struct {
		changes []docker.Change
		want    string
	}{
		{nil, "[] false"},
		{[]docker.Change{in("/var"), in("/var/lib"), added("/var/lib/app"), added("/var/lib/app/a"), added("/var/lib/app/b"), added("/data"), added("/data/x")}, "[/var/lib/app /data] false"},
		{[]docker.Change{in("/data"), added("/data/a.db"), added("/data/a.db-wal"), in("/etc"), in("/etc/app.conf")}, "[/data /etc/app.conf] false"},
		{[]docker.Change{added("/srv"), added("/srv/mounted"), in("/var"), in("/var/cache"), in("/var/cache/nginx"), added("/var/cache/nginx/x")}, "[] true"},
		{[]docker.Change{added("/"), added("/x"), added("."), added("y")}, "[. /] false"}, // no engine reports this, but the search must still terminate
	} {
		where, more := places(docker.Left{Changes: tt.changes, Mounts: []string{"/srv/mounted"}})
		if got := fmt.Sprint(where, " ", more); got != tt.want {
			t.Errorf("%v: %s, want %s", tt.changes, got, tt.want)
		}
	}
}
