package command

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/views/cli"
)

func TestAWrongWordLeadsToTheRightCommand(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"restore":                     "which service?",
		"uninstall":                   "uninstall.md",
		"log":                         "ringside services logs",
		"up":                          "ringside deploy --swap",
		"apps":                        "ringside services list",
		"env set shop A=b":            "an edit of .env",
		"run shop migrate":            "put -- between the service and the command",
		"exec shop sh -c x --dry-run": "put -- between the container and the command",
		"rollback shop v1":            "ringside deploy shop v1 --swap",
		"snapshots":                   "ringside services backup",
		"ssh":                         "ringside services exec",
		"app logs":                    "ringside services logs",
		"prune":                       "ringside images list --unused",
		"deplyo":                      `did you mean "deploy"`,
		"retir":                       "help which",
		"go":                          "help which",
		"services remote":             "it has ",
		"help deplyo":                 `did you mean "deploy"`,
		"status --json":               "--output json",
		"deploy --dryrun":             "did you mean --dry-run",
		"deploy web --swpa":           "did you mean --swap",
		"deploy":                      "which service?",
	} {
		var out strings.Builder
		code := Main(t.Context(), cli.Options{Args: strings.Fields(line), Out: &out, Err: &out, Getenv: func(string) string { return "" }})
		if code != cli.ExitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("%s: got exit %d and %q, want exit 2 and %q", line, code, &out, want)
		}
	}
}

func TestAdviceForForeignWordsNamesRealCommands(t *testing.T) {
	t.Parallel()
	for words, wishes := range foreignWords {
		for _, w := range wishes {
			if help := helpOf(t, strings.TrimPrefix(w.line, "ringside ")+" --help"); !strings.Contains(help, "ringside "+w.path()+" ") {
				t.Errorf("%s: %q is no command", words, w.line)
			}
		}
	}
}

func TestOnlyAnUntouchedStarterIsReplaced(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	a := newBench(t).app(&out, &out, "")
	for added, isReplaced := range map[string]bool{"": true, fleet.StrictWarningsSection: true, "# mine\n": false} {
		file := filepath.Join(t.TempDir(), fleet.FileName)
		if err := os.WriteFile(file, append(fleet.Starter(&fleet.Fleet{}), added...), 0o600); err != nil {
			t.Fatal(err)
		}

		err := a.WriteOverStarter(file, []byte("hosts: []\n"))
		if now, _ := os.ReadFile(file); (string(now) == "hosts: []\n") != isReplaced || (err == nil) != isReplaced {
			t.Errorf("with %q added: got %v, want it replaced: %t", added, err, isReplaced)
		}
	}
}

func TestCheckShowsAFailedLoginToAHostThatIsNotMonitored(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.change = func(f *fleet.Fleet) {
		f.Hosts = append(f.Hosts, fleet.Host{Name: "spare", SSH: &fleet.SSH{Address: "127.0.0.1", Port: 1, Config: fleet.NoSSHConfig}})
	}
	b.prints(t, "check", cli.ExitDone, "failed", "spare", "not monitored")
}
