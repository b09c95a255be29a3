package inplace

import (
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/services/gate"
	"ringside/backends/base/retry"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// A deploy to a site that has errors counts this many requests, or for this long, before it closes the site.
const (
	baselineRequests = 100
	baselineLimit    = 15 * time.Second
)

// counters is a reading of a proxy. Only the difference between two means anything.
type counters struct {
	Requests gate.Requests `json:"requests"` // without this process's own; all below 500 are Good
	Waiting  int64         `json:"waiting"`
}

func readCounters(side traffic.Side, own sitecheck.Counts) counters {
	errors := side.Errors - own.Errors
	requests := gate.Requests{Good: side.Requests - own.Responses - errors, Errors: errors, Unanswered: side.Abandoned}
	return counters{requests, side.Waiting}
}

// since returns nothing if the counters were reset.
func (c counters) since(earlier counters) gate.Requests {
	change, isWhole := c.Requests.Since(earlier.Requests)
	if isWhole {
		change.Undecided = max(0, c.Waiting-earlier.Waiting)
	}
	return change
}

// noteCounters begins the baseline of the watch.
func (p *planner) noteCounters() {
	p.plan.Counters = map[string]counters{}
	for _, x := range p.world.Proxies(p.service.Name) {
		name := x.Spec().Name
		at := slices.IndexFunc(p.present.Proxies, func(s deployed.ProxyState) bool { return s.Name == name })
		if at >= 0 && isCounted(p.present.Proxies[at].View) {
			p.plan.Counters[name] = readCounters(p.present.Proxies[at].View.Side(p.plan.From), x.CountOwn())
		}
	}
}

func isCounted(v *traffic.View) bool { return v != nil && v.Uncounted() == "" }

// takeBaseline ends it, just before the site is closed.
func (r *run) takeBaseline(ctx context.Context) {
	if len(r.plan.Counters) == 0 {
		return
	}
	for began := time.Now(); ; {
		r.plan.baselines = r.readBaselines(ctx)
		mayWait := !r.plan.isRollback() && time.Since(began) < baselineLimit
		if !mayWait || !needsMoreRequests(r.plan.sumBaselines().Lately, r.service.Gate.Errors) {
			return
		}
		actions.ReportWait(ctx, "users get some errors already; counting them, to compare the new release")
		if retry.Sleep(ctx, watchPace) != nil {
			return
		}
	}
}

// needsMoreRequests is false for a site that fails most users, so that its hotfix does not wait.
func needsMoreRequests(seen gate.Requests, allowedPercent int) bool {
	answered := sitecheck.Counts{Responses: seen.All(), Errors: seen.Errors}
	return answered.ErrorPercent() > float64(allowedPercent) && seen.All() < baselineRequests && !gate.HadFailed(answered)
}

func (r *run) readBaselines(ctx context.Context) map[string]gate.Baseline {
	baselines := map[string]gate.Baseline{}
	proxies := r.world.Proxies(r.service.Name)
	for i, v := range livestate.ReadProxies(ctx, proxies) {
		name := proxies[i].Spec().Name
		if planned, isKnown := r.plan.Counters[name]; isKnown && isCounted(v) {
			baselines[name] = gate.Baseline{
				Lately: readCounters(v.Side(r.plan.From), proxies[i].CountOwn()).since(planned),
				Open:   int64(r.plan.Open[name]),
				Ever:   gate.CountWaiting(v),
			}
		}
	}
	return baselines
}

func (p params) sumBaselines() (sum gate.Baseline) {
	for _, b := range p.baselines {
		sum = sum.Plus(b)
	}
	return sum
}
