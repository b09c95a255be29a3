package chance

import (
	"math"
	"testing"
)

func TestBound(t *testing.T) {
	for _, c := range []struct {
		hits, tries int64
		p, want     float64
	}{
		{0, 0, 0.5, 1},
		{4, 10, 0.5, 1},
		{10, 10, 0.5, 1.0 / 1024}, // exact if all are hits
		{3, 4, 0.5, 16.0 / 27},
		{1, 10, 0, 0},
	} {
		if got := Bound(c.hits, c.tries, c.p); !(math.Abs(got-c.want) < 1e-9) {
			t.Errorf("%d of %d at %g: got %g, want %g", c.hits, c.tries, c.p, got, c.want)
		}
	}
}
