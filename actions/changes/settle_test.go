package changes

import (
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"

	"ringside/backends/ssh"
	"ringside/backends/ssh/change"
	"ringside/backends/ssh/sshtest"
)

func TestChangeThatEndsLoginsFails(t *testing.T) {
	t.Parallel()
	farm := sshtest.Start(t, "h1")
	front, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer front.Close()
	spec := farm.Hosts[0].SSH
	behind := net.JoinHostPort(spec.Address, strconv.Itoa(spec.Port))
	known, _ := os.ReadFile(spec.KnownHosts)
	spec.Port, spec.KnownHosts = front.Addr().(*net.TCPAddr).Port, farm.Path("h1", "known_hosts")
	farm.Write("h1", "known_hosts", fmt.Sprintf("[%s]:%d %s\n", spec.Address, spec.Port, strings.Join(strings.Fields(string(known))[1:3], " ")))
	go func() {
		for in, err := front.Accept(); err == nil; in, err = front.Accept() {
			if out, err := net.Dial("tcp", behind); err == nil {
				go func() { io.Copy(out, in); out.Close() }()
				go func() { io.Copy(in, out); in.Close() }()
			}
		}
	}()
	pool := ssh.NewPool(farm.Hosts, "")
	defer pool.Close()
	h, _ := pool.Host("h1")
	x := &hostStep{set: &Set{}, run: change.Run{Host: h}}
	if err := x.healthy(t.Context()); err != nil {
		t.Fatal(err)
	}
	front.Close()
	if _, err := change.Identify(t.Context(), h); err != nil {
		t.Fatalf("the open connection should still work: %v", err)
	}
	if err := x.healthy(t.Context()); err == nil || !strings.Contains(err.Error(), "a new login fails") {
		t.Errorf("got %v", err)
	}
}
