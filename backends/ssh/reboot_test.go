//go:build unix

package ssh

import (
	"os/exec"
	"strings"
	"testing"
)

func TestARebootNeedsProofThatNothingInhibitsIt(t *testing.T) {
	for _, c := range []struct{ busctl, logind, want string }{
		{`echo 's ""'`, "true", ""},
		{`echo 's "sleep:idle"'`, "true", ""},
		{`echo 's "shutdown:sleep"'`, "true", "a program inhibits the shutdown"},
		{`echo Connection timed out >&2; false`, "true", "cannot ask logind whether a program inhibits the shutdown: Connection timed out"},
		{`echo No such file >&2; false`, "false", ""},
	} {
		script := exec.Command("sh", "-c", "busctl() { "+c.busctl+"; }; systemctl() { "+c.logind+"; }\n"+uninhibited)
		out, err := script.CombinedOutput()
		if code := script.ProcessState.ExitCode(); (code == exitInhibited) != strings.Contains(c.busctl, "shutdown") {
			t.Errorf("%+v: exit code %d, want %d only for an inhibitor", c, code, exitInhibited)
		}
		if (err == nil) != (c.want == "") || !strings.HasPrefix(string(out), c.want) {
			t.Errorf("%+v: %q, %v", c, out, err)
		}
	}
}
