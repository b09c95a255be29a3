package carryover

import (
	"testing"
	"time"

	"ringside/backends/docker"
)

func TestWhenComposeMayHaveWritten(t *testing.T) {
	at := func(second int) time.Time { return time.Unix(1e9+int64(second), 0) }
	waited := docker.Life{Created: at(0), FirstStart: at(30), LastStart: at(30)}
	restarted := docker.Life{Created: at(0), LastStop: at(99), LastStart: at(100)}

	for _, c := range []struct {
		what    string
		life    composedLife
		written int
		want    bool
	}{
		{"before a first start that waited", composedLife{Life: waited}, 20, true},
		{"after that start", composedLife{Life: waited}, 32, false},
		{"before the creation", composedLife{Life: waited}, -60, false},
		{"at the creation", composedLife{Life: restarted}, 1, true},
		{"long before a restart", composedLife{Life: restarted}, 50, false},
		{"just before its stop", composedLife{Life: restarted}, 99, false},
		{"between its stop and its start", composedLife{Life: restarted}, 100, true},
		{"just before the first output", composedLife{restarted, at(51)}, 50, true},
		{"after the first output", composedLife{restarted, at(31)}, 50, false},
		{"before the output of the stop", composedLife{restarted, at(99)}, 97, false},
	} {
		if got := c.life.allows(at(c.written)); got != c.want {
			t.Errorf("%s: got %t, want %t", c.what, got, c.want)
		}
	}
}
