//go:build linux

package docker

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"ringside/backends/fleet"
)

func sshSpec(t testing.TB) fleet.Engine {
	return fleet.Engine{Name: "far", Address: liveEnv(t, "RINGSIDE_TEST_SSH"), Socket: liveEnv(t, "RINGSIDE_TEST_SSH_SOCKET")}
}

// children returns this process's unreaped children.
func children(t testing.TB) (pids []int) {
	t.Helper()
	all, err := filepath.Glob("/proc/[0-9]*/stat")
	must(t, err)
	for _, f := range all {
		b, err := os.ReadFile(f)
		if err != nil {
			continue // it has just exited
		}
		var pid, parent int
		var state string
		fmt.Sscan(string(b), &pid)
		fmt.Sscan(string(b[strings.LastIndexByte(string(b), ')')+1:]), &state, &parent)
		if parent == os.Getpid() {
			pids = append(pids, pid)
		}
	}
	return pids
}

func TestLiveSSH(t *testing.T) {
	e := opened(t, sshSpec(t))
	s, _ := watchIt(t, e)
	until(t, "list over ssh", func() bool { return s.facts(e) != nil })
	id := run(t, e, nil)
	until(t, "event over ssh", func() bool { c := s.container(e, id); return c != nil && c.State == Running })
	if out, code := typed(t, e, id, "hello\nexit 5\n"); code != 5 || !strings.Contains(out, "echo: hello") {
		t.Errorf("exit code %d, output %q", code, out)
	}
	pids := children(t)
	if len(pids) != 1 {
		t.Fatalf("%d ssh processes for one engine", len(pids))
	}
	at, before := time.Now(), s.count()
	must(t, syscall.Kill(pids[0], syscall.SIGKILL))
	until(t, "the loss is reported", func() bool { return s.failure(e.Name(), before) != nil })
	t.Logf("ssh killed: reported after %v as: %v", time.Since(at), s.failure(e.Name(), before))
	until(t, "recovery", func() bool { return s.get(e.Name()).Err == nil && len(children(t)) == 1 })
	t.Logf("recovered %v after the kill", time.Since(at))
}

func TestLiveSSHRefused(t *testing.T) {
	spec := sshSpec(t)
	real := liveEnv(t, "RINGSIDE_SSH")
	program := func(t *testing.T, options string) {
		f := filepath.Join(t.TempDir(), "ssh")
		must(t, os.WriteFile(f, fmt.Appendf(nil, "#!/bin/sh\nexec %s %s \"$@\"\n", real, options), 0o755))
		t.Setenv("RINGSIDE_SSH", f)
	}
	other := filepath.Join(t.TempDir(), "known_hosts")
	pub, err := os.ReadFile(liveEnv(t, "RINGSIDE_TEST_DIR") + "/ssh/id.pub")
	must(t, err)
	host := strings.TrimPrefix(spec.Address, "ssh://root@127.0.0.1:")
	must(t, os.WriteFile(other, []byte("[127.0.0.1]:"+host+" "+string(pub)), 0o600))
	for _, tc := range []struct {
		name, options, socket, want string
		lasting                     bool
	}{
		{"unknown host", "-o UserKnownHostsFile=/dev/null", spec.Socket, "127.0.0.1: host key is unknown", true},
		{"changed host", "-o UserKnownHostsFile=" + other, spec.Socket, "127.0.0.1: host key has changed", true},
		{"no key", "-o IdentityFile=/dev/null -o IdentityAgent=none -F none -o UserKnownHostsFile=" + filepath.Join(filepath.Dir(real), "ssh/known_hosts"), spec.Socket, "login refused", false},
		{"no socket", "", "/nonexistent.sock", "socket on 127.0.0.1 cannot be opened", false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			program(t, tc.options)
			spec := spec
			spec.Socket = tc.socket
			e := opened(t, spec)
			_, _, err := e.Ping(soon(t))
			if err == nil || !strings.Contains(err.Error(), tc.want) || lasting(err) != tc.lasting {
				t.Errorf("error %v, want %q", err, tc.want)
			}
		})
	}
	t.Run("no ssh", func(t *testing.T) {
		t.Setenv("RINGSIDE_SSH", "/nonexistent/ssh")
		if _, _, err := opened(t, spec).Ping(soon(t)); err == nil || !strings.Contains(err.Error(), "cannot start ssh") {
			t.Errorf("error %v", err)
		}
	})
}

// No process, goroutine or directory may leak.
func TestLiveNothingLeft(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("XDG_RUNTIME_DIR", dir)
	specs := []fleet.Engine{sshSpec(t), {Name: "near", Address: liveEnv(t, "RINGSIDE_TEST_ENGINE_A")}}
	round := func() {
		set := NewSet(specs)
		for _, e := range set.All() {
			s, stop := watchIt(t, e)
			until(t, "list", func() bool { return s.facts(e) != nil })
			e.Look([]string{"0123"})
			stop()
		}
		must(t, set.Close())
	}
	round()
	before := runtime.NumGoroutine()
	for range 20 {
		round()
	}
	until(t, "goroutines end", func() bool { return runtime.NumGoroutine() <= before })
	if pids := children(t); len(pids) != 0 {
		t.Errorf("processes left: %v", pids)
	}
	if left, _ := filepath.Glob(dir + "/*"); len(left) != 0 {
		t.Errorf("files left: %v", left)
	}
	// A closed engine does not reconnect.
	e := New(specs[0])
	must(t, e.Close())
	if _, err := e.List(context.Background()); err == nil || len(children(t)) != 0 {
		t.Errorf("closed engine: %v", err)
	}
}

// A port on a remote host's loopback address is reached through ssh, without leaks.
func TestLiveSSHDoor(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer ln.Close()
	go func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			fmt.Fprint(c, "hello")
			c.Close()
		}
	}()
	e := opened(t, sshSpec(t))
	before := len(children(t))
	route, err := e.RouteTo(netip.MustParseAddrPort(ln.Addr().String()))
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for range 2 {
		c, err := route.Dial(ctx)
		must(t, err)
		if said, err := io.ReadAll(c); string(said) != "hello" {
			t.Errorf("%q, %v", said, err)
		}
		c.Close()
	}
	route.Close()
	if n := len(children(t)); n != before {
		t.Errorf("%d processes are left of %d", n, before)
	}
}

// A remote loopback port is not mistaken for a local one.
func TestDoor(t *testing.T) {
	for _, c := range []struct{ engine, published, want string }{
		{"tcp://10.0.0.11:2375", "127.0.0.1:19002", "is reachable only from its own host"},
		{"tcp://127.0.0.1:2375", "127.0.0.1:19002", ""},
		{"tcp://10.0.0.11:2375", "10.0.0.11:19002", ""},
		{"tcp://10.0.0.11:2375", "0.0.0.0:19002", ""},
		{"unix:///run/docker.sock", "127.0.0.1:19002", ""},
	} {
		e := New(fleet.Engine{Name: "tokyo-1", Address: c.engine, Plain: true})
		_, err := e.RouteTo(netip.MustParseAddrPort(c.published))
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s at %s: %v, want %q", c.published, c.engine, err, c.want)
		}
		e.Close()
	}
}
