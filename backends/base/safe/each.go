package safe

import (
	"context"

	"golang.org/x/sync/errgroup"
)

// AllAtOnce sets no limit on a parallel loop.
const AllAtOnce = 0

// Each calls f for every item, at most atOnce at a time, and waits for all calls.
func Each[T any](where string, items []T, atOnce int, f func(i int, item T)) {
	_ = UntilError(context.Background(), where, len(items), atOnce, func(_ context.Context, i int) error {
		f(i, items[i])
		return nil
	})
}

// UntilError calls f for 0 to n-1, at most atOnce at a time, and waits for the calls that it has begun.
// The first error cancels the others, and is returned. So is the cause of ctx, if that ends the loop.
func UntilError(ctx context.Context, where string, n, atOnce int, f func(ctx context.Context, i int) error) error {
	group, calls := errgroup.WithContext(ctx)
	if atOnce > 0 {
		group.SetLimit(atOnce)
	}

	for i := 0; i < n && calls.Err() == nil; i++ {
		group.Go(func() (err error) {
			Do(where, func() { err = f(calls, i) })
			return err
		})
	}

	if err := group.Wait(); err != nil {
		return context.Cause(calls)
	}
	return context.Cause(ctx)
}
