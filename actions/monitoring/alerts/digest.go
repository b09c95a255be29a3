package alerts

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringside/actions/problem"
	"ringside/backends/base/redact"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// CatchUp is how long a new tracker needs to read its sources, and for their problems to fire.
const CatchUp = 90 * time.Second

// Digest is what a tracker knows at one time, for the messages that Ringside sends itself. It is immutable.
type Digest struct {
	Firing     map[string]Bulletin        // by a hash of their labels
	Unwell     map[problem.Component]bool // also what is not confirmed yet, or hidden by a hold
	IsComplete bool                       // the tracker has had the time to find all incidents
}

// Bulletin is one incident.
type Bulletin struct {
	Wording
	Problem     problem.ID `json:"problem"`
	Subject     string     `json:"subject"`
	Environment string     `json:"environment,omitempty"`
	Since       time.Time  `json:"since"`
	Members     []string   `json:"members"`
	Sites       []string   `json:"sites,omitempty"` // all that have failed in it
	IsCritical  bool       `json:"critical,omitempty"`
	IsSilenced  bool       `json:"silenced,omitempty"`

	IsRecovering bool `json:"-"` // the latest readings show nothing of it, and its end only awaits a second one
}

// Wording describes an incident to somebody who has only a phone.
type Wording struct {
	Headline string `json:"headline"`
	Detail   string `json:"detail,omitempty"`
	Suspect  string `json:"suspect,omitempty"`
	Command  string `json:"command,omitempty"`
	Why      string `json:"why,omitempty"`  // the command that shows what differs
	Site     string `json:"site,omitempty"` // the failing one, if the headline is about that
}

// wordProblem begins with a failing site, even if that is only an effect of the problem.
func wordProblem(p problem.Problem, effects []problem.Problem) Wording {
	lead := p
	w := Wording{Suspect: text(redact.Free(p.Before))}
	if i := slices.IndexFunc(effects, problem.Problem.IsFailingSite); i >= 0 && !p.IsFailingSite() {
		lead = effects[i]
		w.Suspect = "cause: " + topicOf(p).String()
	}

	w.Headline = topicOf(lead).String()
	w.Detail = text(redact.Free(lead.Why))
	if lead.IsFailingSite() {
		w.Site = lead.Subject.Name
	}
	if p.Advice != nil {
		w.Command = text(redact.Free(p.Advice.String()))
	}
	if name := nameForWhy(lead); name != "" {
		w.Why = text(advice.Command("why", name).String())
	}
	return w
}

// nameForWhy returns "" for a problem whose subject has no logs.
func nameForWhy(p problem.Problem) string {
	switch t := p.Subject; t.Kind {
	case fleet.KindService, fleet.KindEndpoint, fleet.KindContainer, fleet.KindEngine, fleet.KindHost, fleet.KindUnit, fleet.KindCluster, problem.KindHosts:
		return cmp.Or(p.Service, t.String())
	case fleet.KindProxy, fleet.KindNode, fleet.KindDevice:
		return t.Scope
	}
	return ""
}

// Digest is for the moment of the last Update.
func (t *Tracker) Digest(m Moment) *Digest {
	d := &Digest{
		Firing:     map[string]Bulletin{},
		Unwell:     map[problem.Component]bool{},
		IsComplete: m.Now.Sub(t.began) >= CatchUp && !t.isWaiting(m.Now),
	}
	for _, p := range slices.Concat(m.Problems, m.Hidden) {
		for id := range p.Extent() {
			d.Unwell[componentOf(id)] = true
		}
		if p.IsFailingSite() { // a dead site is not slow, but that is no recovery
			d.Unwell[problem.SiteSlow.Of(p.Subject.Name).Component()] = true
			d.Unwell[problem.SiteRateLimited.Of(p.Subject.Name).Component()] = true
		}
	}

	isUnwell := func(id string) bool { return d.Unwell[componentOf(id)] }
	for _, in := range t.Firing {
		b := in.asBulletin()
		b.IsRecovering = in.gone != nil && !slices.ContainsFunc(in.Effects, isUnwell)
		d.Firing[fmt.Sprintf("%.10x", sha256.Sum256(fmt.Append(nil, in.Labels)))] = b
	}
	return d
}

func (in *Incident) asBulletin() Bulletin {
	b := Bulletin{
		Wording:     in.Wording,
		Problem:     problem.ID(in.Labels["problem"]),
		Subject:     in.Labels["subject"],
		Environment: in.Labels["environment"],
		Since:       in.Since,
		Members:     slices.Sorted(maps.Keys(in.Members)),
		IsCritical:  in.isCritical(),
		IsSilenced:  in.silence != "" || !in.WasAudible,
	}
	for _, id := range slices.Concat(b.Members, in.Effects) {
		if c := componentOf(id); c.Kind == fleet.KindEndpoint {
			b.Sites = append(b.Sites, c.Name)
		}
	}
	b.Sites = union(b.Sites, nil)
	return b
}

// markAudible notes the first round in which an incident is both present and not silenced.
func (t *Tracker) markAudible(r *round, in *Incident) {
	isAudible := in.silence == "" && in.described.Equal(r.Now) && !t.isWaiting(r.Now)
	if isAudible && !in.WasAudible {
		in.WasAudible = true
		t.changed = true
	}
}
