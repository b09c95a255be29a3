package fleet

import (
	"context"
	"time"
)

// Within applies a default timeout unless ctx already has a deadline, so that users on slow
// links can allow more time.
func Within(ctx context.Context, usual time.Duration) (context.Context, context.CancelFunc) {
	if _, set := ctx.Deadline(); set {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, usual)
}
