package alerts

import (
	"cmp"
	"slices"
	"strings"

	"ringside/actions/planning/impact"
)

// round is a Moment, indexed for one update of the alerts.
type round struct {
	Moment
	quiet []Quiet
	acks  impact.AckIndex

	symptoms map[impact.Component][]symptom
	effects  map[string][]impact.Problem // by the ID of their cause
	alerting []impact.Problem            // most urgent first
	partners map[string][]impact.Problem // by ID: the problems that are the same outage
}

// symptom is one entry in the Extent of a present problem.
type symptom struct {
	impact.Fault
	id      string
	single  *impact.Problem
	host    string
	sources []string
	known   string // why nobody needs to hear of it, or ""
}

func newRound(m Moment, quiet []Quiet) *round {
	r := &round{Moment: m, quiet: quiet, acks: impact.IndexAcks(m.Acks, m.Now),
		symptoms: map[impact.Component][]symptom{}, effects: map[string][]impact.Problem{}, partners: map[string][]impact.Problem{}}
	for _, p := range m.Problems {
		r.effects[p.Cause] = append(r.effects[p.Cause], p)
		r.addSymptoms(p)
	}

	r.chooseAlerts()
	r.findPartners()
	return r
}

func (r *round) addSymptoms(p impact.Problem) {
	whyAll := cmp.Or(p.Acked, whyQuiet(r.quiet, labels(r.Fleet, p)))
	for _, single := range p.Singles() {
		s := symptom{single: &single, sources: SourcesOf(r.Moment, single)}
		if hosts := hostsOf(r.Fleet, single.Subject); len(hosts) == 1 {
			s.host = hosts[0]
		}
		s.known = cmp.Or(whyAll, single.Acked, whyQuiet(r.quiet, labels(r.Fleet, single)))

		for id, critical := range single.Extent() {
			s.id = id
			s.Fault = impact.FaultOf(id, critical)
			r.symptoms[s.Component] = append(r.symptoms[s.Component], s)
		}
	}
}

func (r *round) symptomsOf(p impact.Problem) (out []symptom) {
	for id := range p.Extent() {
		for _, s := range r.symptoms[componentOf(id)] {
			if s.id == id {
				out = append(out, s)
			}
		}
	}
	return out
}

func componentOf(id string) impact.Component { return impact.FaultOf(id, false).Component }

func (r *round) isSilenced(p impact.Problem) bool {
	return !slices.ContainsFunc(r.symptomsOf(p), func(s symptom) bool { return s.known == "" })
}

// chooseAlerts finds the problems that need an alert: the causes, and whatever is critical and would
// otherwise be silenced or routed together with something else.
func (r *round) chooseAlerts() {
	chosen := map[string]bool{}
	var choose func(p impact.Problem)
	choose = func(p impact.Problem) {
		if chosen[p.ID] {
			return
		}
		chosen[p.ID], p.Cause = true, ""
		r.alerting = append(r.alerting, p)

		silenced := r.isSilenced(p)
		for _, part := range slices.Concat(p.Members, r.effects[p.ID]) {
			hidden := silenced || !p.SpeaksFor(part)
			if part.Severity == impact.Critical && hidden && !r.isSilenced(part) {
				choose(part)
			}
		}
	}

	for _, p := range impact.Causes(r.Problems) {
		if !strings.HasPrefix(p.ID, "bmc/unasked-on/") { // usually the end of an outage
			choose(p)
		}
	}
}

// findPartners pairs the critical problems that share an alert. They must reach the same people.
func (r *round) findPartners() {
	paging := map[string]impact.Problem{}
	for _, p := range r.alerting {
		if p.Severity == impact.Critical && !r.isSilenced(p) {
			paging[p.ID] = p
		}
	}

	for _, p := range r.alerting {
		_, pages := paging[p.ID]
		for _, id := range p.SharesAlert {
			if other, ok := paging[id]; ok && pages && other.SpeaksFor(p) {
				r.partners[p.ID] = append(r.partners[p.ID], other)
				r.partners[id] = append(r.partners[id], p)
			}
		}
	}
}

// listEarlySigns returns the symptoms of the silences that a problem has caused. Quicker polls may have
// noticed them first.
func (r *round) listEarlySigns(p impact.Problem) (signs []symptom) {
	for _, effect := range r.effects[p.ID] {
		isSilence := impact.IsSilence(effect) || effect.IsUnreachableSite()
		if isSilence && effect.Severity >= p.Severity && impact.BeganTogether(p, effect) {
			signs = append(signs, r.symptomsOf(effect)...)
		}
	}
	return signs
}
