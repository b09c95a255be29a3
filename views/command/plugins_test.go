package command

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/charmbracelet/x/ansi"
	"github.com/spf13/cobra"

	"ringside/backends/fleet"
	"ringside/views/cli"
	"ringside/views/holds"
	"ringside/views/home"
	"ringside/views/kit"
	"ringside/views/runs"
	"ringside/views/screen"
)

// A plain system needs only one entry to appear everywhere. The example is the plugins
// system from docs/development/adding-a-system.md.
func TestAPlainSystemIsSeenEverywhere(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("the plugins of this test are shell commands")
	}
	t.Parallel()
	file := filepath.Join(t.TempDir(), "ringside.yaml")
	err := os.WriteFile(file, []byte(`sites: {tokyo: {}}
plugins:
  - {name: backup, command: "echo 'FILE OK - 3 minutes old | age=180s'", site: tokyo}
  - {name: disk, command: "printf 'DISK CRITICAL - 99 %% full\\033[31m\\n/var is full\\n'; exit 2"}
  - {name: gone, command: [/nowhere/check_gone]}
`), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	b := newBench(t)
	b.env["RINGSIDE_CONFIG"], b.env["RINGSIDE_SHARED"] = file, t.TempDir()
	run := func(args ...string) (r result) {
		var out, errOut bytes.Buffer
		a := b.app(&out, &errOut, "", args...)
		a.Embedded = nil
		return result{execute(t, a), out.String(), errOut.String()}
	}

	r := run("status", "-o", "json")
	rows := decode(t, r.out)
	problems, things := of("problem", rows), of("plugin", rows)
	if r.code != cli.ExitFailed || len(things) != 3 || len(problems) != 2 {
		t.Fatalf("status: %+v", r)
	}
	if d := things[1]; d["state"] != "critical" || d["says"] != "DISK CRITICAL - 99 % full" || things[0]["says"] != "FILE OK - 3 minutes old" || things[2]["state"] != "unknown" {
		t.Errorf("%v", things)
	}
	documented(t, "status", things)
	if p := problems[0]; p["subject"] != "disk" || p["severity"] != "critical" || p["why"] != "/var is full" {
		t.Errorf("%v", p)
	}
	if r := run("plugins", "list", "backup", "disk"); r.code != cli.ExitDone || !strings.Contains(r.out, "✗ critical") || strings.Contains(r.out, "gone") {
		t.Errorf("list: %+v", r)
	}
	if r := run("plugins", "list", "moon"); r.code != cli.ExitUsage || !strings.Contains(r.err, `"moon" not found`) {
		t.Errorf("an unknown name: %+v", r)
	}
	if r := run("hold", "add", "plugin:backup", "site:tokyo", "--reason", "x"); r.code != cli.ExitDone {
		t.Errorf("hold: %+v", r)
	}
	if r := run("hold", "add", "moon/x", "--reason", "x"); !strings.Contains(r.err, `unknown engine "moon"; the fleet has none`) {
		t.Errorf("hold on nothing: %+v", r)
	}
	checks := of("plugin", decode(t, run("check", "-o", "json").out))
	if len(checks) != 3 || checks[1]["ok"] != true || checks[2]["ok"] != false {
		t.Errorf("check: %v", checks)
	}
	if r := run(cobra.ShellCompRequestCmd, "plugins", "list", ""); !strings.Contains(r.out, "backup\ttokyo\ndisk") {
		t.Errorf("completion: %+v", r)
	}

	// The console shows the same state.
	a := b.app(&bytes.Buffer{}, &bytes.Buffer{}, "")
	a.Embedded = nil
	defer a.Close()
	f, err := a.Load()
	if err != nil {
		t.Fatal(err)
	}
	snap, err := snapshot(t.Context(), a, f)
	if err != nil {
		t.Fatal(err)
	}
	systems := a.Systems()
	rooms := systems.Rooms(home.New(systems), []screen.Screen{runs.New(), holds.New(systems)}, func() {})
	for _, r := range rooms {
		r.Restyle(screen.Look{Theme: kit.NewTheme(true, false)})
		r.Resize(100, 30)
		r.Refresh(*snap)
	}
	if text := ansi.Strip(rooms[0].View()); !strings.Contains(text, "✗ disk") || !strings.Contains(text, "✗ plugins  2 of 3: disk, gone") {
		t.Errorf("home:\n%s", text)
	}
	services := rooms[slices.IndexFunc(rooms, func(r *screen.Room) bool { return r.Name == "services" })]
	if text := ansi.Strip(services.View()); !strings.Contains(text, " Services [Plugins]") || !strings.Contains(text, "1 of 3 OK") {
		t.Errorf("page:\n%s", text)
	}
	services.Show(snap.Problems[0].Subject.Key())
	if text := ansi.Strip(services.View()); !strings.Contains(text, "/var is full") {
		t.Errorf("opened:\n%s", text)
	}
	plain := a.PlainSystem("plugins")
	if found := plain.Find(snap); len(found) != 3 || found[0].Name != "backup" {
		t.Errorf("palette: %v", found)
	}
}

// Each section's starter-file example parses and gives its system something to monitor.
func TestTheExamplesOfSections(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	for part := range strings.SplitSeq(string(fleet.Starter(&fleet.Fleet{})), "\n\n") {
		_, part, _ = strings.Cut(part, "\n") // its heading
		part = strings.ReplaceAll("\n"+part, "\n#", "\n")
		if f, err := fleet.Parse("x.yaml", []byte(part)); err == nil {
			f.Sections(func(string, int) { text.WriteString(part) })
		}
	}
	file := filepath.Join(t.TempDir(), "ringside.yaml")
	if err := os.WriteFile(file, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	a := newApp(cli.Options{Getenv: func(name string) string { return map[string]string{"RINGSIDE_CONFIG": file}[name] }})
	defer a.Close()
	if _, err := a.Load(); err != nil {
		t.Fatal(err)
	}
	for _, y := range a.Systems() {
		if y.Items != nil && len(y.Sources) == 0 {
			t.Errorf("%s has no Sources with the example of its section", y.Name)
		}
	}
}

// The worked example matches the code, and changes only one existing file.
func TestTheWorkedExample(t *testing.T) {
	const root = "../.."
	read := func(file string) string {
		b, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	code := read("backends/plugin/plugin.go") + read("views/plugins/system.go") + read("views/command/systems.go") + read("actions/running/runner/adding_test.go")
	blocks := strings.Split(read("docs/development/adding-a-system.md"), "```go\n")
	for _, b := range blocks[1:] {
		for part := range strings.SplitSeq(strings.Split(b, "```")[0], "\n\n") {
			if !strings.Contains(code, strings.TrimSuffix(part, "\n")) {
				t.Errorf("docs/development/adding-a-system.md shows what is not in the code:\n%s", part)
			}
		}
	}
	var touched []string
	err := filepath.WalkDir(root, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		if dir := filepath.Base(filepath.Dir(path)); dir != "plugin" && dir != "plugins" &&
			(bytes.Contains(text, []byte(`"ringside/backends/plugin"`)) || bytes.Contains(text, []byte(`"ringside/views/plugins"`))) {
			touched = append(touched, filepath.Base(path))
		}
		return err
	})
	if err != nil || !slices.Equal(touched, []string{"systems.go"}) {
		t.Errorf("%v, touched %v", err, touched)
	}
}
