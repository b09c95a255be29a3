package notify

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"ringside/backends/base/proc"
	"ringside/backends/fleet"
)

// runCommand drops the program's output, which may have secrets that Ringside has never read.
func runCommand(ctx context.Context, f *fleet.Fleet, argv []string, m Message) (answer string, err error) {
	if err := findProgram(f, argv[0]); err != nil {
		return "", err
	}

	cmd := proc.Command(ctx, argv[0], argv[1:]...)
	cmd.Dir = filepath.Dir(f.File)
	cmd.Env = append(cmd.Environ(), "RINGSIDE_TITLE="+m.Title, "RINGSIDE_URGENT="+strconv.FormatBool(m.IsUrgent))
	cmd.Stdin = strings.NewReader(m.Text() + "\n")
	proc.OwnSession(cmd)
	cmd.Cancel = func() error { return proc.SignalGroup(cmd.Process.Pid, syscall.SIGKILL) }

	if err := proc.Run(cmd); err != nil {
		return "", fmt.Errorf("its command failed: %w; run it by hand to see why", err)
	}
	return "exit status 0", nil
}

func findProgram(f *fleet.Fleet, name string) error {
	if isRelativePath := filepath.Base(name) != name && !filepath.IsAbs(name); isRelativePath {
		name = filepath.Dir(f.File) + string(filepath.Separator) + name // Join would drop a leading "./"
	}
	if _, err := exec.LookPath(name); err != nil {
		return errors.New("its command is not installed, or not executable")
	}
	return nil
}
