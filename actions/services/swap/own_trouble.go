package swap

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services/gate"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// hasReached reports whether the plan got an answer from the live release through a proxy.
func (p Params) hasReached(x *traffic.Proxy) bool {
	name := x.Spec().Name
	return p.FrontPageAt == name || slices.Contains(p.Ways, gate.Way{Proxy: name})
}

// excuseOwnTrouble reports whether a probe has failed for a reason of this machine. A certificate counts against
// the release if this machine has accepted the one before, since a release may end TLS itself. A first release
// has nothing to compare with, and its users may have no certificate either.
func (v *verifying) excuseOwnTrouble(x *traffic.Proxy, err error) bool {
	name := x.Spec().Name
	delete(v.unreached, name)

	mayBeCertificateOfRelease := v.p.hasReached(x) && !errors.As(err, new(*net.DNSError))
	isFirst := v.p.Was == deployed.Release{}
	if !sitecheck.MayBeOwnTrouble(err) || mayBeCertificateOfRelease || isFirst {
		return false
	}
	v.unreached[name] = err
	return true
}

// describeUnreached returns a line for the verdict on each proxy whose probes were excused at the end.
func (v *verifying) describeUnreached() (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(v.unreached)) {
		lines = append(lines, fmt.Sprintf("Not checked: pages through %s, which this machine cannot request (%s). The watch went by the proxy's counts and the containers.",
			name, fleet.Reason(v.unreached[name])))
	}
	return lines
}

// gate returns the gate of the colour that has the users. The user's own command has passed already.
func (v *verifying) gate() gate.Gate {
	g := gate.Gate{World: v.p.reachable(v.World), Service: v.s, Colour: v.p.To, Times: v.p.Times, Ways: v.p.Ways, Partial: v.p.Partial}
	g.Service.Gate.Command = nil
	return g
}

// awaitRelease begins a watch that has lost its connection. The engine may have restarted, and the release with it.
func (v *verifying) awaitRelease(ctx context.Context, pr actions.Progress) error {
	switch {
	case v.p.Headless:
		return nil
	case len(v.p.Ways) > 0:
		return v.gate().Step(0).Do(ctx, pr)
	}
	return answerWait{world: v.p.reachable(v.World), service: v.s, colour: v.p.To, isPartial: v.p.Partial || v.p.Back}.run(ctx, pr)
}
