package screen

import (
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/actions/power"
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

	onset    impact.Onset
	asks     power.AskCache
	clusters []swift.Memo
	images   impact.ImagesMemo
	services impact.ServiceMemo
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
}

// Paint builds a snapshot from the sources' readings and the ledger.
func (p *Painter) Paint(state *watch.State, l Ledger, now time.Time) Snapshot {
	s := Snapshot{Fleet: p.fleet, State: state, Runs: l.Runs, Holds: l.Holds, Acks: l.Acks, Team: l.Team, Now: now}
	s.Quiet, s.Asked = actions.Quiet(p.fleet, l.Holds, now), p.asks.Read(l.Runs)
	for i, c := range p.fleet.Clusters {
		s.Clusters = append(s.Clusters, impact.Cluster(p.fleet, c, state, now, &p.clusters[i]))
	}
	if len(p.fleet.Syncs) > 0 {
		s.Images = p.images.Images(p.fleet, state)
	}
	s.Services = p.services.Services(p.fleet, state)
	services.Mark(s.Services, l.Missed, l.Runs)
	services.Linger(s.Services, l.Holds, l.Runs, now)
	read := map[string]bool{}
	for _, y := range p.systems {
		s.Problems = append(s.Problems, y.Problems(&s)...)
		y.Read(&s, func(scope string) { read[scope] = true })
	}
	s.Problems = append(s.Problems, impact.TeamProblems(l.Team, now)...)
	p.onset.Fill(s.Problems, read, now)
	impact.Sort(s.Problems)
	impact.Explain(p.fleet, s.Problems)
	s.Problems = impact.Fallout(p.fleet, s.Problems, s.Clusters, s.Services)
	s.Problems = impact.Absent(p.fleet, state, s.Problems, now)
	acknowledge(s.Problems, l.Acks, now)
	return s
}
