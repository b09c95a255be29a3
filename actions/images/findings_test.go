package images

import (
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/planning/impact/stock"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

func TestEveryTagOfAnImageCounts(t *testing.T) {
	t.Parallel()
	images := &docker.Images{Engine: fleet.Engine{Name: "a"}, List: []*docker.Image{{ID: "sha256:0123456789abcdef", Size: 1, Tags: []string{"app:new", "db:1"}}}}
	r := stock.Remove(stock.Images(images, nil))
	if got := aliases(r, nil, true); len(got) != 1 || got[0].Level != actions.Warn || !strings.Contains(got[0].Text, "app:new, db:1") {
		t.Errorf("the plan does not name both tags: %+v", got)
	}
	for _, earlier := range []string{"db:1", "0123456789ab"} {
		held := stock.Held{fleet.Target{Kind: fleet.KindImage, Scope: "a", Name: earlier}.Key(): true}
		if got := (stock.Rule{}).Pruned(stock.Images(images, held)); len(got.Items) != 0 {
			t.Errorf("a prune removes the image that is on hold as %s", earlier)
		}
		if got := aliases(r, held, true); got[len(got)-1].Level != actions.Block {
			t.Errorf("the hold on %s does not block a removal: %+v", earlier, got)
		}
	}
}

func TestPruneKeepsReleasesInPlace(t *testing.T) {
	t.Parallel()
	for tag, want := range map[string]int{
		"localhost/ringside/shop/app:1-0123456789ab":     0,
		"localhost/ringside/shop/app:build-0123456789ab": 0,
		"localhost/ringside/shop:1":                      1,
		"localhost/ringside/team/app:1":                  1,
		"team/app:1-0123456789ab":                        1,
	} {
		images := &docker.Images{List: []*docker.Image{{ID: "sha256:0123456789abcdef", Tags: []string{"app:1", tag}}}}
		if got := (stock.Rule{}).Pruned(stock.Images(images, nil)); len(got.Items) != want {
			t.Errorf("%s: a prune removes %d images, want %d", tag, len(got.Items), want)
		}
	}
}
