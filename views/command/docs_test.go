package command

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"ringside/backends/fleet"
	"ringside/backends/lab/labtest"
	"ringside/keymap"
	"ringside/views/cli"
)

var update = flag.Bool("update", false, "write the made docs anew")

// TestKeysDoc checks that docs/reference/keys.md matches the key table.
func TestKeysDoc(t *testing.T) {
	const file = "../../docs/reference/keys.md"
	if *update {
		if err := os.WriteFile(file, []byte(keysMarkdown()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	have, err := os.ReadFile(file)
	if err != nil || string(have) != keysMarkdown() {
		t.Errorf("docs/reference/keys.md is stale (%v): go test ./views/command -run KeysDoc -update", err)
	}
}

// keysMarkdown is docs/reference/keys.md.
func keysMarkdown() string {
	var b strings.Builder
	b.WriteString("# Keys\n\nGenerated from the key table; `ringside help keys` prints the same list. Keys that run an action always ask first. Rebind any key by its ID in `ringside.yaml`:\n\n" +
		"```yaml\nkeys:\n  container.stop: [X, f9]\n  help: [\"?\", f1]\n```\n\nA key that you bind wins over a default, and `ringside check` names each binding that has lost a key. Ringside refuses to start if you give one key to two bindings in the same table below.\n")
	code := strings.NewReplacer("|", "\\|")
	for _, s := range scopes() {
		fmt.Fprintf(&b, "\n## %s\n\n| key | id | what it does |\n|---|---|---|\n", strings.ToUpper(string(s.scope[:1]))+string(s.scope[1:]))
		for _, k := range s.keys {
			fmt.Fprintf(&b, "| `%s` | `%s` | %s |\n", code.Replace(strings.ReplaceAll(k.keys, ", ", "` `")), k.id, code.Replace(k.help))
		}
	}
	return b.String()
}

// TestExitCodesDoc finds exit codes that the manual or the help lacks.
func TestExitCodesDoc(t *testing.T) {
	doc, err := os.ReadFile("../../docs/reference/command-line.md")
	if err != nil {
		t.Fatal(err)
	}

	for _, code := range []int{cli.ExitDone, cli.ExitPlanned, cli.ExitUsage, cli.ExitFailed, cli.ExitBlocked, cli.ExitCrash, cli.ExitCancelled} {
		if !strings.Contains(string(doc), fmt.Sprintf("\n| %d |", code)) || !strings.Contains(exitCodes, fmt.Sprintf(" %d  ", code)) {
			t.Errorf("exit code %d is not told", code)
		}
	}
}

// TestHelp checks that no command has duplicate flags, and that help works without a
// terminal.
func TestHelp(t *testing.T) {
	var visit func(*cobra.Command)
	visit = func(c *cobra.Command) {
		if c.Short == "" {
			t.Errorf("%s says nothing about itself", c.CommandPath())
		}
		_ = c.UsageString() // panics if two flags have the same name
		for _, sub := range c.Commands() {
			visit(sub)
		}
	}
	visit(tree(newApp(cli.Options{Extra: withDemo})))
}

func TestCompletions(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newBench(t)
	for args, want := range map[string]string{
		"containers stop ":                     "db\tdev running\n",
		"containers stop te":                   "test/web\ttest running\n",
		"containers list --engine ":            "prod\ttokyo production\n",
		"containers list -o ":                  "json\n",
		"demo containers stop ":                "",
		"runs resume ":                         "",
		"containers rename db ":                "",
		"containers stop db --config /x/y.yml": "",
	} {
		r := b.run(t, append([]string{cobra.ShellCompRequestCmd}, strings.Split(args, " ")...)...)
		if r.code != cli.ExitDone || !strings.Contains(r.out, want) {
			t.Errorf("%q: %+v", args, r)
		}
	}
	// Two engines have a container named web, so only ENGINE/NAME is unambiguous.
	if r := b.run(t, cobra.ShellCompRequestCmd, "containers", "stop", ""); strings.Contains("\n"+r.out, "\nweb\t") {
		t.Errorf("an ambiguous name is offered: %s", r.out)
	}
	// With a dead engine, completion omits only that engine's names and is barely delayed.
	b.lab.Engine("prod").Hang(true)
	if r := b.run(t, cobra.ShellCompRequestCmd, "containers", "stop", "--read-timeout", "15s", ""); !strings.Contains(r.out, "db\t") || strings.Contains(r.out, "api\t") {
		t.Errorf("with a dead engine: %+v", r)
	}
	for shell, check := range map[string][]string{"bash": {"bash", "-n"}, "zsh": {"zsh", "-n"}, "fish": {"fish", "--no-execute"}} {
		r := b.run(t, "completion", shell)
		if r.code != cli.ExitDone || !strings.Contains(r.out, "ringside") {
			t.Errorf("completion %s: %+v", shell, r.code)
		}
		if _, err := exec.LookPath(check[0]); err != nil {
			continue // the script is still generated; only the syntax check is skipped
		}
		file := filepath.Join(t.TempDir(), shell)
		if err := os.WriteFile(file, []byte(r.out), 0o600); err != nil {
			t.Fatal(err)
		}
		if out, err := exec.Command(check[0], append(check[1:], file)...).CombinedOutput(); err != nil {
			t.Errorf("%s: %v: %s", shell, err, out)
		}
	}
}

func TestManPage(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	if r := b.run(t, "man"); r.code != cli.ExitDone || !strings.HasPrefix(r.out, ".TH RINGSIDE 1") {
		t.Errorf("%+v", r.code)
	}
}

// TestConfigurationDoc checks that the example in docs/reference/configuration.md loads.
func TestConfigurationDoc(t *testing.T) {
	doc, err := os.ReadFile("../../docs/reference/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	_, block, _ := strings.Cut(string(doc), "```yaml\n")
	block, _, _ = strings.Cut(block, "```")
	f, err := fleet.Parse("docs/reference/configuration.md", []byte(block))
	if err != nil || len(f.Hosts) != 240 || len(f.Engines) != 3 {
		t.Fatalf("%v", err)
	}
	if _, faults := keymap.New(keymap.Table, f.Keys); len(faults) > 0 {
		t.Error(faults)
	}
}

// A release reports its commit and uses the commit date in its manual page, so that the
// build is reproducible.
func TestReleaseStamp(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"version":         "ringside version 1.2.3\ncommit  abc123\ndate    2001-02-03T04:05:06Z\n",
		"version -o json": `"commit":"abc123"`,
		"man":             ".TH RINGSIDE 1 \"2001-02-03\" \"ringside 1.2.3\"\n.SH NAME",
	} {
		var out strings.Builder
		a := newApp(cli.Options{Args: strings.Fields(args), Out: &out, Version: "1.2.3", Commit: "abc123", Date: "2001-02-03T04:05:06Z", Signals: make(chan os.Signal)})
		if code := execute(t, a); code != cli.ExitDone || !strings.Contains(out.String(), want) {
			t.Errorf("%s: exit %d: %.200s", args, code, out.String())
		}
	}
}
