package inplace

import (
	"os/exec"
	"testing"
)

// Only the tests on real servers run these scripts.
func TestScriptsAreValidShell(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("needs sh")
	}

	for _, script := range []string{FindCompose, asideScript, copyScript, growScript, measureScript, measureSQLiteScript, moveScript, pruneScript, restoreScript, shipScript, sizeScript, spendScript, sumScript, uploadScript} {
		if out, err := exec.Command("sh", "-n", "-c", script).CombinedOutput(); err != nil {
			t.Errorf("%v: %s\n%s", err, out, script)
		}
	}
}
