package inplace

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

func defineFiles(t *testing.T, changed map[string]string) *definition {
	t.Helper()
	files := map[string]string{
		"compose.yaml": `name: shop
services:
  app: {image: "a:1", ports: ["80:3000"], env_file: app.env, secrets: [key], volumes: ["./data:/data", "~/x:/x"], depends_on: [db]}
  db: {image: "postgres:16", ports: ["127.0.0.1:5432:5432"]}
secrets: {key: {environment: KEY}}`,
		"prod.yaml":  `services: {cable: {image: "a:1", volumes: ["${PWD}/cable.conf:/c"], post_start: [{command: "true"}]}}`,
		"app.env":    "PRICE='$5'",
		".env":       "KEY=first-key",
		"cable.conf": "1",
	}
	maps.Copy(files, changed)
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	s := fleet.Service{Name: "shop", Engines: []string{"e"}, Traffic: []fleet.Traffic{{}}, Ports: fleet.Ports{Container: 3000}}
	s.Compose = fleet.Compose{Service: "app", File: fleet.JoinFiles([]string{dir + "/compose.yaml", dir + "/prod.yaml"})}
	s.Routes = []fleet.FurtherRoute{{Path: "/cable", Part: "cable", Port: 81, Publish: 19003}}
	d, err := readDefinition(t.Context(), s, compose.Server{Home: "/home/ops"}, "")
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestDefinitionForTheServer(t *testing.T) {
	t.Parallel()
	d := defineFiles(t, nil)
	text, _ := json.Marshal(d.Document)
	for _, want := range []string{`"PRICE":"$$5"`, `"/srv/ringside/shop/data"`, `"/srv/ringside/shop/cable.conf"`, `"/home/ops/x"`, `"post_start"`, `"published":"19003"`, "first-key"} {
		if !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %s", text, want)
		}
	}

	if app, db, cable := d.layout.Member("app"), d.layout.Member("db"), d.layout.Member("cable"); app.Public || db.Public || !db.Database || !cable.Late {
		t.Errorf("got %+v, want the site closed until the routed part starts", d.layout.Members)
	}
}

func TestOnlyWhatChangesGetsAnotherSum(t *testing.T) {
	t.Parallel()
	before := defineFiles(t, nil)
	for file, want := range map[string]string{"unused": "", "cable.conf": "cable", ".env": "app", "app.env": "app"} {
		got := ""
		for _, m := range defineFiles(t, map[string]string{file: "KEY=second-key"}).layout.Members {
			if m.Sum != before.layout.Member(m.Name).Sum {
				got += m.Name
			}
		}
		if got != want {
			t.Errorf("another %s changes %q, want %q", file, got, want)
		}
	}
}

func TestShipmentKeepsWhatTheServerHasWritten(t *testing.T) {
	t.Parallel()
	s := shipment{
		sent:   manifest{"/changed": "4 a", "/both": "4 a", "/theirs": "4 a", "/dropped": "4 a", "/edited": "4 a", "/data/x": "4 a", "/half": isInFlux},
		wanted: manifest{"/changed": "4 b", "/both": "4 b", "/theirs": "4 a", "/new": "4 b", "/upload": "4 b", "/half": "4 b"},
	}
	s.compare(map[string]string{"/changed": "a", "/both": "c", "/theirs": "c", "/dropped": "a", "/edited": "c", "/data/x": "a", "/upload": "c", "/half": "c"}, []string{"/data"})

	if got, want := fmt.Sprint(s.put, s.remove, s.conflicts), "[/changed /half /new] [/dropped] [/both /upload]"; got != want {
		t.Errorf("put, removed and conflicting: %s, want %s", got, want)
	}
}

func TestDatabasesAreSavedAtAnySize(t *testing.T) {
	t.Parallel()
	v := inventory{items: dropNested([]dataItem{{Source: "/a"}, {Source: "/a-photos"}, {Source: "/a/db", Database: true}, {Source: "small"}})}
	sizes := []int64{2 * saveLimit, 2 * saveLimit, 1}
	if err := v.chooseCopies(20*saveLimit, sizes); err != nil || !slices.Equal(v.unsaved, []string{"/a-photos"}) {
		t.Errorf("unsaved: %v (%v), want only the photos", v.unsaved, err)
	}
	if v.chooseCopies(4*saveLimit+1, sizes) == nil {
		t.Error("the copies leave no room for the live database")
	}
	if v.chooseCopies(saveLimit, sizes) == nil {
		t.Error("a database fits on a disk of half its size")
	}
}

func TestStartByHandEndsTheAutomaticRestore(t *testing.T) {
	t.Parallel()
	r := newRun(server{service: fleet.Service{Compose: fleet.Compose{Service: "app"}}}, params{Run: "3"})
	for old, want := range map[docker.State]bool{docker.Exited: true, docker.Running: false} {
		now := state{members: []*docker.Container{{Service: "app", State: old, Labels: map[string]string{fleet.LabelRun: "1"}}}}
		now.Change = record.Change{Run: "2", From: "1", To: "2", Phase: record.Saved, Saved: "copy", Private: true}
		if got := r.beginChange(now).MayRestore(); got != want {
			t.Errorf("with the old release %s, the data may go back: %t, want %t", old, got, want)
		}
	}
}

func TestAdoptionSaysWhatThisMachineLacks(t *testing.T) {
	t.Parallel()
	p := planner{plan: params{Layout: defineFiles(t, nil).layout}}
	p.now.members = []*docker.Container{
		{Service: "app", Image: "a", Tag: "2", State: docker.Running},
		{Service: "db", Image: "docker.io/library/postgres", Tag: "16", State: docker.Running},
		{Service: "backup", State: docker.Running},
		{Service: "setup", State: docker.Exited},
		{Service: "orphan", State: docker.Running},
	}
	p.adopted = p.describeAdopted(compose.Document{Services: map[string]compose.Object{"backup": {}, "setup": {}}})
	p.judgeAdopted()

	found := p.LeadingFirst()
	if text := fmt.Sprint(found); len(found) != 2 || !strings.Contains(text, "from 2 to 1") || !strings.Contains(text, "/backup") {
		t.Errorf("got %s, want only the older app and the dropped backup", text)
	}
}

func TestTakenWebPortIsFoundWhileTheSiteIsUp(t *testing.T) {
	t.Parallel()
	for to, want := range map[fleet.Colour]int{fleet.Blue: 0, fleet.Green: 1} {
		var p planner
		p.service.Engines = []string{"e"}
		p.service.Ports.Blue = 3000
		p.service.Ports.Green = 19002
		p.plan.To = to
		p.now.picture.Containers = []*docker.Container{
			{Name: "own", Ports: []docker.Port{{IP: netip.IPv4Unspecified(), Public: 3000, Protocol: "tcp"}}},
			{Name: "other", Ports: []docker.Port{{IP: netip.IPv4Unspecified(), Public: 19002, Protocol: "tcp"}}},
		}
		p.now.members = p.now.picture.Containers[:1]

		if p.judgeWebPort(); len(p.Findings) != want {
			t.Errorf("to %s: got %v, want %d findings", to, p.Findings, want)
		}
	}
}

func TestAStaleCheckoutWarns(t *testing.T) {
	t.Parallel()
	var p planner
	d := &definition{Rendering: &compose.Rendering{Untracked: []string{"/p/public/app-2.js"}}, files: map[string]string{"/p/conf/key": "key"}}
	p.judgeLostFiles(d, &record.Layout{Directory: "/p", Untracked: []string{"/p/conf/auth.conf", "/p/conf/key", "/p/public/app-1.js"}})
	p.judgeImage(record.Member{Named: "a:2"}, record.Member{Named: "a:1"})
	p.plan.Image = ":1"
	p.judgeImage(record.Member{Named: "a:3"}, record.Member{Named: "a:1"})

	for _, want := range []string{"checkout: conf/auth.conf;", "is downgraded from 2 to 1", "a:3 becomes a:1"} {
		if got := fmt.Sprint(p.Findings); !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}

func TestARollbackWarnsOfMovedDataAndAnOldPassword(t *testing.T) {
	t.Parallel()
	earlier := defineFiles(t, nil).layout
	for change, want := range map[string]string{
		`app: {image: "a:2", volumes: ["./more:/more"]}`:   "",
		`db: {environment: {TZ: UTC}}`:                     "",
		`app: {volumes: ["./files:/data"]}`:                "data/left",
		`db: {environment: {POSTGRES_PASSWORD: rotated1}}`: "data/password",
	} {
		live := defineFiles(t, map[string]string{"prod.yaml": `services: {cable: {image: "a:1"}, ` + change + `}`})
		p := &planner{plan: params{Layout: earlier}}
		p.judgeRollbackData(&live.layout)

		got := ""
		for _, f := range p.Findings {
			got += f.ID()
		}
		if got != want {
			t.Errorf("after %s: got %q, want %q", change, got, want)
		}
	}
}

func TestAnOldImageGoesUnlessOthersWantIt(t *testing.T) {
	t.Parallel()
	const pinned = "localhost/ringside/shop/app:1-0123456789ab"
	srv := server{service: fleet.Service{Name: "shop"}}
	for others, want := range map[string]bool{
		"":                                 true,
		"registry.example:5000/team/app:1": true,
		"team/app:keep":                    false,
		"team/app:1 mirror/app:1":          false,
		"localhost/ringside/blog/app:1-0123456789ab": false,
	} {
		image := &docker.Image{ID: "sha256:0123456789abcdef", Tags: append(strings.Fields(others), pinned)}
		if got := srv.isOnlyFor(image, pinned); got != want {
			t.Errorf("also named %q: got %v", others, got)
		}
		if image.Users = []*docker.Container{{}}; srv.isOnlyFor(image, pinned) {
			t.Errorf("also named %q: it goes despite a container", others)
		}
	}
}

func TestACopyIsNamedByItsAge(t *testing.T) {
	saved := time.Date(2026, 6, 1, 12, 0, 0, 0, time.Local)
	p := planner{env: &actions.Env{Now: func() time.Time { return saved.Add(72 * time.Hour) }}}
	p.plan.Restore = actions.NewID(saved)
	if got, want := p.describeCopy(), "1 Jun 12:00 (3d ago)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestUnsetVariablesAreOneNote(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "compose.yaml")
	text := `{name: shop, services: {app: {image: "a:1", environment: [A=$UNSET_BEFORE]}, worker: {image: "a:1", environment: [B=$UNSET_NOW]}}}`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	s := fleet.Service{Name: "shop", Engines: []string{"e"}, Compose: fleet.Compose{Service: "app", File: file}}
	live := compose.Variables{Set: []string{"UNSET_NOW"}, Unset: []string{"UNSET_BEFORE"}}
	d, err := readDefinition(t.Context(), s, compose.Server{Variables: live}, "")
	if err != nil {
		t.Fatal(err)
	}

	if len(d.Notes) != 1 || d.Notes[0].Risk != compose.Harmful {
		t.Errorf("got %v, want one harmful note", d.Notes)
	}
	if want := []string{"UNSET_BEFORE", "UNSET_NOW"}; !slices.Equal(d.Variables.Unset, want) {
		t.Errorf("the record has %q, want %q", d.Variables.Unset, want)
	}
}

func TestARestoreNamesWhatItsCopyLacks(t *testing.T) {
	last := record.Change{Saved: "b", Unsaved: []string{"the database in DATABASE_URL"}}
	for saved, want := range map[string]string{"a": "", "b": " Not saved, and so not restored: the database in DATABASE_URL."} {
		if got := describeUnsaved(last, saved); got != want {
			t.Errorf("copy %s: got %q, want %q", saved, got, want)
		}
	}
}
