// Package causes joins the problems of different systems: it lists effects under their cause, and
// names the suspect of a failing site.
package causes

import (
	"cmp"
	"fmt"
	"strings"

	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// Explain sets Cause on problems that result from another problem: those on a host that
// lost power, and those of containers on an unreachable engine.
func Explain(f *fleet.Fleet, problems []problem.Problem) {
	dark, silent := map[string]string{}, map[string]string{} // causes by host and by engine
	for _, p := range problems {
		for _, h := range p.DarkHosts {
			dark[h] = p.ID
		}
		if strings.HasPrefix(p.ID, "docker/unreachable/") {
			silent[p.Subject.Name] = p.ID
		}
	}
	for i := range problems {
		p := &problems[i]
		cause := dark[f.HostOf(p.Subject)]
		if cause == "" && p.Subject.Kind == fleet.KindContainer {
			cause = silent[p.Subject.Scope]
		}
		if cause != p.ID {
			p.Cause = cause
		}
	}
}

// ListRoots returns the root problems, each annotated with the problems it caused.
func ListRoots(problems []problem.Problem) (out []problem.Problem) {
	follow := map[string][]string{}
	for _, p := range problems {
		if p.Cause != "" {
			follow[p.Cause] = append(follow[p.Cause], p.Subject.String()+" "+p.Text)
		}
	}
	for _, p := range problems {
		if p.Cause != "" {
			continue
		}
		if f := follow[p.ID]; f != nil {
			p.Text, p.Why = fmt.Sprintf("%s; causes %s", p.Text, human.Plural(len(f), "other problem", "other problems")), strings.Join(f, ", ")
		}
		out = append(out, p)
	}
	return out
}

// moveUnder gives problems, and those that they cause, the new causes that are listed by their IDs.
func moveUnder(problems []problem.Problem, causes map[string]string) {
	for i, p := range problems {
		problems[i].Cause = cmp.Or(causes[p.ID], causes[p.Cause], p.Cause)
	}
}

// DetachCritical lists a critical effect on its own if its cause would hide it: the cause is only a
// warning, is elsewhere, or was acknowledged without it. What is on a held host stays with that host.
func DetachCritical(f *fleet.Fleet, problems []problem.Problem, quiet map[string]string) {
	causes := map[string]*problem.Problem{}
	for i, p := range problems {
		if p.Cause == "" {
			causes[p.ID] = &problems[i]
		}
	}

	for i := range problems {
		p := &problems[i]
		if p.Cause == "" || p.Severity != problem.Critical || p.Acked != "" {
			continue
		}

		cause := causes[p.Cause]
		_, held := quiet[f.HostOf(p.Subject)]
		switch {
		case cause != nil && held:
		case cause == nil, !cause.SpeaksFor(*p):
			p.Cause = ""
		case cause.Acked != "" && problem.IsUnanswered(*p): // whoever knows that a host is off knows this too
			p.Acked = cause.Acked
		case cause.Acked != "":
			p.Cause = ""
		}
	}
}
