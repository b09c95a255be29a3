package command

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/views/cli"
)

// Promise (data): With --accept or strict_warnings, a script passes only the warnings that it names.
func TestAcceptPassesOnlyWhatItNames(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	const stop = "containers stop many/shop-db-1 test/web " // two environments, and a dependant

	for _, flags := range []string{"--accept none", "--accept=", "--accept environment", "--accept env,dep", "--accept none --override x", "--accept none --dry-run"} {
		b.prints(t, stop+"--yes --reason x "+flags, cli.ExitBlocked, "warn [dependents", "use: --accept ")
	}
	b.prints(t, stop+"--yes --accept --dry-run", cli.ExitUsage, "check that it is set")

	b.change = func(f *fleet.Fleet) { f.StrictWarnings = true }
	b.prints(t, stop+"--dry-run", cli.ExitPlanned)
	refusal := b.prints(t, stop+"--yes --reason x", cli.ExitBlocked)
	b.prints(t, "containers list test/web", 0, "running")

	_, advised, _ := strings.Cut(strings.TrimSpace(refusal.err), "use: ")
	b.prints(t, stop+"--yes "+strings.ReplaceAll(advised, ",", " --accept "), 0, "warn: the targets span 2 environments")

	b.prints(t, "containers stop prod/api --yes", cli.ExitUsage, "needs --reason")
	b.prints(t, "containers stop prod/api --yes --reason x", 0)

	b.change = nil
	b.prints(t, "containers stop dev/web test/ショップ🛒 --yes --reason x", 0, "warn: the targets span 2 environments")
}

func TestInitAlwaysProposesStrictWarnings(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	for _, c := range []struct {
		terminal bool
		flag     string
	}{{true, "--yes=false"}, {true, "--yes"}, {false, "--yes=false"}} {
		var out, errOut bytes.Buffer
		path := filepath.Join(t.TempDir(), fleet.FileName)
		a := b.app(&out, &errOut, "", "init", path, "--dry-run", c.flag)
		a.IsTerminal = func(any) bool { return c.terminal }
		execute(t, a)

		f, err := fleet.Parse(path, out.Bytes())
		if err != nil {
			t.Fatal(err)
		}
		if !f.StrictWarnings {
			t.Errorf("%+v: got no strict_warnings, want it", c)
		}
	}
}

func TestPlansShowTheirCommand(t *testing.T) {
	t.Parallel()
	newBench(t).prints(t, "containers exec dev/web --dry-run -- touch ran", cli.ExitPlanned, "runs: touch ran")
}

func TestHostsRunPipelines(t *testing.T) {
	b := newSSHBench(t, 2)
	b.env["RINGSIDE_SHARED"] = t.TempDir() // without it, no plan says that it has checked the holds
	b.want(0, "hosts run all !h2 --read-only -- echo abc | tr b x", "1 host", "axc")
	b.want(0, "hosts run h1 --yes -- echo abc | tr b x", "axc", "Checked:")
	b.want(cli.ExitPlanned, "hosts run h1 --dry-run -- echo abc | tee ran", "runs: echo abc | tee ran")
	b.want(cli.ExitPlanned, "hosts run h1 --dry-run --command first --command second", "runs: ( first ) && ( second )")
}
