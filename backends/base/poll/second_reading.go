package poll

import (
	"slices"
	"time"
)

// ConfirmAfter is how far apart two readings must be for the second to confirm the first.
const ConfirmAfter = 30 * time.Second

// SecondReading schedules the reading that confirms a new fault, or a recovery. The zero value knows of
// no faults.
type SecondReading struct {
	faults []string
	due    time.Time
}

// Schedule takes the faults of a reading that has just ended, and returns when to read next. That is
// at usual, unless the faults have changed and usual is too late.
func (s *SecondReading) Schedule(faults []string, now, usual time.Time) time.Time {
	if !slices.Equal(faults, s.faults) {
		s.faults = faults
		s.due = now.Add(ConfirmAfter)
	}

	if s.due.After(now) && s.due.Before(usual) {
		return s.due
	}
	return usual
}
