package command

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	lab "ringside/backends/lab/registry"
	"ringside/views/cli"
)

// twoRegistries is a pair of lab registries, with tokyo ahead of shanghai.
type twoRegistries struct {
	*bench
	lib  *lab.Library
	a, b *lab.Registry
}

func newRegistries(t *testing.T) *twoRegistries {
	t.Helper()
	r := &twoRegistries{bench: newBench(t), lib: lab.NewLibrary()}
	for name, at := range map[string]**lab.Registry{"tokyo": &r.a, "shanghai": &r.b} {
		x, err := lab.Start(r.lib, lab.Options{Name: name})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(x.Stop)
		*at = x
	}
	r.change = func(f *fleet.Fleet) {
		for _, x := range []*lab.Registry{r.a, r.b} {
			f.Registries = append(f.Registries, fleet.Registry{Name: x.Name(), Address: x.Address(), PlainHTTP: true, Environment: "development",
				Names: []string{x.Name() + ".example"}, Concurrency: fleet.DefaultConcurrency})
		}
		f.Syncs = []fleet.Sync{{Name: "tyo-sha", From: "tokyo", To: "shanghai", Environment: "development", Repositories: []string{"team/*"}, Referrers: true}}
	}
	return r
}

func (r *twoRegistries) build(tag string) lab.Built {
	return r.lib.Build(lab.Image{Name: tag, Platforms: []string{"linux/amd64"}, Layers: func(string) []lab.Layer { return []lab.Layer{{Name: tag, Size: 1000}} }})
}

// Status works for a fleet that has only registries, and lists the same problems as the
// console.
func TestStatusOfRegistriesAlone(t *testing.T) {
	r := newRegistries(t)
	add := r.change
	r.change = func(f *fleet.Fleet) { *f = fleet.Fleet{Environment: f.Environment}; add(f) }
	r.a.Push("team/web", "2", r.build("2"))
	got := r.run(t, "status", "-o", "json")
	rows := decode(t, got.out)
	behind := func(p map[string]any) bool {
		return p["subject"] == "tyo-sha" && strings.Contains(fmt.Sprint(p["text"]), "team/web:2")
	}
	if got.code != cli.ExitDone || len(of("sync", rows)) != 1 || !slices.ContainsFunc(of("problem", rows), behind) {
		t.Errorf("%+v", got)
	}
	documented(t, "status", rows)
	r.change = func(f *fleet.Fleet) { *f = fleet.Fleet{}; add(f); f.Syncs = nil }
	if got := r.run(t, "status"); got.out != "" || !strings.Contains(got.err, "nothing was read") {
		t.Errorf("without a sync: %+v", got)
	}
	r.change = func(f *fleet.Fleet) { *f = fleet.Fleet{}; add(f) }
	if got = r.run(t, "status"); got.code != cli.ExitDone || !strings.Contains(got.out, "1 behind") || !strings.Contains(got.out, "tyo-sha") {
		t.Errorf("%+v", got)
	}
}

func TestSyncCommands(t *testing.T) {
	t.Parallel()
	r := newRegistries(t)
	one := r.build("1")
	r.a.Push("team/web", "1", one)
	r.b.Push("team/web", "1", one)
	r.a.Push("team/web", "2", r.build("2"))
	r.b.Push("team/web", "old", one)

	got := r.run(t, "sync", "status", "-o", "json")
	row := decode(t, got.out)[0]
	if got.code != cli.ExitDone || fmt.Sprint(row["equal"], row["missing"], row["moved"], row["extra"], row["unknown"]) != "1 1 0 1 0" || !strings.Contains(row["unverified"].(string), "tokyo: plain HTTP") {
		t.Errorf("status: %+v", got)
	}
	got = r.run(t, "sync", "status")
	if !strings.Contains(got.out, "1 behind") || !strings.Contains(got.out, "team/web:2    missing") || strings.Contains(got.out, "team/web:1 ") {
		t.Errorf("status: %s", got.out)
	}
	if got = r.run(t, "sync", "status", "--each", "-o", "json"); len(decode(t, got.out)) != 3 {
		t.Errorf("tags: %s", got.out)
	}

	for _, c := range []struct {
		args string
		code int
		says string // on stdout or stderr
	}{
		{"sync run", cli.ExitUsage, "which syncs? Name them, or use --all"},
		{"sync run nope", cli.ExitUsage, `unknown sync "nope"; the fleet has tyo-sha`},
		{"sync run tyo-sha --image-tag a/b", cli.ExitUsage, "a tag may contain letters"},
		{"sync run --all --dry-run", cli.ExitPlanned, "copy team/web:2 to shanghai"},
		{"sync run --all --image-tag 1 --yes", cli.ExitDone, "tyo-sha: 1 tag up to date"},
		{"sync run --all --delete-extra --yes", cli.ExitUsage, "its delete_extra is not set"},
		{"sync run --all", cli.ExitUsage, "needs confirmation"},
		{"sync run --all --yes", cli.ExitDone, "shanghai/team/web:2  done"},
		{"sync run --all --yes", cli.ExitDone, "nothing to do"},
		{"sync run --all --read-only", cli.ExitBlocked, "read-only"},
		{"sync history", cli.ExitDone, "sync tyo-sha: copy 1 tag"},
		{"sync history tyo-sha", cli.ExitDone, "sync tyo-sha: copy 1 tag"},
		{"sync run --all --watch", cli.ExitUsage, "--watch cannot ask for confirmation: add --yes"},
		{"sync run --all --watch --yes", cli.ExitUsage, "has neither every nor schedule"},
		{"registry list", cli.ExitDone, "plain HTTP"},
		{"registry tags shanghai/team/web", cli.ExitDone, "team/web:2"},
		{"registry tags shanghai/team/web --digests", cli.ExitDone, one.Digest},
		{"registry tags team/web", cli.ExitDone, "shanghai  team/web:2"},
		{"registry copy tokyo/team/web:2 shanghai/ --yes", cli.ExitDone, ""},
		{"registry copy tokyo/team/web:2 osaka/ --yes", cli.ExitUsage, "has no tag"},
		{"registry tags osaka/team/web", cli.ExitUsage, `"osaka/team/web" does not start with a registry name; use REGISTRY/REPOSITORY; the fleet has tokyo, shanghai`},
		{"registry tags tokyo/nope", cli.ExitFailed, "list the tags of nope: not found: repository name not known to registry"},
		{"registry digest tokyo/team/web:1", cli.ExitDone, one.Digest},
		{"registry digest tokyo/team/web:9", cli.ExitFailed, "read team/web:9: not found: manifest unknown"},
		{"registry digest tokyo/team/web", cli.ExitUsage, "has no tag"},
		{"registry digest tokyo/team/web:1 --details -o json", cli.ExitDone, `"platforms":["linux/amd64"]`},
		{"registry copy tokyo/team/web:1 shanghai/mirror/web:live --yes", cli.ExitDone, "done"},
		{"registry copy tokyo/team/web:1 live --yes", cli.ExitDone, "tokyo/team/web:live"},
		{"registry delete shanghai/team/web:old --dry-run", cli.ExitPlanned, "delete shanghai/team/web:old"},
		{"registry delete shanghai/team/web:old --yes", cli.ExitDone, "done"},
		{"registry delete shanghai/team/web:old --yes", cli.ExitDone, "nothing to do"},
	} {
		got := r.run(t, strings.Fields(c.args)...)
		if got.code != c.code || !strings.Contains(got.out+got.err, c.says) {
			t.Errorf("%s: %d, want %d with %q\n%s%s", c.args, got.code, c.code, c.says, got.out, got.err)
		}
	}
	if d, _ := r.b.Digest("mirror/web", "live"); d != one.Digest || strings.Join(r.b.Tags("team/web"), " ") != "1 2" {
		t.Errorf("%s, %v", d, r.b.Tags("team/web"))
	}

	r.b.Stop()
	got = r.run(t, "sync", "status", "-o", "json")
	if row := decode(t, got.out)[0]; got.code != cli.ExitFailed || row["reachable"] != false || row["equal"] != nil || row["trouble"] != "refused" || !strings.Contains(got.err, "registry shanghai") {
		t.Errorf("with a dead registry: %+v", got)
	}
	if got = r.run(t, "registry", "list"); got.code != cli.ExitFailed || !strings.Contains(got.out, "refused") {
		t.Errorf("list: %+v", got)
	}
}

// With --watch, a sync copies new tags, survives a failure, and exits cleanly on a signal.
func TestSyncWatch(t *testing.T) {
	t.Parallel()
	r := newRegistries(t)
	r.a.Push("team/web", "1", r.build("1"))
	var out, errOut stream
	a := r.app(nil, nil, "", "sync", "run", "--all", "--watch", "--every", "50ms", "--yes")
	a.Out, a.Err = &out, &errOut
	signals := make(chan os.Signal, 1)
	a.Shutdown.Signals = signals
	done := make(chan int, 1)
	go func() { done <- execute(t, a) }()
	// The tag appears before the run that copied it has finished.
	has := func(tag string, runs int) {
		t.Helper()
		for end := time.Now().Add(60 * time.Second); ; time.Sleep(5 * time.Millisecond) {
			if _, ok := r.b.Digest("team/web", tag); ok && strings.Count(out.String(), "done") >= runs {
				return
			}
			if time.Now().After(end) {
				t.Fatalf("waited a minute for %s: %s%s", tag, out.String(), errOut.String())
			}
		}
	}
	has("1", 1)
	r.a.Push("team/web", "2", r.build("2"))
	has("2", 2)
	r.b.Stop()
	if err := r.b.Resume(); err != nil {
		t.Fatal(err)
	}
	r.a.Push("team/web", "3", r.build("3"))
	has("3", 3)
	signals <- os.Interrupt
	select {
	case code := <-done:
		if code != cli.ExitDone || strings.Count(out.String(), "done") != 3 {
			t.Errorf("%d: %s%s", code, out.String(), errOut.String())
		}
	case <-time.After(60 * time.Second):
		t.Fatal("it does not end")
	}
}

func TestSyncImport(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	file := filepath.Join(t.TempDir(), "regsync.yml")
	const text = "version: 1\ncreds: [{registry: a.example, user: x, pass: hunter2}]\nsync: [{source: a.example/x, target: b.example/x, type: repository}]\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	r := b.run(t, "sync", "import", file)
	f, err := fleet.Parse("x", []byte(r.out))
	if r.code != cli.ExitDone || err != nil || len(f.Syncs) != 1 || len(f.Registries) != 2 || !strings.Contains(r.err, "was not copied") || strings.Contains(r.out+r.err, "hunter2") {
		t.Errorf("%+v, %v", r, err)
	}
	if r := b.run(t, "sync", "import", filepath.Join(t.TempDir(), "none")); r.code != cli.ExitUsage {
		t.Errorf("%+v", r)
	}
}
