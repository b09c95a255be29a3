package endpoint

import (
	"context"
	"net/netip"
	"slices"

	"ringside/backends/fleet"
)

// pulse is one request that worked in the last probe. Repeating it shows cheaply that a site still lives.
type pulse struct {
	at        netip.AddrPort
	protocol  Protocol
	status    int
	firstByte Millis
}

// listPulses returns a pulse for each address that works, or none if the target gets only full probes.
func (t Target) listPulses(r *Report) (pulses []pulse) {
	if r == nil || t.Every != 0 || !fleet.IsProduction(t.Environment) {
		return nil
	}
	if r.refusesLogin() {
		return nil
	}

	for _, a := range r.Addresses {
		if i := slices.IndexFunc(a.Legs[:h3], func(l Leg) bool { return l.State == Works }); i >= 0 {
			pulses = append(pulses, pulse{a.At, a.Legs[i].Protocol, a.Legs[i].Status, a.Legs[i].FirstByte})
		}
	}
	return pulses
}

// refusesLogin reports whether the site answers 401 or 403. Servers ban clients that keep trying then.
func (r *Report) refusesLogin() bool {
	for _, l := range r.Legs() {
		if l.Response().IsDenial() {
			return true
		}
	}
	return false
}

// answersAsBefore reports whether the name still resolves, and the request gets the same status about
// as quickly. A failed request counts against its address, even if the next probe works.
func (m *monitor) answersAsBefore(ctx context.Context, before pulse) bool {
	p, err := newProber(m.target)
	if err != nil {
		return false
	}

	var now Report
	if p.resolve(ctx, &now) != nil {
		return false
	}
	i := slices.IndexFunc(now.Addresses, func(a *Address) bool { return a.At == before.at })
	if i < 0 { // it has moved, or its DNS takes turns
		i = slices.IndexFunc(now.Addresses, func(a *Address) bool { return a.At.Addr().Is4() == before.at.Addr().Is4() })
	}
	if i < 0 {
		return false
	}

	l := Leg{Protocol: before.protocol}
	conf, _ := p.config(l.Protocol)
	_, err = p.askTCP(ctx, now.Addresses[i].At, conf, &l)
	if err != nil || l.failsVisitor() {
		m.suspect(now.Addresses[i].At)
		return false
	}
	return l.Status == before.status && m.isSlow(l.FirstByte) == m.isSlow(before.firstByte)
}
