package watch

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// Rereader is a source with several readings. Reread repeats at least the named ones, and no login
// that was refused.
type Rereader interface {
	Reread(ctx context.Context, readings []string, report func(fleet.Reading))
}

// OnceOrTwice is like Once. But if many readings time out, this machine may have been too busy, so it
// repeats those at once.
func OnceOrTwice(ctx context.Context, sources ...Source) *State {
	began := time.Now()
	store := NewStore()
	late := make([][]string, len(sources))

	var mu sync.Mutex
	var first safe.Group
	for i, src := range sources {
		report := func(r fleet.Reading) {
			store.Put(r)
			if isTimeout(r.Err) {
				mu.Lock()
				defer mu.Unlock()
				late[i] = append(late[i], r.Source)
			}
		}
		first.Go("read "+src.Name(), func() { src.Read(ctx, report) })
	}
	first.Wait()
	if ctx.Err() != nil || !hasManyTimeouts(store.State()) {
		return store.finalState(began)
	}

	report := func(r fleet.Reading) {
		if r.Err == nil { // a failure says nothing new, and may only be the end of ctx
			store.Put(r)
		}
	}
	var second safe.Group
	for i, src := range sources {
		switch parts, hasParts := src.(Rereader); {
		case late[i] == nil:
		case hasParts:
			second.Go("read "+src.Name(), func() { parts.Reread(ctx, late[i], report) })
		default:
			second.Go("read "+src.Name(), func() { src.Read(ctx, report) })
		}
	}
	second.Wait()
	return store.finalState(began)
}

// hasManyTimeouts reports whether three readings have timed out, in systems where a tenth have.
// A large fleet always has a few dead machines, which are not worth a second wait.
func hasManyTimeouts(s *State) bool {
	all, late, total := map[string]int{}, map[string]int{}, 0
	for e := range s.All() {
		system, _, _ := strings.Cut(e.Source, "/")
		all[system]++
		if isTimeout(e.Err) {
			late[system]++
		}
	}

	for system, count := range late {
		if 10*count >= all[system] {
			total += count
		}
	}
	return total >= 3
}

func isTimeout(err error) bool {
	network, ok := errors.AsType[net.Error](err)
	return ok && network.Timeout() || errors.Is(err, context.DeadlineExceeded)
}
