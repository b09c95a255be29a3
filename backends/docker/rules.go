package docker

import (
	"net/http"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
)

// maxContainers limits the length of a container list. The limit is higher than any real
// engine needs, yet small enough to display.
const maxContainers = 20_000

const maxStats = 1 << 20

// rules sets the response limits for each API call. Other responses must be short and
// finite.
var rules = []struct {
	path *lazyregexp.Regexp
	rule bound.Rule
}{
	{lazyregexp.New(`/containers/json$`), bound.Rule{What: "its list of containers", Most: 64 << 20}}, // 10,000 take 20 MB
	{lazyregexp.New(`/images/json$`), bound.Rule{What: "its list of images", Most: 64 << 20}},
	{lazyregexp.New(`/volumes$`), bound.Rule{What: "its list of volumes", Most: 64 << 20}},
	{lazyregexp.New(`/events$`), bound.Rule{What: "one event", Kind: bound.JSONStream}},
	{lazyregexp.New(`/images/create$`), bound.Rule{What: "one message", Kind: bound.JSONStream, Within: time.Minute}},
	{lazyregexp.New(`/images/.+/push$`), bound.Rule{What: "one message", Kind: bound.JSONStream, Within: time.Minute}},
	{lazyregexp.New(`/images/get$`), bound.Rule{Kind: bound.Free}},               // passed on to another engine
	{lazyregexp.New(`/images/load$`), bound.Rule{Kind: bound.Free}},              // CopyImageFrom limits it
	{lazyregexp.New(`/containers/[^/]+/logs$`), bound.Rule{Kind: bound.Free}},    // the splitter limits line length
	{lazyregexp.New(`/containers/[^/]+/archive$`), bound.Rule{Kind: bound.Free}}, // DatabaseIn has its own limits
	{lazyregexp.New(`/containers/[^/]+/json$`), bound.Rule{What: "one container"}},
	// A container may have changed millions of files, which is not the engine's fault.
	{lazyregexp.New(`/containers/[^/]+/changes$`), bound.Rule{What: "the list of changed files", Told: func(error) {}}},
	{lazyregexp.New(`/system/df$`), bound.Rule{What: "its disk usage", Most: 64 << 20}},
	{lazyregexp.New(`/containers/[^/]+/stats$`), bound.Rule{What: "container stats", Most: maxStats}},
}

// rule returns the response limits for a request.
func (e *Engine) rule(req *http.Request) bound.Rule {
	out := bound.Rule{}
	for _, r := range rules {
		if r.path.MatchString(req.URL.Path) {
			out = r.rule
			break
		}
	}
	if out.Told == nil {
		out.Told = e.overstepped
	}
	return out
}

// excess records a response that was too large or too slow.
type excess struct {
	err error
	at  time.Time
}

// probation is how long an engine is considered unhealthy after exceeding a limit,
// regardless of its other responses. It is long enough for the problem to recur.
const probation = time.Minute

// overstepped records an exceeded limit and cancels the session. The reader cannot be
// relied on to report the error, for example when only one of many inspect requests is
// affected.
func (e *Engine) overstepped(err error) {
	x := &excess{e.fail("watch", err), time.Now()}
	e.excess.Store(x)
	if cut := e.cut.Load(); cut != nil {
		(*cut)(x.err)
	}
}

// onProbation turns good readings into errors while the engine is on probation. Otherwise,
// an engine that sends endless responses would look healthy after each reconnect.
func (e *Engine) onProbation(report func(fleet.Reading)) func(fleet.Reading) {
	return func(r fleet.Reading) {
		if x := e.excess.Load(); x != nil && r.Err == nil && time.Since(x.at) < probation {
			r = fleet.Reading{Source: r.Source, At: r.At, Err: x.err}
		}
		report(r)
	}
}
