package swift

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"

	"ringside/backends/fleet"
)

// starvedTransport lets all requests time out, and counts them, once it is told to.
type starvedTransport struct {
	http.RoundTripper
	isStarved atomic.Bool
	timeouts  atomic.Int32
}

func (s *starvedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if !s.isStarved.Load() {
		return s.RoundTripper.RoundTrip(r)
	}
	s.timeouts.Add(1)
	return nil, context.DeadlineExceeded
}

func TestAWatchedNodeIsAskedTwiceBeforeItCountsAsSilent(t *testing.T) {
	t.Parallel()
	w := newWorld(t, small())
	rings, err := w.rings.read(t.Context(), w.put)
	if err != nil {
		t.Fatal(err)
	}
	transport := &starvedTransport{RoundTripper: w.storage.Transport}
	w.storage.Transport = transport

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var timeouts []int32 // before each report
	n := w.newNode(rings.places(w.spec)[0])
	n.watch(ctx, func(fleet.Reading) {
		transport.isStarved.Store(true)
		timeouts = append(timeouts, transport.timeouts.Swap(0))
		if len(timeouts) == 3 {
			stop()
		}
		token(n.refresh)
	})

	if timeouts[2] == 0 || timeouts[1] != 2*timeouts[2] {
		t.Errorf("got %v time-outs before each report, want two rounds before the first failure, and then one", timeouts)
	}
}
