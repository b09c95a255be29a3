package inplace

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

func TestAWritableDirectoryGetsOnlyWhatTheReleaseChanges(t *testing.T) {
	t.Parallel()
	s := shipment{
		writable: []string{"/p/config"},
		sent:     manifest{"/p/config": isDirectory, "/p/config/a.db": "4 a", "/p/config/a.db-wal": "4 a", "/p/config/first-run": "4 a", "/p/config/ini": "4 a", "/p/ro": "4 a"},
		wanted:   manifest{"/p/config": isDirectory, "/p/config/a.db-wal": "4 b", "/p/config/first-run": "4 a", "/p/config/ini": "4 b", "/p/ro": "4 a"},
	}
	s.compare(map[string]string{"/p/config/a.db": "a", "/p/config/ini": "a"}, nil)

	if got, want := fmt.Sprint(s.listOrders("/p")), "[=/p/config +/p/config/ini =/p/ro]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAShipmentKeepsModesAndLeavesDatabases(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("directories have no mode")
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"compose.yaml":         `{name: shop, services: {app: {image: "a:1", ports: ["80:3000"], volumes: ["./config:/c", "./secrets/key:/k:ro"]}}}`,
		"secrets/key":          "1",
		"config/zone.db":       "$TTL 300",
		"config/notes":         "SQLite format 3\x00",
		"config/pg/PG_VERSION": "16",
	} {
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}

	s := fleet.Service{Name: "shop", Engines: []string{"e"}, Compose: fleet.Compose{Service: "app", File: dir + "/compose.yaml", Directory: "/srv/p"}}
	s.Ports.Blue = 19001
	d, err := readDefinition(t.Context(), s, compose.Server{}, "")
	if err != nil {
		t.Fatal(err)
	}

	if got := slices.Collect(maps.Keys(d.manifest.filesIn([]string{"/srv/p/config"}))); !slices.Equal(got, []string{"/srv/p/config/zone.db"}) {
		t.Errorf("ships %v, want only the zone", got)
	}
	if got := d.manifest["/srv/p/secrets"]; got != "parent 700" || d.layout.Port != 3000 {
		t.Errorf("got %q for the secrets and the port %d, want mode 700 and the only port", got, d.layout.Port)
	}
}
