package sshtest

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
)

// OpenSSH is this machine's sshd with settings of a test's own. The test fails if it logs another
// number of failed logins than expected.
type OpenSSH struct {
	Dir              string // has the keys id, which may log in, other and ca, whose certificates may
	Port             int
	ExpectedFailures int

	t testing.TB
}

const sshdProgram = "/usr/sbin/sshd"

// StartOpenSSH starts a server that stops when the test ends. Close its clients before that.
func StartOpenSSH(t testing.TB, options ...string) *OpenSSH {
	t.Helper()
	if _, err := os.Stat(sshdProgram); err != nil || runtime.GOOS != "linux" {
		t.Skip("needs OpenSSH's sshd on Linux")
	}
	_ = os.MkdirAll("/run/sshd", 0o755) // only root's sshd needs it

	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	s := &OpenSSH{Dir: t.TempDir(), Port: listener.Addr().(*net.TCPAddr).Port, t: t}
	s.Shell(`for key in host id other ca; do ssh-keygen -q -t ed25519 -N '' -f $key; done; echo "server $(cat host.pub)" >known; cp id.pub authorized`)

	args := []string{"-i", "-f", os.DevNull, "-h", s.Dir + "/host", "-E", s.Dir + "/log"}
	for _, option := range append(options, "AuthorizedKeysFile=DIR/authorized", "TrustedUserCAKeys=DIR/ca.pub", "StrictModes=no", "KexAlgorithms=curve25519-sha256", "SetEnv=HOME=DIR") {
		args = append(args, "-o", strings.ReplaceAll(option, "DIR", s.Dir))
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for c, err := listener.AcceptTCP(); err == nil; c, err = listener.AcceptTCP() {
			wg.Go(func() { serveWithSSHD(c, args) })
		}
	})

	t.Cleanup(func() {
		listener.Close()
		wg.Wait()
		if failed := len(failedLogin.FindAllString(s.readLog(), -1)); failed != s.ExpectedFailures {
			t.Errorf("sshd logged %d failed logins, want %d:\n%s", failed, s.ExpectedFailures, s.readLog())
		}
	})
	return s
}

// failedLogin matches the end of a connection that has not logged in, which sshd 9.8 and later penalise.
var failedLogin = regexp.MustCompile(`(?m)^(Connection (closed|reset)|Disconnect).*\[preauth\]`)

func serveWithSSHD(c *net.TCPConn, args []string) {
	defer c.Close()
	socket, err := c.File()
	if err != nil {
		return
	}
	defer socket.Close()

	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, sshdProgram, args...)
	cmd.Stdin = socket
	cmd.Stdout = socket
	_ = cmd.Run() // its log says why
}

func (s *OpenSSH) readLog() string {
	log, _ := os.ReadFile(s.Dir + "/log")
	return string(log)
}

// CountLogins returns how many have worked.
func (s *OpenSSH) CountLogins() int { return strings.Count(s.readLog(), "Accepted ") }

// Shell runs a script in Dir.
func (s *OpenSSH) Shell(script string) {
	s.t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = s.Dir
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// Config writes an ssh_config that begins with text, in which DIR stands for Dir. Every name leads to
// the server. As on Debian, GSSAPI is on.
func (s *OpenSSH) Config(text string) (path string) {
	s.t.Helper()
	text += fmt.Sprintf("\nHost *\nHostName 127.0.0.1\nPort %d\nHostKeyAlias server\nUserKnownHostsFile DIR/known\nIdentityAgent none\nGSSAPIAuthentication yes\n", s.Port)
	path = s.Dir + "/config"
	if err := os.WriteFile(path, []byte(strings.ReplaceAll(text, "DIR", s.Dir)), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}
