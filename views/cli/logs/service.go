package logs

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/views/cli"
)

// lookPace is how often a followed service is read, to see which release is live.
const lookPace = time.Second

// PrintService prints the logs of a service's live release, or of some of its roles.
func (o *Options) PrintService(ctx context.Context, a *cli.App, s fleet.Service, roles []string) error {
	st := services.Look(ctx, a, s)
	containers, err := findContainers(ctx, a, st, roles)
	if errors.Is(err, services.ErrNoPart) {
		return cli.Usagef("%w; see %s", err, advice.Command("services show", s.Name))
	} else if err != nil {
		return err
	}
	if st.LiveWhereRead() == "" && containers == nil {
		return advice.Errorf("the live colour of %s is unknown: %s; for its containers, see %s", s.Name, st.Why, advice.Command("services show", s.Name))
	}

	code := cli.ExitDone
	for _, engine := range s.Engines {
		if err := st.EngineErr(engine); err != nil {
			a.Complain("no logs from %s: %v", engine, err)
			code = cli.ExitFailed
		}
	}
	if len(containers) == 0 && !o.follow {
		return advice.Errorf("live %s has no container of %s; see %s", st.LiveWhereRead(), cmp.Or(strings.Join(roles, " or "), s.Name), advice.Command("services show", s.Name))
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	f := &following{a: a, options: o, fail: cancel, tails: map[string]*tail{}}
	var tails []*tail
	for _, c := range containers {
		t := f.addTail(ctx, c)
		tails = append(tails, t)
		readLog(ctx, a, t, t.window)
	}
	if err := merge(tails, f.show); err != nil || !o.follow {
		return cmp.Or(err, cli.ExitQuietly(code))
	}
	return f.follow(ctx, st, roles)
}

// following prints the logs of whichever containers are live.
type following struct {
	a       *cli.App
	options *Options
	fail    context.CancelCauseFunc
	tails   map[string]*tail // by container ID

	printing sync.Mutex
}

func (f *following) addTail(ctx context.Context, c *docker.Container) *tail {
	window := f.options.windowOn(ctx, f.a, c.Engine)
	name := fleet.Spoken(f.a.Names().NameParts(c.Target().String()))
	f.tails[c.ID] = &tail{c: c, name: name, window: window, last: window.Since}
	return f.tails[c.ID]
}

// tailOf returns a container's stream. One that is new starts at the given time of this machine.
func (f *following) tailOf(ctx context.Context, c *docker.Container, since time.Time) *tail {
	if f.tails[c.ID] == nil {
		f.addTail(ctx, c).last = onEngine(ctx, f.a, c.Engine, since)
	}
	return f.tails[c.ID]
}

func (f *following) show(t *tail, l docker.LogLine) error {
	f.printing.Lock()
	defer f.printing.Unlock()
	return logLine(f.a, t, l, true, f.options.timestamps)
}

func (f *following) say(format string, args ...any) {
	f.printing.Lock()
	defer f.printing.Unlock()
	f.a.Complain(format, args...)
}

// reader is the goroutine that follows one container.
type reader struct {
	stop   context.CancelFunc
	ended  atomic.Bool
	wanted time.Time // when its container was last seen live
}

func (f *following) follow(ctx context.Context, st deployed.Service, roles []string) error {
	reading, stopAll := context.WithCancel(ctx)
	var all safe.Group
	defer all.Wait()
	defer stopAll()

	readers, live, began := map[string]*reader{}, st.LiveWhereRead(), time.Now()
	window, _ := f.options.window(f.options.began) // Check has reported any error
	for until := window.Until; until.IsZero() || time.Now().Before(until); {
		containers, _ := findContainers(ctx, f.a, st, roles) // a part may be missing while it is replaced
		for _, c := range containers {
			if r := readers[c.ID]; r == nil || r.ended.Load() && c.State == docker.Running {
				readers[c.ID] = f.read(reading, &all, f.tailOf(ctx, c, began))
			}
			readers[c.ID].wanted = time.Now()
		}
		for _, r := range readers {
			if st.LiveWhereRead() != "" && time.Since(r.wanted) > st.Drain+lookPace { // its last requests have ended
				r.stop()
			}
		}

		if retry.Sleep(ctx, lookPace) != nil {
			if failed := new(writeError); errors.As(context.Cause(ctx), failed) {
				return failed.error
			}
			return cli.ExitQuietly(cli.ExitCancelled)
		}
		st = services.Look(ctx, f.a, st.Service)
		if now := st.LiveWhereRead(); now != "" && now != live {
			release, _ := st.Colour(now).Release()
			f.say("%s is live now", services.DescribeColour(now, release))
			live = now
		}
	}
	return nil
}

// writeError is the failure to print a line.
type writeError struct{ error }

// read follows a container's log from where its last reader ended.
func (f *following) read(ctx context.Context, all *safe.Group, t *tail) *reader {
	ctx, stop := context.WithCancel(ctx)
	r, o := &reader{stop: stop}, docker.LogOptions{Follow: true, Until: t.window.Until}
	if !t.last.IsZero() {
		o.Since = t.last.Add(time.Nanosecond)
	}

	e, _ := f.a.Engine(t.c.Engine)
	all.Go("follow "+t.name, func() {
		defer r.ended.Store(true)
		defer stop()
		err := e.Logs(ctx, t.c.ID, o, func(l docker.LogLine) {
			t.last = l.At
			if err := f.show(t, l); err != nil {
				f.fail(writeError{err})
			}
		})
		if err != nil && t.err == nil && ctx.Err() == nil {
			f.say("lost the log of %s: %v", t.name, err)
		}
		t.err = err
	})
	return r
}

// findContainers returns the containers with these roles or, without any, those of the live release.
func findContainers(ctx context.Context, w services.World, st deployed.Service, roles []string) (containers []*docker.Container, failure error) {
	if len(roles) == 0 {
		return st.LiveContainers(""), nil
	}

	for _, role := range slices.Compact(slices.Sorted(slices.Values(roles))) {
		found := st.LiveContainers(role)
		if found == nil && services.IsOutsideRelease(st.Service, role) {
			var err error
			found, err = services.FindLongLived(ctx, w, st, role)
			failure = cmp.Or(failure, err)
		}
		containers = append(containers, found...)
	}
	return containers, failure
}
