package containers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
)

// Limits on loading older lines.
const (
	pastLimit = 10 * time.Second // timeout for one request
	pastChunk = 500              // minimum number of lines that "earlier" loads, if available
	pastMost  = 10_000           // maximum number of lines per container per request
)

// older is the response to a request for older lines.
type older struct {
	to    *logs
	asked int
	since time.Time // set by "since"; zero for "earlier"
	parts []past    // by stream
	err   error
}

// past is a section of one container's log.
type past struct {
	lines []kit.LogLine
	more  bool // the section was cut off at pastMost
}

// A log is read backwards in growing windows. The first spans pastSpan, and each subsequent
// window is pastGrow times as long as the previous one, up to pastEver.
const (
	pastSpan = 10 * time.Minute
	pastGrow = 6
	pastEver = 100 * 365 * 24 * time.Hour
)

// earlier loads the lines before each container's oldest loaded line.
func (l *logs) earlier() tea.Cmd {
	if l.Pane.Len() >= logLines {
		return screen.Error(fmt.Sprintf("%d lines loaded (the maximum): press @ to jump to a time", l.Pane.Len()))
	}
	return l.ask(time.Time{}, func(ctx context.Context, e engine, it *item, until time.Time) (past, error) {
		return readBefore(ctx, e, it.c, until)
	})
}

// since jumps to the time that the user typed.
func (l *logs) since(text string) (tea.Cmd, error) {
	at, err := parseSince(text, l.s.now())
	if err != nil {
		return nil, err
	}
	beyond := l.apart && at.After(l.end)
	if !beyond && !slices.ContainsFunc(l.streams, func(st *stream) bool { return st.oldest.IsZero() || st.oldest.After(at) }) {
		l.Pane.Seek(at)
		return nil, nil
	}
	return l.from(at), nil
}

// from loads the lines written since at.
func (l *logs) from(at time.Time) tea.Cmd {
	return l.ask(at, func(ctx context.Context, e engine, it *item, _ time.Time) (past, error) {
		return readFrom(ctx, e, it.c.ID, at)
	})
}

// edge returns the start of a stream's loaded range. No earlier lines are loaded.
func (l *logs) edge(st *stream) time.Time {
	at := st.oldest
	if at.IsZero() {
		at = l.s.now()
	}
	if first, ok := l.Pane.First(); ok && first.At.After(at) { // older ones were dropped
		at = first.At
	}
	return at
}

// ask returns a command that reads all containers concurrently, with a timeout.
func (l *logs) ask(since time.Time, read func(ctx context.Context, e engine, it *item, until time.Time) (past, error)) tea.Cmd {
	if l.waiting {
		return nil
	}
	l.asked++
	l.waiting = true
	answer := older{to: l, asked: l.asked, since: since, parts: make([]past, len(l.streams))}
	items, until := l.items(), make([]time.Time, len(l.streams))
	for i, st := range l.streams {
		until[i] = l.edge(st)
	}
	engines := l.s.engines
	return func() tea.Msg {
		ctx, cancel := context.WithTimeout(context.Background(), pastLimit)
		defer cancel()
		answer.err = readEach(engines, items, func(i int, e engine) (err error) {
			if answer.parts[i], err = read(ctx, e, items[i], until[i]); err != nil {
				return fmt.Errorf("%s: %s", items[i].title(), fleet.Reason(err))
			}
			return nil
		})
		return answer
	}
}

// readEach calls read concurrently for each item whose engine is still in the fleet.
func readEach(engines func(string) (engine, bool), items []*item, read func(i int, e engine) error) error {
	errs := make([]error, len(items))
	var wg safe.Group
	for i, it := range items {
		if e, ok := engines(it.src.spec.Name); ok {
			wg.Go("read the log of "+it.c.ID, func() { errs[i] = read(i, e) })
		}
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (l *logs) update(msg tea.Msg) tea.Cmd {
	if m, ok := msg.(hunted); ok {
		return l.hunted(m)
	}
	m, ok := msg.(older)
	if !ok || m.to != l || m.asked != l.asked {
		return nil
	}
	l.waiting = false
	n := l.Pane.Len()
	switch room := logLines - n; {
	case l.apart && !m.since.IsZero() && m.total() == 0 && m.err == nil:
		return screen.Notice("no lines since that time")
	case !m.since.IsZero() && m.total() > 0 && (l.apart || m.anyMore() || m.total() > room):
		l.showPast(m)
	default:
		l.addPast(m)
	}
	if !m.since.IsZero() {
		l.Pane.Seek(m.since)
	}
	found := !l.goal.IsZero()
	if found {
		l.Pane.SeekMatch(l.goal)
		l.goal = time.Time{}
		l.again()
	}
	switch n = l.Pane.Len() - n; {
	case m.err != nil:
		return screen.Error(strings.ReplaceAll(m.err.Error(), "\n", "; "))
	case found || l.apart && !m.since.IsZero():
		return nil // the result is visible on screen
	case n <= 0:
		return screen.Notice("no older lines")
	}
	return screen.Notice("loaded " + human.Count(n, "older line"))
}

func (m older) anyMore() bool {
	return slices.ContainsFunc(m.parts, func(p past) bool { return p.more })
}

func (m older) total() (n int) {
	for _, p := range m.parts {
		n += len(p.lines)
	}
	return n
}

// addPast inserts lines before the loaded ones.
func (l *logs) addPast(m older) {
	top, _ := l.Pane.Top()
	first, _ := l.Pane.First()
	var lines []kit.LogLine
	for i, st := range l.streams {
		mine := m.parts[i].lines
		if !st.oldest.IsZero() {
			n, _ := slices.BinarySearchFunc(mine, st.oldest, func(x kit.LogLine, t time.Time) int { return x.At.Compare(t) })
			mine = mine[:n]
		}
		st.begin(mine)
		if !m.since.IsZero() {
			st.oldest = m.since
		}
		lines = append(lines, l.named(st, mine)...)
	}
	slices.SortStableFunc(lines, byTime)
	l.Pane.Prepend(lines)
	if top.At.Equal(first.At) && m.since.IsZero() {
		l.Pane.Page(-1)
	}
}

// showPast stops following and replaces the loaded lines with an older section. The section
// ends at the last point covered by every container's log.
func (l *logs) showPast(m older) {
	l.close()
	l.apart = true
	l.clear()
	var lines []kit.LogLine
	var end time.Time // where the first truncated log ends
	for i, st := range l.streams {
		p := m.parts[i]
		if p.more && (end.IsZero() || p.lines[len(p.lines)-1].At.Before(end)) {
			end = p.lines[len(p.lines)-1].At
		}
		st.oldest = m.since
		lines = append(lines, l.named(st, p.lines)...)
	}
	slices.SortStableFunc(lines, byTime)
	if !end.IsZero() {
		lines = slices.DeleteFunc(lines, func(x kit.LogLine) bool { return x.At.After(end) })
	}
	lines = lines[:min(len(lines), logLines-1)]
	l.end = lines[len(lines)-1].At
	l.Pane.Append(append(lines, kit.LogLine{At: lines[len(lines)-1].At, Note: true,
		Text: fmt.Sprintf("end of the %d loaded lines; f jumps to live", len(lines))}))
}

func byTime(a, b kit.LogLine) int { return a.At.Compare(b.At) }

// readBefore reads the lines before until. The engine's tail option counts only from the
// end of the log, so readBefore requests progressively longer windows until it has enough
// lines or reaches the container's creation time.
func readBefore(ctx context.Context, e engine, c *docker.Container, until time.Time) (past, error) {
	for span := pastSpan; ; span *= pastGrow {
		since := until.Add(-span)
		var lines []kit.LogLine
		err := e.Logs(ctx, c.ID, docker.LogOptions{Since: since, Until: until, Stdout: true, Stderr: true}, func(x docker.LogLine) {
			if x.At.Before(until) {
				lines = append(lines, pastLine(x))
			}
			if len(lines) >= 2*pastMost {
				lines = append(lines[:0], lines[pastMost:]...)
			}
		})
		lines = lines[max(0, len(lines)-pastMost):]
		if err != nil || len(lines) >= pastChunk || since.Before(c.Created) || span > pastEver {
			return past{lines: lines}, err
		}
	}
}

// readFrom reads up to pastMost lines, starting at since.
func readFrom(ctx context.Context, e engine, id string, since time.Time) (p past, err error) {
	ctx, enough := context.WithCancel(ctx)
	defer enough()
	err = e.Logs(ctx, id, docker.LogOptions{Since: since, Stdout: true, Stderr: true}, func(x docker.LogLine) {
		if len(p.lines) >= pastMost {
			p.more = true
			enough()
			return
		}
		p.lines = append(p.lines, pastLine(x))
	})
	if p.more { // the error comes from our own cancellation
		err = nil
	}
	return p, err
}

func pastLine(x docker.LogLine) kit.LogLine {
	return kit.LogLine{At: x.At, Err: x.Stream == docker.Stderr, Text: x.Text}
}

// parseSince parses a relative time (10m, 2h30m, 3d), a time of day within the last 24
// hours (14:05), or a date.
func parseSince(text string, now time.Time) (time.Time, error) {
	text = strings.TrimSpace(text)
	if d, err := human.ParseSpan(text); err == nil && d >= 0 {
		return now.Add(-d), nil
	}
	local := now.Local()
	for _, layout := range []string{"15:04", "15:04:05"} {
		if t, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			at := time.Date(local.Year(), local.Month(), local.Day(), t.Hour(), t.Minute(), t.Second(), 0, time.Local)
			if at.After(now) {
				at = at.AddDate(0, 0, -1)
			}
			return at, nil
		}
	}
	for _, layout := range []string{"2006-01-02 15:04:05", "2006-01-02 15:04", time.DateOnly, time.RFC3339} {
		if t, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			return t, nil
		}
	}
	return time.Time{}, errors.New("not a time; use 10m, 2h, 3d, 14:05 or 2006-01-02")
}
