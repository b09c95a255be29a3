package actions

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// States of a request. One that is used has become a run.
const (
	Waiting  Status = "waiting"
	Approved Status = "approved"
	Declined Status = "declined"
	Void     Status = "void" // withdrawn, or its plan has changed
	Expired  Status = "expired"
)

// Request is a plan that waits for a second person.
type Request struct {
	ID      string    `json:"id"`                // the run's, unless it resumes one
	Run     RunRecord `json:"run"`               // the plan, as a run that has not started
	Resumes bool      `json:"resumes,omitempty"` // Run exists, and is to continue
	Undoes  bool      `json:"undoes,omitempty"`  // it continues as a rollback
	Places  string    `json:"places"`            // a hash of the targets' addresses
	Shown   Shown     `json:"shown"`
	Order   *Order    `json:"order,omitempty"` // to check it again as a new plan

	// The database vouches for these.
	State     Status    `json:"-"`
	Requester string    `json:"-"`
	Approver  string    `json:"-"` // also who declined
	Note      string    `json:"-"`
	Expires   time.Time `json:"-"`
	Mine      bool      `json:"-"`
}

// Shown is what the confirmation of a plan shows besides its steps and findings.
type Shown struct {
	Confirm          Confirm
	Sides            *Sides
	Parallel, StopAt int
	Waves            bool
	Pause            time.Duration
}

// Open reports whether the request can still lead to a run.
func (q Request) Open() bool { return q.State == Waiting || q.State == Approved }

// approvedConsent returns what an approval of the request covers.
func (q Request) approvedConsent() Consent {
	if q.Run.Consent.Given() {
		return q.Run.Consent
	}
	return Consent{}.accept(q.Run.Findings)
}

// Repeats reports whether the request asks for nothing but what an earlier one asks for.
func (q Request) Repeats(earlier Request) bool {
	now, was := q.Run, earlier.Run
	sameRun := q.Resumes == earlier.Resumes && (!q.Resumes || now.ID == was.ID)
	sameWords := now.Title == was.Title && now.Reason == was.Reason && now.Override == was.Override
	sameWork := q.Undoes == earlier.Undoes && q.Places == earlier.Places && slices.Equal(outline(now.Steps), outline(was.Steps))
	return sameRun && sameWords && sameWork
}

// Digest identifies all that the approver sees, and all that the plan is rebuilt from.
func (q Request) Digest() string {
	r := q.Run
	text, _ := json.Marshal([]any{r.ID, r.Kind, r.Title, r.Params, r.Reason, r.Override, r.Targets, withoutAdvice(r.Findings), len(r.Earlier), q.Resumes, q.Places, q.Shown, outline(r.Steps)}) // plain data
	if q.Undoes {
		return hash(string(text), "undo")
	}
	return hash(string(text))
}

// outline returns what steps do, without how far they are.
func outline(steps []StepRecord) (out []string) {
	for _, s := range steps {
		out = append(out, fmt.Sprintf("%q %q %q %q %d", s.Key, s.Part, sanitize.Lines(s.Name), s.Target.Key(), s.Stage))
	}
	return out
}

// Record returns the request as a run, for lists.
func (q Request) Record() RunRecord {
	r := q.Run
	r.ID, r.Status, r.Request, r.Alive, r.Error, r.Ended = q.ID, q.State, &q, false, "", time.Time{}
	if q.Undoes {
		r.Title = "roll back: " + r.Title
	} else if q.Resumes {
		r.Title = "resume: " + r.Title
	}
	return r
}

// Plan returns the request as a plan that can be shown, but not run.
func (q Request) Plan() *Plan {
	p := &Plan{Kind: q.Run.Kind, Title: q.Record().Title, Targets: q.Run.Targets, Findings: slices.Clone(q.Run.Findings), Request: &q,
		Confirm: q.Shown.Confirm, Sides: q.Shown.Sides, Parallel: q.Shown.Parallel, StopAt: q.Shown.StopAt, Waves: q.Shown.Waves, Pause: q.Shown.Pause}
	if q.Run.Override != "" {
		p.Findings = append(p.Findings, NewFinding("approval/override", Warn, "", q.Requester+" overrides the blocks: "+q.Run.Override))
	}
	p.Findings = append(p.Findings, NewFinding("approval/asked", Note, "", strings.TrimSuffix("requested by "+q.Requester+": "+q.Run.Reason, ": ")))
	for _, s := range q.Run.Steps {
		step := Step{Key: s.Key, Part: s.Part, Stage: s.Stage, Name: s.Name, Target: s.Target, Final: s.Final}
		if q.Undoes {
			step.Name = "undo: " + s.Name
		}
		if s.Final == "" {
			step.Undo = func(context.Context, Progress) error { return ErrNotApproved }
		}
		p.Steps = append(p.Steps, step)
	}
	return p
}

// WithRequests returns runs together with a team's requests.
func WithRequests(runs []RunRecord, requests []Request) []RunRecord {
	runs = slices.Clip(runs)
	for _, q := range requests {
		if !slices.ContainsFunc(runs, func(r RunRecord) bool { return r.ID == q.ID }) {
			runs = append(runs, q.Record())
		}
	}
	return runs
}

// FindRequest returns the request with the given ID or unique ID prefix.
func FindRequest(ctx context.Context, team Team, id string) (Request, error) {
	s := team.State(ctx)
	if s.Err != nil {
		return Request{}, s.Err
	}
	id = strings.ToLower(strings.TrimSpace(id))
	found := slices.DeleteFunc(slices.Clone(s.Requests), func(q Request) bool { return id == "" || !strings.HasPrefix(q.ID, id) })
	switch len(found) {
	case 0:
		return Request{}, advice.Errorf("%w: request %q is unknown or already used; see %s", ErrNotApproved, id, advice.Command("runs list"))
	case 1:
		return found[0], nil
	}
	return Request{}, fmt.Errorf("%q matches several requests: %s, %s; use more of the ID", id, found[0].ID, found[1].ID)
}

// Decline declines a colleague's request or withdraws our own, and says which it did.
func Decline(ctx context.Context, team Team, q Request, why string) (string, error) {
	if q.Mine {
		return "withdrew request " + q.ID, team.Void(ctx, q.ID, cmp.Or(why, "withdrawn"))
	}
	return "declined request " + q.ID, team.Answer(ctx, q, false, why)
}

// places hashes the targets' addresses as configured, so that another configuration cannot point
// an approved name elsewhere.
func places(env *Env, targets []fleet.Target) string {
	plain := &Env{Fleet: env.Fleet, EngineAddress: env.EngineAddress} // what has been read differs between processes
	var all []string
	for _, t := range targets {
		for _, w := range append(ways(plain, t), carriers(plain, t)...) {
			all = append(all, w.kind, w.host, w.rest, w.part)
		}
	}
	return hash(all...)
}
