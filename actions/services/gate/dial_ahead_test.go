package gate

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestDialingAhead(t *testing.T) {
	const trip = 100 * time.Millisecond

	for request, want := range map[time.Duration]struct{ opened, waits int }{trip: {5, 1}, time.Minute: {9, 5}} {
		synctest.Test(t, func(t *testing.T) {
			var opened atomic.Int32
			d := newAheadDialer(func(context.Context) (net.Conn, error) {
				time.Sleep(trip)
				opened.Add(1)
				c, _ := net.Pipe()
				return c, nil
			})

			d.left.Store(5)
			began := time.Now()
			for range 5 {
				d.dial(t.Context())
				time.Sleep(request)
			}
			if waits := int((time.Since(began) - 5*request) / trip); waits != want.waits || int(opened.Load()) != want.opened {
				t.Errorf("requests of %v: opened %d connections and waited for %d, want %+v", request, opened.Load(), waits, want)
			}
		})
	}
}
