package deploy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// A name that both colours would answer to is found or replaced; one that includes the colour is fine.
func TestSharedNames(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		`restart: always`:                                            "",
		`networks: {default: {aliases: [api]}}`:                      "block network/alias",
		`networks: {default: {aliases: ["api-${RINGSIDE_ENGINE}"]}}`: "block network/alias",
		`networks: {default: {aliases: ["api-${RINGSIDE_COLOUR}"]}}`: "",
		`hostname: api`:                                               "api-blue",
		`hostname: api, network_mode: shop_net`:                       "api-blue",
		`hostname: api, network_mode: bridge`:                         "",
		`hostname: "api-${RINGSIDE_COLOUR}"`:                          "",
		`labels: {traefik.http.routers.a.rule: x}`:                    "warn network/discovery",
		`labels: {traefik.http.routers.a.rule: "${RINGSIDE_COLOUR}"}`: "",
		`labels: {caddy_0: web.example}`:                              "warn network/discovery",
		`environment: {VIRTUAL_HOST: web.example}`:                    "warn network/discovery",
	} {
		file := filepath.Join(t.TempDir(), "compose.yaml")
		if err := os.WriteFile(file, []byte("name: shop\nservices:\n  web: {image: web, ports: [\"80\"], "+keys+"}\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		s := fleet.Service{Name: "web", Engines: []string{"a", "b"}, Compose: fleet.Compose{File: file, Service: "web"},
			Ports: fleet.Ports{Publish: fleet.Publish{IP: "127.0.0.1", Blue: 1, Green: 2}}}
		blue, err := Describe(t.Context(), s, "a", fleet.Blue)
		green, also := Describe(t.Context(), s, "a", fleet.Green)
		if err != nil || also != nil {
			t.Fatal(err, also)
		}
		var tell services.Findings
		SharedNames(t.Context(), &tell, s, []*docker.Container{{Image: "traefik", State: docker.Running}})
		got := strings.Fields(ownHostname(blue, green, fleet.Blue))
		for _, f := range tell {
			got = append(got, f.Level.String(), f.ID())
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %v", keys, tell)
		}
	}
}

func TestWhichProxiesMayReadLabels(t *testing.T) {
	t.Parallel()
	created := fleet.Traffic{Traefik: &fleet.Traefik{Create: true}}
	ours := docker.Container{Image: "traefik", State: docker.Running, Labels: map[string]string{traffic.LabelRoutes: "/routes"}}
	edited := ours
	edited.Command = "traefik --providers.docker"

	for name, c := range map[string]struct {
		proxy     fleet.Traffic
		neighbour docker.Container
		want      bool
	}{
		"Ringside's Traefik":       {created, ours, false},
		"with Docker's provider":   {created, edited, true},
		"the user's Traefik":       {fleet.Traffic{Traefik: &fleet.Traefik{}}, docker.Container{}, true},
		"HAProxy":                  {fleet.Traffic{HAProxy: &fleet.HAProxy{}}, docker.Container{}, false},
		"HAProxy, and nginx-proxy": {fleet.Traffic{HAProxy: &fleet.HAProxy{}}, docker.Container{Image: "nginxproxy/nginx-proxy", State: docker.Running}, true},
	} {
		if got := mayReadLabels(fleet.Service{Traffic: []fleet.Traffic{c.proxy}}, []*docker.Container{&c.neighbour}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
