// Package logs searches and follows the logs of containers, and the journals and files of hosts.
//
// A Source is somewhere to ask, such as a host, and has one Log or several. A Query says which lines are
// wanted. Results gathers those from all sources, in bounded memory, with the Gaps: what could not be searched.
//
// A Feed is one log that is read line by line. Merge and Follower read any number of feeds in time order.
package logs

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"time"
	"unicode"

	"ringside/backends/base/logline"
)

// Limits of a query.
const (
	MaxText    = 4096
	MaxContext = 100
)

// Query says which lines are wanted. An empty Text matches all.
type Query struct {
	Text        string
	IsRegexp    bool
	IgnoresCase bool
	Level       logline.Level // the mildest that is wanted
	Context     int           // lines before and after each match

	Since, Until time.Time // by this machine's clock
}

// Filter is a Query that is ready for use.
type Filter struct {
	Query
	pattern *regexp.Regexp // nil if Text is compared as it is

	// Each match contains one of the needles, so a host need send no other line. Without any, it sends all.
	needles     []string
	needlesFold bool
}

// Compile returns an error that names what is wrong with a query.
func (q Query) Compile() (*Filter, error) {
	switch {
	case strings.ContainsAny(q.Text, "\n\x00"):
		return nil, errors.New("the text has a line break or a NUL; search for one line of it")
	case len(q.Text) > MaxText:
		return nil, fmt.Errorf("the text is longer than %d bytes; search for a part of it", MaxText)
	case q.Context < 0 || q.Context > MaxContext:
		return nil, fmt.Errorf("the context must be from 0 to %d lines", MaxContext)
	}

	f := &Filter{Query: q}
	if q.IsRegexp || q.IgnoresCase {
		if err := f.compilePattern(); err != nil {
			return nil, err
		}
	} else if q.Text != "" {
		f.needles = []string{q.Text}
	}
	if f.needles == nil && q.Level != logline.Plain {
		f.needles = logline.LevelHints(q.Level)
		f.needlesFold = true
	}
	return f, nil
}

func (f *Filter) compilePattern() (err error) {
	expression := f.Text
	if !f.IsRegexp {
		expression = regexp.QuoteMeta(expression)
	}
	if f.IgnoresCase {
		expression = "(?i)" + expression
	}

	tree, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return err
	}
	f.needles = f.findNeedles(tree)
	f.pattern, err = regexp.Compile(expression)
	return err
}

// findNeedles returns literals of which each match contains one, or nil. grep does not speak Go's expressions.
func (f *Filter) findNeedles(re *syntax.Regexp) (needles []string) {
	switch re.Op {
	case syntax.OpLiteral:
		folds := re.Flags&syntax.FoldCase != 0
		f.needlesFold = f.needlesFold || folds
		isUnfit := func(r rune) bool { // grep folds only ASCII
			return r == '\n' || r == 0 || r == unicode.ReplacementChar || (folds && r > unicode.MaxASCII)
		}
		if parts := strings.FieldsFunc(string(re.Rune), isUnfit); len(parts) > 0 {
			return []string{slices.MaxFunc(parts, byLength)}
		}
	case syntax.OpCapture, syntax.OpPlus:
		return f.findNeedles(re.Sub[0])
	case syntax.OpRepeat:
		if re.Min > 0 {
			return f.findNeedles(re.Sub[0])
		}
	case syntax.OpConcat:
		for _, part := range re.Sub {
			if found := f.findNeedles(part); shortest(found) > shortest(needles) {
				needles = found
			}
		}
	case syntax.OpAlternate:
		for _, choice := range re.Sub {
			found := f.findNeedles(choice)
			if found == nil {
				return nil
			}
			needles = append(needles, found...)
		}
	}
	return needles
}

func byLength(a, b string) int { return len(a) - len(b) }

func shortest(texts []string) int {
	if len(texts) == 0 {
		return 0
	}
	return len(slices.MinFunc(texts, byLength))
}

func (f *Filter) hasText(line string) bool {
	if f.pattern != nil {
		return f.pattern.MatchString(line)
	}
	return strings.Contains(line, f.Text)
}

func (f *Filter) hasLevel(line string) bool {
	return f.Level == logline.Plain || logline.LevelOf(line) >= f.Level
}

// Matches reports whether a line is wanted, whatever its time.
func (f *Filter) Matches(line string) bool { return f.hasText(line) && f.hasLevel(line) }

// Covers reports whether a time is within the query's range.
func (q Query) Covers(t time.Time) bool { return !t.Before(q.Since) && !t.After(q.Until) }

// contextSlack is how far beyond the range lines of context are looked for.
func (q Query) contextSlack() time.Duration {
	if q.Context == 0 {
		return 0
	}
	return orderSlack
}

// Around returns the query for the lines around one of its matches.
func (q Query) Around(l Line) Query {
	if hasFewLines := l.Log.Kind == KindBMC || l.Log.Kind == KindTimeline; hasFewLines {
		return Query{Since: l.At.Add(-time.Hour), Until: l.At.Add(time.Hour)}
	}
	q.Context = MaxContext
	q.Since = l.At.Add(-time.Second) // a clock's correction may differ from one search to the next
	q.Until = l.At.Add(time.Second)
	return q
}

// sieve takes the lines of one log in order, and passes on the matches with their context.
type sieve struct {
	query Query
	emit  func(Line)

	before []Line
	after  int // lines of context that are still due
}

func (s *sieve) add(l Line, isMatch bool) {
	l.IsContext = !isMatch || !s.query.Covers(l.At)
	switch {
	case !l.IsContext:
		for _, earlier := range s.before {
			s.emit(earlier)
		}
		s.emit(l)
		s.before = s.before[:0]
		s.after = s.query.Context
	case s.after > 0:
		s.emit(l)
		s.after--
	case s.query.Context > 0:
		s.before = append(s.before[max(0, len(s.before)+1-s.query.Context):], l)
	}
}

// skip says that the next line does not follow the last.
func (s *sieve) skip() {
	s.before = s.before[:0]
	s.after = 0
}
