package endpoint

import (
	"slices"
	"testing"

	"ringside/backends/fleet"
)

func TestEachNameIsAnEndpoint(t *testing.T) {
	s := fleet.Service{
		Name:    "shop",
		Gate:    fleet.Gate{Path: "/up"},
		Traffic: []fleet.Traffic{{URL: "https://shop.example", Traefik: &fleet.Traefik{Create: true}}},
		Routes:  []fleet.FurtherRoute{{Path: "/cable"}, {Host: "api.example", Path: "/v1"}},
		Routing: fleet.Routing{Names: []string{"b.example", "*.shop.example"}, Redirects: []string{"www.shop.example"}},
	}

	var got []string
	for _, target := range Of(&fleet.Fleet{Services: []fleet.Service{s}}) {
		got = append(got, target.Name+" "+target.URL)
	}
	want := []string{"shop https://shop.example/up", "shop/b.example https://b.example/up", "shop/www.shop.example https://www.shop.example/up", "shop/api.example https://api.example/v1"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
