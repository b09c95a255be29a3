package deploy

import (
	"context"
	"encoding/json"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// listFailedVersions returns the versions whose latest deploy failed or was rolled back, whoever ran it.
func listFailedVersions(env *actions.Env, runs []actions.RunRecord, targets []fleet.Target) map[string]string {
	notes := failedDeploys(runs, targets[0])
	for _, s := range deployed.Services(env.Fleet, env.State()) {
		if s.Name != targets[0].Name {
			continue
		}

		h := record.Merge(s.History, services.HistoryIn(runs, s.Service))
		seen := map[string]bool{}
		for _, r := range h.Releases {
			if failure := h.Failure(r.Run, r.Digest); failure != nil && !seen[r.Version] {
				notes[r.Version] = failure.Trial.Verdict()
			}
			seen[r.Version] = true
		}
	}
	delete(notes, "")
	return notes
}

// failedDeploys also finds the versions that never got as far as a trial.
func failedDeploys(runs []actions.RunRecord, service fleet.Target) map[string]string {
	notes := map[string]string{}
	for _, r := range slices.Backward(runs) {
		if !slices.ContainsFunc(r.Targets, func(t fleet.Target) bool { return t.Key() == service.Key() }) {
			continue
		}

		switch version := versionTriedBy(r); r.Status {
		case actions.Failed:
			notes[version] = "failed last time"
		case actions.RolledBack:
			notes[version] = record.Rollback.Verdict()
		case actions.Succeeded:
			delete(notes, version)
		}
	}
	return notes
}

// versionTriedBy returns "" for a run that is no deploy or swap, or whose parameters are private.
func versionTriedBy(r actions.RunRecord) string {
	var params struct {
		Release deployed.Release `json:"release"`
	}
	if r.Kind == "service.deploy" && json.Unmarshal(r.Params, &params) == nil {
		return params.Release.Version
	}
	var swapped struct {
		Will deployed.Release `json:"will"`
	}
	if r.Kind == "service.swap" && json.Unmarshal(r.Params, &swapped) == nil {
		return swapped.Will.Version
	}
	return ""
}

// checkRepeat finds a rolled back release that this one repeats unchanged. It only warns a plan that moves users.
// It adds to origin what tells such repeats.
func checkRepeat(ctx context.Context, f *facts, origin record.Origin) (_ record.Origin, findings services.Findings) {
	h := f.state.History
	origin.Local = f.want.local[f.engines[0]]
	if f.want.unbuilt != nil && origin.Commit != "" {
		origin.Clean = build.Checkout(f.want.unbuilt.Dir).IsClean(ctx)
	}

	at := slices.IndexFunc(h.Releases, func(r record.Release) bool {
		return f.hasImageOf(r, origin) && h.RolledBack(r.Run) != nil && f.hasSettingsOf(ctx, r)
	})
	if at < 0 {
		return origin, findings
	}
	if live := h.Release(f.live.Run); live != nil && f.hasImageOf(*live, origin) && f.hasSettingsOf(ctx, *live) {
		return origin, findings // users have it already
	}

	level := actions.Note
	if f.hasFlag("swap") {
		level = actions.Warn
	}
	earlier := h.Releases[at]
	origin.Repeats = h.Original(earlier.Run)
	findings.Include(services.CheckEarlierRollback(f.state, deployed.Recorded(earlier), level))
	return origin, findings
}

func (f *facts) hasImageOf(r record.Release, own record.Origin) bool {
	switch {
	case f.release.Digest != "":
		return r.Digest == f.release.Digest
	case own.Local != "":
		return r.Local == own.Local
	default: // it is yet to be built
		return own.Clean && r.Clean && r.Commit == own.Commit
	}
}

// hasSettingsOf defines a release again from today's files. What no engine has on record counts as the same.
func (f *facts) hasSettingsOf(ctx context.Context, r record.Release) bool {
	for _, at := range f.state.Colour(r.Colour).Engines {
		e, known := f.Engine(at.Engine)
		recorded := at.History.Release(r.Run)
		if !known || recorded == nil {
			continue
		}

		for name, sum := range recorded.Definitions() {
			role, _ := f.service.Role(name)
			w := composeQuery{service: f.service, engine: at.Engine, remote: services.Remote(e), colour: r.Colour, role: role, tag: r.Version}
			today, err := w.read(ctx)
			if err != nil || withRecordedSources(today.Spec, recorded, name).Sum(r.Run) != sum {
				return false
			}
		}
	}
	return true
}

// withRecordedSources gives a role's copied files the paths that they had in a release's checkout, which are
// part of its checksum. sumInputs covers their contents.
func withRecordedSources(today docker.Spec, r *record.Release, role string) docker.Spec {
	i := slices.IndexFunc(r.Parts, func(p record.Part) bool { return p.Role == role })
	if i < 0 {
		return today
	}
	then, _ := r.Parts[i].Sealed() // a job has none

	today.Files = slices.Clone(today.Files)
	for k, file := range today.Files {
		if k < len(then.Files) && file.Source != "" && then.Files[k].Source != "" {
			today.Files[k].Source = then.Files[k].Source
		}
	}
	return today
}
