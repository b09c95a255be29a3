package swift

import (
	"fmt"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/swift"
	"ringside/views/kit"
	"ringside/views/screen"
)

// daemons adds the last pass of each background daemon, except for replication, which has
// its own section.
func (p *page) daemons(f *swift.Node, now time.Time) {
	for _, k := range []swift.Kind{swift.Container, swift.Object} {
		u := f.Updater.Of(k)
		p.seen(shortKinds[k]+" updater", u.At, swift.WhyUnknown(*u), now, func() (string, sign) {
			text := "sweep took " + took(u.Value.Took)
			if u.Value.Failures > 0 {
				return text + fmt.Sprintf(", %s failed, the oldest is %s old", human.Count(u.Value.Failures, "update"), kit.Age(u.Value.Oldest)), warn
			}
			return text, good
		})
	}
	for _, k := range swift.Kinds {
		a := f.Auditor.Of(k)
		p.seen(shortKinds[k]+" auditor", a.At, swift.WhyUnknown(*a), now, func() (string, sign) {
			text := "running"
			if !a.Value.Started.IsZero() {
				text = "pass started " + screen.Since(a.Value.Started, now) + " ago"
			}
			if a.Value.Errors > 0 {
				return text + ", " + human.Count(a.Value.Errors, "error"), warn
			}
			return text, good
		})
	}
	p.seen("sharder", f.Sharding.At, swift.WhyUnknown(f.Sharding), now, func() (string, sign) {
		s := f.Sharding.Value
		text := fmt.Sprintf("cycle ended %s ago, %s to shard", screen.Since(s.Last, now), human.Count(s.Candidates, "container"))
		if s.Failure > 0 {
			return text + fmt.Sprintf(", %d failed", s.Failure), warn
		}
		return text, good
	})
	p.seen("expirer", f.Expirer.At, swift.WhyUnknown(f.Expirer), now, func() (string, sign) {
		return fmt.Sprintf("last pass took %s, %s expired", took(f.Expirer.Value.Took), human.Count(f.Expirer.Value.Expired, "object")), good
	})
	if r := f.Relinker; swift.IsKnown(r) { // the relinker runs only during a partition power change
		p.seen("relinker", r.At, "", now, func() (string, sign) {
			text := fmt.Sprintf("%s: %d of %d partitions", r.Value.Step, r.Value.Done, r.Value.Total)
			if r.Value.Errors > 0 {
				return text + ", " + human.Count(r.Value.Errors, "error"), warn
			}
			return text, good
		})
	}
}

// shortKinds are abbreviated to leave room for the daemon's name.
var shortKinds = map[swift.Kind]string{swift.Account: "acct.", swift.Container: "cont.", swift.Object: "object"}

// took formats a duration, keeping fractions of a second if it is short.
func took(d time.Duration) string {
	if d < 10*time.Second {
		return fmt.Sprintf("%.2f s", d.Seconds())
	}
	return kit.Age(d)
}
