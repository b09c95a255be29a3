package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
)

// startPace is how often a container is read while a step waits for it.
const startPace = 200 * time.Millisecond

// Start is what a step asks of a container before the next step may rely on it.
type Start struct {
	Container string // its name or ID

	IsJob   bool // it must exit with 0
	IsNew   bool // restarts from before the first reading count too
	Patient bool // it may be down or unhealthy at first, until the time is up

	MayMigrate bool // while it runs, it may be unhealthy for as long as Patience allows

	Watch time.Duration // how long it must stay up

	// Serves stands in for the first health check, which may be a minute away. It may be nil.
	Serves func(context.Context) bool

	// Without a health check, it must stay up for at least Steady, or for SteadyAgain if it has crashed before.
	Steady, SteadyAgain time.Duration
}

// StartError says how a container has failed its Start.
type StartError struct {
	Container *docker.Container // as it was last seen
	How       string            // such as "is unhealthy"
	TimedOut  bool              // it might still have come up
}

func (e *StartError) Error() string { return e.Container.Name + " " + e.How }

// AwaitStarts returns once all containers work, or one cannot. That is a *StartError; any other error is
// the engine's, or says that ctx was cancelled.
func AwaitStarts(ctx context.Context, e *docker.Engine, starts ...Start) error {
	var open []*startWatch
	for _, s := range starts {
		open = append(open, &startWatch{Start: s})
	}

	for {
		var left []*startWatch
		for _, w := range open {
			switch w.read(ctx, e) {
			case lost:
				return w.why
			case settling:
				left = append(left, w)
			}
		}
		open = left
		if open == nil {
			return nil
		}

		if why := open[0].why; why != nil {
			actions.ReportWait(ctx, why.Error())
		}
		if err := retry.Sleep(ctx, startPace); err != nil {
			if errors.Is(ctx.Err(), context.Canceled) {
				return ctx.Err()
			}
			return cmp.Or(open[0].why, err)
		}
	}
}

// startWatch follows one container, reading by reading.
type startWatch struct {
	Start
	life     *life
	patience Patience
	why      error // it does not work yet
}

func (w *startWatch) read(ctx context.Context, e *docker.Engine) ruling {
	c, err := e.Get(ctx, w.Container)
	switch {
	case err == nil:
		r, how := w.ruleOn(c, time.Now())
		awaitsFirstCheck := r == settling && c.State == docker.Running && c.Health == docker.Starting
		if awaitsFirstCheck && w.Serves != nil && w.Serves(ctx) {
			return fine
		}
		w.why = &StartError{Container: c, How: how, TimedOut: r == settling}

		isUnready := c.Health == docker.Starting || c.Health == docker.Unhealthy
		if w.MayMigrate && isUnready && !w.patience.HasTime(ctx, e, c) {
			return lost
		}
		return r
	case ctx.Err() != nil: // the previous reading says more
		return settling
	}

	w.why = err
	if w.Patient && !docker.IsNotFound(err) {
		return settling
	}
	return lost
}

func (w *startWatch) ruleOn(c *docker.Container, now time.Time) (_ ruling, how string) {
	current := containerComponent(c)
	exited := fmt.Sprint("exited with code ", c.ExitCode)
	if w.life == nil {
		w.life = new(life)
		if !w.IsNew {
			w.life.restarts = c.Restarts
		}
	}
	if w.life.id != current.Life || c.State != docker.Running {
		w.life.id = current.Life
		w.life.since = now
	}

	hasRestarted := c.Restarts > w.life.restarts
	triesAgain := c.State == docker.Restarting && strings.HasPrefix(c.Policy, "on-failure")
	notYet := lost
	if w.Patient && !hasRestarted {
		notYet = settling
	}

	switch {
	case w.IsJob && c.Meets(docker.WhenCompleted):
		return fine, ""
	case w.IsJob && (c.State == docker.Running || triesAgain):
		return settling, "has not completed"
	case c.State == docker.Exited, c.State == docker.Dead:
		return lost, exited
	case c.State == docker.Restarting:
		return notYet, exited
	case hasRestarted:
		return lost, "exited and was restarted"
	case c.State != docker.Running:
		return notYet, "is " + string(c.State)
	case current.State == starting:
		return settling, "has not passed its health check yet"
	case current.State != works && w.MayMigrate:
		return settling, current.Symptom
	case current.State != works:
		return notYet, current.Symptom
	case now.Sub(w.life.since) < w.leastLife(c):
		return settling, "has been up for less than " + human.Span(w.leastLife(c))
	}
	return fine, ""
}

func (s Start) leastLife(c *docker.Container) time.Duration {
	switch {
	case c.Meets(docker.WhenHealthy):
		return s.Watch
	case c.Failures() > 0:
		return max(s.Watch, s.SteadyAgain)
	}
	return max(s.Watch, s.Steady)
}
