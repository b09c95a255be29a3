package ssh

import (
	"errors"
	"testing"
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
