package search

import (
	"testing"
	"time"

	"ringside/backends/docker"
)

func TestAnOlderVolumeShowsAnEarlierContainer(t *testing.T) {
	made := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		project string
		later   []time.Duration // than the volume, for each container that mounts it
		want    bool
	}{
		"down and up":      {"shop", []time.Duration{time.Hour}, true},
		"the first up":     {"shop", []time.Duration{2 * time.Second}, false},
		"an added service": {"shop", []time.Duration{time.Second, time.Hour}, false},
		"another's volume": {"blog", []time.Duration{time.Hour}, false},
	} {
		v := &docker.VolumeUsage{Created: made, Labels: map[string]string{"com.docker.compose.project": c.project}}
		for _, later := range c.later {
			v.Mounters = append(v.Mounters, &docker.Container{Created: made.Add(later)})
		}
		if got := isInherited(v, "shop"); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
