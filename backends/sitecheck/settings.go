package sitecheck

import (
	"bytes"
	"fmt"
	"net/http"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// CheckGate says how a test request falls short of a gate's settings, or returns "".
func CheckGate(g fleet.Gate, r Response, err error) string {
	switch {
	case err != nil:
		return err.Error()
	case r.IsCached():
		return fmt.Sprintf("GET %s was served from a cache", g.Path)
	case !g.Accepts(r.Status) && r.IsDenial():
		return fmt.Sprintf("GET %s returned %d, expected %s; if that is right, set \"status: %[2]d\" under gate: in ringside.yaml", g.Path, r.Status, g.Expected())
	case !g.Accepts(r.Status):
		return fmt.Sprintf("GET %s returned %d, expected %s", g.Path, r.Status, g.Expected())
	case g.Latency > 0 && r.Took > g.Latency:
		return fmt.Sprintf("GET %s took %s, over the limit of %s", g.Path, human.Span(r.Took), human.Span(g.Latency))
	}
	return ""
}

// VisitPassesGate judges the result of Server.Visit, which must not end in a server error. After a redirect to
// HTTPS the gate may accept either status, but that of the redirect only if it does not lead to an error.
func VisitPassesGate(g fleet.Gate, r Response, err error) bool {
	if Serving.Fails(r, err) {
		return false
	}
	if wasRedirected := r.HTTPSStatus != 0; !wasRedirected {
		return g.Accepts(r.FirstStatus)
	}

	leadsToError := r.HTTPSStatus >= http.StatusBadRequest && !fleet.WantsLogin(r.HTTPSStatus)
	return g.Accepts(r.HTTPSStatus) || (g.Accepts(r.FirstStatus) && !leadsToError)
}

// Expectation is what an endpoint's settings ask of a response. A zero field asks nothing.
type Expectation struct {
	Status int // the policy Endpoint does not judge this one
	Text   string
}

// Check says how a response differs from the expected one, or returns "".
func (e Expectation) Check(r Response) string {
	isExpected := r.Status == e.Status
	isErrorPage := r.IsServerError() && !isExpected

	switch {
	case e.Status != 0 && !isExpected:
		return fmt.Sprintf("returns status %d instead of %d", r.Status, e.Status)
	case !isErrorPage && !bytes.Contains(r.Body, []byte(e.Text)):
		return fmt.Sprintf("lacks the text %.40q", e.Text)
	}
	return ""
}
