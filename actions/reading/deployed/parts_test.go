package deployed

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

func TestWhatBelongsToAService(t *testing.T) {
	part := func(project, name, image string, networks ...string) *docker.Container {
		return &docker.Container{Engine: "e", ID: project + name, Name: project + "-" + name, Project: project, Service: name, Image: image, Networks: networks}
	}
	web := &docker.Container{Engine: "e", ID: "web", Name: "shop-blue", Labels: map[string]string{fleet.LabelService: "shop"}}
	db := part("shop", "db", "postgres", "shop_default")
	proxy := part("shop", "proxy", "caddy", "shop_default", "edge")
	proxy.HostPorts = []uint16{443}
	reports := part("reports", "app", "reports", "shop_default")
	reports.Links = []string{db.Name}

	for name, c := range map[string]struct {
		others []*docker.Container
		want   []string
	}{
		"alone":                  {nil, []string{"shop-blue false", "shop-db false", "shop-proxy false"}},
		"beside a stranger":      {[]*docker.Container{part("wiki", "app", "wiki", "wiki_default")}, []string{"shop-blue false", "shop-db false", "shop-proxy false"}},
		"its proxy is shared":    {[]*docker.Container{part("wiki", "app", "wiki", "edge")}, []string{"shop-blue false", "shop-db false"}},
		"its database is shared": {[]*docker.Container{reports}, []string{"shop-blue false", "shop-db true"}},
	} {
		shop := fleet.Service{Name: "shop", Engines: []string{"e"}, Compose: fleet.Compose{File: "compose.yaml", Service: "web"}}
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: docker.SourceOf("e"), At: time.Now(), Facts: &docker.Facts{Containers: append([]*docker.Container{web, db, proxy}, c.others...)}})

		var got []string
		for _, p := range ListParts(&fleet.Fleet{Services: []fleet.Service{shop}}, store.State(), shop) {
			got = append(got, fmt.Sprint(p.Name, " ", p.IsShared))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
