package logs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/logline"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Bounds of a search.
const (
	// Bars is the number of equal periods in which matches are counted. Many widths divide it.
	Bars = 720

	maxPatterns  = 2000
	maxKeptBytes = 64 << 20
)

// Gap is a log, or a part of one, that was not searched.
type Gap struct{ Log, Why string }

// Mark is a run or the start of a problem, for the time axis.
type Mark struct {
	At        time.Time
	Text      string
	IsProblem bool
}

// Group is the matches that have one pattern.
type Group struct {
	Key     string
	Pattern string // not masked
	Count   int
	First   time.Time
	Logs    []string // sorted
}

// Answer is what a search has found so far.
type Answer struct {
	Query   Query
	Lines   []Line // the newest, in time order
	Dropped int    // older lines, beyond the limit

	// These count the dropped matches too.
	Matches int
	Bars    [Bars]int
	Groups  []Group // the largest first

	Searched, Matched int // logs
	Pending           int // sources
	Gaps              []Gap
	Remarks           []string // such as a wrong clock; nothing is missing because of them
	Marks             []Mark
}

// Results gathers an Answer from several sources at once.
type Results struct {
	limit   int
	changed func()
	stream  func(Line) // if set, it gets the lines, and the answer none

	mu       sync.Mutex
	answer   Answer
	bytes    int
	oldest   time.Time // of the lines that can still be kept
	groups   map[string]*group
	matched  map[string]bool // by log
	searched map[string]bool

	remarked map[string][]string // names, by the text before them

	// behind is nil until Extend. It has the time from which each source that has failed since is unsearched.
	behind map[string]lag
}

type lag struct {
	since time.Time
	gap   Gap
}

type group struct {
	pattern logline.Pattern
	count   int
	first   time.Time
	logs    map[string]bool
}

// NewResults keeps the newest lines, up to a limit. changed is called whenever a log or a source has ended, and may be nil.
func NewResults(q Query, limit int, changed func()) *Results {
	return &Results{
		limit:    limit,
		changed:  changed,
		answer:   Answer{Query: q},
		groups:   map[string]*group{},
		matched:  map[string]bool{},
		searched: map[string]bool{},
		remarked: map[string][]string{},
	}
}

// NewStream passes each line on, from several goroutines, and gathers only the rest of an answer.
func NewStream(q Query, changed func(), each func(Line)) *Results {
	r := NewResults(q, 0, changed)
	r.stream = each
	return r
}

// Search returns once all sources have ended. It asks so many at once, and gives each at most the given time.
func (r *Results) Search(ctx context.Context, f *Filter, sources []Source, atOnce int, limit time.Duration) {
	r.update(func(a *Answer) { a.Pending += len(sources) })

	safe.Each("search a log", sources, atOnce, func(_ int, s Source) {
		limited, cancel := context.WithTimeout(ctx, limit)
		defer cancel()

		own := r.catchUp(s, f)
		err := limited.Err()
		if err == nil {
			err = s.Search(limited, own, r)
		}
		switch {
		case err == nil:
			r.noteOutcome(s, own, "")
		case errors.Is(limited.Err(), context.DeadlineExceeded):
			r.noteOutcome(s, own, "its search has not ended within "+human.Span(limit)+"; narrow the range, or raise --read-timeout")
		case ctx.Err() != nil:
			r.noteOutcome(s, own, "the search was stopped")
		default:
			r.noteOutcome(s, own, fleet.Reason(err))
		}

		r.update(func(a *Answer) { a.Pending-- })
		r.announce()
	})
}

// catchUp returns a filter that begins where a source has failed while the search was followed.
func (r *Results) catchUp(s Source, f *Filter) *Filter {
	r.mu.Lock()
	defer r.mu.Unlock()
	late, isBehind := r.behind[s.Name()]
	if !isBehind || late.since.After(f.Since) {
		return f
	}
	earlier := *f
	earlier.Since = late.since
	return &earlier
}

// noteOutcome takes "" for a source that was searched. One that has caught up leaves no gap.
func (r *Results) noteOutcome(s Source, f *Filter, failure string) {
	gap := Gap{Log: sanitize.Line(s.Name()), Why: sanitize.Line(failure)}
	r.update(func(a *Answer) {
		if late, isBehind := r.behind[s.Name()]; isBehind {
			a.Gaps = slices.DeleteFunc(a.Gaps, func(g Gap) bool { return g == late.gap })
			delete(r.behind, s.Name())
		}
		if failure == "" {
			return
		}

		late := lag{since: f.Since}
		if !slices.Contains(a.Gaps, gap) { // one of the first search stays
			a.Gaps = append(a.Gaps, gap)
			late.gap = gap
		}
		if r.behind != nil {
			r.behind[s.Name()] = late
		}
	})
}

func (r *Results) announce() {
	if r.changed != nil {
		r.changed()
	}
}

func (r *Results) update(change func(*Answer)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.answer)
}

// NoteSearched counts a log. Its lines can be shown now, while its host's other logs are searched.
func (r *Results) NoteSearched(l *Log) {
	r.update(func(*Answer) { r.searched[l.Name] = true })
	r.announce()
}

// NoteGap says why a log, or a part of it, was not searched.
func (r *Results) NoteGap(log, format string, args ...any) {
	gap := Gap{Log: sanitize.Line(log), Why: sanitize.Line(fmt.Sprintf(format, args...))}
	r.update(func(a *Answer) {
		if !slices.Contains(a.Gaps, gap) {
			a.Gaps = append(a.Gaps, gap)
		}
	})
}

// Remarkf adds a sentence to the answer.
func (r *Results) Remarkf(format string, args ...any) {
	text := sanitize.Line(fmt.Sprintf(format, args...))
	r.update(func(a *Answer) {
		if !slices.Contains(a.Remarks, text) {
			a.Remarks = append(a.Remarks, text)
		}
	})
}

// RemarkOn adds a name to the remark that begins with a text.
func (r *Results) RemarkOn(name, text string) {
	r.update(func(*Answer) {
		if !slices.Contains(r.remarked[text], name) {
			r.remarked[text] = append(r.remarked[text], name)
		}
	})
}

// AddMark adds one to the time axis.
func (r *Results) AddMark(m Mark) { r.update(func(a *Answer) { a.Marks = append(a.Marks, m) }) }

// Extend moves the range on by whole bars, until it includes a time. A source that fails from now on is
// asked for the time that it has missed, once it answers again.
func (r *Results) Extend(until time.Time) {
	r.update(func(a *Answer) {
		if r.behind == nil {
			r.behind = map[string]lag{}
		}
		bar := max(a.Query.Until.Sub(a.Query.Since)/Bars, time.Millisecond)
		if behind := until.Sub(a.Query.Until); behind > 0 {
			steps := behind/bar + 1
			clear(a.Bars[copy(a.Bars[:], a.Bars[min(int(steps), Bars):]):])
			a.Query.Since = a.Query.Since.Add(steps * bar)
			a.Query.Until = a.Query.Until.Add(steps * bar)
			a.Marks = slices.DeleteFunc(a.Marks, func(m Mark) bool { return m.At.Before(a.Query.Since) })
		}
	})
}

// Add takes a match, a line of its context, or a note.
func (r *Results) Add(l Line) {
	if r.stream != nil {
		r.stream(l)
		return
	}

	var pattern logline.Pattern
	isMatch := !l.IsContext && !l.IsNote
	if isMatch {
		pattern = logline.PatternOf(l.Message())
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if isMatch {
		l.Pattern = r.count(l, pattern)
	}
	if l.At.Before(r.oldest) {
		r.answer.Dropped++
		return
	}

	r.answer.Lines = append(r.answer.Lines, l)
	r.bytes += len(l.Text)
	if len(r.answer.Lines) > 2*r.limit || r.bytes > 2*maxKeptBytes {
		r.trim()
	}
}

func (r *Results) count(l Line, pattern logline.Pattern) (key string) {
	a := &r.answer
	a.Matches++
	a.Bars[a.Query.BarOf(l.At)]++
	r.matched[l.Log.Name] = true

	if r.groups[pattern.Key] == nil && len(r.groups) >= maxPatterns {
		pattern = logline.PatternOf("(other patterns)")
	}
	g := r.groups[pattern.Key]
	if g == nil {
		g = &group{pattern: pattern, first: l.At, logs: map[string]bool{}}
		r.groups[pattern.Key] = g
	}
	g.pattern.Merge(pattern)
	g.count++
	g.logs[l.Log.Name] = true
	if l.At.Before(g.first) {
		g.first = l.At
	}
	return g.pattern.Key
}

// BarOf returns the bar that a time belongs to.
func (q Query) BarOf(t time.Time) int {
	share := t.Sub(q.Since).Seconds() / max(q.Until.Sub(q.Since), time.Second).Seconds()
	return min(max(int(share*Bars), 0), Bars-1)
}

// trim sorts the lines, and drops the oldest. Those of one log and one time keep their order.
func (r *Results) trim() {
	a := &r.answer
	slices.SortStableFunc(a.Lines, func(x, y Line) int {
		return cmp.Or(x.At.Compare(y.At), strings.Compare(x.Log.Name, y.Log.Name))
	})

	beyond := len(a.Lines) - r.limit
	a.Lines = slices.DeleteFunc(a.Lines, func(l Line) bool { // they may be of any age, so they give way first
		givesWay := l.IsUndated && beyond > 0
		if givesWay {
			beyond--
			a.Dropped++
			r.bytes -= len(l.Text)
		}
		return givesWay
	})

	excess := 0
	for len(a.Lines)-excess > r.limit || r.bytes > maxKeptBytes {
		r.bytes -= len(a.Lines[excess].Text)
		r.oldest = a.Lines[excess].At
		excess++
	}
	a.Dropped += excess
	a.Lines = slices.Delete(a.Lines, 0, excess)
}

// Answer returns a copy of what has been found.
func (r *Results) Answer() Answer {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.trim()

	a := r.answer
	a.Lines = slices.Clone(a.Lines)
	a.Marks = slices.Clone(a.Marks)
	a.Remarks = slices.Clone(a.Remarks)
	for text, names := range r.remarked {
		a.Remarks = append(a.Remarks, sanitize.Line(text+" "+human.Few(slices.Sorted(slices.Values(names)), 5)))
	}
	slices.Sort(a.Remarks)
	a.Gaps = slices.SortedFunc(slices.Values(a.Gaps), func(x, y Gap) int { return strings.Compare(x.Log, y.Log) })
	a.Matched = len(r.matched)
	a.Searched = len(r.searched)

	for key, g := range r.groups {
		a.Groups = append(a.Groups, Group{Key: key, Pattern: g.pattern.String(), Count: g.count, First: g.first, Logs: slices.Sorted(maps.Keys(g.logs))})
	}
	slices.SortFunc(a.Groups, func(x, y Group) int { return cmp.Or(y.Count-x.Count, strings.Compare(x.Key, y.Key)) })
	return a
}

// DescribeTime returns a time as a gap states it.
func DescribeTime(t time.Time) string { return t.Local().Format("2 Jan 15:04:05") }
