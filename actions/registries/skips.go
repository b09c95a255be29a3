package registries

import (
	"slices"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/registry"
	"ringside/backends/watch"
)

// skipRefused leaves out the tags with a warning that nobody has accepted, and returns the plan's findings.
func (p *syncParams) skipRefused(rule *actions.Unattended, s *registry.Sync, findings []actions.Finding) []actions.Finding {
	targetOf := func(w wanted) fleet.Target { return tagTarget(s.To(), s.Spec().TargetName(w.Repository), w.Tag) }
	for _, w := range slices.Concat(p.Copy, p.Delete) {
		if f, found := rule.WhyRuledOut(targetOf(w)); found {
			findings = append(findings, f)
		}
	}

	refused := map[string]bool{}
	for i, f := range findings {
		if rule.Refuses(p.Target, f) {
			refused[f.Subject] = true
			findings[i] = rule.Skip(p.Target, f)
			findings[i].Text = "skipped: " + f.Text
		}
	}

	isRefused := func(w wanted) bool { return refused[targetOf(w).String()] }
	p.Copy = slices.DeleteFunc(p.Copy, isRefused)
	p.Delete = slices.DeleteFunc(p.Delete, isRefused)
	return findings
}

// AddSkipped adds the tags that unattended syncs leave out, while their registries differ.
func AddSkipped(problems []problem.Problem, skips []actions.Skip, state *watch.State) []problem.Problem {
	for _, s := range skips {
		f, _ := registry.Latest(state, s.Target.Name)
		if f == nil || f.Counts.Equal == f.Counts.Tags() {
			continue
		}

		p := problem.Problem{
			ID:       problem.SyncSkipped.Of(s.Target.Name, s.Finding.Subject),
			Severity: problem.Warning,
			System:   "registry",
			Subject:  s.Target,
			Since:    s.Since,
			Text:     sanitize.Line("skips " + s.Finding.Subject),
			Why:      sanitize.Line(s.Finding.Text + " [" + actions.SpellKey(s.Finding.ID()) + "]"),
		}
		p.Advise("fix the cause, or review the sync: %s", advice.Command("sync run", s.Target.Name))
		problems = append(problems, p)
	}
	return problems
}
