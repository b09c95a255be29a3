//go:build linux

package terminal

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// real returns a setting from the real-engine test rig (.ci/engines). If the setting is
// missing, it skips the test, or fails it if engines are required.
func real(t *testing.T, name string) string {
	t.Helper()
	v := os.Getenv(name)
	switch {
	case v == "" && os.Getenv("RINGSIDE_REQUIRE_ENGINES") == "1":
		t.Fatalf("%s is not set, and real engines are required", name)
	case v == "":
		t.Skipf("%s is not set: no real engine to test with (see .ci/engines)", name)
	}
	return v
}

func run(t *testing.T, argv ...string) {
	t.Helper()
	if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(argv, " "), err, out)
	}
}

func TestARealEngineIsKilledAndReturns(t *testing.T) {
	victim, other := real(t, "RINGSIDE_TEST_ENGINE_C"), real(t, "RINGSIDE_TEST_ENGINE_A")
	rig, dir := real(t, "RINGSIDE_TEST_RIG"), real(t, "RINGSIDE_TEST_DIR")
	for n, host := range map[string]string{"victim-pair": victim, "other-pair": other} {
		run(t, "docker", "-H", host, "run", "-d", "--network", "none", "--restart", "always", "--name", n, "ringside-test/app:v1")
		t.Cleanup(func() { run(t, "docker", "-H", host, "rm", "-f", n) })
	}
	file := write(t, t.TempDir(), fmt.Sprintf("environment: development\nengines:\n  - {name: victim, address: %q}\n  - {name: other, address: %q}\n", victim, other))
	s := open(t, file, state(t))
	s.See("Attention")
	s.Press("3")
	s.See("sorted by")
	s.Press("/") // other tests add containers to engine A
	s.Press("-pair", "enter")
	s.See("victim-pair", "other-pair")

	b, err := os.ReadFile(filepath.Join(dir, "C", "docker.pid"))
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil {
		t.Fatal(err)
	}
	killed := time.Now()
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	seen := staleAlone(s, "victim-pair", "other-pair")
	t.Logf("dockerd killed: stale with its age on the screen after %v", seen.Sub(killed).Round(time.Millisecond))
	back := time.Now()
	run(t, rig, "engine", dir, "C")
	seen = s.Until("the victim's row alive", 60*time.Second, func(screen string) bool { return strings.Contains(line(screen, "victim-pair"), "running") })
	t.Logf("dockerd started again: live on the screen %v later", seen.Sub(back).Round(time.Millisecond))
}
