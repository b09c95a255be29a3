package deploy

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/actions/services/lock"
	"ringside/actions/services/swap"
	"ringside/backends/fleet"
)

// results holds what the checks have found and decided. Each check is a function of the facts. If it
// depends on another check, it takes that one's result as an argument. Otherwise their order only sets
// the order of the findings.
type results struct {
	services.Findings

	roles     rolePlan
	needs     needPlan
	volumes   volumePlan // has all containers of the release
	servers   serverPlan
	upkeep    upkeepPlan
	setups    ProxySetups
	origin    record.Origin
	unapplied []string

	live     *liveSite
	swap     *swap.Params
	ending   *swap.Ending
	ways     []gate.Way
	takeover []string
}

// merge adds the findings of one check, apart from those that an earlier check has had.
func (r *results) merge(more services.Findings) {
	r.Include(slices.DeleteFunc(more, func(f actions.Finding) bool { return r.Says(f.Subject, f.Text) }))
}

// checkRelease covers the containers of the release, and their data.
func (r *results) checkRelease(ctx context.Context, f *facts) error {
	findings, err := checkEngines(f)
	if err != nil {
		return err
	}
	r.merge(findings)

	var ofNeeds services.Findings
	if r.needs, ofNeeds, err = checkNeeds(ctx, f); err != nil {
		return err
	}
	if r.roles, findings, err = checkRoles(ctx, f, r.needs); err != nil {
		return err
	}
	r.merge(findings)
	r.merge(ofNeeds)

	f.setups.Judge(ctx, &r.Findings, f.World, f.service, f.run, f.hasFlag("start-missing"))
	r.setups = f.setups.PlanRouting(ctx, &r.Findings, f.World, f.service, nil)
	r.merge(checkSiblings(f))

	r.unapplied, findings = checkUnapplied(ctx, f, r.needs.unreadEngines)
	r.merge(findings)
	r.merge(checkLeftBehind(ctx, f, r.needs.longLived))

	r.volumes, findings = checkVolumes(ctx, f, planWebPlaces(f), r.roles.places)
	r.merge(findings)

	r.origin, findings = checkDifferences(ctx, f, r.needs)
	r.merge(findings)
	r.merge(checkSharedData(ctx, f))

	r.origin, findings = checkRepeat(ctx, f, r.origin)
	r.merge(findings)

	r.origin.Variables, findings = checkVariables(f, r.needs)
	r.merge(findings)

	r.origin.KeepsGuards, findings = checkLabels(ctx, f)
	r.merge(findings)

	r.origin.Inputs = f.sumInputs()
	r.ending = planEnding(f)
	return nil
}

// checkRollout covers the way of the release to its users. It follows checkRelease.
func (r *results) checkRollout(ctx context.Context, f *facts) (err error) {
	var findings services.Findings
	r.servers, findings = checkServers(ctx, f)
	r.merge(findings)

	SharedNames(ctx, &r.Findings, f.service, f.tenants.listContainers())
	if !f.hasLiveImage() {
		r.merge(services.CheckEarlierFailure(f.state, f.runs, f.release))
	}

	front := gate.VisitFrontPage(ctx, &r.Findings, f.env, f.World, f.present)
	r.live = findLiveSite(f, front)
	noteUnsharedAssets(&r.Findings, f.service, front)
	if r.swap, findings, err = checkSwap(ctx, f, r.servers, front); err != nil {
		return err
	}

	r.merge(findings)
	r.merge(checkMigrations(f, r.roles))
	if r.swap != nil {
		r.merge(services.CheckSwitchCosts(f.state, false))
	}

	r.ways = gate.ChooseWays(ctx, &r.Findings, services.Without{World: f.World, Silent: f.present.Silent}, f.stateForRequests(), actions.Warn)
	r.merge(services.CheckRestore(f.service, f.state.History))
	r.takeover = lock.Lock{World: f.World, Service: f.service, Deploys: true}.Check(ctx, &r.Findings, f.env)

	if findings, err = checkReplacedColour(ctx, f); err != nil {
		return err
	}
	r.merge(findings)

	r.upkeep, findings, err = checkUpkeep(ctx, f, r.roles)
	r.merge(findings)
	return err
}

func checkSilentProxies(f *facts) services.Findings {
	if f.idleColour().Empty() {
		return services.CheckSilentProxies(f.present, actions.Warn, "no test requests go through it, and its users stay where they are until it is back")
	}
	return services.CheckSilentProxies(f.present, actions.Block, fmt.Sprintf("its users may still be on %s, which this deploy replaces", f.colour))
}

// checkSwap returns the parameters of the swap, or nil if users stay where they are.
func checkSwap(ctx context.Context, f *facts, servers serverPlan, front gate.FrontPage) (_ *swap.Params, findings services.Findings, _ error) {
	if !f.hasFlag("swap") {
		return nil, nil, nil
	}

	p := swap.Prepare(f.env, f.present, f.run)
	p.Will = f.release
	p.Contract = f.hasFlag("contract-migration")
	p.Without = f.without
	p.Partial = servers.takeOut != nil
	p.Carries = f.carriesCopies()
	if err := p.AddCanary(&findings, f.present, f.args[swap.CanaryArg.Name]); err != nil {
		return nil, nil, err
	}

	p.NoteOverlap(&findings, f.state)
	p.Survey(ctx, f.env, f.World, &findings)
	p.NoteFrontPage(f.env, f.service, front)
	return &p, findings, nil
}

// checkMigrations finds the contract migrations that the release has, or that it may not work with.
func checkMigrations(f *facts, roles rolePlan) (findings services.Findings) {
	if !f.hasFlag("swap") {
		return services.CheckContract(f.state, f.release, actions.Warn)
	}

	migratesForward := f.service.Has(fleet.Job) && !roles.isOlder
	swap.Migrations(&findings, f.state, f.hasFlag("contract-migration"), migratesForward || f.hasLiveImage())
	if !actions.HasFinding(findings, "migration/live") {
		findings.Include(services.CheckContract(f.state, f.release, actions.Block))
	}
	return findings
}

// checkReplacedColour reports what the deploy destroys: a colour kept for rollback, and any
// sessions still open on it.
func checkReplacedColour(ctx context.Context, f *facts) (findings services.Findings, _ error) {
	old := f.idleColour()
	if old.Empty() {
		return nil, nil
	}

	// The sessions of users who are about to leave it, or whom it has failed, must not hold up the fix.
	cannotServe := f.ending != nil && f.ending.Kind == swap.Stays
	if !f.ending.MovesUsers() && !cannotServe {
		findings.Include(services.CheckOpenSessions(f.state, old))
	}
	findings.Include(checkLastGood(f))
	if f.env.Ledger == nil {
		return findings, nil
	}

	replaced := map[string]bool{}
	for _, at := range old.Engines {
		for _, c := range at.Web() {
			replaced[services.ContainerTarget(f.service, at.Engine, c.ID, c.Name).Key()] = true
		}
	}

	holds, err := f.env.Ledger.Holds(ctx)
	for _, h := range holds {
		if h.KeepsColour() && replaced[h.Target.Key()] {
			findings.Add("hold/replaced", actions.Note, h.Target.String(), "%s: %s until %s; this deploy replaces it", h.By, h.Why, describeEnd(h))
			break
		}
	}
	return findings, err
}

func describeEnd(h actions.Hold) string {
	if h.Until.IsZero() {
		return "released"
	}
	return h.Until.Local().Format(time.TimeOnly)
}
