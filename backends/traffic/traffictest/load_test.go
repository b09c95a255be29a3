package traffictest

import (
	"io"
	"net"
	"os"
	"syscall"
	"testing"
)

// A reset is Caddy's one allowed failure per swap, whether it comes while connecting or
// after the request, and also in the sum over several proxies.
func TestResetsAreCounted(t *testing.T) {
	t.Parallel()
	failure := func(op string, err error) Result {
		r := &Running{}
		r.fail("%v", &net.OpError{Op: op, Net: "tcp", Err: os.NewSyscallError(op, err)})
		return Result{}.Add(r.Result())
	}
	both := failure("connect", syscall.ECONNRESET).Add(failure("read", syscall.ECONNRESET))
	for name, c := range map[string]struct {
		r           Result
		kind        string
		swaps, want int64
	}{
		"one for each swap": {both, "caddy", 2, 0},
		"more than swaps":   {both, "caddy", 1, 1},
		"another proxy":     {both, "nginx", 2, 2},
		"refused":           {failure("connect", syscall.ECONNREFUSED), "caddy", 2, 1},
		"closed":            {failure("read", io.EOF), "caddy", 2, 1},
	} {
		if got := c.r.Unexpected(c.kind, c.swaps); got != c.want {
			t.Errorf("%s: %d unexpected, want %d: %v", name, got, c.want, c.r)
		}
	}
}
