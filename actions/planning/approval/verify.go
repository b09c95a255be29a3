package approval

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/backends/base/sanitize"
)

// Attach lets a rebuilt and checked plan use up the approval of q. now is the request as it would be
// made for that plan. If the plan or its findings have changed, the error is a *ChangedError.
func Attach(p *actions.Plan, q, now actions.Request) error {
	if Digest(now) != Digest(q) {
		return &ChangedError{q.ID, "its steps or the addresses of its targets have changed"}
	}

	for _, f := range q.Run.Consent.Beyond(p.Findings) {
		switch says := cmp.Or(f.Subject, "the plan") + ": " + f.Says(); {
		case f.Guard == actions.LeaseGuard:
		case f.Unchecked || f.Run != "" || f.Guard == "approval": // it may pass, and the approval's override does not cover it
			return fmt.Errorf("%w; new since the approval: %s", actions.ErrBlocked, says)
		default:
			return &ChangedError{q.ID, "a check has found something new about " + says}
		}
	}

	p.Findings = slices.DeleteFunc(p.Findings, func(f actions.Finding) bool { return f.ID() == FindingNeeded })
	for _, f := range q.Run.Findings { // some checks are made only when a plan is first built
		foundAgain := slices.ContainsFunc(p.Findings, func(now actions.Finding) bool { return now.ID() == f.ID() && now.Subject == f.Subject })
		if !foundAgain {
			p.Findings = append(p.Findings, f)
		}
	}
	p.Findings = append(p.Findings, actions.NewFinding(findingGiven, actions.Note, "", fmt.Sprintf("requested by %s, approved by %s", q.Requester, q.Approver)))
	p.Conclude()

	p.Request = &q
	p.Digest = Digest(now)
	return nil
}

// Digest identifies all that the approver sees, and all that the plan is rebuilt from. It leaves out
// the summary and the phases: they follow from the rest.
func Digest(q actions.Request) string {
	q.Shown.Outline = nil
	r := q.Run
	text, _ := json.Marshal([]any{r.ID, r.Kind, r.Title, r.Params, r.Reason, r.Override, r.Targets, withoutAdvice(r.Findings), len(r.Earlier), q.Resumes, q.Places, q.Shown, outline(r.Steps)}) // plain data
	if q.Undoes {
		return actions.Hash(string(text), "undo")
	}
	return actions.Hash(string(text))
}

// outline returns what steps do, without how far they are.
func outline(steps []actions.StepRecord) (out []string) {
	for _, s := range steps {
		out = append(out, fmt.Sprintf("%q %q %q %q %d", s.Key, s.Part, sanitize.Lines(s.Name), s.Target.Key(), s.Stage))
	}
	return out
}

// withoutAdvice returns findings as a digest covers them. Their texts have the advice already.
func withoutAdvice(findings []actions.Finding) []actions.Finding {
	findings = slices.Clone(findings)
	for i := range findings {
		findings[i].Advice = nil
	}
	return findings
}
