//go:build unix

package survey

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

func TestAJournalHidesItsUnitsSecrets(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"app env": "MODE=production\nAPI_TOKEN=quince4711x",
		"systemctl": `#!/bin/sh
echo 'Environment=A=1 "DB_PASSWORD=plum tree-99"'; echo "EnvironmentFiles=$PWD/app env (ignore_errors=no)"`,
		"journalctl": "#!/bin/sh\necho bad quince4711x in production; echo tried plum tree-99",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	cmd := exec.Command("sh", "-c", `PATH=$PWD:$PATH; `+journalScript, "sh", "--unit=app")
	cmd.Dir = dir
	out, err := cmd.Output()
	want := []string{"bad ******** in production", "tried ********"}
	if got := safeLines(maskSettings(out)); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}
