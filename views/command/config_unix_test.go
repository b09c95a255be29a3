//go:build unix

package command

import (
	"bytes"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"ringside/views/cli"
)

// Promise (bounds): A signal ends Ringside at once, even while it waits for a configuration that nobody writes.
func TestConfigThatNeverComes(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	signals := make(chan os.Signal, 1)
	signals <- syscall.SIGTERM
	var out, errOut bytes.Buffer
	a := newBench(t).app(&out, &errOut, "", "--config", fifo, "status")
	a.Embedded, a.Shutdown.Signals = nil, signals
	if code := execute(t, a); code != cli.ExitCancelled {
		t.Errorf("exit %d: %s", code, errOut.String())
	}
	w, err := os.OpenFile(fifo, os.O_WRONLY, 0) // unblock the reader
	if err != nil {
		t.Fatal(err)
	}
	w.Close()
}
