package livestate

import (
	"context"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// Shell is a host's operating system.
type Shell interface {
	Facts(context.Context, survey.Detail) (*survey.Facts, error)
}

// ReadWithNewLogins reads the hosts that have an SSH address, each over a new connection, since an open one
// would hide a dead sshd. A host that fails keeps its facts from earlier, beside the error.
func ReadWithNewLogins[S Shell](ctx context.Context, shellOf func(host string) (S, bool), earlier *watch.State, hosts ...string) *watch.State {
	store := watch.NewStore()
	var wg safe.Group
	for _, host := range hosts {
		shell, ok := shellOf(host)
		if !ok {
			continue
		}

		r := fleet.Reading{Source: survey.SourceOf(host), At: time.Now()}
		if e, _ := earlier.Entry(r.Source); e.Facts != nil {
			store.Put(fleet.Reading{Source: r.Source, At: e.At, Facts: e.Facts})
		}
		wg.Go("read "+host, func() {
			facts, err := shell.Facts(ctx, survey.Detail{Containers: true, NewLogin: true})
			if r.Err = err; err == nil {
				r.Facts = facts
			}
			store.Put(r)
		})
	}
	wg.Wait()
	return store.State()
}
