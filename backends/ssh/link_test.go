package ssh

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"ringside/backends/fleet"
	"ringside/backends/ssh/sshtest"
)

// sharingPool returns a pool that does not use the program of the rigs. Its test cannot be parallel.
func sharingPool(t *testing.T, config string) (reach func(name string) *Host) {
	t.Setenv("RINGSIDE_SSH", "")
	p := NewPool(nil, "")
	t.Cleanup(func() { p.Close() })
	return func(name string) *Host { return p.Reach(fleet.SSH{Address: name, Config: config}) }
}

// eachLogin runs a test with the lines of ssh_config that select each client.
func eachLogin(t *testing.T, test func(t *testing.T, option string)) {
	t.Run("built-in", func(t *testing.T) { test(t, "") })
	t.Run("master", func(t *testing.T) { test(t, "BindAddress 127.0.0.1") })
}

func testEcho(t *testing.T, c net.Conn) {
	t.Helper()
	defer c.Close()

	c.SetReadDeadline(time.Now())
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v, want the deadline to end the read", err)
	}

	c.SetDeadline(time.Now().Add(time.Minute))
	io.WriteString(c, "hello")
	c.(*forwarded).CloseWrite()
	if got, err := io.ReadAll(c); string(got) != "hello" {
		t.Errorf("got %q, %v; want the echo", got, err)
	}
}

func TestOneLoginServesEverything(t *testing.T) {
	eachLogin(t, func(t *testing.T, option string) {
		farm := sshtest.Start(t, "h1")
		relay := farm.Relay()
		reach := sharingPool(t, farm.Config(fmt.Sprintf("%s\nPort %d\nUser h1", option, relay.Port)))
		sockets := farm.Path("h1", "")
		t.Setenv("XDG_RUNTIME_DIR", sockets)

		h := reach("h1")
		stream, err := h.DialCommand(t.Context(), "cat", io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		testEndless(t, reach("alias"))
		if _, err := h.Dial(t.Context(), "unix", "/nowhere"); !errors.Is(err, ErrNoSocket) {
			t.Errorf("got %v, want %v", err, ErrNoSocket)
		}
		testEcho(t, stream)
		if left, _ := filepath.Glob(sockets + "/ringside-*"); relay.Connections.Load() != 1 || left != nil {
			t.Errorf("got %d logins and the sockets %q, want one login and no socket", relay.Connections.Load(), left)
		}

		relay.Drop()
		testRun(t, h)
		if h.pool.Close(); h.pool.masters.Load() != 0 {
			t.Error("ssh still runs after Close")
		}
	})
}

func TestStreamsLeaveRoomForScripts(t *testing.T) {
	t.Parallel()
	h := connect(t, sshtest.Start(t, "h1").Hosts[0])
	for range 12 {
		c, err := h.DialCommand(t.Context(), "cat", io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		defer testEcho(t, c)
	}
	if testRun(t, h); h.pool.countOpen() != 2 {
		t.Errorf("got %d connections, want 2", h.pool.countOpen())
	}
}

func TestRefusalsAreNotRepeatedAtOnce(t *testing.T) {
	t.Parallel()
	farm := sshtest.Start(t, "h1")
	relay := farm.Relay()
	relay.Rejects.Store(true)
	farm.Hosts[0].SSH.Port = relay.Port

	h := connect(t, farm.Hosts[0])
	for range 100 {
		if err := h.Connect(t.Context()); fleet.TroubleOf(err) != Lost {
			t.Fatalf("got %v, want a lost connection", err)
		}
	}
	if n := relay.Connections.Load(); n > 10 {
		t.Errorf("100 calls made %d attempts, want a few", n)
	}
}

func TestSilenceIsBlamedOnTheRightHop(t *testing.T) {
	eachLogin(t, func(t *testing.T, option string) {
		farm := sshtest.Start(t, "gate", "second", "h1", "h2", "mute")
		outer, inner, mute := farm.Relay(), farm.Relay(), farm.Relay()
		mute.Frozen.Store(true)
		reach := sharingPool(t, farm.Config(fmt.Sprintf("Host gate\n%s\nPort %d\nHost mute\nPort %d\nHost h? mute\nProxyJump gate,second\nHost *\nPort %d",
			option, outer.Port, mute.Port, inner.Port)))

		h := reach("h1")
		testRun(t, h)
		testRun(t, reach("h2"))
		if outer.Connections.Load() != 1 || inner.Connections.Load() != 3 {
			t.Errorf("got %d logins to the first jump host and %d behind it, want 1 and 3", outer.Connections.Load(), inner.Connections.Load())
		}
		sshtest.Until(t, "a mute host behind working jump hosts", func() bool {
			err := reach("mute").Verify(expired(t), 0)
			return fleet.TroubleOf(err) == Mute && WayOf(err) == Way{Via: "second"}
		})

		outer.Rejects.Store(true)
		outer.Drop()
		sshtest.Until(t, "the first jump host to be blamed", func() bool { return WayOf(h.Verify(t.Context(), 0)) == Way{Via: "gate", Broken: true} })
		outer.Rejects.Store(false)
		sshtest.Until(t, "the way to come back", func() bool { return h.Verify(t.Context(), 0) == nil })
	})
}

func TestAFrozenJumpHostMakesNoHostMute(t *testing.T) {
	farm := sshtest.Start(t, "gate", "h1")
	outer := farm.Relay()
	reach := sharingPool(t, farm.Config(fmt.Sprintf("Host gate\nPort %d\nHost h1\nProxyJump gate\nPort %d", outer.Port, farm.Relay().Port)))
	h := reach("h1")
	testRun(t, h)

	outer.Frozen.Store(true)
	if err := h.Verify(expired(t), 0); fleet.TroubleOf(err) != Unreachable || !WayOf(err).Broken {
		t.Errorf("got %v, want the jump host blamed", err)
	}

	t.Setenv("RINGSIDE_SSH", "ssh")
	h.Verify(t.Context(), 0)
	if err := h.fail("test", programFailure("Connection timed out during banner exchange")); fleet.TroubleOf(err) != Unreachable || !WayOf(err).Unproven {
		t.Errorf("with the user's own program: got %v, want the way in doubt", err)
	}
}

func TestAlgorithmsFollowTheConfiguration(t *testing.T) {
	farm := sshtest.Start(t, "h1")
	h := sharingPool(t, farm.Config("Ciphers aes256-ctr"))("h1")
	testRun(t, h)
	if got := h.link.Load().current().Conn.(gossh.AlgorithmsConnMetadata).Algorithms().Write.Cipher; got != "aes256-ctr" {
		t.Errorf("got the cipher %s, want aes256-ctr", got)
	}
}

func TestLastJump(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]fleet.SSH{
		"proxyjump a,b,me@corp@[::1]:2222":      {Address: "::1", User: "me@corp", Port: 2222, Config: "file", Extra: "ProxyJump=a,b"},
		"proxycommand ssh -W %h:%p -q ops@gate": {Address: "gate", User: "ops"},
		"proxycommand ssh gate -W %h:%p":        {Address: "gate"},
		"proxycommand ssh -i key -W %h:%p gate": {},
		"proxyjump %r@gate":                     {},
	} {
		if got, _ := parseSettings(line).lastJump(fleet.SSH{Config: "file"}); got != want {
			t.Errorf("%s: got %+v, want %+v", line, got, want)
		}
	}
}

func TestRepeatableScripts(t *testing.T) {
	t.Parallel()
	h := connect(t, sshtest.Start(t, "h1").Hosts[0])
	args := []string{"", "it's", `a\nb\c \\ %s!1`, "two\n7 lines", "$(false) `x` *", "東京"}

	for range 2 {
		stream, err := h.DialCommand(t.Context(), "cat", io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		defer stream.Close()

		for _, private := range []bool{false, true, false} {
			out, err := h.Output(t.Context(), Script{Name: "test", Repeatable: true, Private: private, Args: args, Text: `printf '[%s]' "$@"; cat /proc/$$/cmdline; true`})
			listed, same := strings.CutPrefix(string(out), "["+strings.Join(args, "][")+"]")
			if !same || strings.Contains(listed, "7 lines") == private {
				t.Errorf("private: %t: got %q, %v; want the arguments, and in the process list only if they are not private", private, out, err)
			}
		}
		h.link.Load().current().hangUp() // with a session that is ready
	}
}
