package team

import (
	"context"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/actions/planning/approval"
	"ringside/actions/store/team/database"
	"ringside/actions/store/timeline"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
)

// requestRow is a row of the table of requests.
type requestRow struct {
	ID        string         `json:"ID"`
	Requester string         `json:"Requester"`
	Approver  string         `json:"Approver"`
	Body      string         `json:"Body"`
	Note      string         `json:"Note"`
	State     actions.Status `json:"State"`
	Expires   time.Time      `json:"Expires"`
	Expired   bool           `json:"Expired"`
}

func (r requestRow) request(role string) (q actions.Request, ok bool) {
	q.Run.Version = actions.Unversioned // unless the body has one
	if decode(r.Body, &q) != nil || q.ID != r.ID {
		return q, false
	}
	q.State, q.Expires, q.Mine = r.State, r.Expires, r.Requester == role
	q.Requester, q.Approver, q.Note = sanitize.Line(r.Requester), sanitize.Line(r.Approver), sanitize.Line(r.Note)
	if r.Expired && q.Open() {
		q.State = actions.Expired
	}
	return q, true
}

// Ask implements actions.Team.
func (l *Ledger) Ask(ctx context.Context, q actions.Request) error {
	text, seen := body(q), actions.Request{}
	if err := decode(text, &seen); err != nil { // the digest is of what the colleague will see
		return err
	}
	err := l.DB.Call(ctx, "ask", object{"id": q.ID, "digest": approval.Digest(seen), "body": text, "lasts": l.o.Fleet.Team.Expires.Seconds()}, nil)
	if err == nil {
		l.recordRequest(ctx, q, "requested", q.Run.Reason)
	}
	return err
}

// Answer implements actions.Team.
func (l *Ledger) Answer(ctx context.Context, q actions.Request, yes bool, note string) error {
	login, err := l.DB.Login(ctx)
	var answer struct {
		Refused string `json:"Refused"`
	}
	if err == nil {
		err = l.DB.Call(ctx, "answer", object{"id": q.ID, "digest": approval.Digest(q), "yes": yes, "note": database.Text(redact.Free(note)), "login": login}, &answer)
	}
	if answer.Refused != "" {
		return fmt.Errorf("%w: cannot answer request %s: %s", actions.ErrNoWay, q.ID, sanitize.Line(answer.Refused))
	}

	verdict := actions.Declined
	if yes {
		verdict = actions.Approved
	}
	if err == nil {
		l.recordRequest(ctx, q, string(verdict), note)
	}
	return err
}

// Void implements actions.Team.
func (l *Ledger) Void(ctx context.Context, id, why string) error {
	var answer struct {
		State actions.Status `json:"State"`
	}
	err := l.DB.Call(ctx, "void", object{"id": id, "note": database.Text(why)}, &answer)
	if err == nil && answer.State != actions.Void {
		return fmt.Errorf("%w: request %s is %s", actions.ErrNoWay, id, answer.State)
	}

	if q, unknown := approval.FindRequest(ctx, l, id); err == nil && unknown == nil {
		l.recordRequest(ctx, q, string(actions.Void), why)
	}
	return err
}

// recordRequest adds to the timeline what this role has done to a request.
func (l *Ledger) recordRequest(ctx context.Context, q actions.Request, verb, note string) {
	role, _ := l.DB.Login(ctx)                                                  // it has just been used
	_ = l.Record(ctx, timeline.RequestChanged(q, verb, role, note, time.Now())) // the request stands either way
}
