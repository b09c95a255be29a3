// Package cli has the commands for services, and the entry that registers the system.
package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/builds"
	"ringside/actions/services"
	"ringside/actions/services/backup"
	"ringside/actions/services/deploy"
	"ringside/actions/services/exposure"
	"ringside/actions/services/gate"
	"ringside/actions/services/inplace"
	"ringside/actions/services/lock"
	"ringside/actions/services/machines"
	"ringside/actions/services/oneoff"
	"ringside/actions/services/removal"
	"ringside/actions/services/swap"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/build"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/traffic"
	"ringside/views/cli"
	"ringside/views/screen"
	view "ringside/views/services"
)

// System returns the system's pages, actions and commands.
func System(a *cli.App) cli.System {
	s := view.System(a.Traffic)
	builder := builds.Set{Ahead: deploy.Ahead{World: a, Registries: a}, Store: func() *build.Store { return a.Builds }}
	deploys := deploy.Actions(a, a)
	deploys[0] = builder.BuildingFirst(deploys[0])
	s.Actions = slices.Concat(deploys, swap.Actions(a), []actions.Action{oneoff.Action(a)}, backup.Actions(a, deploy.FindProject), []actions.Action{deploy.Replace(a), removal.Action(a)})
	ofMachines := machines.Strategy{World: a, Builds: builder.Store}
	s.Actions = ofMachines.Extend(inPlace(a).Extend(s.Actions))
	s.Guards = append(deploy.Guards(a), swap.Guards(a)...)
	s.Guards = append(s.Guards, backup.RestoreGuard(a), backup.UpgradeGuard(), inplace.ResumeGuard(), lock.OvertakenGuard(a))
	s.Checks = serviceChecks(a)
	configured := cmp.Or(a.Fleet, &fleet.Fleet{})
	return cli.System{
		System:   s,
		Jobs:     append(swap.Jobs(configured), backup.Jobs(a, configured)...),
		Commands: func() []*cobra.Command { return append(releases(a), servicesCommand(a)) },
		Choosers: cli.Choosers{fleet.KindService: newChooser},
		Status: func(snap *screen.Snapshot) cli.Section {
			var rows []serviceRow
			for _, r := range view.Rows(snap.Services, snap.Holds, snap.Now) {
				rows = append(rows, serviceRow{"service", r})
			}
			states := snap.States()
			columns := cli.ColumnsOf(serviceColumns(a), func(r serviceRow) view.Row {
				r.Health = view.DescribeHealth(r.Health, states.SignOf(fleet.Target{Kind: fleet.KindService, Name: r.Service}))
				return r.Row
			})
			return cli.SectionOf(a.Output, rows, columns, func(r serviceRow) bool { return r.Error != "" })
		},
	}
}

func inPlace(a *cli.App) inplace.Strategy {
	return inplace.Strategy{World: a, Reach: func(e fleet.Engine) *ssh.Host {
		if login, isOverSSH := inplace.LoginOf(e); isOverSSH {
			return a.SSH.Reach(login)
		}
		return nil
	}}
}

// serviceRow is a row of "services list" as it appears in "status".
type serviceRow struct {
	Kind string `json:"kind"` // service
	view.Row
}

func serviceChecks(a *cli.App) (out []screen.Check) {
	if a.Fleet == nil {
		return nil
	}
	for _, s := range a.Fleet.Services {
		out = append(out, screen.Check{Kind: "service", Name: s.Name, Do: func(ctx context.Context) (string, error) { return checkService(ctx, a, s) }})
		if s.Backups.IsConfigured() {
			out = append(out, screen.Check{Kind: "backups", Name: s.Name, Do: func(ctx context.Context) (string, error) { return checkBackups(ctx, a, s) }})
		}
	}
	return out
}

// checkService checks what a deploy would need: the service's Compose file, its proxies,
// and a route from each proxy to each colour's published address.
func checkService(ctx context.Context, a *cli.App, s fleet.Service) (string, error) {
	if s.Machines != nil {
		return checkMachines(ctx, a, s)
	}

	var errs []error
	if !s.InPlace {
		errs = deploy.CheckRoles(ctx, s)
	} else if err := inPlace(a).Check(ctx, s); err != nil {
		errs = append(errs, err)
	}

	var open []string
	for _, e := range s.Engines {
		if s.Headless() || s.InPlace {
			break
		}
		spec, err := deploy.Describe(ctx, s, e, fleet.Blue)
		if err != nil {
			errs = append(errs, err)
			break // all engines use the same file
		}
		if spec.HostNetwork() {
			open = append(open, e)
		}
		if engine, ok := a.Docker.Engine(e); ok {
			missing, _ := engine.LacksNetworks(ctx, spec.NetworkNames()...) // a failing engine is reported by its own check
			for _, n := range missing {
				if _, own := spec.Own[n]; !own {
					errs = append(errs, fmt.Errorf("%s has no network %s; create it with docker network create %[2]s", e, n))
				}
			}
		}
	}
	st := services.Now(ctx, a.Stores.LatestEnv, a, s)
	var t services.Findings
	if err := deploy.CheckProxies(ctx, &t, a, &st); err != nil {
		errs = append(errs, err)
	}
	t.Include(services.CheckSilentProxies(st, actions.Block, "a swap would not move its users"))
	t.Include(services.CheckProxies(st, false))
	deploy.SharedNames(ctx, &t, s, nil)
	for _, c := range fleet.Colours {
		t.Include(services.CheckAddresses(st.Service, c, open...))
	}
	for _, f := range t {
		if f.Level == actions.Block && f.Guard != "canary" {
			errs = append(errs, fmt.Errorf("%s %s", f.Subject, f.Text))
		}
	}
	for _, f := range deploy.CheckGuards(ctx, services.Without{World: a, Deaf: st.Deaf}, st.Service) {
		if f.Unchecked {
			a.Complain("warn: %s %s", f.Subject, f.Text)
		} else {
			errs = append(errs, fmt.Errorf("%s %s", f.Subject, f.Text))
		}
	}
	mend := ""
	for _, f := range t {
		isEngines := f.Key == survey.GapBoot || f.Key == survey.GapEngine // its own check says that
		if f.Guard == deploy.ReadinessGuard && !isEngines {
			mend += fmt.Sprintf(". %s: %s", f.Subject, f.Text)
		}
	}
	var shared []string
	s.Compose.Project, shared = deploy.CheckData(ctx, a.Fleet, services.Without{World: a, Deaf: st.Deaf}, st.Service)
	ofBuilds, unbuildable := services.CheckBuilds(ctx, s)
	errs = append(errs, unbuildable...)
	shared = slices.Concat(shared, ofBuilds, exposure.DescribeFiles(ctx, s), exposure.DescribePorts(ctx, s))
	for _, text := range append(shared, deploy.Unapplied(ctx, a.Fleet, a, s, deploy.Reported{Engines: st.Deaf, Errors: errs})...) {
		a.Complain("note: %s: %s", s.Name, text)
	}
	for _, p := range st.Proxies {
		if p.View == nil {
			continue
		}
		if s.Canary.Shares != nil && p.View.NoCanary != "" {
			errs = append(errs, fmt.Errorf("%s cannot split users for a canary: %s", p.Name, p.View.NoCanary))
		}
		for _, g := range gaps(ctx, a, s, p.Name, p.View) {
			switch {
			case g.Promise == traffic.Switches:
				errs = append(errs, fmt.Errorf("%s: %s", p.Name, g))
			case a.Flags.Output == "table" && a.Width() > 0: // the table would cut the advice short
				a.Complain("warn: %s/%s: %s", s.Name, p.Name, g)
			default:
				mend += fmt.Sprintf(". Warning: %s: %s", p.Name, g)
			}
		}
	}
	detail := fmt.Sprintf("%s is live, %s", st.Live, human.Count(len(st.Proxies), "proxy"))
	if s.Headless() {
		detail = cmp.Or(st.Why, fmt.Sprintf("%s is live, no proxy", st.Live))
	}
	if st.Live == "" {
		return detail + mend, cmp.Or(joined(errs), screen.ErrCaveat)
	}
	if st.Colour(st.Live).Empty() && st.Colour(st.Live.Other()).Empty() {
		if s.FromCompose {
			return "not deployed yet; run " + firstDeploy(a.SameFleet(), s.Name) + mend, cmp.Or(joined(errs), screen.ErrCaveat)
		}
		return fmt.Sprintf("not deployed yet; for the first release, run %s deploy %s TAG --swap", a.SameFleet(), s.Name) + mend, cmp.Or(joined(errs), screen.ErrCaveat)
	}
	if s.InPlace {
		return "deployed in place" + mend, cmp.Or(joined(errs), screen.CaveatIf(mend != ""))
	}
	ways, blind := gate.FindWays(ctx, a, st.Service)
	for _, x := range s.Traffic {
		if x.Traefik != nil && (x.Traefik.Create || s.FromCompose) { // its file has no previews, by design
			delete(blind, x.Name)
		}
	}
	var how []string
	for _, w := range ways {
		how = append(how, w.String())
	}
	if len(how) > 0 {
		detail += ", the gate tests releases " + strings.Join(how, ", ")
	}
	if len(blind) > 0 {
		detail += ", the gate cannot use " + gate.JoinReasons(blind)
	}
	return detail + mend, cmp.Or(joined(errs), screen.CaveatIf(len(blind) > 0 || mend != ""))
}

// checkMachines is checkService for machines. Their cloud has a check of its own.
func checkMachines(ctx context.Context, a *cli.App, s fleet.Service) (string, error) {
	st := services.Now(ctx, a.Stores.LatestEnv, a, s)
	t := services.CheckSilentProxies(st, actions.Block, "a swap would not move its users")
	t.Include(services.CheckProxies(st, false))
	for _, c := range fleet.Colours {
		t.Include(services.CheckSlotSettings(ctx, services.Without{World: a, Silent: st.Silent}, s, c, s.Machines.Count))
		t.Include(services.CheckAddresses(st.Service, c))
	}

	var errs []error
	for _, f := range t {
		if f.Level >= actions.Warn && f.Guard != "canary" {
			errs = append(errs, fmt.Errorf("%s %s", f.Subject, f.Text))
		}
	}

	switch live := st.Colour(st.Live).Group(); {
	case st.Deaf != nil:
		return "its machines are unknown", cmp.Or(joined(errs), st.EngineErr(s.Machines.Cloud))
	case st.IsNeverDeployed():
		return fmt.Sprintf("not deployed yet; for the first release, run %s deploy %s --swap", a.SameFleet(), s.Name), cmp.Or(joined(errs), screen.ErrCaveat)
	case st.Live == "" || live == nil:
		return "no machines are known to be live", cmp.Or(joined(errs), screen.ErrCaveat)
	default:
		return fmt.Sprintf("%s is live: %s", st.Live, st.DescribeCost(live)), joined(errs)
	}
}

// gaps returns the gaps in a proxy's view, and adds one if its access log is behind.
func gaps(ctx context.Context, a *cli.App, s fleet.Service, proxy string, v *traffic.View) []traffic.Gap {
	limit := cli.CheckLimit
	if end, ok := bound.Deadline(ctx); ok {
		limit = min(limit, time.Until(end)/2) // leave time for the other checks
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, x := range a.Proxies(s.Name) {
		if x.Spec().Name != proxy || v.Uncounted() != "" {
			continue
		}
		if g := x.CatchUp(ctx, time.Now()); g != nil {
			return append(slices.Clip(v.Gaps), *g)
		}
	}
	return v.Gaps
}

// joined combines errors into one line. It returns nil if there are none.
func joined(errs []error) error {
	var out []string
	for _, err := range errs {
		out = append(out, err.Error())
	}
	if len(out) == 0 {
		return nil
	}
	return errors.New(strings.Join(out, "; "))
}
