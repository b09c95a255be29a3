package services

import (
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/report"
)

// failure returns why the service's recent run has failed, or nil.
func (d *detail) failure() (*actions.RunRecord, *verdict.Failure) {
	r, _ := d.run()
	if r == nil {
		return nil, nil
	}
	return r, verdict.FailureOf(r)
}

// failureStage draws the reason in place of the graph, above the two colours.
func (d *detail) failureStage(r *actions.RunRecord, f *verdict.Failure, colours []string, w, h int) (out []string) {
	t := d.s.look.Theme
	hint := ""
	if log := screen.EvidenceOf(r); log.Msg != nil {
		hint = " " + t.Keys(w, "l", log.Does)
	}
	foot := append([]string{" " + kit.Join(d.strip(w-2-kit.Width(hint)), hint, w-2, t.Glyph.Ellipsis)}, colours...)

	if live := fleet.Colour(d.it.Live); live != "" && servesNobody(d.it.svc.Colour(live)) { // the record cannot know
		f.State = []string{"Users get no answer: " + upper(live) + " is not running."}
	}

	rows := h - len(foot)
	reason := report.Page{Theme: t, Width: w - 2, Fleet: d.s.snap.Fleet}.Failure(f, rows)
	for _, line := range kit.Lines(strings.Join(reason, "\n"), w-2, rows) {
		out = append(out, " "+line)
	}
	return kit.Lines(strings.Join(append(out, foot...), "\n"), w, h)
}

// describeOutage says how the live site fails during the recent run, or has failed during one that has no other fault.
func (d *detail) describeOutage() []string {
	switch r, _ := d.run(); {
	case r == nil:
		return nil
	case r.Alive:
		return verdict.Alarms(r)
	case findCause(r) == "":
		return slices.Concat(verdict.DescribeOutages(r), verdict.DescribeJobsLeft(r))
	}
	return nil
}

// describeWait returns the last answer that a slow step has got, or "".
func (d *detail) describeWait() string {
	r, _ := d.run()
	if r == nil || !r.Alive || findCause(r) != "" {
		return ""
	}
	for _, s := range r.Steps {
		if wait := report.Wait(s, d.s.snap.Now); wait != "" {
			return d.s.snap.Fleet.NameParts(wait)
		}
	}
	return ""
}
