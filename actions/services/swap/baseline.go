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
	if _, isKnown := p.Waiting[proxy]; isKnown {
		p.Waiting[proxy] = old.Waiting
	}
}

// takeBaseline is for a watch's first reading of a proxy.
func (v *verifying) takeBaseline(proxy string, view *traffic.View) {
	m := v.meters[proxy]
	if v.s.InPlace { // the counters include the downtime by now
		var isKnown bool
		if m.before, isKnown = v.beforeClosing[proxy]; !isKnown {
			m.before.Ever = gate.CountWaiting(view)
		}
		v.noteUsualErrors(sitecheck.Counts{Responses: m.before.Lately.All(), Errors: m.before.Lately.Errors})
		return
	}

	old := view.Side(v.p.From)
	if before, isKnown := v.p.Before[proxy]; isKnown {
		if since, ok := countedBy(old).since(before); ok && since.Requests >= enough {
			v.base = max(v.base, since.percent())
		}
	}
	if v.p.Back { // few users come between its plan and its switch
		v.noteUsualErrors(v.p.LastUsers[v.p.To])
	}
	if before, isKnown := v.p.Asked[proxy]; isKnown {
		m.baseline, _ = gate.RequestsOf(old).Since(before)
	}

	m.before = gate.Baseline{Open: int64(v.p.Open[proxy]), Ever: gate.CountWaiting(view)}
	if waiting, isKnown := v.p.Waiting[proxy]; isKnown {
		m.before.Lately = m.baseline
		m.before.Lately.Undecided = max(0, old.Waiting-waiting)
	}
}

// noteUsualErrors lets the release have a share of errors that the site has had before, unless that was an outage.
func (v *verifying) noteUsualErrors(c sitecheck.Counts) {
	if c.Responses >= enough && !gate.HadFailed(c) {
		v.base = max(v.base, c.ErrorPercent())
	}
}
