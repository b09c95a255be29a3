package registries

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/views/screen"
	"ringside/views/screen/syncs"
)

// When thousands of tags are missing, the newest are shown.
func TestLackingShowsTheNewest(t *testing.T) {
	noon := time.Date(2026, 11, 23, 12, 4, 0, 0, time.UTC)
	f := &fleet.Fleet{Registries: []fleet.Registry{{Name: "tokyo"}, {Name: "shanghai"}}, Syncs: []fleet.Sync{{Name: "tyo-sha", From: "tokyo", To: "shanghai"}}}
	var tags []registry.Tag
	for _, minutes := range []int{7, 3, 9, 1, 8, 2, 6, 5, 4} {
		tags = append(tags, registry.Tag{Name: fmt.Sprint(minutes), State: registry.Gone, Since: noon.Add(-time.Duration(minutes) * time.Minute)})
	}
	facts := registry.NewFacts("tyo-sha", registry.Side{Registry: "tokyo"}, registry.Side{Registry: "shanghai"}, []*registry.Repository{{Name: "a", Tags: tags}}, nil)
	var got []string
	for _, r := range lacking([]syncs.Sync{{Facts: facts}}, screen.Snapshot{Fleet: f, Now: noon}) {
		got = append(got, r.Cells[2])
	}
	if text := strings.Join(got, " "); text != "1m 2m 3m 4m 5m" {
		t.Errorf("shown are %s", text)
	}
}
