// Package registryrules finds the problems of registries and their syncs.
package registryrules

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/synced"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/registry"
	"ringside/backends/watch"
)

// Problems returns the problems of registries, syncs and the images running in production,
// worst first. lagging has the IDs of the containers whose failed update is a problem already.
func Problems(f *fleet.Fleet, s *watch.State, now time.Time, lagging ...string) []problem.Problem {
	if len(f.Syncs) == 0 { // nothing to compare, so skip listing containers
		return nil
	}

	var out []problem.Problem
	insecure := map[string]bool{}
	for _, spec := range f.Syncs {
		facts, entry := registry.Latest(s, spec.Name)
		if !entry.Heard {
			continue // not polled yet
		}

		out = append(out, findUncompared(f, spec, entry, facts, now)...)
		if facts == nil {
			continue
		}

		out = append(out, findUnmatched(f, spec, facts)...)
		out = append(out, findLag(f, spec, facts, now)...)
		for _, side := range []registry.Side{facts.From, facts.To} {
			if side.Insecure != "" && !insecure[side.Registry] {
				insecure[side.Registry] = true
				out = append(out, problem.Problem{
					ID:       problem.Registries.Symptom("insecure").Of(side.Registry),
					Severity: problem.Warning,
					System:   "registry",
					Subject:  fleet.Target{Kind: fleet.KindRegistry, Name: side.Registry, Site: side.Site},
					Text:     "connection is not verified",
					Why:      side.Insecure,
					Do:       "use TLS; for a private CA, set ca",
				})
			}
		}
	}
	out = append(out, findChangedRunningTags(f, s, lagging)...)
	problem.Sort(out)
	return out
}

// findUncompared reports a sync whose registries cannot be compared.
func findUncompared(f *fleet.Fleet, spec fleet.Sync, entry watch.Entry, facts *registry.Facts, now time.Time) []problem.Problem {
	p := problem.Problem{System: "registry", Subject: f.SyncTarget(spec)}
	switch {
	case entry.Err != nil:
		p.ID = problem.Registries.Symptom("unread").Of(spec.Name)
		p.Severity = problem.Warning
		p.Since = entry.Since
		p.Text = "cannot be compared: " + explainError(entry.Err)
		p.Why = entry.Err.Error()
		p.Advise("Ringside keeps retrying; run %s to test both registries", advice.Command("check"))
	case facts != nil && synced.IsStale(facts, entry.JudgedAt(now)):
		p.ID = problem.Registries.Symptom("stale").Of(spec.Name)
		p.Severity = problem.Warning
		p.Since = facts.Swept
		p.Text = "not compared recently"
		p.Why = "the last comparison finished at " + facts.Swept.Local().Format(time.TimeOnly)
		p.Do = "press r to refresh"
	default:
		return nil
	}
	return []problem.Problem{p}
}

// findUnmatched reports the entries of a sync that find nothing at the source.
func findUnmatched(f *fleet.Fleet, spec fleet.Sync, facts *registry.Facts) []problem.Problem {
	if facts.Unmatched == nil {
		return nil
	}
	return []problem.Problem{{
		ID:       problem.Registries.Symptom("unmatched").Of(spec.Name),
		Severity: problem.Warning,
		System:   "registry",
		Subject:  f.SyncTarget(spec),
		Text:     facts.DescribeUnmatched(),
		Why:      "the entry is mistyped, or the source has lost its images; nothing is copied or deleted for it",
		Do:       "correct the sync's entry, or push the images",
	}}
}

func explainError(err error) string {
	var e *fleet.Error
	if errors.As(err, &e) {
		return strings.TrimPrefix(e.Where, "registry ") + ": " + e.Why
	}
	return err.Error()
}

// lagGrace is how long an automatic sync may lag, beyond its interval, before the lag is
// reported as a problem. The interval of a cron schedule is assumed to be one day.
const lagGrace = 5 * time.Minute

// findLag reports the tags that the target is still missing.
func findLag(f *fleet.Fleet, spec fleet.Sync, facts *registry.Facts, now time.Time) []problem.Problem {
	grace := time.Duration(0)
	switch {
	case spec.Every > 0:
		grace = spec.Every + lagGrace
	case spec.Schedule != "":
		grace = 24*time.Hour + lagGrace
	}

	var names []string
	var since time.Time
	older := false // the lag predates the first comparison, so its start is unknown
	for _, r := range facts.Repositories {
		for _, t := range r.Tags {
			if (t.State != registry.Gone && t.State != registry.Moved) || now.Sub(t.Since) < grace {
				continue
			}
			names = append(names, r.Name+":"+t.Name+" "+string(t.State))
			if since.IsZero() || t.Since.Before(since) {
				since = t.Since
			}
			older = older || t.Older
		}
	}

	if names == nil {
		return nil
	}
	if older {
		since = time.Time{}
	}

	p := problem.Problem{
		ID:       problem.SyncLag.Of(spec.Name),
		Severity: problem.Warning,
		System:   "registry",
		Subject:  f.SyncTarget(spec),
		Since:    since,
		Why:      facts.To.Registry + " is behind " + facts.From.Registry,
		Do:       "run the sync to copy the missing tags",
	}

	p.Text = names[0]
	if len(names) > 1 {
		p.Text = fmt.Sprintf("%d tags behind: %s", len(names), human.Few(names, 2))
	}
	return []problem.Problem{p}
}

// findChangedRunningTags reports tags running in production that were deleted or moved in their registry.
// Existing containers keep running, but a new one would get a different image or none.
func findChangedRunningTags(f *fleet.Fleet, s *watch.State, lagging []string) (out []problem.Problem) {
	type key struct{ registry, repository, tag string }
	by := map[key][]registry.Run{}
	for _, r := range registry.Join(synced.Syncs(s), f.Registries, synced.Running(s)) {
		isBehindUnexplained := r.State == registry.RunsMoved && !slices.Contains(lagging, r.ID)
		if fleet.IsProduction(r.Environment) && (r.State == registry.RunsGone || isBehindUnexplained) {
			k := key{r.Registry, r.Repository, r.Tag}
			by[k] = append(by[k], r)
		}
	}

	for k, runs := range by {
		spec, _ := f.Registry(k.registry)
		p := problem.Problem{
			ID:       problem.Registries.Symptom("ran").Of(k.registry, k.repository+":"+k.tag),
			Severity: problem.Warning,
			System:   "registry",
			Subject:  spec.TagTarget(k.repository, k.tag),
			Text:     "changed: production still runs the old image",
			Do:       "deploy the new image, or give the old one its own tag",
		}

		var where []string
		for _, r := range runs {
			where = append(where, r.Engine+"/"+r.Container)
			if r.State == registry.RunsGone {
				p.Severity = problem.Critical
				p.Text = "was deleted, but production runs it"
				p.Do = "copy it back from the other registry, or containers cannot be recreated"
			}
		}
		slices.Sort(where)
		p.Why = "running as " + human.Few(where, 2)
		out = append(out, p)
	}
	return out
}
