package command

import (
	"strings"
	"testing"
)

func TestPowerConsole(t *testing.T) {
	t.Parallel()
	b := newRack(t)
	for args, want := range map[string]struct {
		code int
		says string
	}{
		"sw001 --look --for 1ms --read-only": {ExitDone, "sw001 printed nothing"},
		"sw001":                              {ExitUsage, "needs a terminal"},
		"sw001 --read-only":                  {ExitBlocked, "read-only"},
		"sw001 --look --take --read-only":    {ExitBlocked, "read-only"},
		"sw[001-002] --look":                 {ExitUsage, "one host"},
	} {
		if r := b.line(t, "power console "+args); r.code != want.code || !strings.Contains(r.err, want.says) {
			t.Errorf("%s: %+v", args, r)
		}
	}
}
