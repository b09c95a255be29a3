package build

import (
	"os"
	"syscall"

	"golang.org/x/sys/windows"
)

func ownSession() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: windows.CREATE_NEW_PROCESS_GROUP | windows.CREATE_NO_WINDOW}
}

func ownGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: windows.CREATE_NEW_PROCESS_GROUP}
}

func signalGroup(p *os.Process, signal syscall.Signal) error {
	if signal == syscall.SIGINT {
		return windows.GenerateConsoleCtrlEvent(windows.CTRL_BREAK_EVENT, uint32(p.Pid))
	}
	return p.Kill()
}

func executable() (string, error) { return os.Executable() }

// killMarked does nothing: Windows does not expose the environment of other processes.
func killMarked(string) {}

// hold and held do nothing: Windows cannot lock a directory.
func hold(string) *os.File { return nil }
func held(string) bool     { return false }
