package lab

import (
	"errors"
	"time"

	"ringside/backends/fleet"
)

// Patched returns the forty demo hosts that the tour reboots, and that boot in half a second. The
// storage nodes among them share a zone with the two that are down, so they may go down too.
func Patched() []string {
	hosts, _ := fleet.Expand("sw[005,011,029,035,041,047,053,059,065,077,083,095,101,107,113,119,201-224]")
	return hosts
}

// Hurry makes the demo cluster's replication passes take a moment instead of an hour, and its silent
// nodes refuse connections, so that nothing waits for them. Turning that off also gives the old kernel
// back to the hosts whose reboot was due.
func (l *Lab) Hurry(on bool) error {
	const laggard, hung, off = "sw071", "sw089", "sw017" // see the cluster's tales
	l.cluster.Hurry(map[bool]time.Duration{true: 300 * time.Millisecond}[on])
	if l.opts.Healthy {
		return nil
	}

	if on {
		l.cluster.Stop(hung)
		l.cluster.Stop(off)
		l.cluster.Delay(laggard, 0)
		return nil
	}
	l.cluster.Delay(laggard, 5*time.Hour)
	for _, spec := range l.opts.Hosts[outdatedFirst-1 : outdatedLast] {
		l.systems[spec.Name].Runs(oldKernel)
	}
	return errors.Join(l.cluster.Go(hung), l.cluster.Go(off))
}
