package gate

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"ringside/backends/base/safe"
)

// aheadFor is how long a connection that was opened ahead is used. A server may close an older one.
const aheadFor = 1500 * time.Millisecond

// aheadDialer opens the connection for the next test request while one is under way. Each still
// has its own, but takes one round trip instead of two.
type aheadDialer struct {
	open func(context.Context) (net.Conn, error)
	left atomic.Int64 // requests that are known to follow
	next chan chan net.Conn
}

func newAheadDialer(open func(context.Context) (net.Conn, error)) *aheadDialer {
	return &aheadDialer{open: open, next: make(chan chan net.Conn, 1)}
}

func (d *aheadDialer) dial(ctx context.Context) (c net.Conn, err error) {
	select {
	case offered := <-d.next:
		c = <-offered
	default:
	}
	if c == nil {
		c, err = d.open(ctx)
	}

	if d.left.Add(-1) > 0 && err == nil {
		offered := make(chan net.Conn)
		select {
		case d.next <- offered:
			safe.Go("connect ahead", func() { d.offer(offered) })
		default:
		}
	}
	return c, err
}

func (d *aheadDialer) offer(to chan<- net.Conn) {
	defer close(to)
	ctx, cancel := context.WithTimeout(context.Background(), aheadFor)
	defer cancel()

	c, err := d.open(ctx)
	if err != nil {
		return // the next request tries for itself
	}
	select {
	case to <- c:
	case <-ctx.Done():
		c.Close()
	}
}
