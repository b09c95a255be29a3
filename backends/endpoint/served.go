package endpoint

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/records"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// Remembering returns targets that keep in a directory whether they have ever answered well.
func Remembering(dir string, targets []Target) []Target {
	for i, t := range targets {
		if dir != "" {
			targets[i].memory = filepath.Join(dir, "endpoints-served", fmt.Sprintf("%.12x", sha256.Sum256([]byte(t.Name+" "+t.URL))))
		}
	}
	return targets
}

// Backing is what the service behind a target adds to a probe.
type Backing struct {
	Gate fleet.Gate

	// IsGuarded reports whether the service's proxy itself answers a page with a status, for a login or an address list.
	IsGuarded func(ctx context.Context, page *url.URL, status int) (bool, error)
}

// answeredPage is a URL and its status.
type answeredPage struct {
	url    *url.URL
	status int
}

func (a answeredPage) response() sitecheck.Response { return sitecheck.Response{Status: a.status} }

// landingSuffix names the file that says that a URL has led to a page, after any redirects.
const landingSuffix = "-landing"

// recall reports whether the URL has ever worked in the way that a suffix names, and notes it if it does now.
// The team is asked only if the answer matters.
func (p *prober) recall(ctx context.Context, r *Report, suffix string, worksNow, matters bool) bool {
	if p.memory == "" {
		return false
	}
	key := "worked/" + filepath.Base(p.memory) + suffix

	var since time.Time
	if records.Load(p.memory+suffix, &since) == nil && !since.IsZero() {
		r.Worked = append(r.Worked, key)
		return true
	}

	mayAsk := matters && !worksNow && p.HasWorkedForOthers != nil
	hasWorkedForOthers := mayAsk && p.HasWorkedForOthers(ctx, key)
	if worksNow || hasWorkedForOthers {
		_ = records.Save(p.memory+suffix, r.At) // a probe must work on a full disk too
		r.Worked = append(r.Worked, key)
	}
	return hasWorkedForOthers
}

// findLostPages marks the legs that get a client error where a page should be. Until a URL has worked, it may
// only be mistyped.
func (p *prober) findLostPages(ctx context.Context, r *Report) {
	answers, lands, isRedirected := false, false, false
	for _, l := range r.Legs() {
		works := l.answersWell() && l.Response().IsSuccess()
		answers = answers || works
		lands = lands || (works && p.endOf(l).response().IsPage())
		isRedirected = isRedirected || l.landing != nil
	}
	hasAnswered := p.recall(ctx, r, "", answers, !answers)
	r.IsNew = p.memory != "" && !hasAnswered && !answers
	hasLanded := p.recall(ctx, r, landingSuffix, lands, isRedirected)

	isGuarded := map[int]bool{} // by status, so that the proxy is asked once
	for _, l := range r.Legs() {
		end := p.endOf(l)
		isPage := hasLanded
		if l.landing == nil {
			hasExpectation := p.ExpectStatus != 0 || p.ExpectText != ""
			isUnchecked := hasExpectation && end.response().IsRateLimited()
			isPage = hasAnswered || isUnchecked || p.gateExpectsPage(end.status)
		}
		isClientError := sitecheck.Endpoint.Suspects(end.response()) || end.response().IsRateLimited()
		if !isPage || !isClientError {
			continue
		}
		isOtherFinding := l.fault != ""
		if l.expected || isOtherFinding || p.gateAllows(end) {
			continue
		}

		if _, isAsked := isGuarded[end.status]; !isAsked {
			isGuarded[end.status] = end.response().IsDenial() && p.isGuardedAt(ctx, end)
		}
		if !isGuarded[end.status] {
			l.lost = &end
			r.accepting = p.describeAccepting(l)
		}
	}
}

func (p *prober) endOf(l *Leg) answeredPage {
	return *cmp.Or(l.landing, &answeredPage{p.url, l.Status})
}

// gateExpectsPage leaves out 401, since a gate lets a login pass that the live release has too.
func (p *prober) gateExpectsPage(status int) bool {
	return p.gate != nil && status != http.StatusUnauthorized
}

// gateAllows applies gate.status to the gate's own page. A login in it stands for the whole site.
func (p *prober) gateAllows(page answeredPage) bool {
	if p.gate != nil && p.gate.Accepts(page.status) {
		return true
	}
	if p.Behind == nil || !p.Behind.Gate.Accepts(page.status) {
		return false
	}
	return page.response().IsDenial() || page.url.RequestURI() == p.Behind.Gate.Path
}

// isGuardedAt goes by the configuration only if the proxy cannot say.
func (p *prober) isGuardedAt(ctx context.Context, page answeredPage) bool {
	if p.Behind == nil {
		return p.isGuarded
	}

	ctx, cancel := withinLimit(ctx, repeatLimit)
	defer cancel()
	isGuarded, err := p.Behind.IsGuarded(ctx, page.url, page.status)
	if err != nil {
		return p.isGuarded
	}
	return isGuarded
}

// describeAccepting returns the advice for somebody who intends a leg's new status.
func (p *prober) describeAccepting(l *Leg) string {
	switch {
	case p.gate != nil:
		return fmt.Sprintf("set gate.status: %d for service %s", l.lost.status, p.Service)
	case p.isAutomatic:
		return fmt.Sprintf("add an endpoint for this URL with service: %s and expect_status: %d", p.Service, l.Status)
	}
	return fmt.Sprintf("set expect_status: %d on this endpoint", l.Status)
}

// asksLikeGate reports whether a probe through a proxy gets the answers that a gate does. It sends none of
// the gate's headers, which may be secret; the proxy itself adds those about forwarding.
func asksLikeGate(g fleet.Gate) bool {
	isNeeded := func(h fleet.Header) bool { return !strings.HasPrefix(strings.ToLower(h.Name), "x-forwarded-") }
	return g.Host == "" && !slices.ContainsFunc(g.Headers, isNeeded)
}
