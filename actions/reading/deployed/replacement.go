package deployed

import (
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
)

// Replacement is the time in which users got the live release in place of another.
type Replacement struct{ Began, Ended time.Time }

// LastReplacement reports false for a first release, and while the live one is unknown.
func (s *Service) LastReplacement() (r Replacement, hasReplaced bool) {
	colour := s.LiveWhereRead()
	live := s.Colour(colour).Record()
	hadUsers := func(other record.Release) bool {
		failure := s.History.Failure(other.Run, "")
		wasInTurn := other.Run < live.Run && (failure == nil || failure.Trial != record.Gate)
		return other.Run != live.Run && (wasInTurn || other.SwappedBy != "")
	}
	hadAnother := s.History.Adoption != nil || slices.ContainsFunc(s.History.Releases, hadUsers)
	if colour == "" || live.Run == "" || !hadAnother {
		return r, false
	}

	// The run that has swapped may have built for long, and its watch says when it ended.
	r.Began = live.At
	if began, isKnown := actions.TimeOfID(max(live.Run, live.SwappedBy)); isKnown {
		r.Began = began
	}
	ends := []time.Time{r.Began, live.At}
	for _, o := range s.History.Outcomes {
		if o.Release == live.Run {
			ends = append(ends, time.UnixMilli(o.At))
		}
	}
	r.Ended = slices.MaxFunc(ends, time.Time.Compare)
	return r, true
}
