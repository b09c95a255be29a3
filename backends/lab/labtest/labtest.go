// Package labtest runs tests that spend most of their time waiting for a lab, another
// process or a screen.
package labtest

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"testing"
)

// An AWS profile without a login falls back on the instance metadata service, which no test may ask.
func init() { os.Setenv("AWS_EC2_METADATA_DISABLED", "true") }

// A CI machine may have booted a moment ago, and serve would then start no alert.
func init() { os.Setenv("RINGSIDE_BOOT_WAIT", cmp.Or(os.Getenv("RINGSIDE_BOOT_WAIT"), "0s")) }

// Run runs a package's tests from its TestMain and returns the exit code. Unless -parallel
// is set, it runs more tests at a time than Go's default of one per core, which would
// leave the cores idle.
func Run(m *testing.M) int {
	flag.Parse()
	together := "16"
	if DetectsRaces || isQuickSuite() { // these tests wait less, and compete for the cores
		together = "8"
	}
	if f := flag.Lookup("test.parallel"); f.Value.String() == f.DefValue {
		_ = flag.Set(f.Name, together)
	}
	if flag.Lookup("test.bench").Value.String() == "" { // benchmarks need the program's own setting
		debug.SetGCPercent(400)
	}
	return m.Run()
}

const apartVariable = "RINGSIDE_TEST_APART"

// Apart runs a top-level test in a process of its own, in parallel with the other tests, and
// returns true. In that process it returns false. It is for tests that count goroutines or
// set variables, which would otherwise make all other tests wait.
func Apart(t *testing.T) bool {
	t.Helper()
	if os.Getenv(apartVariable) == t.Name() {
		return false
	}
	t.Parallel()
	c := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$", fmt.Sprint("-test.short=", testing.Short()), "-test.timeout=10m")
	c.Env = append(os.Environ(), apartVariable+"="+t.Name())
	if !isQuickSuite() {
		c.Env = append(c.Env, slowSwitch+"=1")
	}
	out, err := c.CombinedOutput()
	text := strings.ReplaceAll("\n"+string(out), "\n", "\n| ") // so that it is not read as this process's results
	switch {
	case err == nil && strings.Contains(text, "| --- SKIP: "):
		t.Skip(text)
	case err != nil || !strings.Contains(text, "| --- PASS: "):
		t.Error(err, text)
	default:
		t.Log(text)
	}
	return true
}
