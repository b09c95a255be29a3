package sandboxes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/containers/proxies"
	"ringside/actions/services"
	"ringside/backends/base/retry"
	"ringside/backends/docker/routes"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sandbox"
)

// createLimit allows for pulling and building large images.
const createLimit = 30 * time.Minute

// creation carries out an order. The lease is written first, so that anything created
// afterwards is reaped even if the run is never resumed.
type creation struct {
	sandbox.Handle
	order
	lease     sandbox.Lease
	addresses proxies.Addresses // of the containers that an update replaces
}

func (o order) assemble(set *sandbox.Set) (*actions.Plan, error) {
	raw, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	p := &actions.Plan{Kind: UpID, Params: raw, Harmless: true}
	c := creation{order: o, addresses: proxies.Addresses{}}
	if c.Handle, err = Ordered(set, p); err != nil {
		return nil, err
	}
	if c.lease, err = sandbox.ParseLease(o.Lease); err != nil {
		return nil, err
	}
	t := o.Items[0].Target
	c.IsNew = o.recipe != nil && !o.Exists
	reserve, reserved := once(c.reserve)
	isBuilt := holds(c.Handle, false, func(s *sandbox.Sandbox) bool { return s.Built })
	isReserved := func(ctx context.Context) (bool, error) {
		if reserved() { // if it is gone again, the next step says why
			return true, nil
		}
		return isBuilt(ctx)
	}
	start, startedOnce := once(c.start)
	steps := []actions.Step{
		{Key: "reserve", Name: "reserve " + t.String() + " for " + c.lease.Owner, Do: reserve, Done: isReserved},
		{Key: "create", Name: "create " + o.Makes, Do: c.build, Done: isBuilt},
		{Key: "start", Name: "start " + t.String(), Do: start, Done: started(c.Handle, startedOnce), Effects: c.startEffects()},
	}
	for i := range steps {
		if steps[i].Final = "the sandbox already existed"; !o.Exists {
			steps[i].Undo = func(ctx context.Context, p actions.Progress) error { return c.withdraw(ctx, p.Log) }
			steps[i].UndoEffects = actions.Destroys.On(t)
			steps[i].UndoRequires = []actions.Precondition{{Text: "nobody has extended the sandbox", Holds: c.unwanted}, requireDeletable(c.Handle)}
			steps[i].Undone = holds(c.Handle, true, deleted)
		}
	}
	if o.Exists {
		steps = steps[1:]
	}
	if o.Revision != nil {
		steps[0] = c.updateStep()
		steps = append(steps, c.reloadStep())
	}
	if o.Wait {
		steps = append(steps, lookStep("healthy", "wait until "+t.String()+" is healthy", c.await))
		if template, _ := set.Template(c.lease.Template); template.Cloud != "" && template.Port == 0 {
			steps[len(steps)-1].Unchecked = "whether " + t.Name + " answers, since its template has no port:"
		}
	} else if c.Provider.Target().Kind == fleet.KindEngine {
		steps = append(steps, lookStep("running", "check that no container of "+t.String()+" has failed", c.checkRunning))
	}
	for _, s := range steps {
		s.Target, s.Timeout = t, createLimit
		s.AddEffectsBothWays(actions.Changes.On(o.Items[0].Touches...)...)
		p.Steps = append(p.Steps, refreshing(set, s))
	}
	p.Title, p.Targets = "create sandbox "+t.Name+" on "+t.Scope, append(p.Targets, t)
	if o.Revision != nil {
		p.Title = "update sandbox " + t.Name + " on " + t.Scope
		p.Outcome = "The containers that have changed are down while they are replaced. The sandbox keeps its volumes and its address."
	}
	return p, nil
}

// lookStep returns a step that changes nothing, and is done once look has passed.
func lookStep(key, name string, look func(context.Context) error) actions.Step {
	do, hasPassed := once(look)
	return actions.Step{
		Key:    key,
		Name:   name,
		Looks:  true,
		Do:     do,
		Done:   func(context.Context) (bool, error) { return hasPassed(), nil },
		Undo:   func(context.Context, actions.Progress) error { return nil },
		Undone: func(context.Context) (bool, error) { return true, nil },
	}
}

func (c creation) startEffects() []actions.Effect {
	s := &starting{Handle: c.Handle, target: c.Items[0].Target}
	if c.recipe != nil {
		s.recipe = *c.recipe
		if !c.Exists && !s.recipe.MayHaveRivals() {
			return nil
		}
	}
	return s.effects()
}

// template returns the template to create the sandbox from. A run does not record it, since
// it may hold secrets.
func (c creation) template(ctx context.Context) (sandbox.Recipe, error) {
	if c.recipe != nil {
		return *c.recipe, nil
	}
	r, err := c.Set.Recipe(ctx, &c.lease)
	r.StartEmpty(c.Empty)
	r.Reroute(routes.Renaming{Owner: c.lease.Name, Taken: c.Taken})
	return r, err
}

func (c creation) withdraw(ctx context.Context, log sandbox.Log) error {
	return c.Delete(ctx, func(*sandbox.Sandbox, *sandbox.Facts) error { return nil }, log)
}

// unwanted fails if the sandbox was extended after this run created it.
func (c creation) unwanted(ctx context.Context) error {
	s, _, err := c.Read(ctx)
	if err == nil && !s.Deleting && s.Ends.After(c.lease.Ends) {
		return advice.Errorf("it was extended until %s; to delete it anyway, run: %s", stamp(s.Ends), advice.Action("sandbox.drop", s.Target()))
	}
	return err
}

// reserve stores the lease and then reads every place again. If two callers reserve the
// same name concurrently, at least one sees the other and withdraws.
func (c creation) reserve(ctx context.Context) error {
	_, _, err := c.Read(ctx)
	if errors.Is(err, sandbox.ErrGone) {
		if !c.Set.Now().Before(c.lease.Ends) {
			return actions.NothingDone(errors.New("its lease would already have expired; create a new sandbox"))
		}
		var r sandbox.Recipe
		if r, err = c.template(ctx); err == nil {
			err = c.Provider.Reserve(ctx, r, c.lease)
		}
	}
	if err != nil {
		return err
	}
	all := c.Set.Survey(ctx, slices.DeleteFunc(c.Set.Used(), func(p sandbox.Provider) bool { return slices.Contains(c.Silent, p.Target().Name) })).Sandboxes
	why := ""
	if twin := namesake(all, &sandbox.Sandbox{Lease: c.lease}); twin != nil && !twin.Deleting {
		why = fmt.Sprintf("someone else is creating %s at the same time", twin.Target())
	}
	// Of the sandboxes that are reserved but not built, count only the earlier ones;
	// otherwise every caller would withdraw.
	ahead := slices.DeleteFunc(all, func(s *sandbox.Sandbox) bool {
		return !s.Built && (s.Created.After(c.lease.Created) || s.Created.Equal(c.lease.Created) && s.ID > c.ID)
	})
	if over := sandbox.LimitsOf(c.Set.Fleet, c.lease.Owner).Crowded(&c.lease, ahead); over != nil && !c.Over {
		why = over[0]
	}
	if why == "" {
		return nil
	}
	// If it is already built, someone else has joined it and is using it.
	errBuilt := errors.New("built")
	err = c.Delete(ctx, func(s *sandbox.Sandbox, _ *sandbox.Facts) error {
		if s.Built {
			return errBuilt
		}
		return nil
	}, func(string, ...any) {})
	if errors.Is(err, errBuilt) {
		return nil
	}
	return errors.Join(errors.New(why), err)
}

// build creates the parts and lists them in the lease.
func (c creation) build(ctx context.Context, p actions.Progress) error {
	s, _, err := c.Read(ctx)
	if err == nil {
		err = s.Usable(c.Set.Now())
	}
	if err != nil {
		return actions.NothingDone(err)
	}
	r, err := c.template(ctx)
	if err != nil {
		return actions.NothingDone(err)
	}

	e, _ := c.Set.Engine(s.RunsOn.Name)
	r.Builder = services.NewBuilder(ctx, e, p)
	defer services.NoteUnpulled(p, r.Builder)

	failed, dropped := c.Provider.Build(ctx, r, s, p.Log), false
	filled := c.ListFilled(ctx, r, s)
	_, err = c.Update(ctx, func(s *sandbox.Sandbox, _ *sandbox.Facts) error {
		if dropped = s.Deleting || s.Lost != ""; dropped {
			return errors.New("the sandbox was deleted while it was being created")
		}
		if failed == nil {
			s.Built, s.Listed = true, s.List()
			s.Filled = append(s.Filled, filled...)
		}
		return nil
	})
	if errors.Is(err, sandbox.ErrAborted) {
		return err
	}
	if dropped { // the process that deleted it missed the parts created since
		err = errors.Join(err, c.withdraw(ctx, p.Log))
	}
	return errors.Join(failed, err)
}

// start refuses to write where another sandbox does, if that one has appeared since the plan.
func (c creation) start(ctx context.Context) error {
	if c.writesOutside() {
		s, _, err := c.Read(ctx)
		if err != nil {
			return actions.NothingDone(err)
		}
		for _, share := range s.Shares {
			if share.Collides() && s.NeverRan() && !slices.Contains(c.Shared, share.Name) {
				return actions.NothingDone(advice.Errorf("not started: it may overwrite the data of %s, which also writes to %s; to start it anyway, run: %s",
					strings.Join(share.With, ", "), share.Name, advice.Action("sandbox.wake", s.Target())))
			}
		}
	}
	return c.Wake(ctx)
}

// writesOutside is false if the sandbox is known to use nothing outside itself.
func (c creation) writesOutside() bool { return c.recipe == nil || c.recipe.Outlets() != nil }

// Times of an "up" that does not wait for health.
const (
	earlyExit    = time.Second // for so long, no part may fail
	restartLimit = time.Minute // for a part that crashes until another, such as its database, has started
)

// checkRunning fails if a part fails right after its start, and does not recover. One that is still starting passes.
func (c creation) checkRunning(ctx context.Context) error {
	s, _, err := c.Read(ctx)
	if err != nil {
		return err
	}

	began := time.Now()
	for wellSince := began; ; {
		pause := 50 * time.Millisecond
		_, err := c.Provider.Awaited(ctx, s)
		switch {
		case errors.Is(err, sandbox.ErrRestarting) && time.Since(began) < restartLimit:
			pause = time.Second // each such answer reads its log
			wellSince = time.Now().Add(pause)
		case err != nil, time.Since(wellSince) >= earlyExit:
			return err
		}
		if err := retry.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// await waits until every part is ready, and fails as soon as one cannot become ready.
func (c creation) await(ctx context.Context) error {
	s, _, err := c.Read(ctx)
	if err != nil {
		return err
	}
	defer c.KeepLogIfLate(ctx, s)

	pause := retry.Backoff{Min: 50 * time.Millisecond, Max: time.Second}
	if s.RunsOn.Kind == fleet.KindEngine { // asking it is cheap
		pause.Max = 100 * time.Millisecond
	}
	for {
		waits, err := c.Provider.Awaited(ctx, s)
		if waits == "" {
			return err
		}
		if !pause.Wait(ctx) {
			return errors.New(waits)
		}
	}
}
