package change

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

func TestAgentLockBehindAClosedDirectory(t *testing.T) {
	root := t.TempDir()
	state := filepath.Join(root, "var/cache/puppet/state")
	if err := errors.Join(os.MkdirAll(state, 0o755), exec.Command("chmod", "-R", "755", root).Run()); err != nil {
		t.Fatal(err)
	}
	dir, err := os.Open(root) // the directories above it are closed to others
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()

	for mode, want := range map[os.FileMode]string{0o755: "ringside:", 0o600: "ringside:hidden"} {
		if err := os.Chmod(state, mode); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command("sh", "-c", readAgentLock)
		cmd.Env = append(os.Environ(), "RINGSIDE_ROOT=/proc/self/fd/3")
		cmd.ExtraFiles = []*os.File{dir}
		if os.Getuid() == 0 {
			cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
		}
		if got, err := cmd.Output(); err != nil || string(got) != want {
			t.Errorf("mode %o: got %q and %v, want %q", mode, got, err, want)
		}
	}
}
