package screen

import (
	"cmp"
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/containers"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/monitoring/causes"
	"ringside/actions/monitoring/notices"
	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/monitoring/rules/servicerules"
	"ringside/actions/monitoring/rules/teamrules"
	"ringside/actions/monitoring/watcher"
	"ringside/actions/planning/unreverted"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/powerlog"
	"ringside/actions/reading/synced"
	"ringside/actions/services"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// Painter builds snapshots of a fleet. The console and one-shot commands both use it, so
// they always agree. Between snapshots it caches unchanged results and remembers when each
// problem first appeared. It is not safe for concurrent use.
type Painter struct {
	fleet   *fleet.Fleet
	systems Systems

	onset    problem.Onset
	asks     powerlog.Cache
	clusters []swift.Memo
	images   synced.ImagesMemo
	services deployed.Memo
	engines  containerrules.Memo
	errors   servicerules.ErrorWatch
	planner  alerts.Planner
}

// NewPainter returns a Painter with no history.
func NewPainter(f *fleet.Fleet, systems Systems) *Painter {
	return &Painter{fleet: f, systems: systems, clusters: make([]swift.Memo, len(f.Clusters))}
}

// Ledger holds the ledger's contents, together with the runs of this process.
type Ledger struct {
	Runs   []actions.RunRecord // newest first
	Holds  []actions.Hold
	Acks   []actions.Ack
	Missed []actions.MissedSwitch // proxies that missed a switch
	Team   actions.TeamState

	Memory *watcher.Memory   // nil if the timeline has not been read
	Own    []problem.Problem // of this process itself
}

// ReadRuns returns the recent runs and the older ones that may still be a problem, newest first.
func ReadRuns(ctx context.Context, l actions.Ledger) ([]actions.RunRecord, error) {
	runs, err := l.Runs(ctx, actions.RunQuery{Limit: watcher.RecentRuns})
	if err != nil {
		return runs, err
	}
	if len(runs) < watcher.RecentRuns {
		return actions.AddLastingRuns(ctx, l, runs)
	}

	oldest := runs[len(runs)-1].Created
	updates, unread := l.Runs(ctx, actions.RunQuery{Limit: watcher.RecentRuns, Kind: "container.recreate"})
	rollbacks, alsoUnread := l.Runs(ctx, actions.RunQuery{Limit: watcher.RecentRuns, Kind: "container.rollback"})
	for _, run := range slices.Concat(updates, rollbacks) {
		wentWrong := run.Status == actions.Failed || run.Status == actions.RolledBack || run.Kind == "container.rollback"
		if (wentWrong || containers.KeepsFiles(run)) && run.Created.Before(oldest) {
			runs = append(runs, run)
		}
	}

	runs, err = actions.AddLastingRuns(ctx, l, runs)
	return runs, cmp.Or(err, unread, alsoUnread)
}

// Paint builds a snapshot from the sources' readings and the ledger.
func (p *Painter) Paint(state *watch.State, l Ledger, now time.Time) Snapshot {
	ofRuns := l.Memory.AbandonedRuns(l.Runs)
	l.Runs = slices.DeleteFunc(slices.Clone(l.Runs), func(r actions.RunRecord) bool { return r.IsPoolChange })

	s := Snapshot{Fleet: p.fleet, State: state, Runs: l.Runs, Holds: l.Holds, Acks: l.Acks, Team: l.Team, Memory: l.Memory, Now: now}
	s.Quiet, s.Asked = alerts.QuietHosts(p.fleet, l.Holds, l.Runs, now), p.asks.Read(l.Runs)
	state = l.Memory.WithPowerChanges(p.fleet, state, s.Asked, now)
	state = l.Memory.WithOthersFaults(p.fleet, state)
	s.State = state

	for i, c := range p.fleet.Clusters {
		s.Clusters = append(s.Clusters, swift.Latest(p.fleet, c, state, now, &p.clusters[i]))
	}
	if len(p.fleet.Syncs) > 0 {
		s.Images = p.images.Images(p.fleet, state)
	}
	s.Services = p.services.Services(p.fleet, state)
	services.Mark(s.Services, l.Missed, l.Runs)
	services.Linger(s.Services, l.Holds, l.Runs, now)
	deployed.ExcuseStoppedParts(p.fleet, state, s.Services, l.Holds, l.Runs, now)
	world := s.Picture()
	s.Stops = notices.FindStops(&p.engines, world, now)

	read := map[string]bool{}
	for _, y := range p.systems {
		s.Problems = append(s.Problems, y.Problems(&s)...)
		y.Read(&s, func(scope string) { read[scope] = true })
	}
	hidden := p.findHidden(s, world)
	s.Notices = s.listNotices(&p.engines, world, hidden)
	for _, h := range hidden {
		s.Hidden = append(s.Hidden, h.Problem)
	}

	s.Problems = slices.Concat(s.Problems, teamrules.Problems(l.Team, now), ofRuns, unreverted.OverdueRuns(l.Runs, now), l.Own)
	s.Problems = append(s.Problems, teamrules.SilentServes(p.fleet, l.Memory.SilentServes(), l.Team, now)...)
	s.Problems = servicerules.AddRestores(s.Problems, s.Services, state, l.Runs, now)
	s.Problems = append(s.Problems, servicerules.LateBackups(s.Services, now)...)
	s.Problems = append(s.Problems, alerts.FindStoppedSharedParts(s.Moment())...)
	s.Problems = append(s.Problems, p.errors.Problems(s.Services, circumstances{s.Moment(), &p.planner})...)
	servicerules.AdviseFirstDeploys(s.Problems, s.Services)
	p.onset.Fill(s.Problems, read, now)
	s.Problems = l.Memory.Complete(s.Problems, state, s.Quiet)

	s.Problems = causes.Join(world, s.Problems, s.Asked, s.Quiet, now)
	s.Problems = unreverted.Rate(world, s.Problems, s.Quiet)
	s.acknowledge()
	s.mentionHolds()
	alerts.MarkPlanned(s.Moment())
	causes.NameSuspects(world, s.Problems, slices.Concat(s.listStopsWithHolds(), causes.AsStops(world, hidden)), now)
	s.Notices = notices.DropSuspects(s.Notices, s.Problems)
	causes.FoldOutages(s.Problems)
	l.Memory.SetBefore(s.Moment())
	return s
}

// circumstances implements servicerules.Circumstances.
type circumstances struct {
	alerts.Moment
	planner *alerts.Planner
}

func (c circumstances) IsDownAsPlanned(s *deployed.Service) bool {
	return c.planner.IsDownAsPlanned(c.Moment, s.Service)
}

func (c circumstances) IsSilencedByHold(s *deployed.Service) bool {
	return alerts.IsSilencedByHold(c.Moment, s.Service)
}

func (c circumstances) ListFailures(s *deployed.Service) []problem.ID {
	return c.planner.ListFailuresOf(c.Moment, s.Name)
}

// Picture returns the snapshot's readings.
func (s *Snapshot) Picture() deployed.Picture {
	return deployed.Picture{Fleet: s.Fleet, State: s.State, Services: s.Services, Clusters: s.Clusters}
}

// Moment returns what alerts and the timeline need of the snapshot.
func (s *Snapshot) Moment() alerts.Moment {
	return alerts.Moment{Fleet: s.Fleet, State: s.State, Problems: s.Problems, Hidden: s.Hidden, Clusters: s.Clusters, Services: s.Services,
		Runs: s.Runs, Asked: s.Asked, Holds: s.Holds, Acks: s.Acks, Unread: s.Team.Err != nil, Now: s.Now}
}
