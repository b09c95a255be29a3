package impact

import (
	"testing"

	"ringside/backends/swift"
)

// Relinker errors from a finished partition power change are not reported.
func TestFailingDaemons(t *testing.T) {
	t.Parallel()
	r := newRinged(t)
	r.told(r.look().Nodes[0], func(f *swift.Node) { f.Sharding.Value.Failure, f.Relinker.Value.Errors = 2, 3 })
	if got := texts(Swift(r.known(), nil)); got != "warning objects/sw001: the sharder failed on # containers" {
		t.Error(got)
	}
}
