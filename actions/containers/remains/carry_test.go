package remains

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ringside/backends/docker"
)

func leftWith(added string) docker.Left {
	left := docker.Left{Mounts: []string{"/app/data"}, Changes: []docker.Change{{Path: "/etc"}, {Path: "/etc/app.conf"}}}
	for _, name := range strings.Fields(added) {
		left.Changes = append(left.Changes, docker.Change{Path: name, Added: true})
	}
	return left
}

func TestASelectionLeavesMountsAndCachesAlone(t *testing.T) {
	left := leftWith("/app /app/data /app/key /state /state/a /tmp/kafka-logs /tmp/kafka-logs/0.log /run/secrets/key /run/x /app/__pycache__/a.pyc /root/.bash_history /var/log/x")
	got, err := selectFiles(left, isWorthHandingOver)
	if want := []string{"/app/key", "/etc/app.conf", "/run/secrets/key", "/state", "/tmp/kafka-logs"}; err != nil || !slices.Equal(got.roots, want) {
		t.Errorf("got %v (%v), want %v", got.roots, err, want)
	}
	if kept, _ := selectFiles(left, isWorthKeeping); !slices.Contains(kept.roots, "/var/log/x") {
		t.Errorf("got %v, want the log kept for a rollback", kept.roots)
	}
}

func TestManyFilesAreReadByTheirDirectory(t *testing.T) {
	for dir, wantError := range map[string]bool{"/tmp": false, "/app": true} { // the latter has a volume in it
		var names string
		for i := range 2 * mostRoots {
			names += fmt.Sprintf(" %s/session-%d", dir, i)
		}
		if got, err := selectFiles(leftWith(names), isWorthKeeping); (err != nil) != wantError || len(got.added) != 2*mostRoots+1 {
			t.Errorf("%s: got %d files and %v, want all, and an error: %v", dir, len(got.added), err, wantError)
		}
	}
}
