package endpoint

import (
	"crypto/sha256"
	"fmt"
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

// hasServed reports whether the URL is known to be a page, so that a 403 or 404 is no typing error.
// It remembers a good answer in r.
func (t Target) hasServed(r *Report) bool {
	var since time.Time
	if t.memory == "" || records.Load(t.memory, &since) == nil {
		return !since.IsZero()
	}

	for _, l := range r.Legs() {
		if l.answersWell() && l.Response().IsSuccess() {
			_ = records.Save(t.memory, r.At) // a probe must work on a full disk too
			break
		}
	}
	return false
}

// asksLikeGate reports whether a probe through a proxy gets the answers that a gate does. It sends none of
// the gate's headers, which may be secret; the proxy itself adds those about forwarding.
func asksLikeGate(g fleet.Gate) bool {
	isNeeded := func(h fleet.Header) bool { return !strings.HasPrefix(strings.ToLower(h.Name), "x-forwarded-") }
	return g.Host == "" && !slices.ContainsFunc(g.Headers, isNeeded)
}

// isTurnedAway reports whether a leg has the status of a broken route or permission, where a page should be.
func (r *Report) isTurnedAway(l Leg) bool {
	isOwnGuard := r.isGuarded && l.Response().IsDenial()
	isRefusal := sitecheck.Endpoint.Suspects(l.Response()) && !isOwnGuard
	if r.gate != nil {
		return isRefusal && !r.gate.Accepts(l.Status)
	}
	return isRefusal && r.wasServed
}
