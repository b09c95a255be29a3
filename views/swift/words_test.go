package swift

import (
	"testing"

	"ringside/backends/swift"
)

func TestUpOf(t *testing.T) {
	for want, c := range map[string]swift.Count{
		"120, state unknown":       {Total: 120, Unknown: 120},
		"120, 1 down, 119 unknown": {Total: 120, Down: 1, Unknown: 119},
		"0 of 120 up":              {Total: 120, Down: 119, Unknown: 1},
		"3 of 120 up":              {Total: 120, Up: 3, Unknown: 117},
	} {
		if got := upOf(c, ""); got != want {
			t.Errorf("%+v: %q, want %q", c, got, want)
		}
	}
}
