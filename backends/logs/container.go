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

// LabelReplaces is on a container that Compose has created in place of another.
const LabelReplaces = "com.docker.compose.replace"

// Name implements Source.
func (c Container) Name() string { return c.Title }

// Search implements Source.
func (c Container) Search(ctx context.Context, f *Filter, found *Results) error {
	ahead := c.findClockAhead(ctx, found)
	since, until := f.Since.Add(ahead), f.Until.Add(ahead)
	if c.Container.Labels[LabelReplaces] != "" && c.Container.Created.After(since) {
		found.NoteGap(c.Title, "it replaced another container at %s, whose log is gone", DescribeTime(c.Container.Created.Add(-ahead)))
	}
	hasEndedBefore := c.Container.State == docker.Exited && c.Container.Known && c.Container.Finished.Before(since.Add(-clockSlack))
	if hasEndedBefore || c.Container.Created.After(until) {
		return nil
	}

	log := c.newLog()
	matches := sieve{query: f.Query, emit: func(l Line) { found.Add(withoutOwnTime(l)) }}
	var start *logStart // nil if the log begins before the range
	var above linesAbove
	isFirst := true
	isCut, err := c.readSince(ctx, since.Add(-f.contextSlack()), func(l docker.LogLine) (wantsMore bool) {
		if isFirst && l.At.After(since) {
			start = &logStart{rotation: c.Engine.ReadLogRotation(ctx, c.Container.ID), first: l.At}
		}
		isFirst = false
		if start != nil {
			start.add(l)
		}

		if l.At.After(until.Add(f.contextSlack() + clockSlack)) {
			return start != nil && start.needsMore(l)
		}
		line, isMatch := newContainerLine(log, l, ahead), l.Matches(f.Matches)
		if isMatch || f.Context > 0 {
			line = above.mask(line)
		}
		above.add(line)
		matches.add(line, isMatch)
		return true
	})
	if err != nil {
		return err
	}
	found.NoteSearched(log)
	if start == nil {
		return nil
	}

	first := DescribeTime(start.first.Add(-ahead))
	switch loss := start.judge(); {
	case isCut:
		found.NoteGap(c.Title, "only its last %d lines were searched, from %s on", maxTail, first)
	case loss == lossLikely:
		found.NoteGap(c.Title, "its engine rotates it, and may have dropped lines from before %s", first)
	case loss == lossUnlikely:
		found.RemarkOn(c.Title, "these logs seem whole, but their engine rotates them and does not record a loss:")
	}
	return nil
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
	if strings.HasPrefix(l.Text, "{") { // the time of a JSON line never leads
		return l
	}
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

// readSince passes on at least the lines from some time on, for as long as each wants more. isCut means that
// the log has more lines since then than may be asked for.
func (c Container) readSince(ctx context.Context, since time.Time, each func(docker.LogLine) (wantsMore bool)) (isCut bool, _ error) {
	var last []docker.LogLine
	err := c.Engine.Logs(ctx, c.Container.ID, docker.LogOptions{Tail: firstTail}, func(l docker.LogLine) { last = append(last, l) })
	if err != nil || len(last) == 0 {
		return false, err
	}

	first := last[0].At
	isWhole := len(last) < firstTail && !hasLongLine(last) // an engine counts each 16 KB of one
	if isWhole || first.Before(since) {
		for _, l := range last {
			each(l)
		}
		return false, nil
	}

	end := last[len(last)-1].At
	for tail := firstTail; ; {
		atThatRate := float64(tail) * end.Sub(since).Seconds() / max(end.Sub(first).Seconds(), 0.001)
		tail = int(min(max(1.25*atThatRate, float64(4*tail)), float64(50*tail), maxTail))

		reachedBefore := first
		isEnough := func(t time.Time) bool { return t.Before(since) || t.Equal(reachedBefore) || tail == maxTail }
		var read extent
		read, err = c.readTail(ctx, tail, isEnough, each)
		if first = read.first; err != nil || first.IsZero() || isEnough(first) {
			hasAll := first.Equal(reachedBefore) || (read.reachesEnd && read.records < tail)
			return tail == maxTail && first.After(since) && !hasAll, err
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

// extent is the part of a log that has been read.
type extent struct {
	first      time.Time // of its first line
	records    int       // an engine has one for each 16 KB of a line
	reachesEnd bool
}

// readTail gives up after the first line unless its time is early enough.
func (c Container) readTail(ctx context.Context, tail int, isEnough func(time.Time) bool, each func(docker.LogLine) bool) (read extent, _ error) {
	reading, stop := context.WithCancel(ctx)
	defer stop()

	hasStopped := false
	err := c.Engine.Logs(reading, c.Container.ID, docker.LogOptions{Tail: tail}, func(l docker.LogLine) {
		if read.first.IsZero() {
			read.first = l.At
			hasStopped = !isEnough(l.At)
		}
		read.records += 1 + l.Bytes/(16<<10)
		if hasStopped = hasStopped || !each(l); hasStopped {
			stop()
		}
	})
	if hasStopped {
		return read, nil
	}
	read.reachesEnd = true
	return read, err
}
