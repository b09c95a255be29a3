package command

import (
	"bytes"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/labtest"
)

// onTerminal returns all that a person sees of a command.
func (b *bench) onTerminal(t *testing.T, args ...string) string {
	var out, errOut bytes.Buffer
	a := b.app(&out, &errOut, "", append(args, "--no-color", "--read-timeout", "1m")...)
	a.IsTerminal = func(any) bool { return true }
	execute(t, a)
	return errOut.String() + out.String()
}

func TestATerminalGetsItOnce(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	for _, c := range []struct{ line, kept, dropped string }{
		{"check", "checks passed", "readable and writable"},
		{"status", "", "VERSION"},
		{"containers list", "shop-db-1", "PORTS"},
		{"containers restart shop-db-1 --dry-run", "is down while it restarts", "no target is on hold"},
		{"containers restart shop-db-1 --yes --reason test", "/shop-db-1. Run ", "Checked:"},
		{"handover", "2 successful runs", "shop-db-1"},
	} {
		brief := b.onTerminal(t, strings.Fields(c.line)...)
		if !strings.Contains(brief, c.kept) || strings.Contains(brief, c.dropped) {
			t.Errorf("%s printed:\n%s", c.line, brief)
		}

		whole := b.onTerminal(t, strings.Fields(c.line+" --verbose")...)
		if !strings.Contains(whole, c.dropped) || strings.Count(whole, "warn") > 0 && !strings.Contains(brief, "warn") {
			t.Errorf("%s --verbose printed:\n%s", c.line, whole)
		}
	}
}

func TestHelpKeepsItsWordsAndExamplesWhole(t *testing.T) {
	const example = "  ringside deploy web 1.9.2 --swap --yes   # from a script\n"
	const help = example + "  -y, --yes   go ahead, unless with --dry-run\n"
	for width, want := range map[int]string{0: help, 40: example + "  -y, --yes   go ahead, unless with\n              --dry-run\n"} {
		if got := wrapDescriptions(help, width); got != want {
			t.Errorf("at width %d:\n%s", width, got)
		}
	}
}

func TestACheckShowsItsCaveats(t *testing.T) {
	t.Parallel()
	b := newBMCBench(t, bmc.Both)
	b.change = func(f *fleet.Fleet) {
		patientBMCs(f, "")
		f.Hosts[1].BMC.TLS = nil
	}

	got := b.onTerminal(t, "check")
	if !strings.Contains(got, "bmc sw002: ") || !strings.Contains(got, "checks passed") || strings.Contains(got, "sw001") {
		t.Errorf("want a pass that names only sw002, got:\n%s", got)
	}
}

func TestHelpReflowsItsProse(t *testing.T) {
	const example = "\n\nUsage:\n  ringside deploy SERVICE [IMAGE]\n"
	if got, want := reflowProse("Deploy a release, and test it\nfirst."+example, 20), "Deploy a release,\nand test it first."+example; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestASuccessKeepsOnlyItsRemarks(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newServices(t)
	b.change = func(f *fleet.Fleet) {
		f.Services[0].Gate.Command = []string{"sh", "-c", "echo 3 passed; echo Warning: $((1+1)) skipped"}
	}

	brief := b.onTerminal(t, strings.Fields("deploy web 2 --swap --yes --reason test")...)
	if !strings.Contains(brief, "Warning: 2 skipped") || strings.Contains(brief, "    3 passed") || strings.Contains(brief, "kept for rollback") {
		t.Errorf("want the gate's warning, and no detail:\n%s", brief)
	}
	if whole := b.onTerminal(t, strings.Fields("swap web --yes --reason test --verbose")...); !strings.Contains(whole, "kept for rollback") {
		t.Errorf("--verbose printed:\n%s", whole)
	}
}

func TestASkippedTargetNeedsNoTable(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.onTerminal(t, "containers", "stop", "dev/web", "--yes")

	got := b.onTerminal(t, "containers", "stop", "dev/web", "dev/db", "--yes")
	if !strings.Contains(got, "Skipped dev/web: is already stopped.") || strings.Contains(got, "STATUS") {
		t.Errorf("want a line for the skipped container, and no table:\n%s", got)
	}
}
