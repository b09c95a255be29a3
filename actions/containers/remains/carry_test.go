package remains

import (
	"slices"
	"strings"
	"testing"

	"ringside/backends/docker"
)

func TestCarryOverLeavesMountsAlone(t *testing.T) {
	left := docker.Left{Mounts: []string{"/app/data"}, Changes: []docker.Change{{Path: "/etc"}, {Path: "/etc/app.conf"}}}
	for _, name := range strings.Fields("/app /app/data /app/key /state /state/a /state/b /tmp/x") {
		left.Changes = append(left.Changes, docker.Change{Path: name, Added: true})
	}
	if got, want := worthCarrying(left), []string{"/app/key", "/etc/app.conf", "/state"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
