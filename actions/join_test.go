package actions_test

import (
	"os/exec"
	"testing"

	"ringside/actions"
)

func TestJoinedCommandsRunInTurnUntilOneFails(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("needs sh")
	}

	script := actions.JoinCommands([]string{"echo a # first", "(echo b); exit 0;", "cat <<E\nc\nE", "false", "echo d || true"})
	if out, err := exec.Command("sh", "-c", script).CombinedOutput(); string(out) != "a\nb\nc\n" || err == nil {
		t.Errorf("%s printed %q (%v), want a, b, c and a failure", script, out, err)
	}
}
