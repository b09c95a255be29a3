package swap

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"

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
