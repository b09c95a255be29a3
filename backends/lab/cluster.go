package lab

import (
	"path/filepath"

	"ringside/backends/lab/swift"
)

// demoCluster returns the demo's Swift cluster, which runs on the first 120 hosts. It has
// six zones, one per fragment of the widest policy, so nodes in the same zone share no
// partitions. sw017 and sw089 are down and in the same zone, so only the other nodes in
// that zone are safe to take down.
func demoCluster() *swift.Options {
	return &swift.Options{Name: "objects", Site: "tokyo", Environment: "production", Zones: 6, Overload: true}
}

// startCluster starts the Swift cluster. Powering off a host takes its node down.
func (l *Lab) startCluster() (err error) {
	o := l.opts.Swift
	if o == nil {
		return nil
	}
	own := *o
	own.Seed, own.Speed, own.Now = l.opts.Seed, l.opts.Speed, l.opts.Now
	if own.Dir == "" {
		own.Dir = filepath.Join(l.opts.Dir, "swift")
	}
	own.Powered = func(host string) bool {
		b := l.BMC(host)
		return b == nil || b.Running()
	}
	l.cluster, err = swift.Start(own)
	return err
}

// Swift returns the Swift cluster, or nil if there is none.
func (l *Lab) Swift() *swift.Cluster { return l.cluster }

func (l *Lab) swiftFaults() (out []Fault) {
	if l.cluster == nil {
		return nil
	}
	for _, f := range l.cluster.Faults() {
		out = append(out, Fault(f))
	}
	return out
}
