//go:build unix

package swap_test

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/lab/labtest"
)

const withData = `    volumes: ["media:/media", "seed:/seed"]
  db:
    image: team/web:2
    volumes: ["rows:/data"]
volumes: {media: {}, rows: {}, seed: {name: seed}}
`

// inFolder returns a rig on another machine, with a copy of the Compose file in a folder of that name.
func (r *rig) inFolder(t *testing.T, name string, change func(*fleet.Service)) *rig {
	t.Helper()
	f, file := *r.fleet, filepath.Join(t.TempDir(), name, "compose.yaml")
	text, err := os.ReadFile(r.s.Compose.File)
	if err = errors.Join(err, os.Mkdir(filepath.Dir(file), 0o700), os.WriteFile(file, text, 0o600)); err != nil {
		t.Fatal(err)
	}

	f.Services = slices.Clone(f.Services)
	if f.Services[0].Compose.File = file; change != nil {
		change(&f.Services[0])
	}
	_, other := stage(t, &f)
	return other
}

// releaseTwoFor returns the image to ask for. The service that has release 2 live may have nothing to do for "2".
func releaseTwoFor(change func(*fleet.Service)) string {
	if change == nil {
		return "@live"
	}
	return "2"
}

// Promise (data): A service keeps its database and volumes from any folder, and shares them only if its configuration says so.
func TestAServiceOwnsItsData(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	_, base := newLab(t, shape{compose: withData})
	base.editCompose(t, "name: web\n", "")
	base.editCompose(t, "{COLOUR:", "{PAYMENT_KEY: k-20260301, SIDE:")
	r := base.inFolder(t, "shop", func(s *fleet.Service) { s.Roles = []fleet.Role{{Name: "db", Kind: fleet.LongLived}} })
	r.done(t, "service.deploy", release("2", "start-missing"))

	staging := func(s *fleet.Service) { s.Name, s.Shares = "staging", []string{"seed"} }
	for name, c := range map[string]struct {
		folder       string
		change       func(*fleet.Service)
		edit         [2]string
		want, unsaid string
	}{
		"another folder":    {folder: "shop-main", want: "keeps its Compose project shop", unsaid: "block|warn|differs|created first"},
		"two servers":       {want: "each server has its own seed, shop_media"},
		"a lost secret":     {edit: [2]string{"k-20260301", `""`}, want: "warn differs: web loses .*PAYMENT_KEY", unsaid: "already on"},
		"another secret":    {edit: [2]string{"k-20260301", "k-20250101"}, want: "changes the value of PAYMENT_KEY", unsaid: "warn|k-2|SIDE"},
		"a renamed volume":  {edit: [2]string{"media: {}", "media: {name: new}"}, want: "block data: tokyo-1 the live files of /media are in shop_media"},
		"another project":   {change: func(s *fleet.Service) { s.Compose.Project = "new" }, want: "block data: tokyo-1 the live data of db is in shop_rows"},
		"a moved database":  {change: func(s *fleet.Service) { s.Roles = []fleet.Role{{Name: "db", Kind: fleet.LongLived, Engine: "tokyo-2"}} }, want: "block data: tokyo-1 the live data of db"},
		"staging":           {change: staging, want: "has no container of staging/db", unsaid: "block data"},
		"a second writer":   {change: func(s *fleet.Service) { s.Name = "staging" }, want: "block data: tokyo-1 seed holds the data of web"},
		"a shared database": {change: func(s *fleet.Service) { staging(s); s.Compose.Project = "shop" }, unsaid: "block data|created first"},
	} {
		other := r.inFolder(t, cmp.Or(c.folder, "shop"), c.change)
		other.editCompose(t, c.edit[0], c.edit[1])
		got := said(other.build(t, "service.deploy", release(releaseTwoFor(c.change), "start-missing")).Findings)
		if !regexp.MustCompile(c.want).MatchString(got) || (c.unsaid != "" && regexp.MustCompile(c.unsaid).MatchString(got)) {
			t.Errorf("%s: want %q and no %q in\n%s", name, c.want, c.unsaid, got)
		}
	}
}

func TestACopyWarnsOfTheOriginalsOutsideDatabase(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{})
	r.editCompose(t, "{COLOUR:", `{DATABASE_URL: "postgres://shop:hunter2@managed.example/orders", COLOUR:`)
	r.done(t, "service.deploy", release("2"))

	staging := func(s *fleet.Service) {
		s.Name = "trial"
		s.Environment = "qa"
	}
	for name, c := range map[string]struct {
		change   func(*fleet.Service)
		database string
		warns    bool
	}{
		"the next release":   {nil, "/orders", false},
		"a copy":             {staging, "/orders", true},
		"with the port":      {staging, ":5432/orders", true},
		"on the same server": {staging, "/trial", false},
	} {
		other := r.inFolder(t, "shop", c.change)
		other.editCompose(t, "/orders", c.database)
		got := said(other.build(t, "service.deploy", release(releaseTwoFor(c.change))).Findings)
		if warns := strings.Contains(got, "DATABASE_URL points to the database of web"); warns != c.warns || strings.Contains(got, "hunter2") {
			t.Errorf("%s: want a warning: %t, and no password, in\n%s", name, c.warns, got)
		}
	}
}
