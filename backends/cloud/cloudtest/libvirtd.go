//go:build unix

package cloudtest

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// Libvirtd starts a daemon for one test, and returns its directory and socket.
func Libvirtd(t testing.TB) (dir, socket string) {
	t.Helper()
	if os.Getenv("RINGSIDE_REQUIRE_LIBVIRT") == "" {
		t.Skip("needs libvirtd and RINGSIDE_REQUIRE_LIBVIRT=1")
	}
	dir, err := os.MkdirTemp("", "libvirt")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	cmd := exec.Command("/usr/sbin/libvirtd")
	cmd.Env = []string{"HOME=" + dir, "XDG_RUNTIME_DIR=" + dir, "PATH=/usr/bin:/bin"}
	if os.Getuid() == 0 { // as root, it would run as the system daemon
		err = os.Chown(dir, 65534, 65534)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	}
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	socket = filepath.Join(dir, "libvirt", "libvirt-sock")
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(20 * time.Millisecond) {
		if conn, err := net.Dial("unix", socket); err == nil {
			conn.Close()
			return dir, socket
		} else if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}
