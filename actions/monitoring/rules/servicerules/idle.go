package servicerules

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// idleColourProblems returns the problems with containers that users no longer reach. The live colour
// must be up: otherwise the idle one may be the way back.
func idleColourProblems(s *deployed.Service) (out []problem.Problem) {
	cure := advice.Action("service.retire", s.Target())
	retire := cure.String()
	add := func(symptom problem.Symptom, since time.Time, text, why, do string) {
		out = append(out, problem.Problem{
			ID:       symptom.Of(s.Name),
			Severity: problem.Warning,
			System:   "services",
			Subject:  s.Target(),
			Since:    since,
			Text:     text,
			Why:      why,
			Do:       do,
			Advice:   cure,
		})
	}

	if idle := s.Colour(s.Live.Other()); idle.Lingers != nil && idle.Lingers.Runs {
		r, _ := idle.Release()
		name := strings.TrimSpace(string(idle.Colour) + " " + r.Name())
		const twice = "; any scheduler or worker in it is still running too"
		if idle.Lingers.Failed {
			add(problem.Services.Symptom("refused"), idle.Lingers.Since, name+" "+cmp.Or(idle.Failed, record.Gate).Verdict()+" and is still running: "+retire, "it gets no users"+twice, retire+" removes it, or deploy another release")
		} else {
			add(problem.Services.Symptom("overdue"), idle.Lingers.Since, "idle "+name+" is still running: "+retire,
				fmt.Sprintf("its rollback period of %s is over", human.Span(s.Hold))+twice, retire+" removes it; after that you cannot roll back")
		}
	}

	var rivals []string
	for _, c := range fleet.Colours {
		for _, p := range s.Colour(c).Engines {
			for _, x := range p.Rivals() {
				rivals = append(rivals, p.Engine+"/"+x.Name)
			}
		}
	}

	if len(rivals) > 0 {
		add(problem.Services.Symptom("rivals"), time.Time{}, "a reboot may bring back a replaced release", "replaced, but still with a restart policy: "+human.Few(rivals, 3),
			"the next deploy fixes this, and so does "+retire)
	}
	return out
}
