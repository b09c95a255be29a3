// Package deployed assembles the state of a service from the readings of its engines and proxies.
package deployed

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ringside/actions/reading/record"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// Service is the state of one service: its live colour, both colours and its proxies.
type Service struct {
	fleet.Service
	Live    fleet.Colour // the colour live on all proxies; "" if they disagree or are unknown
	Why     string       // why Live is ""
	Blue    ColourState
	Green   ColourState
	Proxies []ProxyState   // in switch order
	History record.History // from all engines, and from the ledger once it is marked
	Stopped []StoppedPart  // known only from the readings of whole engines
	Held    []StoppedPart  // those that a hold has taken out of Stopped

	ClockAhead time.Duration // of the server whose clock dates its backups; see docker.Facts

	Members []*docker.Container // in place, the containers besides the web part

	Foreign    []cloud.Instance // see record.GatherMachines
	prices     *fleet.Fleet
	Running    bool              // according to the ledger, a run is at work on it
	Moving     bool              // a run is moving its work from one colour to the other
	Mover      *docker.Container // the lock that says so
	Unfinished string            // according to the ledger, its newest interrupted run that nobody has overtaken, or ""
	Unproven   string            // the run that moved its users and whose watch never passed, or ""

	IsResumable   bool // this version can resume the Unfinished run
	InFirstDeploy bool // according to the ledger, its very first deploy is running, and was never interrupted
	IsRestarting  bool // according to the ledger, a run is restarting its live containers
}

// Colour returns the state of colour c.
func (s *Service) Colour(c fleet.Colour) *ColourState {
	if c == fleet.Green {
		return &s.Green
	}
	return &s.Blue
}

// Ready reports whether c can take traffic and, if not, why. The colour must not have
// failed a trial, and it must be up on every engine and on every proxy that was
// polled.
func (s *Service) Ready(c fleet.Colour) (bool, string) {
	if s.Colour(c).Failed != "" {
		return false, "it " + s.Colour(c).Failed.Verdict()
	}
	if up, why := s.Colour(c).Up(); !up {
		return false, why
	}

	for _, p := range s.Proxies {
		if p.View == nil {
			continue
		}
		if ok, why := p.View.Side(c).Ready(); !ok {
			return false, p.Name + ": " + why
		}
	}
	return true, ""
}

// AwaitsFirstCheck reports whether a rollback has tested a colour's containers, and Docker has yet to.
func (s *Service) AwaitsFirstCheck(c fleet.Colour) bool {
	i := slices.IndexFunc(s.History.Outcomes, func(o record.Outcome) bool { return o.Trial == record.Rollback && !o.Failed })
	if i < 0 {
		return false
	}

	isInDoubt := func(x *docker.Container) bool {
		wasTested := x.Known && x.Restarts == 0 && x.Started.UnixMilli() <= s.History.Outcomes[i].At
		return x.State != docker.Running || x.Health == docker.Unhealthy || (x.Health == docker.Starting && !wasTested)
	}
	return !slices.ContainsFunc(s.Colour(c).Engines, func(at EngineColour) bool {
		return !at.Behind && (at.Container == nil || slices.ContainsFunc(at.Web(), isInDoubt))
	})
}

// HasFailedIdle reports whether the idle colour has a release that failed, so that users should not get it.
func (s *Service) HasFailedIdle() bool { return s.Live != "" && s.Colour(s.Live.Other()).Failed != "" }

// EngineErr returns the reason why one of the service's engines cannot be read, or nil.
func (s *Service) EngineErr(engine string) error {
	blue, _ := s.Blue.On(engine)
	green, _ := s.Green.On(engine)
	return cmp.Or(blue.Err, green.Err)
}

// Settled reports whether every proxy was polled and matches its saved config.
func (s *Service) Settled() bool {
	return !slices.ContainsFunc(s.Proxies, func(p ProxyState) bool { return p.View == nil || !p.View.Agrees() })
}

// SavedBy returns a proxy whose saved config would send users to c, or "".
func (s *Service) SavedBy(c fleet.Colour) string {
	for _, p := range s.Proxies {
		if p.View != nil && p.View.Keeps && p.View.Kept == c {
			return p.Name
		}
	}
	return ""
}

// ProxyState is one proxy of a service.
type ProxyState struct {
	Name, Kind string
	View       *traffic.View // nil if not polled
	Rates      *traffic.Facts
	Err        error
	At         time.Time    // time of the last poll; zero if never polled
	Missed     fleet.Colour // target colour of a swap that this proxy missed while unreachable, or ""
}

// Live returns the colour that is live on all the proxies, or the reason why there is none.
func Live(proxies []ProxyState) (fleet.Colour, string) {
	var out fleet.Colour
	for i, p := range proxies {
		switch {
		case p.View == nil && p.Err != nil:
			return "", fmt.Sprintf("%s does not answer", p.Name)
		case p.View == nil:
			return "", fmt.Sprintf("%s has not been polled yet", p.Name)
		case p.View.Live == "":
			return "", fmt.Sprintf("%s: %s", p.Name, p.View.Why)
		case i > 0 && p.View.Live != out:
			return "", fmt.Sprintf("%s routes to %s, but %s routes to %s", proxies[0].Name, out, p.Name, p.View.Live)
		}
		out = p.View.Live
	}
	return out, ""
}

// LiveWhereRead is like Live but ignores unreachable proxies. It returns "" if the rest disagree or
// none is reachable.
func (s *Service) LiveWhereRead() fleet.Colour {
	if s.Headless() || s.OwnProxy.Part != "" {
		return s.Live
	}
	live, _ := Live(slices.DeleteFunc(slices.Clone(s.Proxies), func(p ProxyState) bool { return p.View == nil }))
	return live
}

// Share returns the largest canary on any of the service's proxies.
func (s *Service) Share() (most traffic.Share) {
	for _, p := range s.Proxies {
		if p.View != nil && p.View.Splits() && p.View.Canary.Percent > most.Percent {
			most = p.View.Canary
		}
	}
	return most
}

// TakesUsers reports whether a proxy sends new requests to the server.
func TakesUsers(s traffic.Server) bool {
	return (s.State == traffic.Up || s.State == traffic.Unchecked) && !s.Idle
}

// IsNeverDeployed reports whether the engines have no trace of the service.
func (s *Service) IsNeverDeployed() bool {
	runsUnderCompose := slices.ContainsFunc(s.Colour(s.Live).Engines, func(p EngineColour) bool { return p.Unadopted != nil || p.mayHaveServed })
	hasNoContainers := s.Blue.Empty() && s.Green.Empty()
	return hasNoContainers && s.History.Releases == nil && !runsUnderCompose
}

// MayHaveOtherRelease reports whether an engine is unread, or has a trace of any release but a run's own.
func (s *Service) MayHaveOtherRelease(run string) bool {
	mayHaveOne := func(p EngineColour) bool {
		isRead := p.Known && p.Err == nil
		hasComposed := p.Unadopted != nil || p.mayHaveServed
		hasOther := p.LeadReplica() != nil && p.LeadReplica().Release.Run != run
		return !isRead || hasComposed || hasOther
	}
	isRecorded := slices.ContainsFunc(s.History.Releases, func(r record.Release) bool { return r.Run != run })
	return isRecorded || s.History.Adoption != nil || slices.ContainsFunc(slices.Concat(s.Blue.Engines, s.Green.Engines), mayHaveOne)
}
