package traffic

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"ringside/backends/fleet"
)

func TestServersComeAndGoWithTheirReleases(t *testing.T) {
	for _, line := range []string{"  - url: %s\n", "  - url: \"%s\" # ours\r\n", "- {url: '%s'}\n"} {
		file := filepath.Join(t.TempDir(), "shop.yaml")
		if err := os.WriteFile(file, []byte("servers:\n"+fmt.Sprintf(line, "http://a:1")+"other: 1\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		on := func(engines ...string) *Proxy {
			spec := &fleet.Traefik{File: file, Service: "shop"}
			for _, e := range engines {
				spec.Blue, spec.Green = append(spec.Blue, "http://"+e+":1"), append(spec.Green, "http://"+e+":2")
			}
			return New(fleet.Service{Name: "shop", Engines: engines}, fleet.Traffic{Traefik: spec})
		}
		expect := func(p *Proxy, to fleet.Colour, want string) {
			t.Helper()
			err := p.Switch(t.Context(), to.Other(), to)
			v, unread := p.LookAtRoute(t.Context())
			if err = errors.Join(err, unread); err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprint(v.Side(v.Live).Listed, v.Side(v.Live).Lacks); got != want {
				t.Fatalf("lines like %q: servers and lacking engines are %s, want %s", line, got, want)
			}
		}

		both := on("a", "b")
		expect(both, fleet.Green, "[http://a:2] [b]") // no release is on b yet
		if err := both.Enlist(t.Context(), fleet.Blue, both.Spec().Names(fleet.Blue)); err != nil {
			t.Fatal(err)
		}
		expect(both, fleet.Blue, "[http://a:1 http://b:1] []")
		expect(on("a", "b"), fleet.Green, "[http://a:2] [b]") // a colleague's rollback
		expect(both, fleet.Blue, "[http://a:1 http://b:1] []")
		expect(on("a"), fleet.Green, "[http://a:2] []")
	}
}
