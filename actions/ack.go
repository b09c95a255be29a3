package actions

import (
	"time"

	"ringside/backends/fleet"
)

// Ack records that someone knows about a problem. The problem stays on the screen, but
// it moves below the others and no longer counts in the header.
//
// An Ack always expires, so a forgotten one cannot hide an outage for long. Unlike a
// Hold, it blocks no plans.
type Ack struct {
	Problem  string       `json:"problem"` // impact.Problem.ID
	Subject  fleet.Target `json:"subject"`
	Text     string       `json:"text"`     // the problem's text when acknowledged
	Critical bool         `json:"critical"` // its severity when acknowledged
	By       string       `json:"by"`
	Note     string       `json:"note"`
	Since    time.Time    `json:"since"`
	Until    time.Time    `json:"until"`
}
