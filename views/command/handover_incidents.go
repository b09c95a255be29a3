package command

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/problem"
	"ringside/actions/store/timeline"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
)

const (
	// A further problem belongs to an open incident if it begins within incidentSpreads of the last event.
	incidentSpreads = 5 * time.Minute
	// A warning that returns within warningReturns is the same incident.
	warningReturns = 15 * time.Minute
	// Alike incidents are one if they begin, and end, within incidentsTogether.
	incidentsTogether = time.Minute
)

// incident is the problems of one service or one component, from the first failure to the last recovery.
type incident struct {
	lead    timeline.Event // the first of its worst problems
	targets []fleet.Target // those of lead, and of the alike incidents
	cause   string
	rounds  int // how often it has begun

	open              map[string]timeline.Event // by problem
	began, last, ends time.Time
}

func (in *incident) isCritical() bool { return in.lead.Severity == problem.Critical.String() }

// listUnresolved returns the problems that keep it from being over. A warning does not prolong an outage.
func (in *incident) listUnresolved() (ids []string) {
	for id, e := range in.open {
		if e.Severity == in.lead.Severity {
			ids = append(ids, id)
		}
	}
	return ids
}

// takes reports whether a problem that it does not have yet belongs to it.
func (in *incident) takes(e timeline.Event) bool {
	pause := e.At.Sub(in.last)
	switch {
	case in.listUnresolved() != nil:
		return pause <= incidentSpreads
	case in.isCritical() || e.Severity == problem.Critical.String():
		return pause <= timeline.OutagesApart
	}
	return pause <= warningReturns
}

func (in *incident) add(e timeline.Event) {
	isWorse := e.Severity == problem.Critical.String() && !in.isCritical()
	if isWorse {
		in.lead = e
		in.targets = listSubjectsOf(e)
	}
	if e.HasSuspect || in.cause == "" {
		in.cause = cmp.Or(e.Before, in.cause)
	}

	isRelapse := e.Verb == timeline.Opened && len(in.open) == 0 && e.At.Sub(in.last) > time.Second // and no successor
	if isRelapse {
		in.rounds++
	}
	if in.open[e.Problem].Severity == in.lead.Severity || e.Severity == in.lead.Severity {
		in.ends = e.At
	}
	in.last = e.At
	in.open[e.Problem] = e
	if e.Verb == timeline.Closed {
		delete(in.open, e.Problem)
	}
}

// listSubjectsOf leaves out the further targets that only bring a problem into their history.
func listSubjectsOf(e timeline.Event) []fleet.Target {
	return slices.DeleteFunc(slices.Clone(e.Targets), func(t fleet.Target) bool { return t.Kind != e.Targets[0].Kind })
}

// nameIncident returns what the problems of one incident have in common.
func nameIncident(e timeline.Event, serviceOfPage map[string]string) string {
	id := problem.ID(e.Problem)
	component := id.Component()
	service := slices.IndexFunc(e.Targets, func(t fleet.Target) bool { return t.Kind == fleet.KindService })
	isOutage := component.Kind != "" || id.Has(problem.UsersGetErrors, problem.PartDown, problem.RoleDown, problem.ProxySilent)
	switch {
	case component.Kind == fleet.KindEndpoint && serviceOfPage[component.Name] != "":
		return serviceOfPage[component.Name]
	case isOutage && service >= 0:
		return e.Targets[service].Name
	}
	return fmt.Sprint(component)
}

// findIncidents takes events, oldest first.
func findIncidents(f *fleet.Fleet, events []timeline.Event) (incidents []*incident) {
	serviceOfPage := map[string]string{}
	for _, page := range endpoint.Of(f) {
		service, _ := endpointrules.ServiceBehind(f, page)
		serviceOfPage[page.Name] = service.Name
	}

	latest := map[string]*incident{}    // by name
	ofProblem := map[string]*incident{} // while it is open
	for _, e := range events {
		if e.Kind != timeline.Problem {
			continue
		}

		name := nameIncident(e, serviceOfPage)
		in := ofProblem[e.Problem]
		if in == nil && latest[name] != nil && latest[name].takes(e) {
			in = latest[name]
		}
		if in == nil {
			in = &incident{lead: e, targets: listSubjectsOf(e), rounds: 1, open: map[string]timeline.Event{}, began: e.At, last: e.At}
			if e.Verb != timeline.Opened { // it began before these events
				in.began = cmp.Or(e.Since, e.At)
			}
			incidents = append(incidents, in)
			latest[name] = in
		}

		in.add(e)
		ofProblem[e.Problem] = in
		if e.Verb == timeline.Closed {
			delete(ofProblem, e.Problem)
		}
	}
	return incidents
}

// isAlike recognises one event on several targets, such as the sites behind a stopped proxy.
func (in *incident) isAlike(other *incident) bool {
	isSameFault := in.lead.Text == other.lead.Text && in.lead.Severity == other.lead.Severity
	beganTogether := in.began.Sub(other.began).Abs() <= incidentsTogether
	endedTogether := in.ends.Sub(other.ends).Abs() <= incidentsTogether && (in.listUnresolved() == nil) == (other.listUnresolved() == nil)
	cause, _, _ := strings.Cut(in.cause, ", ") // without its lead, which differs from site to site
	otherCause, _, _ := strings.Cut(other.cause, ", ")
	return isSameFault && beganTogether && endedTogether && cause == otherCause
}

// incidentNotes returns a row for each incident, except those that are among the open problems.
func incidentNotes(f *fleet.Fleet, events []timeline.Event, open []problem.Problem) (rows []handoverRow) {
	isListed := map[string]bool{}
	for _, p := range open {
		for _, single := range p.Singles() {
			isListed[string(single.ID)] = true
		}
	}

	var shown []*incident
	byText := map[string][]*incident{}
	for _, in := range findIncidents(f, events) {
		if slices.ContainsFunc(in.listUnresolved(), func(id string) bool { return isListed[id] }) {
			continue
		}
		alike := byText[in.lead.Text]
		if at := slices.IndexFunc(alike, in.isAlike); at >= 0 {
			alike[at].targets = append(alike[at].targets, in.targets...)
			continue
		}
		shown = append(shown, in)
		byText[in.lead.Text] = append(alike, in)
	}

	for _, in := range shown {
		rows = append(rows, in.describe())
	}
	return rows
}

func (in *incident) describe() handoverRow {
	row := handoverRow{
		Section: "events",
		Kind:    "event",
		Subject: timeline.Names(in.targets),
		Text:    in.lead.Text,
		Status:  in.lead.Severity,
		Since:   &in.began,
	}

	notes := []string{"its end was not seen"}
	if in.listUnresolved() == nil {
		row.Until = &in.ends
		notes[0] = "cleared"
		if in.ends.After(in.began) {
			notes[0] += " after " + timeline.Length(in.ends.Sub(in.began))
		}
	}
	if in.rounds > 1 {
		notes[0] += fmt.Sprintf(" (it failed %d times)", in.rounds)
	}
	if in.cause != "" {
		notes = append(notes, in.cause)
	}
	row.Note = strings.Join(notes, "; ")
	return row
}
