package traffic

import (
	"context"
	"crypto/rand"
	"net/http"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/sitecheck"
)

// markPace is the pause between two readings of a log that should show a marked request.
const markPace = 100 * time.Millisecond

// CatchUp waits until the proxy's access log has all responses so far, or ctx ends. It
// returns a gap if the counts may lack some of those since the given time, and otherwise nil.
// A proxy that has counters instead of a log is never behind.
//
// A log that has stopped growing looks like one without errors. So CatchUp sends a marked
// request, and waits for its line. It does that twice, since the first may arrive just before
// a buffer is flushed.
func (p *Proxy) CatchUp(ctx context.Context, since time.Time) *Gap {
	if p.log == nil {
		return nil
	}
	gap := func(why, mend string) *Gap { return &Gap{Counts, "user errors not fully checked: " + why, mend} }
	if !p.Asks() {
		return gap("cannot tell if "+p.log.path+" is up to date", `set "url"`)
	}
	for range 2 {
		if !p.logged(ctx) {
			return gap(p.log.path+" does not show Ringside's test requests",
				"make the proxy log every request without buffering, with its User-Agent, also for gate.path, and reopen the log after a rotation")
		}
	}
	if at := p.log.rotated.Load(); at != nil && at.After(since) {
		return gap(p.log.path+" was rotated", "look for errors at the end of the rotated log file")
	}
	return nil
}

// logged sends a marked request, and reports whether it appears in the log.
func (p *Proxy) logged(ctx context.Context) bool {
	mark := sitecheck.UserAgent + "/" + rand.Text()
	p.log.awaited.Store(mark, true)
	defer p.log.awaited.Delete(mark)
	_, _ = p.send(ctx, p.gate.Path, http.Header{"User-Agent": {mark}}) // a failed request is logged too
	for {
		_, _ = p.Look(ctx) // reads the log
		if _, waits := p.log.awaited.Load(mark); !waits {
			return true
		}
		if !retry.Rest(ctx, markPace, nil) {
			return false
		}
	}
}
