package guards

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/actions/reading/ringpush"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/swift"
)

// checkLosses reports what goes down with the daemons, containers, instances and hosts that a plan
// has yet to take down. What the run has taken down already shows in the reading.
func checkLosses(_ context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if env.Fleet == nil || p.AtRisk() == nil {
		return actions.DoesNotApply
	}

	answer := actions.Join("runs there", checkMachines(env, p), checkDaemons(env, p), checkContainers(env, p))
	for i, f := range answer.Findings {
		if f.ID() == "partitions/unarrived" && unsettledByRun(env, p, f.Subject) {
			answer.Findings[i].Level = actions.Note
		}
	}
	return answer
}

// unsettledByRun reports whether the run itself is why a cluster's replication looks unfinished: a
// node that it took down reports no pass, and the others fail to reach it. What was unfinished before
// is in the confirmed plan, so only a ring that was pushed since is news.
func unsettledByRun(env *actions.Env, p *actions.Plan, cluster string) bool {
	at := slices.IndexFunc(env.Fleet.Clusters, func(c fleet.Cluster) bool { return c.Name == cluster })
	if at < 0 {
		return false
	}
	o := swift.Latest(env.Fleet, env.Fleet.Clusters[at], env.State(), env.Now(), nil)

	outage := impact.OutageOf(p.EffectsBehind())
	isNode := func(host string) bool { return len(o.NodesOf(host)) > 0 }
	if !slices.ContainsFunc(slices.Concat(outage.Hosts, outage.DaemonHosts), isNode) {
		return false
	}

	began := env.Now()
	for _, s := range p.Recorded {
		if !s.Started.IsZero() && s.Started.Before(began) {
			began = s.Started
		}
	}
	if p.Origin != nil {
		began = p.Origin.Created
	}
	return !slices.ContainsFunc(ringpush.Pushes(o), func(push ringpush.Push) bool { return push.Pushed.After(began) })
}

// simultaneousEffects returns the sets of remaining effects that may be in place at the same time.
func simultaneousEffects(p *actions.Plan) (sets [][]actions.Effect) {
	lasting := slices.DeleteFunc(p.EffectsAhead(), func(e actions.Effect) bool { return e.Awaited || !e.Interrupts() })
	for _, wave := range p.EffectsByWave() {
		passing := slices.DeleteFunc(wave, func(e actions.Effect) bool { return !e.Awaited || !e.Interrupts() })
		if len(passing) > 0 {
			sets = append(sets, slices.Concat(lasting, passing))
		}
	}

	if sets == nil {
		return [][]actions.Effect{lasting}
	}
	return sets
}

// keepWorst adds a finding about one wave, so that each kind of loss is listed once, at its worst.
func keepWorst(found []actions.Finding, f actions.Finding) []actions.Finding {
	i := slices.IndexFunc(found, func(o actions.Finding) bool {
		return o.ID() == f.ID() && o.Subject == f.Subject && slices.Equal(o.Affects, f.Affects)
	})
	if i < 0 {
		return append(found, f)
	}

	f.Total = max(f.Total, found[i].Total)
	found[i].Total = f.Total
	if cmp.Or(cmp.Compare(f.Level, found[i].Level), cmp.Compare(f.Extent, found[i].Extent)) > 0 {
		found[i] = f
	}
	return found
}

func checkMachines(env *actions.Env, p *actions.Plan) actions.Answer {
	outage := impact.OutageOf(p.EffectsAhead())
	losses, spared := outage.MachineLoss(env.Fleet, env.State(), env.Now())
	losses = impact.WithoutSilence(env.Fleet, losses, actions.DetailsOf[impact.FoundSilent](p))
	answer := impact.GuardAnswer(losses, spared)

	for i, f := range answer.Findings {
		if f.ID() == "services/unknown" && tookProxyDown(env, p, f.Subject) {
			answer.Findings[i].Within = append([]string{"services/reduced", "services/idle"}, f.Within...)
		}
	}
	answer.Findings = append(answer.Findings, offerMaintenance(p, losses)...)
	return answer
}

// tookProxyDown reports whether the run itself is why a service's proxy does not answer.
func tookProxyDown(env *actions.Env, p *actions.Plan, service string) bool {
	down := impact.OutageOf(p.EffectsBehind()).Hosts
	spec, _ := env.Fleet.Service(service)
	return slices.ContainsFunc(spec.Traffic, func(t fleet.Traffic) bool { return slices.Contains(down, t.SSH) })
}

// offerMaintenance points to the rolling reboot, if hosts restart in a way that users would notice.
func offerMaintenance(p *actions.Plan, losses []impact.Loss) []actions.Finding {
	hosts := actions.TargetsOf(p.EffectsAhead(), actions.Effect.Boots)
	if len(hosts) < 2 || !slices.ContainsFunc(losses, impact.Loss.HarmsUsers) {
		return nil
	}

	offer := actions.NewFinding("maintenance/offered", actions.Note, "", "")
	awaited := slices.ContainsFunc(p.EffectsAhead(), func(e actions.Effect) bool { return e.Awaited })
	if i := slices.IndexFunc(losses, impact.Loss.HarmsPartitions); i >= 0 && !awaited && len(p.EffectsByWave()) > 1 {
		offer = actions.NewFinding("partitions/waves", actions.Note, losses[i].Subject,
			"all hosts may be down at once, because each wave waits only for the BMCs, not for Swift; ")
	}
	return []actions.Finding{offer.Advise("to reboot them without an outage: ", advice.Action("hosts.maintain", hosts...))}
}

func checkDaemons(env *actions.Env, p *actions.Plan) actions.Answer {
	var found []actions.Finding
	for _, effects := range simultaneousEffects(p) {
		for _, l := range impact.OutageOf(effects).DaemonLoss(env.Fleet, env.State(), env.Now()) {
			found = keepWorst(found, l.Finding())
		}
	}

	if impact.OutageOf(p.EffectsAhead()).DaemonHosts == nil || len(env.Fleet.Clusters) == 0 {
		return actions.FoundIfAny(found)
	}
	return actions.Found(found...).Or("partitions/none", "no Swift partition loses its quorum", env.Now())
}

func checkContainers(env *actions.Env, p *actions.Plan) actions.Answer {
	effects := slices.DeleteFunc(p.EffectsAhead(), func(e actions.Effect) bool { return !e.Interrupts() || e.Target.Kind != fleet.KindContainer })
	if len(effects) == 0 || len(env.Fleet.Services) == 0 {
		return actions.DoesNotApply
	}

	outage, manner := impact.OutageOf(effects), effects[0].Manner
	found, at := impact.EnginesUnseen(env, "services", impact.EnginesOf(outage.Containers))
	together := [][]actions.Effect{effects}
	if manner == actions.ByRestart {
		together = simultaneousEffects(p)
	}

	for _, down := range together {
		for _, l := range impact.OutageOf(down).ServiceLoss(env.Fleet, env.State(), impact.MannerText(manner)) {
			f := l.Finding()
			if p.Subject == l.Subject { // the plan is for whichever release is live
				f.Text = strings.TrimSuffix(f.Text, impact.SwapFirst)
			}
			if manner == actions.ByRestart { // the outage is brief
				f.Level = min(f.Level, actions.Warn)
			}
			if manner == actions.ByRestart && l.OnlyPausesWork() {
				f.Level = actions.Note
			}
			found = keepWorst(found, f)
		}
	}
	return actions.Found(found...).Or("services/none", "none of these containers belongs to a service's release", at)
}
