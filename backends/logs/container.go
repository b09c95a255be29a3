package logs

import (
	"context"
	"strings"
	"time"

	"ringside/backends/base/logline"
	"ringside/backends/docker"
)

// Engine reads the logs of its containers. *docker.Engine implements it.
type Engine interface {
	Logs(ctx context.Context, id string, o docker.LogOptions, line func(docker.LogLine)) error
	Get(ctx context.Context, name string) (*docker.Container, error)
	ReadLogRotation(ctx context.Context, id string) docker.LogRotation
	KnownClockAhead() (ahead time.Duration, isRead bool)
	Now(ctx context.Context) (time.Time, error)
}

// Container is the source of one container's output.
type Container struct {
	Title     string
	Engine    Engine
	Container *docker.Container
}

// An engine scans a log from its start to find a time, but counts lines from its end. So a search asks
// for ever more lines, until they reach back far enough.
const (
	firstTail = 200
	maxTail   = 1_000_000
)

// storedOverhead is about the bytes that an engine stores with each line.
const storedOverhead = 70

// LabelReplaces is on a container that Compose has created in place of another.
const LabelReplaces = "com.docker.compose.replace"

// Name implements Source.
func (c Container) Name() string { return c.Title }

// Search implements Source.
func (c Container) Search(ctx context.Context, f *Filter, found *Results) error {
	ahead := c.findClockAhead(ctx, found)
	since, until := f.Since.Add(ahead), f.Until.Add(ahead)
	if c.Container.Labels[LabelReplaces] != "" && c.Container.Created.After(since) {
		found.NoteGap(c.Title, "it replaced another container at %s, whose log is gone", describeStart(c.Container.Created.Add(-ahead)))
	}
	hasEndedBefore := c.Container.State == docker.Exited && c.Container.Known && c.Container.Finished.Before(since.Add(-clockSlack))
	if hasEndedBefore || c.Container.Created.After(until) {
		return nil
	}

	log := c.newLog()
	matches := sieve{query: f.Query, emit: func(l Line) { found.Add(withoutOwnTime(l)) }}
	var size int64
	seen, err := c.readSince(ctx, since.Add(-f.contextSlack()), until.Add(f.contextSlack()), func(l docker.LogLine) {
		size += int64(len(l.Text) + l.Cut + storedOverhead)
		matches.add(newContainerLine(log, l, ahead), f.Matches(l.Text))
	})
	if err != nil {
		return err
	}
	found.NoteSearched(log)

	start := describeStart(seen.first.Add(-ahead))
	isShort := seen.reachesEnd && size < maxTail*storedOverhead // so it has fewer lines than were asked for
	switch {
	case seen.isCut && !isShort:
		found.NoteGap(c.Title, "only its last %d lines were searched, from %s on", maxTail, start)
	case seen.first.After(since) && c.mayHaveRotated(ctx, seen, size):
		found.NoteGap(c.Title, "its engine rotates it, and has no line from before %s", start)
	}
	return nil
}

// mayHaveRotated is for a log that was read from its first line. size is about what its engine stores of that.
func (c Container) mayHaveRotated(ctx context.Context, seen extent, size int64) bool {
	const (
		silentStart = time.Minute // most programs print something by then
		smallestLog = 4 << 10     // that anybody lets an engine rotate
	)
	beginsLate := seen.first.After(c.Container.Created.Add(silentStart))
	if !beginsLate && size < smallestLog {
		return false
	}

	rotation := c.Engine.ReadLogRotation(ctx, c.Container.ID)
	if rotation.Keeps > 0 && seen.reachesEnd {
		return 2*size >= rotation.Keeps // JSON's escapes may take as much again
	}
	return rotation.MayDrop && beginsLate
}

func (c Container) newLog() *Log {
	return &Log{Name: c.Title, Kind: KindContainer, Of: c.Container.Target(), Source: c}
}

func newContainerLine(log *Log, l docker.LogLine, ahead time.Duration) Line {
	return Line{At: l.At.Add(-ahead), Log: log, Text: l.Text, Cut: l.Cut, IsStderr: l.Stream == docker.Stderr}
}

// KnownClockError returns how far an engine's clock was ahead when it was last read, or 0 if that is too little to correct.
func KnownClockError(e Engine) time.Duration {
	if ahead, _ := e.KnownClockAhead(); ahead.Abs() >= clockSlack {
		return ahead
	}
	return 0
}

// withoutOwnTime keeps a time that a program has printed out of a line's body, since the engine's is shown.
func withoutOwnTime(l Line) Line {
	if stamp, hasTime := (logline.Clock{Zone: time.UTC, Written: l.At, OnlyLeading: true}).Find(l.Text); hasTime && stamp.Length > 0 {
		l.messageAt = len(l.Text) - len(strings.TrimLeft(l.Text[stamp.Length:], " "))
	}
	return l
}

func (c Container) findClockAhead(ctx context.Context, found *Results) time.Duration {
	if ahead, isRead := c.Engine.KnownClockAhead(); isRead && ahead.Abs() < clockSlack {
		return 0
	}
	asked := time.Now()
	shown, err := c.Engine.Now(ctx)
	if err != nil { // reading the log reports an engine that does not answer
		return 0
	}
	return found.compareClock(c.Container.Engine, shown, asked)
}

// extent is the part of a log that has been read.
type extent struct {
	first      time.Time // of its first line
	isCut      bool      // as many lines were asked for as is allowed
	reachesEnd bool
}

// readSince passes on at least the lines of a range.
func (c Container) readSince(ctx context.Context, since, until time.Time, each func(docker.LogLine)) (extent, error) {
	var last []docker.LogLine
	err := c.Engine.Logs(ctx, c.Container.ID, docker.LogOptions{Tail: firstTail}, func(l docker.LogLine) { last = append(last, l) })
	if err != nil || len(last) == 0 {
		return extent{}, err
	}

	first := last[0].At
	isWhole := len(last) < firstTail && !hasLongLine(last) // an engine counts each 16 KB of one
	if isWhole || first.Before(since) {
		for _, l := range last {
			each(l)
		}
		return extent{first: first, reachesEnd: true}, nil
	}

	end := last[len(last)-1].At
	for tail := firstTail; ; {
		atThatRate := float64(tail) * end.Sub(since).Seconds() / max(end.Sub(first).Seconds(), 0.001)
		tail = int(min(max(1.25*atThatRate, float64(4*tail)), float64(50*tail), maxTail))

		reachedBefore := first
		isEnough := func(t time.Time) bool { return t.Before(since) || t.Equal(reachedBefore) || tail == maxTail }
		if first, err = c.readTail(ctx, tail, until, isEnough, each); err != nil || first.IsZero() || isEnough(first) {
			isCut := tail == maxTail && first.After(since) && !first.Equal(reachedBefore)
			return extent{first: first, isCut: isCut, reachesEnd: !end.After(until)}, err
		}
	}
}

func hasLongLine(lines []docker.LogLine) bool {
	for _, l := range lines {
		if len(l.Text)+l.Cut >= 8<<10 {
			return true
		}
	}
	return false
}

// readTail gives up after the first line unless its time is early enough, and returns that time.
func (c Container) readTail(ctx context.Context, tail int, until time.Time, isEnough func(time.Time) bool, each func(docker.LogLine)) (first time.Time, _ error) {
	reading, stop := context.WithCancel(ctx)
	defer stop()

	hasStopped := false
	err := c.Engine.Logs(reading, c.Container.ID, docker.LogOptions{Tail: tail}, func(l docker.LogLine) {
		if first.IsZero() {
			first = l.At
			hasStopped = !isEnough(first)
		}
		if hasStopped = hasStopped || l.At.After(until.Add(clockSlack)); hasStopped {
			stop()
		} else {
			each(l)
		}
	})
	if hasStopped {
		return first, nil
	}
	return first, err
}
