package swap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/service"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// Pace and patience of watching a swap.
const (
	verifyPace  = 500 * time.Millisecond
	patience    = 3  // looks or probes in a row that may fail before that is a failure
	enough      = 20 // answers of which a share of errors is made
	enoughAtEnd = 5  // and when the time is over
)

// step watches the new colour with its users for a while. It belongs to the switches: when
// it fails they are taken back.
func (v *verifying) step() actions.Step {
	st := service.Check(actions.Step{Target: v.s.Target(), Name: fmt.Sprintf("watch %s for %v", v.p.To, v.p.Verify), Timeout: v.p.Verify + time.Minute}, v.watch)
	st.Together = together
	return st
}

// verdict makes a way back fail that led to what is not well either, or not known to be.
// Users stay where they are.
func (v *verifying) verdict() actions.Step {
	return service.Check(actions.Step{Target: v.s.Target(), Name: fmt.Sprintf("check what users got from %s", v.p.To)},
		func(context.Context, actions.Progress) error { return v.ill })
}

type verifying struct {
	service.World
	s       fleet.Service
	p       Params
	there   func() []*traffic.Proxy
	proxies []*traffic.Proxy // those that were switched

	first    map[string]counted // of the new colour, by proxy, when it got its users
	restarts map[string]int     // by container ID: a crash between two checks shows only here
	base     float64            // percent of errors of the old colour
	blind    int                // looks in a row that failed
	bad      int                // probes in a row that failed
	down     int                // looks in a row that found some of its servers down
	ill      error              // what was found at the end and moves nobody
}

func (v *verifying) watch(ctx context.Context, pr actions.Progress) error {
	v.first, v.restarts = map[string]counted{}, map[string]int{}
	if v.proxies = v.there(); len(v.proxies) == 0 {
		return fmt.Errorf("no proxy could be switched. When one answers again, an open console sends its users to %s, or run: ringside services settle %s", v.p.To, v.s.Name)
	}
	began := time.Now() // monotonic: a clock that jumps changes nothing
	for {
		past := time.Since(began)
		over := past >= v.p.Verify
		if err := v.look(ctx, over); err != nil {
			return fmt.Errorf("%s did not hold: %w", v.p.To, err)
		}
		pr.Amount(int64(min(past, v.p.Verify).Seconds()), int64(v.p.Verify.Seconds()), "seconds")
		if over {
			pr.Log("%s", v.summary(ctx))
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(min(verifyPace, v.p.Verify-past)):
		}
	}
}

// look looks once at everything that may go wrong.
func (v *verifying) look(ctx context.Context, last bool) error {
	for _, x := range v.proxies {
		view, err := x.Look(ctx)
		if err != nil {
			if v.blind++; v.blind >= patience && !v.p.Back {
				return fmt.Errorf("it cannot be watched: %w", err)
			}
			continue
		}
		v.blind = 0
		if view.Live != v.p.To {
			return fmt.Errorf("somebody switched %s by hand: it has %s live", x.Spec().Name, view.LiveName)
		}
		if err := v.servers(view.Side(v.p.To)); err != nil {
			return err
		}
		if err := v.failures(x.Spec().Name, view, last); err != nil && !v.p.Back {
			return err
		}
		if err := v.probe(ctx, x); err != nil {
			return err
		}
	}
	if v.p.Back {
		return nil // where users are served at all, they do not return to what they were taken from
	}
	return v.health(ctx)
}

// servers judges what a proxy finds of the new colour. While another server takes
// the users, one that is down for a moment is no reason to move them all.
func (v *verifying) servers(side traffic.Side) error {
	ok, why := side.Ready()
	if ok {
		v.down = 0
		return nil
	}
	if side.Serves() && (v.p.Back || v.p.Partial) {
		return nil
	}
	if side.Serves() || v.p.Back {
		if v.down++; v.down < patience {
			return nil
		}
	}
	return errors.New(why)
}

// failures compares the errors that users got with what the old colour had.
func (v *verifying) failures(proxy string, view *traffic.View, last bool) error {
	now := countedBy(view.Side(v.p.To))
	first, seen := v.first[proxy]
	if !seen {
		v.first[proxy] = now
		if before, known := v.p.Before[proxy]; known {
			if old, ok := countedBy(view.Side(v.p.From)).since(before); ok && old.Requests >= enough {
				v.base = max(v.base, old.percent())
			}
		}
		return nil
	}
	gone, ok := now.since(first)
	if !ok {
		v.first[proxy] = now // the proxy was restarted and counts anew, or does not count
		return nil
	}
	if gone.Requests < enough && !(last && gone.Requests >= enoughAtEnd) {
		return nil
	}
	if share := gone.percent(); share > v.allowed() {
		return fmt.Errorf("%.1f %% of its answers are errors (%d of %d through %s); the old colour had %.1f %%, and %d more are allowed",
			share, gone.Errors, gone.Requests, proxy, v.base, v.s.Gate.Errors)
	}
	return nil
}

// allowed is the percentage of errors with which a colour holds.
func (v *verifying) allowed() float64 { return v.base + float64(v.s.Gate.Errors) }

// probe asks as a user would.
func (v *verifying) probe(ctx context.Context, x *traffic.Proxy) error {
	if !x.Asks() {
		return nil
	}
	a, err := x.Probe(ctx, v.s.Gate.Path)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil && a.Status == v.s.Gate.Status:
		v.bad = 0
		return nil
	}
	if v.bad++; v.bad < patience {
		return nil
	}
	if err != nil {
		return err
	}
	return fmt.Errorf("GET %s through %s answered %d, not %d", v.s.Gate.Path, x.Spec().Name, a.Status, v.s.Gate.Status)
}

// health asks the engines how the containers are. An engine that does not answer is
// no reason to move users: the proxies know whether they are served.
func (v *verifying) health(ctx context.Context) error {
	for _, name := range v.s.Engines {
		e, ok := v.Engine(name)
		if !ok {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, 3*time.Second)
		list, err := e.Labelled(limited, fleet.LabelService+"="+v.s.Name, fleet.LabelColour+"="+string(v.p.To))
		cancel()
		if err != nil {
			continue
		}
		running := 0
		for _, c := range list {
			if before, seen := v.restarts[c.ID]; seen && c.Restarts > before {
				return fmt.Errorf("%s/%s exited, and the engine restarted it", name, c.Name)
			}
			v.restarts[c.ID] = c.Restarts
			if c.State != docker.Running {
				continue
			}
			if running++; c.Health == docker.Unhealthy {
				return fmt.Errorf("%s/%s is unhealthy", name, c.Name)
			}
		}
		if running == 0 {
			return fmt.Errorf("no %s container runs on %s any more", v.p.To, name)
		}
	}
	return nil
}

// summary says what was seen in all. On the way back errors move nobody: the verdict has them.
func (v *verifying) summary(ctx context.Context) string {
	var sum counted
	for _, x := range v.proxies {
		view, err := x.Look(ctx)
		if err != nil {
			text := x.Spec().Name + " does not answer: how its users fare is not known"
			if !slices.Contains(v.p.Silent, x.Spec().Name) { // which the plan has said
				v.ill = errors.New(text)
			}
			return text
		}
		first, seen := v.first[x.Spec().Name]
		gone, ok := countedBy(view.Side(v.p.To)).since(first)
		if !seen || !ok {
			return fmt.Sprintf("%s held for %v", v.p.To, v.p.Verify)
		}
		sum.Requests, sum.Errors = sum.Requests+gone.Requests, sum.Errors+gone.Errors
	}
	if v.p.Back && sum.Requests >= enoughAtEnd && sum.percent() > v.allowed() {
		v.ill = fmt.Errorf("users are back on %s, and %.0f %% of its answers are errors (%d of %d): it is not well either", v.p.To, sum.percent(), sum.Errors, sum.Requests)
		return v.ill.Error()
	}
	return fmt.Sprintf("%s held for %v: %d answers, %d errors", v.p.To, v.p.Verify, sum.Requests, sum.Errors)
}
