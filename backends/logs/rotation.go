package logs

import (
	"time"

	"ringside/backends/docker"
)

// logStart measures a container's log that begins within a search's range, to tell whether older lines were dropped.
type logStart struct {
	rotation docker.LogRotation
	first    time.Time // of its first line

	size    int64 // of the lines so far, as the engine stores them
	opening int64 // of those up to openingEnd
}

// loss is what is known about dropped lines.
type loss int

const (
	lostNothing  loss = iota
	lossUnlikely      // a loss is possible, but nothing points to one
	lossLikely
)

func (s *logStart) add(l docker.LogLine) {
	s.size += s.rotation.SizeOf(l)
	if !l.At.After(s.openingEnd()) {
		s.opening = s.size
	}
}

// openingEnd gives the container as much time after its first line as it had before. If it filled a file before
// that line, it writes much in that time too.
func (s *logStart) openingEnd() time.Time {
	const startSlack = 100 * time.Millisecond // an engine notes the start a moment late
	return s.first.Add(max(0, s.first.Sub(s.rotation.Began)) + startSlack)
}

func (s *logStart) beginsLate() bool {
	return s.first.After(s.rotation.Began.Add(time.Minute)) // most programs print something by then
}

// beginsBusily reports whether the container may have filled a file before its first line, at a like pace.
func (s *logStart) beginsBusily() bool {
	return s.rotation.FileSize > 0 && s.opening >= s.rotation.FileSize/10
}

// needsMore reports whether the lines after one could change the result of judge.
func (s *logStart) needsMore(l docker.LogLine) bool {
	mayBecomeBusy := s.rotation.FileSize > 0 && !s.beginsBusily() && !l.At.After(s.openingEnd())
	return s.rotation.MayDrop && (s.size < s.rotation.Keeps || mayBecomeBusy)
}

func (s *logStart) judge() loss {
	r := s.rotation
	switch {
	case !r.MayDrop, s.size < r.Keeps:
		return lostNothing
	case r.Began.IsZero(), s.beginsBusily(): // without Began, the engine has not answered
		return lossLikely
	case s.beginsLate() && r.Keeps > 0: // with one file, a late line may just be the first
		return lossLikely
	case !s.beginsLate() && r.FileSize == 0: // such as journald, which drops only old lines
		return lostNothing
	}
	return lossUnlikely
}
