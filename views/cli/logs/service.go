package logs

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/logs"
	"ringside/views/cli"
)

// PrintService prints the logs of a service's live release, or of some of its roles.
func (o *Options) PrintService(ctx context.Context, a *cli.App, s fleet.Service, roles []string) error {
	st := services.Look(ctx, a, s)
	if s.Machines != nil {
		return refuseMachines(st)
	}

	containers, err := findContainers(ctx, a, st, roles)
	if errors.Is(err, services.ErrNoPart) {
		return cli.Usagef("%w; see %s", err, advice.Command("services show", s.Name))
	} else if err != nil {
		return err
	}
	if st.LiveWhereRead() == "" && containers == nil {
		return advice.Errorf("the live colour of %s is unknown: %s; for its containers, see %s", s.Name, st.Why, advice.Command("services show", s.Name))
	}

	if o.opensView(a) && len(roles) == 0 {
		return o.openView(a, s.Target())
	} else if o.opensView(a) && containers != nil {
		return o.openView(a, listTargets(containers)...)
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

	var feeds []logs.Feed
	for _, c := range containers {
		feeds = append(feeds, newPartFeed(a, c, o.windowOn(ctx, a, c.Engine)))
	}
	p := printer{App: a, hasNames: true, hasTimes: o.timestamps}
	if err := p.printPast(ctx, feeds); err != nil || !o.follow {
		return cmp.Or(err, cli.ExitQuietly(code))
	}

	window, _ := o.window(o.began) // Check has reported any error
	live := &liveRelease{printer: p, service: s, roles: roles, colour: st.LiveWhereRead(), began: time.Now(), until: window.Until}
	return live.follow(ctx, feeds)
}

func newPartFeed(a *cli.App, c *docker.Container, window docker.LogOptions) logs.Feed {
	e, _ := a.Engine(c.Engine)
	return &logs.ContainerFeed{Title: fleet.Spoken(a.Names().NameParts(c.Target().String())), Engine: e, Container: c, Window: window}
}

// liveRelease follows whichever containers of a service are live.
type liveRelease struct {
	printer
	service      fleet.Service
	roles        []string
	colour       fleet.Colour
	began, until time.Time // by this machine's clock

	printing sync.Mutex
}

func (r *liveRelease) follow(ctx context.Context, feeds []logs.Feed) error {
	reading := ctx
	if !r.until.IsZero() {
		var cancel context.CancelFunc
		reading, cancel = context.WithDeadline(ctx, r.until)
		defer cancel()
	}

	err := logs.Follower{Each: r.printLine, Report: r.report, Select: r.selectLive}.Run(reading, feeds)
	if ctx.Err() != nil {
		return cli.ExitQuietly(cli.ExitCancelled)
	}
	return err
}

func (r *liveRelease) selectLive(ctx context.Context) logs.Selection {
	st := services.Look(ctx, r.App, r.service)
	colour := st.LiveWhereRead()
	if colour != "" && colour != r.colour {
		release, _ := st.Colour(colour).Release()
		r.say("%s is live now", services.DescribeColour(colour, release))
		r.colour = colour
	}

	now := logs.Selection{IsPartial: colour == "", Linger: st.Drain} // until its last requests have ended
	containers, _ := findContainers(ctx, r.App, st, r.roles)         // a part may be missing while it is replaced
	for _, c := range containers {
		now.Feeds = append(now.Feeds, newPartFeed(r.App, c, docker.LogOptions{Since: onEngine(ctx, r.App, c.Engine, r.began)}))
	}
	return now
}

func (r *liveRelease) printLine(l logs.Line) error {
	r.printing.Lock()
	defer r.printing.Unlock()
	return r.print(l)
}

func (r *liveRelease) report(e logs.Event) {
	if e.Change == logs.Lost {
		r.say("lost the log of %s: %v", e.Log.Name, e.Err)
	}
}

func (r *liveRelease) say(format string, args ...any) {
	r.printing.Lock()
	defer r.printing.Unlock()
	r.Complain(format, args...)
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

// refuseMachines names the command for the console of a live machine, or else of any.
func refuseMachines(st deployed.Service) error {
	machines := slices.Concat(st.Blue.Replicas(), st.Green.Replicas())
	if st.Live != "" && !st.Colour(st.Live).Empty() {
		machines = st.Colour(st.Live).Replicas()
	}
	if len(machines) == 0 {
		return cli.Usagef("%s consists of machines, and none was found; see %s", st.Name, advice.Command("services show", st.Name))
	}
	return cli.Usagef("%s consists of machines; for the console of one, run: %s", st.Name, advice.Command("instances logs", machines[0].String()))
}
