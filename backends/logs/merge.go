package logs

import (
	"context"

	"ringside/backends/base/safe"
)

// queueLines is how far a feed is read ahead of its consumer.
const queueLines = 256

// Merge passes on the lines that some feeds have now, in time order. Those of one feed keep their order, even if
// its clock goes back. It returns the error of each feed, or else the one by which each has stopped it.
func Merge(ctx context.Context, feeds []Feed, each func(Line) error) (unread []error, _ error) {
	var readers safe.Group
	defer readers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	unread = make([]error, len(feeds))
	queues := make([]chan Line, len(feeds))
	for i, feed := range feeds {
		queues[i] = make(chan Line, queueLines)
		readers.Go("read the log of "+feed.Log().Name, func() {
			defer close(queues[i])
			unread[i] = feed.Read(ctx, func(l Line) { send(ctx, queues[i], l) })
		})
	}

	heads := make([]Line, len(feeds)) // without a Log once the feed has ended
	for i := range feeds {
		heads[i] = <-queues[i]
	}
	for {
		first := -1
		for i, head := range heads {
			if head.Log != nil && (first < 0 || head.At.Before(heads[first].At)) {
				first = i
			}
		}
		if first < 0 {
			return unread, nil
		}
		if err := each(heads[first]); err != nil {
			return nil, err
		}
		heads[first] = <-queues[first]
	}
}

func send[T any](ctx context.Context, to chan<- T, value T) {
	select {
	case to <- value:
	case <-ctx.Done():
	}
}
