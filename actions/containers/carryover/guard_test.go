package carryover

import (
	"testing"

	"ringside/actions"
	"ringside/backends/docker"
)

func TestCopiedAssetsCauseNoWarning(t *testing.T) {
	for other, want := range map[string]actions.Level{
		"/www/assets/app-1.js": actions.Note,
		"/tmp/junk":            actions.Note,
		"/www/assets-old/a":    actions.Warn,
		"/www/orders":          actions.Warn,
	} {
		left := docker.Left{Written: 5_000_000, Changes: []docker.Change{{Path: "/www/assets/app-1.css", Added: true}, {Path: other, Added: true}}}
		if got := judgeLayer(left, []string{"/www/assets"}); got[0].Level != want {
			t.Errorf("with %s: %+v, want %s", other, got, want)
		}
	}
	if got := judgeLayer(docker.Left{Written: 5_000_000}, []string{"/www/assets"}); got[0].Level != actions.Warn {
		t.Errorf("with unknown files: %+v", got)
	}
}
