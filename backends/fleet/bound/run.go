package bound

import (
	"errors"
	"os/exec"
	"time"
)

// Run is cmd.Run for a command that may leave a process behind, as gpg does with its agent
// and ssh with a shared connection. That process inherits the output pipes and never closes
// them, so reading ends shortly after the command does. This is not a failure.
func Run(cmd *exec.Cmd) error {
	cmd.WaitDelay = 3 * time.Second
	if err := cmd.Run(); !errors.Is(err, exec.ErrWaitDelay) {
		return err
	}
	return nil
}
