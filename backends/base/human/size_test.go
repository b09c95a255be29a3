package human

import (
	"math"
	"testing"
)

func TestSizesTakeTheUnitThatFits(t *testing.T) {
	for n, want := range map[int64]string{
		-1:            "unknown",
		0:             "0 B",
		999:           "999 B",
		1000:          "1.0 kB",
		18_240_000:    "18.2 MB",
		999_960_000:   "1.0 GB",
		2e12:          "2.0 TB",
		math.MaxInt64: "9.2 EB",
	} {
		if got := Size(n); got != want {
			t.Errorf("%d: got %q, want %q", n, got, want)
		}
	}
}

func TestShortSize(t *testing.T) {
	for n, want := range map[int64][3]string{
		5:             {"5B", "5B", "5B"},
		1023 << 10:    {"1M", "1.0M", "1.0M"},
		12600 << 20:   {"12G", "12G", "12.3G"},
		846 << 30:     {"846G", "846G", "846G"},
		math.MaxInt64: {"8E", "8.0E", "8.0E"},
	} {
		got := [3]string{ShortSize(n, 1), ShortSize(n, 2), ShortSize(n, 3)}
		if got != want {
			t.Errorf("%d: got %q, want %q", n, got, want)
		}
	}
}
