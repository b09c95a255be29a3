package labtest

import (
	"flag"
	"os"
	"testing"
	"time"

	"ringside/backends/base/bound"
)

const slowSwitch = "RINGSIDE_TEST_SLOW"

// Slow leaves a test out of the quick suite, which is plain "go test". It runs with
// RINGSIDE_TEST_SLOW=1, with whole sweeps, or if -run chooses it.
func Slow(t testing.TB) {
	t.Helper()
	if isQuickSuite() {
		t.Skip("slow: set " + slowSwitch + "=1")
	}
}

func isQuickSuite() bool {
	chosen := flag.Lookup("test.run").Value.String() + flag.Lookup("test.bench").Value.String()
	isChosenByUser := chosen != "" && os.Getenv(apartVariable) == ""
	return os.Getenv(slowSwitch) == "" && !Exhaustive() && !isChosenByUser
}

// Patience is how long a test waits for something that must succeed.
const Patience = time.Minute

// RunPatiently is Run for a package whose labs are on the real clock, and answer late on a busy
// machine. In the quick suite, no reading counts as silent before Patience is over. So a test that
// waits for one of Ringside's own limits must be Slow.
func RunPatiently(m *testing.M) int {
	flag.Parse()
	if isQuickSuite() {
		bound.LeastSilence = Patience
	}
	return Run(m)
}
