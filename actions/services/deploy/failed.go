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
	"ringside/backends/fleet"
)

// repeatCheck compares the release with those that were rolled back.
type repeatCheck struct{ *look }

// failed returns the versions whose latest deploy failed or was rolled back, whoever ran it.
func failed(env *actions.Env, runs []actions.RunRecord, targets []fleet.Target) map[string]string {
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
	var params struct{ Release deployed.Release }
	if r.Kind == "service.deploy" && json.Unmarshal(r.Params, &params) == nil {
		return params.Release.Version
	}
	var swapped struct{ Will deployed.Release }
	if r.Kind == "service.swap" && json.Unmarshal(r.Params, &swapped) == nil {
		return swapped.Will.Version
	}
	return ""
}

// judgeRepeat finds a rolled back release that this one repeats unchanged. It only warns a plan that moves users.
func (l repeatCheck) judgeRepeat(ctx context.Context) {
	h := l.st.History
	l.p.Origin.Local = l.p.Local[l.engines[0]]
	if l.want.unbuilt != nil && l.p.Origin.Commit != "" {
		l.p.Origin.Clean = build.Checkout(l.want.unbuilt.Dir).IsClean(ctx)
	}

	at := slices.IndexFunc(h.Releases, func(r record.Release) bool {
		return l.hasImageOf(r) && h.RolledBack(r.Run) != nil && l.hasSettingsOf(ctx, r)
	})
	if at < 0 {
		return
	}
	if live := h.Release(l.p.Was.Run); live != nil && l.hasImageOf(*live) && l.hasSettingsOf(ctx, *live) {
		return // users have it already
	}

	level := actions.Note
	if l.args["swap"] == "true" {
		level = actions.Warn
	}
	earlier := h.Releases[at]
	l.p.Origin.Repeats = h.Original(earlier.Run)
	l.Include(services.CheckEarlierRollback(l.st, deployed.Release{Run: earlier.Run, Version: earlier.Version, Digest: earlier.Digest}, level))
}

func (l repeatCheck) hasImageOf(r record.Release) bool {
	switch own := l.p.Origin; {
	case l.p.Release.Digest != "":
		return r.Digest == l.p.Release.Digest
	case own.Local != "":
		return r.Local == own.Local
	default: // it is yet to be built
		return own.Clean && r.Clean && r.Commit == own.Commit
	}
}

// hasSettingsOf defines a release again from today's files. What no engine has on record counts as the same.
func (l repeatCheck) hasSettingsOf(ctx context.Context, r record.Release) bool {
	for _, at := range l.st.Colour(r.Colour).Engines {
		e, known := l.Engine(at.Engine)
		recorded := at.History.Release(r.Run)
		if !known || recorded == nil {
			continue
		}

		for name, sum := range recorded.Definitions() {
			role, _ := l.s.Role(name)
			w := wish{s: l.s, engine: at.Engine, remote: services.Remote(e), colour: r.Colour, role: role, tag: r.Version}
			if _, err := w.unchanged(ctx, r.Run, sum); err != nil {
				return false
			}
		}
	}
	return true
}
