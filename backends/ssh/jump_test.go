package ssh

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

func TestOnlyTheHostItselfRefuses(t *testing.T) {
	t.Parallel()
	const ended = "kex_exchange_identification: Connection closed by remote host\nConnection closed by UNKNOWN port 65535\n"
	for stderr, want := range map[string]error{
		"ssh: connect to host h1 port 22: Connection refused\n":                                         errRefused,
		"channel 0: open failed: connect failed: Connection refused\nstdio forwarding failed\n" + ended: errRefused,
		"ssh: connect to host bastion port 22: Connection refused\n" + ended:                            errNoJump,
	} {
		if got := programFailure(stderr); !errors.Is(got, want) {
			t.Errorf("%q: %v", stderr, got)
		}
	}
}

func TestJumps(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath(program()); err != nil {
		t.Skip("ssh is not installed")
	}
	config := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(config, []byte("Host inner\n ProxyJump ops@gate:2222,second\nHost gate\n HostName gate.example\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for address, want := range map[string]string{"inner": "gate gate.example second second", "gate": ""} {
		pool := NewPool([]fleet.Host{{Name: "h", SSH: &fleet.SSH{Address: address, Config: config}}}, "")
		got, err := pool.All()[0].Jumps(t.Context())
		if pool.Close(); err != nil || strings.Join(got, " ") != want {
			t.Errorf("%s: %q, %v", address, got, err)
		}
	}
}
