package registry

import (
	"context"

	"golang.org/x/sync/semaphore"

	"ringside/backends/fleet"
)

// slots limits the requests that await a registry's response.
//
// An upload keeps its slot while it waits for its turn in the line, and for other requests: its
// download, a token, or the check whether the target has the blob. Uploads therefore never get
// the last slot, or they could wait for each other forever.
type slots struct {
	shared  *semaphore.Weighted
	uploads *semaphore.Weighted
	single  bool // there is one shared slot, so uploads stay out of it
}

func newSlots(spec fleet.Registry) slots {
	return slots{
		shared:  semaphore.NewWeighted(int64(max(1, spec.Concurrency))),
		uploads: semaphore.NewWeighted(int64(maxUploads(spec))),
		single:  spec.Concurrency <= 1,
	}
}

// maxUploads returns how many blobs a registry receives at a time.
func maxUploads(spec fleet.Registry) int { return max(1, spec.Concurrency-1) }

// take waits for a slot for a request that does not depend on others.
func (s slots) take(ctx context.Context) (release func(), err error) {
	if err := s.shared.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	return func() { s.shared.Release(1) }, nil
}

// takeForUpload waits for a slot for a request that carries a blob.
func (s slots) takeForUpload(ctx context.Context) (release func(), err error) {
	if err := s.uploads.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	if s.single {
		return func() { s.uploads.Release(1) }, nil
	}

	releaseShared, err := s.take(ctx)
	if err != nil {
		s.uploads.Release(1)
		return nil, err
	}
	return func() {
		releaseShared()
		s.uploads.Release(1)
	}, nil
}
