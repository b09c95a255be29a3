package change

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

func TestAKilledPreviewLeavesNoReport(t *testing.T) {
	for _, end := range []string{"exit", "kill -TERM $$", "kill -KILL $$"} {
		out := t.TempDir()
		cmd := exec.Command("sh", "-c", "out=$0\n"+strings.Replace(discardUnread, "left=60", "left=1", 1)+`echo private >"$out/report"; `+end, out)
		_ = cmd.Run() // it may kill itself

		for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
			if _, err := os.Stat(out); err != nil {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("after %q the report is still there, want it removed", end)
			}
		}
	}
}
