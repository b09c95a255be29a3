package inplace

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

func defineParts(t *testing.T, s fleet.Service, parts, tag string) *definition {
	t.Helper()
	s.Name = "shop"
	s.Engines = []string{"e"}
	s.Ports.Container = 80
	s.Compose = fleet.Compose{Service: "web", File: filepath.Join(t.TempDir(), "compose.yaml")}
	if err := os.WriteFile(s.Compose.File, []byte("name: shop\nservices: {"+parts+"}"), 0o600); err != nil {
		t.Fatal(err)
	}

	d, err := readDefinition(t.Context(), s, compose.Server{Home: "/home/ops"}, tag)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestTagGoesToTheApplicationBehindNginx(t *testing.T) {
	t.Parallel()
	for image, want := range map[string]string{"taiga/back": "nginx:1.19 taiga/back:7", "nginx": "nginx:7 taiga/back:6"} {
		d := defineParts(t, fleet.Service{Image: image}, `web: {image: "nginx:1.19"}, back: {image: "taiga/back:6"}`, ":7")
		if got := d.part("web").Image + " " + d.part("back").Image; got != want {
			t.Errorf("with image: %s, got %s, want %s", image, got, want)
		}
	}
}

func TestPort443IsLeftToTheProxyOnTheSameServer(t *testing.T) {
	t.Parallel()
	for host, want := range map[string]bool{"e": false, "other": true} {
		s := fleet.Service{Traffic: []fleet.Traffic{{SSH: host, URL: "https://shop.example"}}}
		d := defineParts(t, s, `web: {image: wiki, ports: ["80:80", "443:3443"]}`, "")
		text, _ := json.Marshal(d.Document)
		if got := strings.Contains(string(text), "3443"); got != want {
			t.Errorf("with the proxy on %s, port 443 is published: %t, want %t", host, got, want)
		}
	}
}
