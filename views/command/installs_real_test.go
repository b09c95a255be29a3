package command

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/views/cli"
)

// This test starts its own cluster, because the tests in backends/swift break the shared
// one.
func TestInstallProbesRealSwift(t *testing.T) {
	script := os.Getenv("RINGSIDE_TEST_SWIFT_RIG")
	if script == "" || os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("needs RINGSIDE_TEST_ALL=1, and RINGSIDE_TEST_SWIFT_RIG with the path of .ci/swift")
	}
	dir := filepath.Join(t.TempDir(), "swift")
	rig := func(verb string, args ...string) {
		if out, err := exec.Command(script, append([]string{verb, dir}, args...)...).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", verb, err, out)
		}
	}
	rig("up")
	defer rig("down")
	rig("spare") // rings without min_part_hours
	var state struct{ Net string }
	if text, err := os.ReadFile(filepath.Join(dir, "rig.json")); err != nil || json.Unmarshal(text, &state) != nil {
		t.Fatal("cannot read the rig's state:", err)
	}
	t.Setenv("RIG_KEY", "key-of-the-probe") // this value is masked in later tests too
	builders := filepath.Join(dir, "rings") // without SSH, only they show that no fragment ever had to move
	b := installBench(t)
	simulated := b.change
	b.change = func(f *fleet.Fleet) {
		simulated(f)
		f.Credentials["rig"] = fleet.Credential{Name: "rig", Username: "install:probe", Password: fleet.Secret{Env: "RIG_KEY"}}
		f.Clusters = []fleet.Cluster{{Name: f.Clusters[0].Name, Rings: fleet.RingFiles{Path: builders},
			Proxies: []string{"http://" + state.Net + ".10:8080"}, Auth: &fleet.SwiftAuth{TempAuth: "rig"}}}
		patient(f)
	}
	// install runs an install command, and keeps running the container updater and the
	// expirer until the command ends.
	install := func(line string, code int, says ...string) {
		ended := make(chan result, 1)
		go func() { ended <- b.line(t, "install "+line+" --yes --reason x --read-timeout 1m") }()
		for len(ended) == 0 {
			rig("once", "all", "container-updater")
			rig("once", "n1", "object-expirer")
		}
		r, shown := <-ended, b.line(t, "install show sw121").out
		for _, want := range says {
			if r.code != code || !strings.Contains(shown, want) {
				t.Fatalf("want %q: %+v\n%s", want, r, shown)
			}
		}
	}
	install("run probed sw121", cli.ExitFailed, "8 planned, 2 passed, 6 failed", "the container auditor has never reported", "the ring account has settled")
	rig("once", "all")
	install("retry sw121", cli.ExitDone, "sw121: tested", "8 planned, 8 passed")
}
