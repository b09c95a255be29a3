package logs

import (
	"strings"
	"time"

	"ringside/backends/base/logline"
)

// A file's lines are nearly in time order, so a few probes find the part that a search needs.
const (
	orderSlack = 2 * time.Minute // how far a line may be out of order

	probeBlock   = 4 << 10
	largerProbe  = 64        // blocks, if one has no line with a time
	closeEnough  = 256 << 10 // grep reads that in the time of a probe
	overscanPart = 10        // it may also read one part in so many too much
)

// point is the start of a line with a time.
type point struct {
	offset int64
	logline.Stamp
}

// probe is a request for a part of a file.
type probe struct {
	*call
	lines []string
	block int64
}

func newProbe(f *file, block int64, count int) *probe {
	p := &probe{block: block}
	p.call = collecting(&p.lines, "probe", f.path, block, count)
	if f.unpacker() != "" {
		p.call = collecting(&p.lines, "probe_packed", f.path, f.unpacker(), count)
	}
	return p
}

// findPoint ignores a line that the probe has cut, since it may seem to have another time.
func (p *probe) findPoint(clock logline.Clock) (_ point, isFound bool) {
	offset := p.block * probeBlock
	for i, line := range p.lines {
		isPartial := (i == 0 && p.block > 0) || (i == len(p.lines)-1 && i > 0)
		if stamp, hasTime := clock.Find(strings.TrimLeft(line, "\x00")); hasTime && !isPartial {
			return point{offset, stamp}, true
		}
		offset += int64(len(line)) + 1
	}
	return point{}, false
}

// probeStarts sets the clock of some files, and the time of their first lines.
func (s *hostSearch) probeStarts(files []*file) {
	if len(files) == 0 {
		return
	}
	var zone []string
	calls := []*call{collecting(&zone, "zone")}
	var probes []*probe
	for _, f := range files {
		p := newProbe(f, 0, 1)
		probes = append(probes, p)
		calls = append(calls, p.call)
	}
	s.ask(calls...)
	s.setZone(zone)

	for i, f := range files {
		f.clock = logline.Clock{Zone: s.zone, Written: f.modified}
		first, isFound := probes[i].findPoint(f.clock)
		if !isFound {
			first, _ = s.probeAt(f, 0, largerProbe)
		}
		f.first = first.At
		f.clock.OnlyLeading = first.Length > 0
	}
}

// probeAt tries ever larger probes.
func (s *hostSearch) probeAt(f *file, block int64, counts ...int) (_ point, isFound bool) {
	for _, count := range counts {
		p := newProbe(f, block, count)
		s.ask(p.call)
		if found, isFound := p.findPoint(f.clock); isFound {
			return found, true
		}
	}
	return point{}, false
}

// findRange returns the bytes that hold a search's range, or all if the file's lines are not in order.
func (s *hostSearch) findRange(f *file) (from, to int64) {
	start := point{Stamp: logline.Stamp{At: f.first, Repeat: f.first}}
	end := point{f.size, logline.Stamp{At: f.modified, Repeat: f.modified}}
	margin := s.until.Sub(s.since) / overscanPart
	last := end

	if goal := s.since.Add(-orderSlack); start.At.Before(goal) {
		isEarly := func(p point) bool { return p.Repeat.Before(goal) }
		isDone := func(early, _ point) bool { return early.At.After(goal.Add(-margin)) }
		var isOrdered bool
		if start, _, isOrdered = s.bisect(f, start, end, goal.Add(-margin/2), isEarly, isDone); !isOrdered {
			return 0, f.size
		}
	}

	if goal := s.until.Add(orderSlack); end.At.After(goal.Add(margin)) {
		isEarly := func(p point) bool { return !p.At.After(goal) }
		isDone := func(_, late point) bool { return late.At.Before(goal.Add(margin)) }
		var isOrdered bool
		if _, last, isOrdered = s.bisect(f, start, end, goal.Add(margin/2), isEarly, isDone); !isOrdered {
			return 0, f.size
		}
	}
	return start.offset, last.offset
}

// bisect narrows two points. It aims where an even rate would have a time, and halves every third time, in
// case the rate is far from even.
func (s *hostSearch) bisect(f *file, early, late point, aim time.Time, isEarly func(point) bool, isDone func(early, late point) bool) (_, _ point, isOrdered bool) {
	for try := 1; late.offset-early.offset > closeEnough && !isDone(early, late); try++ {
		share := aim.Sub(early.At).Seconds() / max(late.At.Sub(early.At), time.Second).Seconds()
		if try%3 == 0 {
			share = 0.5
		}
		offset := early.offset + int64(share*float64(late.offset-early.offset))
		offset = min(max(offset, early.offset+closeEnough/2), late.offset-closeEnough/2)

		p, isFound := s.probeAt(f, offset/probeBlock, 1, largerProbe)
		switch {
		case !isFound, p.offset >= late.offset:
			return early, late, true
		case p.Repeat.Before(early.At.Add(-orderSlack)), p.At.After(late.Repeat.Add(orderSlack)):
			return early, late, false
		case isEarly(p):
			early = p
		default:
			late = p
		}
	}
	return early, late, true
}
