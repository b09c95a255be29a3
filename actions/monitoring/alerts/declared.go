package alerts

import (
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
)

const (
	// A declaration that nobody renews ends after declarationLife or, if it takes its engine down,
	// once that has answered for rebootGrace: a host takes time to go down, and its sites to come up.
	declarationLife = record.ClaimLife + record.ClaimRenewal
	rebootGrace     = 2 * time.Minute
	// clockDoubt is how far the clock of another machine may be behind.
	clockDoubt = 10 * time.Minute
)

// ListDowntime returns what the moment's runs keep quiet on their own machine, for others to do the same.
func ListDowntime(m Moment) (down []record.Downtime) {
	for _, a := range new(Planner).findAbsences(m) {
		if slices.ContainsFunc(m.Runs, func(r actions.RunRecord) bool { return r.ID == a.run }) {
			down = append(down, record.Downtime{Target: a.target, Until: a.deadline})
		}
	}
	return down
}

// lease is what this process has seen of one declaration, by its own clock.
type lease struct{ firstSeen, lastValid time.Time }

// findDeclared returns the absences that runs of other ledgers have declared on the engines. The last
// reading of an engine that is down still counts.
func (p *Planner) findDeclared(m Moment) (out []absence) {
	earlier := p.leases
	p.leases = map[string]lease{}

	for _, e := range m.Fleet.Engines {
		facts, entry := docker.Latest(m.State, e.Name)
		if facts == nil {
			continue
		}

		for _, d := range record.Declarations(facts.Records) {
			isInLedger := slices.ContainsFunc(m.Runs, func(r actions.RunRecord) bool { return r.ID == d.Run && r.Steps != nil })
			if d.Run == "" || isInLedger {
				continue
			}

			l, isKnown := earlier[d.Volume]
			if !isKnown && m.Now.Sub(d.At) < clockDoubt {
				l = lease{m.Now, m.Now}
			}
			if l.extend(d, entry.Err != nil, m.Now) {
				out = append(out, listDeclaredAbsences(m, e.Name, d, l.firstSeen)...)
			}
			p.leases[d.Volume] = l
		}
	}
	return out
}

// extend reports whether a declaration still stands. One that has lapsed never stands again.
func (l *lease) extend(d record.Declaration, isEngineDown bool, now time.Time) (stands bool) {
	if !d.TakesEngineDown() {
		return now.Sub(l.lastValid) < declarationLife
	}

	stands = now.Sub(l.lastValid) < rebootGrace
	if stands && isEngineDown {
		l.lastValid = now
	}
	return stands
}

func listDeclaredAbsences(m Moment, engine string, d record.Declaration, seen time.Time) (out []absence) {
	for _, down := range d.Down {
		target, isKnown := record.Localise(m.Fleet, engine, down.Target)
		deadline := seen.Add(min(down.Until.Sub(d.At), bootTime))
		if isKnown && m.Now.Before(deadline) {
			out = append(out, absence{target, sanitize.Line(d.Run), deadline})
		}
	}
	return out
}
