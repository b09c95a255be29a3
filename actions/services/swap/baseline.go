package swap

import (
	"ringside/actions/services/gate"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// LeaveOutOfBaseline keeps responses of the old colour out of what the watch compares the new one with.
// refused is how many of them were 4xx. It must be called before the watch begins.
func (p Params) LeaveOutOfBaseline(proxy string, c sitecheck.Counts, refused int64) {
	if before, isKnown := p.Before[proxy]; isKnown && before.Requests >= 0 {
		p.Before[proxy] = counted{before.Requests + c.Responses, before.Errors + c.Errors}
	}
	if before, isKnown := p.Asked[proxy]; isKnown {
		p.Asked[proxy] = before.Plus(gate.Requests{Good: c.Responses - c.Errors - refused, Refused: refused, Errors: c.Errors})
	}
}

// RestartBaseline makes the watch compare only with what the old colour has answered since a reading.
func (p Params) RestartBaseline(proxy string, old traffic.Side) {
	if _, isKnown := p.Before[proxy]; isKnown {
		p.Before[proxy] = countedBy(old)
	}
	if _, isKnown := p.Asked[proxy]; isKnown {
		p.Asked[proxy] = gate.RequestsOf(old)
	}
}
