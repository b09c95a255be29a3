package installs

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/planning/livestate"
	"ringside/actions/planning/peers"
	"ringside/actions/running/drains"
	"ringside/actions/running/runner"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/install"
)

// A running host goes down for a reinstall as for a power cycle: its peers must work, it is drained, and the
// next one waits until it is back.

// findingRepurposed is in a plan only if --accept names it, so --yes alone never passes it.
const findingRepurposed = "peers/repurposed"

func warnOfRepurposing(env *actions.Env, p *params) []actions.Finding {
	var hosts []string
	for _, e := range p.Hosts {
		if e.Round > 0 {
			hosts = append(hosts, e.Name)
		}
	}
	if hosts == nil || !env.NamesWarning(findingRepurposed) {
		return nil
	}

	const text = "users may get no answer: the run continues even if these hosts do not serve again what they served before"
	return []actions.Finding{actions.NewFinding(findingRepurposed, actions.Warn, fleet.Fold(hosts), text)}
}

// noteServed keeps what each of the hosts serves now. If an unfinished run has already erased a host or its
// peers, only that run knows. It returns the hosts that still do not serve again.
func (p *params) noteServed(ctx context.Context, env *actions.Env, hosts []string) (unserved []string) {
	view := peers.NewView(env.Fleet, env.State().With(livestate.SharedPeerReading(ctx, env, hosts)))
	groups := view.Groups()
	earlier := map[string][]entry{} // by run

	for i := range p.Hosts {
		e := &p.Hosts[i]
		if !slices.Contains(hosts, e.Name) {
			continue
		}
		if len(groups.Around(e.Name)) > 0 {
			e.Served = view.FindServed(e.Name, groups)
		}

		if _, isRead := earlier[e.After]; !isRead {
			earlier[e.After] = readUnfinishedHosts(ctx, env, e.After)
		}
		at := slices.IndexFunc(earlier[e.After], func(was entry) bool { return was.Name == e.Name && !was.Served.IsZero() })
		if at < 0 {
			continue
		}

		e.Served = earlier[e.After][at].Served
		if view.DescribeUnserved(e.Name, e.Served) != "" {
			unserved = append(unserved, e.Name)
		}
	}
	return unserved
}

// readUnfinishedHosts returns nil for a run that has succeeded, was dismissed, or is not in this ledger.
func readUnfinishedHosts(ctx context.Context, env *actions.Env, id string) []entry {
	if id == "" {
		return nil
	}

	var p params
	run, err := env.Ledger.Run(ctx, id)
	if err != nil || run.Status == actions.Succeeded || run.Dismissed() || json.Unmarshal(run.Params, &p) != nil {
		return nil
	}
	return p.Hosts
}

func (j *job) pools() drains.Host {
	return drains.Host{Env: j.env, Target: j.host.Target(), Servers: j.params.Drains[j.Name]}
}

// takeDown returns once the power of a running host may be cut.
func (j *job) takeDown(ctx context.Context) error {
	return j.await(ctx, func() (string, error) {
		if why := j.describeMissingPeers(ctx); why != "" {
			return why, nil
		}
		if err := j.pools().TakeOut(ctx, j.progress); err != nil || !j.pools().IsDrained(ctx) {
			return "", err
		}

		why := j.describeMissingPeers(ctx) // its sessions may have taken a while
		if why == "" {
			return "", nil
		}
		return why, j.pools().PutBack(ctx, j.progress)
	})
}

// describeMissingPeers asks the guard of peers about a power cycle of the host's round.
func (j *job) describeMissingPeers(ctx context.Context) string {
	if actions.IsAccepted(ctx, findingRepurposed) {
		return ""
	}

	cycle := &actions.Plan{ID: j.params.ID}
	var phases []actions.Phase
	for _, other := range j.jobs {
		if other.Round == 0 {
			continue
		}

		target := other.host.Target()
		effects := []actions.Effect{{Verb: actions.TakesDown, Target: target, Manner: actions.ByRestart, Awaited: true}}
		if other == j && j.pools().IsDrained(ctx) {
			effects = append(effects, actions.PutsBack.InManner(actions.FromPools, target)...)
		}
		cycle.Steps = append(cycle.Steps, actions.Step{Target: target, Stage: other.Round, Effects: effects})

		// Of the others, it matters only that they are read.
		if other.Round == j.Round && !other.hasEnded() {
			phases = append(phases, actions.Ahead)
		} else {
			phases = append(phases, actions.Behind)
		}
	}

	for _, f := range guards.AskPeersAgain(ctx, j.env, cycle.AtPhases(phases, nil)) {
		if f.Level >= actions.Warn && !actions.IsAccepted(ctx, f.ID()) {
			return f.Line()
		}
	}
	return ""
}

func (j *job) hasEnded() bool {
	select {
	case <-j.ended:
		return true
	default:
		return false
	}
}

// await pauses the run if an obstacle lasts as long as a host may take to boot.
func (j *job) await(ctx context.Context, findObstacle func() (string, error)) error {
	limit := j.profile.Limits[install.SSH]
	defer actions.ReportWait(ctx, "")

	pause := retry.Backoff{Min: time.Second, Max: 10 * time.Second}
	for began := time.Now(); ; {
		obstacle, err := findObstacle()
		switch {
		case err != nil, ctx.Err() != nil:
			return cmp.Or(ctx.Err(), err)
		case obstacle == "":
			return nil
		case time.Since(began) >= limit:
			const format = "%s. Ringside has waited %s. Fix that and resume the run; if the hosts are getting another job, resume it with --accept %s"
			return runner.Pause{Why: fmt.Errorf(format, obstacle, human.Span(limit), findingRepurposed)}
		}

		actions.ReportWait(ctx, obstacle)
		if !pause.Wait(ctx) {
			return ctx.Err()
		}
	}
}

// pooling tells the runner that a host which is still drained is fit only if it has its old system. bringBack has
// returned one that serves again.
func (j *job) pooling() *actions.Pooling {
	pooling := j.pools().Pooling()
	if pooling == nil {
		return nil
	}

	pooling.State = func() actions.HostState {
		if j.hasOldSystem {
			return actions.HostUntouched
		}
		return actions.HostUnfinished
	}
	return pooling
}

// owesReturn reports whether work remains once the host is installed.
func (j *job) owesReturn() bool { return !j.Served.IsZero() || j.params.Drains[j.Name] != nil }

// bringBack waits until an installed host serves again, if a later round needs it as a spare. The last
// hosts may get their job from a later command.
func (j *job) bringBack(ctx context.Context) error {
	hasFollower := slices.ContainsFunc(j.params.Hosts, func(e entry) bool { return e.Round > j.Round })
	mustServe := hasFollower && !actions.IsAccepted(ctx, findingRepurposed)

	var unserved string
	err := j.await(ctx, func() (string, error) {
		if unserved = j.describeUnserved(ctx); unserved == "" || !mustServe {
			return "", nil
		}
		return j.Name + " is installed, but cannot stand in for its peers: " + unserved, nil
	})
	if err != nil {
		return err
	}
	if unserved == "" {
		return j.pools().PutBack(ctx, j.progress)
	}

	j.progress.Note(actions.Notes{actions.NoteVerdict: {j.Name + " does not serve what it served before: " + unserved + "."}})
	if j.pools().IsDownEverywhere(ctx) { // HAProxy keeps visitors away until it works
		return j.pools().PutBack(ctx, j.progress)
	}
	return nil
}

// describeUnserved also reads some of the host's peers, since only then are its sites requested.
func (j *job) describeUnserved(ctx context.Context) string {
	const maxPeers = 4
	if j.Served.IsZero() || j.env.ReadPeers == nil {
		return ""
	}

	hosts := []string{j.Name}
	for _, e := range j.params.Hosts {
		if e.Name != j.Name && slices.Equal(e.Served.Ports, j.Served.Ports) && len(hosts) <= maxPeers {
			hosts = append(hosts, e.Name)
		}
	}
	return peers.NewView(j.env.Fleet, j.env.ReadPeers(ctx, hosts, nil)).DescribeUnserved(j.Name, j.Served)
}
