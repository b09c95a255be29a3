package impact

import (
	"testing"

	"ringside/backends/docker"
)

func TestAScratchContainerIsNoNewLoss(t *testing.T) {
	for name, want := range map[string]bool{"ringside-scratch-blog-files": true, "blog-web-1": false} {
		if got := meantToEnd(&docker.Container{Name: name}); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
