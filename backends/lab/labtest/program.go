package labtest

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"runtime"
)

// BuildProgram puts the ringside program into a directory, and returns its path. Unlike "go build",
// "go run" keeps what it links in Go's cache, so the tests of all packages share one build.
func BuildProgram(dir string) (string, error) {
	path := filepath.Join(dir, "ringside")
	build := exec.Command("go", "run", "-exec", "cp", "ringside", path)
	if runtime.GOOS == "windows" { // it has no cp
		path += ".exe"
		build = exec.Command("go", "build", "-o", path, "ringside")
	}

	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("cannot build ringside: %w\n%s", err, out)
	}
	return path, nil
}
