// Package sshtest provides in-process SSH hosts for tests. They run commands with the local
// sh.
package sshtest

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"ringside/backends/base/proc"
	"ringside/backends/fleet"
	"ringside/backends/lab/sshd"
)

// Farm is a set of test hosts. Each has a directory that serves as its home directory, and
// as the root directory for the marker, /boot and /sys.
type Farm struct {
	Hosts []fleet.Host // in the environment "development"

	t      testing.TB
	dir    string
	down   sync.Map
	server *sshd.Server
}

// Start starts hosts that stop when the test ends.
func Start(t testing.TB, names ...string) *Farm {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("the hosts of the tests need Linux")
	}
	dir, err := os.MkdirTemp("", "ringside-hosts-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) }) // not t.TempDir: a detached job may still be writing
	f := &Farm{t: t, dir: dir}
	t.Cleanup(func() { proc.KillMarked(f.mark()) }) // daemons and detached jobs outlive their logins
	server, err := sshd.Start(f.dir, func(host string) bool { _, down := f.down.Load(host); return !down }, f.serve)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	f.server = server
	for _, name := range names {
		f.Hosts = append(f.Hosts, fleet.Host{Name: name, Environment: "development", SSH: server.SSH(name)})
		f.Write(name, "etc/hostname", name)
		if err := os.Symlink("/proc", f.Path(name, "proc")); err != nil {
			t.Fatal(err)
		}
	}
	return f
}

// mark is an environment variable that all processes on the hosts inherit.
func (f *Farm) mark() string { return "RINGSIDE_TEST_FARM=" + f.dir }

func (f *Farm) serve(ctx context.Context, s sshd.Session) int {
	home := f.Path(s.Host, "")
	if !strings.ContainsAny(s.Command, ";|") { // Ansible sends lists of commands
		s.Command = "exec " + s.Command
	}
	cmd := exec.CommandContext(ctx, "sh", "-c", s.Command)
	cmd.Dir, cmd.Env = home, []string{"HOME=" + home, "RINGSIDE_ROOT=" + home, f.mark(), "PATH=" + home + "/bin:" + os.Getenv("PATH")}
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = s, s.Stderr, time.Minute
	stdin, _ := cmd.StdinPipe()
	go func() { io.Copy(stdin, s); stdin.Close() }()
	_ = cmd.Run()
	return cmd.ProcessState.ExitCode() & 255
}

// Allow lets the hosts forward connections to an address or a Unix socket.
func (f *Farm) Allow(address string) { f.server.Forwards.Store(address, true) }

// Relay starts a relay to the hosts' SSH port, which they may also reach as jump hosts.
func (f *Farm) Relay() *Relay {
	r := StartRelay(f.t, fmt.Sprint("127.0.0.1:", f.Hosts[0].SSH.Port))
	f.Allow(fmt.Sprint("127.0.0.1:", r.Port))
	return r
}

// Config writes an ssh_config that begins with text, and logs in to the hosts on any port.
func (f *Farm) Config(text string) (path string) {
	f.t.Helper()
	if _, err := exec.LookPath("ssh"); err != nil {
		f.t.Skip("needs the ssh program")
	}

	login := f.Hosts[0].SSH
	for _, h := range f.Hosts {
		text += fmt.Sprintf("\nHost %s\n User %[1]s", h.Name)
	}
	_, key, _ := strings.Cut(f.Read("", filepath.Base(login.KnownHosts)), " ")
	f.Write("", "known", "farm "+key+"\n")
	f.Write("", "ssh/config", fmt.Sprintf("%s\nHost *\n HostName 127.0.0.1\n Port %d\n HostKeyAlias farm\n UserKnownHostsFile %s\n IdentityFile %s\n IdentitiesOnly yes\n",
		text, login.Port, f.Path("", "known"), login.Identity))
	return f.Path("", "ssh/config")
}

// SetDown takes a host down, dropping its connections, or brings it back up.
func (f *Farm) SetDown(host string, down bool) {
	if f.down.Delete(host); down {
		f.down.Store(host, true)
	}
}

// Path returns the local path of a host's file.
func (f *Farm) Path(host, file string) string { return filepath.Join(f.dir, host, file) }

// Write writes a file on a host.
func (f *Farm) Write(host, file, text string) {
	f.t.Helper()
	path := f.Path(host, file)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		f.t.Fatal(err)
	}

	syscall.ForkLock.RLock() // a concurrent fork would keep a script open for writing, so that it cannot run
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		f.t.Fatal(err)
	}
}

// Script puts a shell script in a host's PATH.
func (f *Farm) Script(host, name, text string) {
	f.t.Helper()
	// Use a child process to write the file. If this process had it open for writing while
	// another test forked, the file could not be executed.
	cmd := exec.Command("sh", "-c", `mkdir -p bin && cat >bin/.new && chmod +x bin/.new && mv bin/.new "bin/$0"`, name)
	cmd.Dir, cmd.Stdin = f.Path(host, ""), strings.NewReader("#!/bin/sh\n"+text+"\n")
	if err := cmd.Run(); err != nil {
		f.t.Fatal(err)
	}
}

// Read returns a host's file without the trailing newline, or "" if it does not exist.
func (f *Farm) Read(host, file string) string {
	text, _ := os.ReadFile(f.Path(host, file))
	return strings.TrimSuffix(string(text), "\n")
}

// Until waits up to a minute for a condition.
func Until(t testing.TB, what string, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("still waiting for %s", what)
		}
	}
}
