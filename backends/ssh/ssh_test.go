package ssh

import (
	"context"
	"crypto/ed25519"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	gossh "golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
	"golang.org/x/crypto/ssh/knownhosts"

	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
	"ringside/backends/ssh/sshtest"
)

func connect(t testing.TB, spec fleet.Host) *Host {
	p := NewPool([]fleet.Host{spec}, "")
	t.Cleanup(func() { p.Close() })
	return p.All()[0]
}

func tempFile(t testing.TB, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func needProgram(t *testing.T) {
	if _, err := exec.LookPath("ssh"); err != nil {
		t.Skip("needs the ssh program")
	}
}

// viaProgram configures a host to be reached through the system's ssh.
func viaProgram(t *testing.T, spec fleet.Host) fleet.Host {
	needProgram(t)
	to := *spec.SSH
	to.Config, spec.SSH = tempFile(t, "BindAddress 127.0.0.1\n"), &to
	return spec
}

// bothClients runs a test with the built-in client and with the system's ssh.
func bothClients(t *testing.T, test func(t *testing.T, via func(fleet.Host) *Host)) {
	t.Parallel()
	t.Run("built-in", func(t *testing.T) {
		t.Parallel()
		test(t, func(spec fleet.Host) *Host { return connect(t, spec) })
	})
	t.Run("program", func(t *testing.T) {
		t.Parallel()
		test(t, func(spec fleet.Host) *Host { return connect(t, viaProgram(t, spec)) })
	})
}

func TestRun(t *testing.T) {
	bothClients(t, func(t *testing.T, via func(fleet.Host) *Host) { testRun(t, via(sshtest.Start(t, "h1").Hosts[0])) })
}

func testRun(t *testing.T, h *Host) {
	args := []string{"", "it's", `a\nb\c \\ %s`, "two\nlines", "$(false) `x` *", "-n", "東京"}
	r, err := h.Run(t.Context(), Script{Name: "test", Text: "printf '[%s]' \"$@\"\ncat; echo oops >&2; exit 255", Args: args, Input: strings.NewReader("in\x00put")})
	if want := "[" + strings.Join(args, "][") + "]in\x00put"; err != nil || string(r.Out) != want || r.Stderr != "oops\n" || r.Code != 255 {
		t.Errorf("%q %q, code %d, %v; want %q", r.Out, r.Stderr, r.Code, err, want)
	}
}

// Promise (bounds): Ringside stops reading from a host that prints without end, and can still use that host.
func TestEndlessOutput(t *testing.T) {
	bothClients(t, func(t *testing.T, via func(fleet.Host) *Host) { testEndless(t, via(sshtest.Start(t, "h1").Hosts[0])) })
}

func testEndless(t *testing.T, h *Host) {
	var streamed strings.Builder
	if r, err := h.Run(t.Context(), Script{Name: "test", Text: "yes", Limit: 4, Stream: &streamed}); err != nil || !r.Cut || len(r.Out) > 0 || streamed.String() != "y\ny\n" {
		t.Errorf("streamed %q: %+v, %v", &streamed, r, err)
	}
	if r, err := h.Run(t.Context(), Script{Name: "test", Text: "cat /dev/zero"}); err != nil || !r.Cut || len(r.Out) != DefaultLimit {
		t.Errorf("%d bytes, cut %v, %v", len(r.Out), r.Cut, err)
	}
	testRun(t, h)
}

func TestScriptCutShortDoesNotRun(t *testing.T) {
	t.Parallel()
	sshtest.Start(t)
	s := Script{Name: "test", Text: "echo ran"}
	var line strings.Builder
	s.stdin().(*strings.Reader).WriteTo(&line)
	for input, want := range map[string]string{line.String(): "ran\n", strings.TrimSpace(line.String()): ""} {
		cmd := exec.Command("sh", "-c", s.command())
		cmd.Stdin = strings.NewReader(input)
		if out, _ := cmd.Output(); string(out) != want {
			t.Errorf("%q printed %q", input, out)
		}
	}
}

func otherKey(t *testing.T) (file string, public gossh.PublicKey) {
	_, key, _ := ed25519.GenerateKey(nil)
	block, _ := gossh.MarshalPrivateKey(key, "")
	public, _ = gossh.NewPublicKey(key.Public())
	return tempFile(t, string(pem.EncodeToMemory(block))), public
}

// Promise (strangers): Ringside sends nothing to a host whose SSH key is unknown or has changed.
func TestFailuresAreToldApart(t *testing.T) {
	bothClients(t, func(t *testing.T, via func(fleet.Host) *Host) {
		farm := sshtest.Start(t, "h1")
		file, public := otherKey(t)
		for want, change := range map[fleet.Trouble]func(*fleet.SSH){
			UnknownKey: func(to *fleet.SSH) { to.KnownHosts = tempFile(t, "") },
			ChangedKey: func(to *fleet.SSH) {
				to.KnownHosts = tempFile(t, knownhosts.Line([]string{fmt.Sprint(to.Address, ":", to.Port)}, public)+"\n")
			},
			Denied:        func(to *fleet.SSH) { to.Identity = file },
			Refused:       func(to *fleet.SSH) { to.Address = "127.0.0.2" }, // the port is in use only on 127.0.0.1
			Misconfigured: func(to *fleet.SSH) { to.Address = "-oProxyCommand=false" },
		} {
			spec, to := farm.Hosts[0], *farm.Hosts[0].SSH
			change(&to)
			spec.SSH = &to
			if _, err := via(spec).Run(t.Context(), Script{Name: "test", Text: "echo yes >ran"}); fleet.TroubleOf(err) != want {
				t.Errorf("want %s, got %s: %v", want, fleet.TroubleOf(err), err)
			} else if hint := fmt.Sprintf("ssh-keygen -R '[%s]:%d' -f %s", to.Address, to.Port, shellquote.Join(to.KnownHosts)); want == ChangedKey && !strings.Contains(err.Error(), hint) {
				t.Errorf("no %q in %v", hint, err)
			}
		}
		if farm.Read("h1", "ran") != "" {
			t.Error("the script ran")
		}
	})
}

// expired returns a context whose deadline has just passed.
func expired(t *testing.T) context.Context {
	ctx, cancel := context.WithDeadline(t.Context(), time.Now())
	t.Cleanup(cancel)
	return ctx
}

func TestMuteHostsHoldNobodyUp(t *testing.T) {
	t.Parallel()
	mute, err := net.Listen("tcp", "127.0.0.1:0") // the kernel accepts connections, but nothing responds
	if err != nil {
		t.Fatal(err)
	}
	defer mute.Close()
	specs := sshtest.Start(t, "good").Hosts
	for i := range 30 {
		specs = append(specs, fleet.Host{Name: fmt.Sprint("mute", i), SSH: &fleet.SSH{Address: "127.0.0.1", Port: mute.Addr().(*net.TCPAddr).Port, Config: fleet.NoSSHConfig}})
	}
	p := NewPool(specs, "")
	defer p.Close()
	for _, h := range p.All()[1:] {
		sshtest.Until(t, "a mute host", func() bool { return fleet.TroubleOf(h.Verify(expired(t), 0)) == Mute })
	}
	testRun(t, p.All()[0])
}

func TestConnectionIsKeptAndReplaced(t *testing.T) {
	t.Parallel()
	farm := sshtest.Start(t, "h1")
	h := connect(t, farm.Hosts[0])
	current := func() *conn {
		testRun(t, h)
		return h.link.Load().current()
	}
	first := current()
	if err := h.Verify(t.Context(), time.Hour); err != nil || current() != first {
		t.Errorf("the connection was not kept: %v", err)
	}
	if err := h.Verify(t.Context(), 0); err != nil || current() == first || h.pool.countOpen() != 1 {
		t.Errorf("Verify did not replace it: %v, %d open", err, h.pool.countOpen())
	}
	farm.SetDown("h1", true)
	if _, err := h.Run(t.Context(), Script{Name: "test"}); fleet.TroubleOf(err) != Lost {
		t.Errorf("while it is down: %v", err)
	}
	farm.SetDown("h1", false)
	second := current()

	// A failed login is reported every time, and the working connection is kept.
	os.WriteFile(farm.Hosts[0].SSH.KnownHosts, nil, 0o600)
	for _, maxAge := range []time.Duration{0, time.Hour} {
		if err := h.Verify(t.Context(), maxAge); fleet.TroubleOf(err) != UnknownKey || current() != second {
			t.Errorf("after its key was forgotten: %v", err)
		}
	}
}

func TestAgent(t *testing.T) {
	t.Parallel()
	needProgram(t)
	spec := sshtest.Start(t, "h1").Hosts[0]
	text, _ := os.ReadFile(spec.SSH.Identity)
	key, _ := gossh.ParseRawPrivateKey(text)
	ring := agent.NewKeyring()
	ring.Add(agent.AddedKey{PrivateKey: key})
	socket := filepath.Join(t.TempDir(), "agent")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go agent.ServeAgent(ring, c)
		}
	}()
	spec.SSH.Identity, spec.SSH.Config = "", tempFile(t, "IdentityAgent "+socket+"\nIdentityFile /nowhere\n")
	h := connect(t, spec)
	if testRun(t, h); h.Via() != "built-in client" {
		t.Error(h.Via())
	}
}

func TestSettingsAreCachedUntilTheFileChanges(t *testing.T) {
	t.Parallel()
	needProgram(t)
	dir, file := t.TempDir(), tempFile(t, "Host web\n  HostName 10.0.0.1\n")
	resolve := func() *settings {
		p := NewPool(nil, dir)
		defer p.Close()
		s, err := p.config.settings(t.Context(), fleet.SSH{Address: "web", Config: file})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	if first, second := resolve(), resolve(); first.Host != "10.0.0.1" || first.NeedsProgram || first.At.IsZero() || !second.At.Equal(first.At) {
		t.Errorf("%+v, then %+v", first, second)
	}
	os.WriteFile(file, []byte("Host web\n  HostName 10.0.0.22\n  ProxyJump gate\n"), 0o600)
	if s := resolve(); s.Host != "10.0.0.22" || s.Jump != "gate" {
		t.Errorf("after a change: %+v", s)
	}
	os.WriteFile(file, []byte("Match exec true\n  Port 2200\n"), 0o600)
	if s := resolve(); s.Port != "2200" || s.Files != nil {
		t.Errorf("Match exec must not be cached: %+v", s)
	}
	os.WriteFile(file, []byte("Nonsense yes\n"), 0o600)
	if _, err := connect(t, fleet.Host{SSH: &fleet.SSH{Address: "web", Config: file}}).Run(t.Context(), Script{}); fleet.TroubleOf(err) != Misconfigured || !strings.Contains(err.Error(), "line 1") {
		t.Error(err)
	}
}

func TestKnownHostsAsSSHReadsThem(t *testing.T) {
	t.Parallel()
	needProgram(t)
	server := sshtest.Start(t, "h1").Hosts[0]
	line, _ := os.ReadFile(server.SSH.KnownHosts)
	name, key, _ := strings.Cut(string(line), " ")
	_, other := otherKey(t)
	for _, c := range []struct {
		file, known, config string
		want                fleet.Trouble
	}{
		{"known", "Web-Alias " + key, "HostKeyAlias Web-Alias", ""},
		{"known", "Other-Alias " + key, "HostKeyAlias Web-Alias", UnknownKey},
		{"my known hosts", string(line), "", ""},
		{"known", name + " " + string(gossh.MarshalAuthorizedKey(other)), "StrictHostKeyChecking no", ChangedKey},
	} {
		spec, to, file := server, *server.SSH, filepath.Join(t.TempDir(), c.file)
		os.WriteFile(file, []byte(c.known), 0o600)
		to.KnownHosts, to.Config = "", tempFile(t, fmt.Sprintf("UserKnownHostsFile /nowhere %q\n%s\n", file, c.config))
		spec.SSH = &to
		if _, err := connect(t, spec).Run(t.Context(), Script{Name: "test"}); (err == nil) != (c.want == "") || err != nil && fleet.TroubleOf(err) != c.want {
			t.Errorf("%s, %s: %v, want %q", c.file, c.config, err, c.want)
		}
	}
}

func TestKnownKeyTypeIsAskedForFirst(t *testing.T) {
	t.Parallel()
	const ecdsa = "ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBGsX0fLhLEJH+Lzm5WOkQPJ3A32BLeszoPShOUXYmMKWT+NC4v4af5uO5+tKfA+eFivOM1drMV7Oy7ZAaDe/UfU="
	k, err := readKnownHosts([]string{tempFile(t, "web "+ecdsa+"\n"), os.DevNull})
	if err != nil {
		t.Fatal(err)
	}
	if got := k.algorithms("web:22"); got[0] != gossh.KeyAlgoECDSA256 || !slices.Contains(got, gossh.KeyAlgoED25519) {
		t.Error(got)
	}
}
