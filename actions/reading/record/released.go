package record

import "slices"

// bringUpToDate gives a history the shape of today, whichever release has stored it. Servers cannot all be
// migrated at once, so this happens whenever one is decoded, and must leave today's histories as they are.
func (h *History) bringUpToDate() {
	// Release 0.5 recorded only when the latest backup began.
	if h.BackedUp.After(h.Backup.Began) {
		h.Backup = Backup{Began: h.BackedUp}
	}

	// Release 0.6 did not mark a rollback in place.
	if left := h.Release(h.Change.From); left != nil && left.Layout != nil {
		leadsToPrevious := left.Layout.Previous == h.Change.To && h.Change.From != h.Change.To
		h.Change.Back = h.Change.Back || leadsToPrevious
	}

	// Release 0.8 had the unset variables of a release in place in its layout.
	for i := range h.Releases {
		if r := &h.Releases[i]; r.Layout != nil {
			r.Variables.Unset = slices.Concat(r.Variables.Unset, r.Layout.Unset)
			r.Layout.Unset = nil
		}
	}
}
