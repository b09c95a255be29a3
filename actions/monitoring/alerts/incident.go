package alerts

import (
	"cmp"
	"slices"
	"time"

	"ringside/actions/problem"
	"ringside/backends/bmc/bmcstate"
)

// Incident is an alert that fires. Alertmanager notifies of any new labels, so these never change: if
// things get worse, another incident takes its place.
type Incident struct {
	Labels  map[string]string `json:"labels"`
	Notes   map[string]string `json:"notes"`
	Since   time.Time         `json:"since"`
	Sources []string          `json:"sources,omitempty"` // they must be readable for it to resolve
	Dark    []string          `json:"dark,omitempty"`    // hosts that must have power for that
	Effects []string          `json:"effects,omitempty"` // the IDs of the problems that it has caused

	Members map[string]Member `json:"members,omitempty"` // by the IDs of its problems' Extents
	Topics  []Topic           `json:"topics,omitempty"`  // all that it has covered; the first is that of its labels

	Wording    Wording `json:"wording,omitzero"`
	WasAudible bool    `json:"was_audible,omitempty"` // saved, since a restart forgets why it was silenced

	described time.Time    // the last round that gave it Notes
	caused    time.Time    // the last round in which its problems had effects
	gone      *observation // of the end of all its problems; nil while one lasts
	silence   string       // why it is silenced, or ""
	excused   time.Time    // the last round with such a reason
	exposed   *observation // of the fault after that
}

// Member is one of the faults that an incident has reported.
type Member struct {
	Critical bool   `json:"critical,omitempty"`
	Host     string `json:"host,omitempty"`

	sources []string
	gone    *observation // of its recovery
	eased   time.Time    // since when its component has only lesser faults
}

func (in *Incident) isCritical() bool { return in.Labels["severity"] == problem.Critical.String() }

// reaches reports whether the alert is routed to those who must hear of a symptom.
func (in *Incident) reaches(r *round, s symptom) bool {
	environment := s.single.Subject.Environment
	sameEnvironment := environment == "" || in.Labels["environment"] == text(environment)
	isRouted := !s.Critical || in.isCritical() && sameEnvironment
	asAudible := s.known != "" || whyQuiet(r.quiet, in.Labels) == ""
	return isRouted && asAudible
}

// describe gives the incident the advice of the most urgent of its problems, and the names and sources of them all.
func (in *Incident) describe(r *round, p problem.Problem) {
	if !in.described.Equal(r.Now) {
		in.described = r.Now
		in.Notes = notes(p)
		in.Wording = wordProblem(p, r.effects[p.ID])
		in.Sources, in.Dark = nil, nil
	}

	in.addTopic(p)
	in.summarise(r)

	in.Sources = union(in.Sources, SourcesOf(r.Moment, p))
	in.Dark = union(in.Dark, p.DarkHosts)
	for _, effect := range r.effects[p.ID] {
		in.caused = r.Now
		for _, single := range effect.Singles() {
			in.Effects = append(in.Effects, string(single.ID))
		}
	}
	in.Effects = union(in.Effects, nil)
}

// alignMembers keeps the same faults from looking like news. Early releases saved no members, later
// ones no parts, and a recalled problem has only the names of its parts.
func (in *Incident) alignMembers(p problem.Problem) {
	extent := p.Extent()
	switch {
	case in.Members == nil:
		in.Members = map[string]Member{}
	case !p.ID.Has(problem.HardwareFault):
		return
	case !p.Recalled:
		saved := map[string]bool{}
		for id, member := range in.Members {
			saved[id] = member.Critical
		}
		extent = problem.AddNamedParts(saved, in.Notes["summary"], p)
	}

	for id, critical := range extent {
		if _, had := in.Members[id]; !had {
			in.Members[id] = Member{Critical: critical && in.isCritical(), Host: in.Labels["host"]}
		}
	}
}

// isPresent reports whether any member is still unwell.
func (in *Incident) isPresent(r *round) bool {
	for id := range in.Members {
		if r.symptoms[componentOf(id)] != nil {
			return true
		}
	}
	return false
}

// dropRecovered removes the members that are healthy again, or have long been better, so that a relapse is news.
func (in *Incident) dropRecovered(r *round, isUnread func(source string) bool) {
	for id, member := range in.Members {
		fault := problem.FaultOf(id, member.Critical)
		symptoms := r.symptoms[fault.Component]
		if member.sources == nil { // they are not saved
			member.sources = in.Sources
		}

		switch {
		case slices.ContainsFunc(symptoms, func(s symptom) bool { return s.Includes(fault) }), slices.ContainsFunc(member.sources, isUnread):
			member.gone, member.eased = nil, time.Time{}
		case symptoms != nil:
			member.gone, member.eased = nil, cmp.Or(member.eased, r.Now)
		case member.gone == nil:
			member.gone = newObservation(r.Moment, member.sources)
		}

		in.Members[id] = member
		isWell := member.gone != nil && member.gone.isConfirmed(r.Moment)
		isBetter := !member.eased.IsZero() && r.Now.Sub(member.eased) >= easing
		if isWell || isBetter {
			delete(in.Members, id)
		}
	}
}

// isOverstated reports whether no member is left that is as severe as the labels say.
func (in *Incident) isOverstated() bool {
	for _, member := range in.Members {
		if member.Critical || !in.isCritical() {
			return false
		}
	}
	return true
}

// lingers reports whether an incident goes on although none of its problems is listed.
func (in *Incident) lingers(r *round, isUnread func(source string) bool) bool {
	isDark := func(host string) bool { return powerOf(r.State, host) == bmcstate.Off }
	lacksLedger := r.Unread && len(in.Sources) == 0
	if lacksLedger || slices.ContainsFunc(in.Sources, isUnread) || slices.ContainsFunc(in.Dark, isDark) {
		in.gone = nil
		return true
	}

	if in.gone == nil {
		in.gone = newObservation(r.Moment, in.Sources)
	}
	hasEffects := slices.ContainsFunc(in.Effects, func(id string) bool { return r.symptoms[componentOf(id)] != nil })
	return !in.gone.isConfirmed(r.Moment) || hasEffects && r.Now.Sub(in.gone.first) < recovery
}

// listAftermath returns the present symptoms that the incident has already reported in other words.
func (in *Incident) listAftermath(r *round) (out []symptom) {
	ids := slices.Clone(in.Effects)
	for _, host := range in.Dark {
		ids = append(ids, string(problem.HostOff.Of(host)))
	}
	for _, id := range ids {
		out = append(out, r.symptoms[componentOf(id)]...)
	}
	return out
}

// whySilenced returns a reason if a silence matches the labels, or if people know of every member.
func (in *Incident) whySilenced(r *round) (why string) {
	if why := whyQuiet(r.quiet, in.Labels); why != "" {
		return why
	}
	if in.Members == nil {
		return r.acks.Explain(map[string]bool{in.Labels["problem"]: in.isCritical()})
	}

	for id, member := range in.Members {
		if member.gone != nil && in.gone == nil { // only the others keep it firing
			continue
		}

		reason := cmp.Or(r.acks.Explain(map[string]bool{id: member.Critical}), whyQuiet(r.quiet, map[string]string{"host": member.Host}))
		symptoms := r.symptoms[componentOf(id)]
		if symptoms != nil && !slices.ContainsFunc(symptoms, func(s symptom) bool { return s.known == "" }) {
			reason = symptoms[0].known
		}
		if reason == "" {
			return ""
		}
		why = max(why, reason) // any, but always the same
	}
	return why
}

// updateSilence lets a silence outlast its reason until a new reading shows that the fault does too.
// Otherwise the end of a run would notify of the downtime that it has just ended.
func (in *Incident) updateSilence(r *round) {
	why := in.whySilenced(r)
	switch {
	case why != "" || in.silence == "":
		in.silence, in.exposed = why, nil
		in.excused = r.Now
	case in.gone != nil && r.Now.Sub(in.excused) < relapse: // it is about to resolve, and a relapse needs two readings
		in.exposed = nil
	case in.exposed == nil:
		in.exposed = newObservation(r.Moment, in.Sources)
	case in.exposed.isConfirmed(r.Moment):
		in.silence, in.exposed = "", nil
	}
}
