package logs

import (
	"hash/maphash"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/logline"
	"ringside/backends/base/redact"
)

// traceLines is how far above a line without a time, such as one of a stack trace, its time is looked for.
const traceLines = 200

// scan reads the matches in one file or journal.
type scan struct {
	*hostSearch
	log   *Log
	clock logline.Clock
	call  func(each func(string, int), before, after int) *call

	isMatch func(text string) bool
	fixed   time.Time // of all lines, in a file that has no times
	first   time.Time // of a file's first line that has one
}

// pass is one run of grep.
type pass struct {
	*scan
	matches sieve
	above   linesAbove
	wants   func(standsAlone bool) bool

	hasNeighbours bool      // a line follows the one before it in the log, unless grep has printed "--"
	last          time.Time // of the last line with a time, by the host's clock
	isAdjacent    bool      // no line was left out since that one
	earliest      time.Time
	lines         int  // so far
	needsAbove    bool // a match has no time, or may continue a secret
}

// run asks for the lines above a match only if one continues them. Most stand alone.
func (s *scan) run(name string) {
	all := func(bool) bool { return true }
	switch {
	case s.filter.needles == nil:
		s.runPass(name, 0, 0, all)
	case !s.fixed.IsZero():
		s.runPass(name, max(s.filter.Context, redact.LinesAbove), s.filter.Context, all)
	case s.filter.Context > 0:
		s.runPass(name, traceLines, s.filter.Context, all)
	case s.runPass(name, 0, 0, func(standsAlone bool) bool { return standsAlone }):
		s.runPass(name, traceLines, 0, func(standsAlone bool) bool { return !standsAlone })
	}
}

func (s *scan) runPass(name string, before, after int, wants func(standsAlone bool) bool) (needsAbove bool) {
	p := &pass{scan: s, wants: wants, hasNeighbours: before > 0 || s.filter.needles == nil}
	p.matches = sieve{query: s.filter.Query, emit: s.emit}
	c := s.call(p.add, before, after)
	s.ask(c)

	if c.failure != "" {
		s.found.NoteGap(name, "%s", c.failure)
	}
	if c.size >= maxFileBytes && !p.earliest.Before(s.since) {
		s.found.NoteGap(name, "it has over %d MB of matches, and those before %s were left out; narrow the search", maxFileBytes>>20, DescribeTime(p.earliest.Add(-s.ahead)))
	}
	return p.needsAbove
}

// syslogHeader matches what follows the time in " web1 sshd[812]: ", and has the host as its group.
var syslogHeader = lazyregexp.New(`^( [\w.-]+ )[^\s:]+: `)

func (p *pass) add(text string, cut int) {
	isJournal := p.log.Kind == KindJournal
	if (text == "--" && p.filter.needles != nil) || (isJournal && strings.HasPrefix(text, "-- ")) {
		p.matches.skip()
		p.above.clear()
		p.isAdjacent = false
		return
	}

	text = strings.TrimLeft(strings.TrimSuffix(text, "\r"), "\x00") // a crash leaves NULs before the next line
	l := Line{Log: p.log, Text: text, Cut: cut, IsUndated: !p.fixed.IsZero()}
	stamp, hasTime := p.clock.Find(text)
	if hasTime {
		p.noteTime(stamp)
		l.messageAt = findMessage(text, stamp, isJournal)
	}
	if isJournal {
		l.Text = dropJournalHeader(l)
		l.messageAt = 0
	}

	l.At = p.dateLine().Add(-p.ahead)
	p.isAdjacent = p.isAdjacent && p.hasNeighbours
	isMatch := p.isMatch(l.Text) || (cut > 0 && !p.hasNeighbours) // grep has seen all of it
	standsAlone := isMatch && hasTime && !mayContinue(l)
	p.needsAbove = p.needsAbove || (isMatch && !standsAlone)
	if p.hasNeighbours {
		l = p.above.next(l)
	}
	p.lines++
	p.matches.add(l, isMatch && p.wants(standsAlone))
}

// noteTime takes the second reading of a repeated hour if the first would go back in time, or only the second is wanted.
func (p *pass) noteTime(stamp logline.Stamp) {
	at := stamp.At
	goesBack := at.Before(p.last.Add(-orderSlack))
	if (goesBack || at.Before(p.since)) && !stamp.Repeat.After(p.clock.Written.Add(orderSlack)) {
		at = stamp.Repeat
	}
	if p.earliest.IsZero() {
		p.earliest = at
	}
	p.last = at
	p.isAdjacent = true
}

// dateLine keeps a line whose time is unknown within the range, as far as the lines before it allow.
func (p *pass) dateLine() time.Time {
	switch {
	case !p.fixed.IsZero():
		return p.fixed
	case p.isAdjacent || p.last.After(p.since):
		return p.last
	case p.last.IsZero() && p.hasNeighbours && p.lines < traceLines && !p.first.IsZero(): // a rotation has cut its entry in two
		return p.first
	}
	return p.since
}

// findMessage returns where a line continues after a leading time, and after the host that syslog adds.
func findMessage(text string, stamp logline.Stamp, hasHost bool) int {
	if stamp.Length == 0 {
		return 0
	}
	rest := text[stamp.Length:]
	if hasHost {
		_, rest, _ = strings.Cut(strings.TrimPrefix(rest, " "), " ")
	} else if at := syslogHeader.FindStringSubmatchIndex(rest); at != nil && !isLevel(rest[:at[3]]) {
		rest = rest[at[3]:]
	}
	return len(text) - len(strings.TrimPrefix(rest, " "))
}

// isLevel tells " ERROR " in "ERROR shop.orders: " from a host's name.
func isLevel(word string) bool {
	return word == strings.ToUpper(word) || strings.Contains(" trace debug info notice warn warning error fatal ", word)
}

// dropJournalHeader also shortens the indentation of a message's further lines, which is as wide as the header.
func dropJournalHeader(l Line) string {
	if strings.HasPrefix(l.Text, " ") {
		return "    " + strings.TrimLeft(l.Text, " ")
	}
	return l.Text[l.messageAt:]
}

// echo is what a line of the journal shares with its copy in a file.
type echo struct {
	second int64
	hash   uint64
}

func (s *scan) emit(l Line) {
	if s.isInJournal(l.Revealed()) {
		return
	}
	shown := s.clean(l)
	if l.plain != "" {
		shown.plain = s.clean(l.Revealed()).Text
	}
	s.found.Add(shown)
}

func (s *scan) clean(l Line) Line {
	for _, mask := range s.masks {
		l.Text = l.Text[:l.messageAt] + mask(l.Text[l.messageAt:])
	}
	return l.cleaned()
}

// isInJournal remembers a line of the journal, and reports whether a file's line is the copy of one.
// syslog may stamp it a moment apart, and leave out the process.
func (s *scan) isInJournal(l Line) bool {
	_, message, hasTag := strings.Cut(l.Text[l.messageAt:], ": ")
	if !hasTag {
		return false
	}
	key := echo{l.At.Unix(), hashOf(strings.TrimSpace(message))}
	if l.Log.Kind == KindJournal {
		s.inJournal[key]++
		return false
	}

	for _, apart := range []int64{0, -1, 1} {
		if near := (echo{key.second + apart, key.hash}); s.inJournal[near] > 0 {
			s.inJournal[near]--
			return true
		}
	}
	return false
}

var hashSeed = maphash.MakeSeed()

func hashOf(text string) uint64 { return maphash.String(hashSeed, text) }
