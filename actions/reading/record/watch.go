package record

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"ringside/actions"
)

// WatchState says how far a release has come in its latest blue-green swap.
type WatchState int

// States of a watch.
const (
	WatchUnknown WatchState = iota // the record has no swap to it
	WatchAwaited                   // it may have users, and has not passed
	WatchFailed
	WatchPassed // but the run has not come to its end
	SwapFinished
)

// WatchOf returns the state of a release. A run stores its outcomes as it ends, so a killed one has none.
func (h History) WatchOf(release string) WatchState {
	r := cmp.Or(h.Release(release), &Release{})
	for _, o := range h.Outcomes {
		switch {
		case o.Release != release, o.Run < r.SwappedBy:
			continue
		case o.Failed && r.SwappedBy > r.WatchedBy:
			return WatchFailed
		case !o.Failed && (o.Trial == Watch || o.Trial == Rollback):
			return SwapFinished
		}
	}

	switch {
	case r.SwappedBy == "":
		return WatchUnknown
	case r.WatchedBy >= r.SwappedBy:
		return WatchPassed
	}
	return WatchAwaited
}

// IsGood reports whether a release has passed its watch, and has not failed or been rolled back since.
func (h History) IsGood(r Release) bool {
	state := h.WatchOf(r.Run)
	hasPassed := state == WatchPassed || state == SwapFinished
	return hasPassed && h.Failure(r.Run, r.Digest) == nil
}

// KeptImages returns the digests that keep_images keeps: the newest n, and the newest n of good
// releases, so that failures push none of those out. The live one counts first in both.
func (h History) KeptImages(live string, n int) map[string]bool {
	newest, good := map[string]bool{live: true}, map[string]bool{live: true}
	for _, r := range h.Releases {
		if r.Digest == "" {
			continue
		}
		if len(newest) < n {
			newest[r.Digest] = true
		}
		if len(good) < n && h.IsGood(r) {
			good[r.Digest] = true
		}
	}
	maps.Copy(newest, good)
	return newest
}

// HasPassedSince reports whether a swap or a rollback to a release has come to a good end after a time.
func (h History) HasPassedSince(release string, t time.Time) bool {
	return h.WatchOf(release) == SwapFinished && slices.ContainsFunc(h.Outcomes, func(o Outcome) bool {
		hasPassed := !o.Failed && (o.Trial == Watch || o.Trial == Rollback)
		return o.Release == release && hasPassed && o.At > t.UnixMilli()
	})
}

// BeginSwap notes that a run is about to give the release users. Without a watch, it counts as passed.
func (r *Release) BeginSwap(run string, watch time.Duration) {
	r.SwappedBy = max(r.SwappedBy, run)
	if watch == 0 {
		r.PassWatch()
	}
}

// PassWatch notes that the release has passed the watch of its latest swap.
func (r *Release) PassWatch() { r.WatchedBy = r.SwappedBy }

// HasRunSince reports whether a run of any machine has deployed, tested or switched a release since a time.
func (h History) HasRunSince(t time.Time) bool {
	earliestRun := actions.NewID(t)
	hasBegun := func(r Release) bool { return max(r.Run, r.SwappedBy) > earliestRun }
	hasTested := func(o Outcome) bool { return o.At > t.UnixMilli() }
	return h.Change.Since.After(t) || slices.ContainsFunc(h.Releases, hasBegun) || slices.ContainsFunc(h.Outcomes, hasTested)
}

// IsOvertaken reports whether a later run has deployed or tested a release, or has taken over from a run.
func (h History) IsOvertaken(run string) bool {
	deployedLater := slices.ContainsFunc(h.Releases, func(r Release) bool { return r.Run > run && r.Kept })
	testedLater := slices.ContainsFunc(h.Outcomes, func(o Outcome) bool { return o.Run > run })
	return deployedLater || testedLater || h.Takeover.From == run
}
