package serveinstall

import (
	"cmp"
	"reflect"
	"slices"

	"ringside/actions"
	"ringside/actions/monitoring/engineholds"
	"ringside/backends/fleet"
)

// compareFiles warns of all that serve does with the old file, and would no longer do with the new one.
func compareFiles(old, now *fleet.Fleet) []actions.Finding {
	if old == nil {
		return nil
	}
	return actions.Fold(slices.Concat(
		findSilence(old, now),
		compareReceivers(old, now),
		compareServices(old, now),
		compareTargets(old, now),
		compareEnvironments(old, now),
	))
}

// findSilence warns if nobody would get the messages that somebody gets today. A heartbeat reports no problem.
func findSilence(old, now *fleet.Fleet) []actions.Finding {
	warn := func(text string) []actions.Finding {
		return []actions.Finding{actions.NewFinding("serve/last-receiver", actions.Warn, unitName, text)}
	}
	if engineholds.NotifiesAnybody(old) && !engineholds.NotifiesAnybody(now) {
		return warn(`no longer tells anybody of problems, since the new file has neither "notify:" nor "alertmanagers:"`)
	}

	for _, t := range listTargets(now) {
		if hasReceiverFor(old, t.Environment) && !hasReceiverFor(now, t.Environment) {
			return warn("no longer tells anybody of problems in " + t.Environment + ", since every receiver leaves that environment out")
		}
	}
	return nil
}

func hasReceiverFor(f *fleet.Fleet, environment string) bool {
	getsOutages := func(r fleet.Receiver) bool { return r.Wants(environment, true) }
	return len(fleet.Alertmanagers.Of(f)) > 0 || slices.ContainsFunc(f.Receivers, getsOutages)
}

func compareReceivers(old, now *fleet.Fleet) (found []actions.Finding) {
	const lost = "no longer gets messages, since the new file lacks it"
	warn := func(name, text string) {
		found = append(found, actions.NewFinding("serve/lost-receiver", actions.Warn, name, text))
	}

	for _, was := range old.Receivers {
		at := slices.IndexFunc(now.Receivers, func(r fleet.Receiver) bool { return r.Name == was.Name })
		switch {
		case at < 0 && !slices.ContainsFunc(now.Receivers, func(r fleet.Receiver) bool { return isRenamed(was, r) }):
			warn(was.Name, lost)
		case at >= 0 && getsFewer(was, now.Receivers[at], listTargets(now)):
			warn(was.Name, `gets fewer messages, by its "only_critical" or "environment"`)
		}
	}

	for _, was := range fleet.Alertmanagers.Of(old) {
		isSame := func(a fleet.Alertmanager) bool { return a.Name == was.Name || slices.Equal(a.URLs, was.URLs) }
		if !slices.ContainsFunc(fleet.Alertmanagers.Of(now), isSame) {
			warn("Alertmanager "+was.Name, lost)
		}
	}

	if old.Heartbeat != nil && now.Heartbeat == nil {
		found = append(found, actions.NewFinding("serve/lost-heartbeat", actions.Warn, "heartbeat", "stops, since the new file lacks it; it can then no longer show that this server has died"))
	}
	return found
}

func isRenamed(was, now fleet.Receiver) bool {
	now.Name = was.Name
	return reflect.DeepEqual(was, now)
}

func getsFewer(was, now fleet.Receiver, targets []fleet.Target) bool {
	isLeftOut := func(t fleet.Target) bool { return was.Wants(t.Environment, true) && !now.Wants(t.Environment, true) }
	return (now.OnlyCritical && !was.OnlyCritical) || slices.ContainsFunc(targets, isLeftOut)
}

// compareServices warns of each service that serve would no longer look after.
func compareServices(old, now *fleet.Fleet) (found []actions.Finding) {
	for _, was := range old.Services {
		switch will, isKept := now.Service(was.Name); {
		case !isKept:
			found = append(found, actions.NewFinding("serve/unmonitored", actions.Warn, was.Name, "is no longer monitored or backed up, since the new file lacks it"))
		case was.Backups.Schedule != "" && will.Backups.Schedule == "":
			found = append(found, actions.NewFinding("serve/no-backup", actions.Warn, was.Name, "is no longer backed up, since the new file has no schedule for that"))
		case was.Backups.Offsite != nil && will.Backups.Offsite == nil:
			found = append(found, actions.NewFinding("serve/no-backup", actions.Warn, was.Name, "no longer gets an off-site copy of its backups"))
		}
	}
	return found
}

// compareTargets warns of what else serve would no longer monitor.
func compareTargets(old, now *fleet.Fleet) (found []actions.Finding) {
	warn := func(name, text string) {
		found = append(found, actions.NewFinding("serve/unmonitored", actions.Warn, name, text))
	}

	isKept := map[string]bool{}
	for _, t := range listTargets(now) {
		isKept[t.Key()] = true
	}
	for _, e := range fleet.Endpoints.Of(old) {
		if slices.ContainsFunc(fleet.Endpoints.Of(now), func(other fleet.Endpoint) bool { return other.URL == e.URL }) {
			isKept[fleet.Target{Kind: fleet.KindEndpoint, Name: e.Name}.Key()] = true // it was renamed
		}
	}
	for _, t := range listTargets(old) {
		if t.Kind != fleet.KindService && !isKept[t.Key()] {
			warn(t.Name, "is no longer monitored, since the new file lacks this "+t.Kind)
		}
	}

	isWatched := map[string]bool{}
	for _, h := range old.Hosts {
		isWatched[h.Name] = h.SSH != nil && h.SSH.Watch
	}
	for _, h := range now.Hosts {
		if isWatched[h.Name] && (h.SSH == nil || !h.SSH.Watch) {
			warn(h.Name, `is no longer monitored over SSH, since the new file lacks its "watch: true"`)
		}
	}

	if len(now.HostsFrom) < len(old.HostsFrom) {
		warn(unitName, `no longer monitors the hosts of an inventory, since the new file has fewer under "hosts_from:"`)
	}
	return found
}

// compareEnvironments warns of what leaves production. One line for the whole file stands for all that inherit it.
func compareEnvironments(old, now *fleet.Fleet) (found []actions.Finding) {
	warn := func(name, environment string) {
		text := "is no longer in production (the new file says: " + cmp.Or(environment, "nothing") + "), so outages are reported later, and some not at all"
		found = append(found, actions.NewFinding("serve/lost-production", actions.Warn, name, text))
	}
	if fleet.IsProduction(old.Environment) && !fleet.IsProduction(now.Environment) {
		warn("the fleet", now.Environment)
		return found
	}

	wasProduction := map[string]bool{}
	for _, t := range listTargets(old) {
		wasProduction[t.Key()] = fleet.IsProduction(t.Environment)
	}
	for _, t := range listTargets(now) {
		if wasProduction[t.Key()] && !fleet.IsProduction(t.Environment) {
			warn(t.Name, t.Environment)
		}
	}
	return found
}

// listTargets returns what a file names for serve to monitor.
func listTargets(f *fleet.Fleet) (targets []fleet.Target) {
	add := func(kind, name, environment string) {
		targets = append(targets, fleet.Target{Kind: kind, Name: name, Environment: environment})
	}
	for _, s := range f.Services {
		add(fleet.KindService, s.Name, s.Environment)
	}
	for _, e := range fleet.Endpoints.Of(f) {
		add(fleet.KindEndpoint, e.Name, e.Environment)
	}
	for _, h := range f.Hosts {
		add(fleet.KindHost, h.Name, h.Environment)
	}
	for _, e := range f.Engines {
		add(fleet.KindEngine, e.Name, e.Environment)
	}
	for _, c := range f.Clusters {
		add(fleet.KindCluster, c.Name, c.Environment)
	}
	return targets
}
