package containers

import (
	"fmt"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// Limits for a log pane, and the amount of history it loads initially.
const (
	logLines = 20_000
	logBytes = 16 << 20
	logTail  = 500
	logsMost = 20 // containers per pane
)

// logs is the view of one container's log, or of several merged by time.
type logs struct {
	s       *Screen
	streams []*stream
	service string // the target key of the service whose live release it follows, or ""
	lists.Log
	w, h int
	tail int // lines of history to begin with

	asked   int       // sequence number of the latest request for older lines
	waiting bool      // that request is in flight
	apart   bool      // showing older lines rather than following
	end     time.Time // time of the last of those lines

	hunt  *hunt     // the search in progress
	whole bool      // all unloaded lines have been searched for the query
	goal  time.Time // time of the match being loaded
}

// stream is one container in the log view. item is its last known state.
type stream struct {
	item     *item
	chosen   identity
	follower *follower // nil when not following
	started  time.Time // the container's last known start time
	name     string    // label that distinguishes its lines
	oldest   time.Time // lines are loaded from this time on; zero if there are none
	sought   time.Time // searched from here to oldest without a match; zero if not searched
	style    kit.Style
	silent   bool // the engine is unreachable
	gone     bool
}

// openLogs opens a view that follows the containers' logs.
func (s *Screen) openLogs(items []*item) tea.Cmd {
	switch {
	case len(items) == 0:
		return screen.Error(nothing)
	case len(items) > logsMost:
		return screen.Error(fmt.Sprintf("%d containers are too many for one log: mark at most %d", len(items), logsMost))
	}
	if _, already := s.top().(*logs); already {
		return nil
	}
	for _, it := range items {
		if _, ok := s.engines(it.src.spec.Name); !ok {
			return screen.Error("engine " + it.src.spec.Name + " is not in the fleet any more")
		}
	}
	return s.open(s.newLogs(items))
}

func (s *Screen) newLogs(items []*item) *logs { return s.newLogsWithTail(items, logTail) }

func (s *Screen) newLogsWithTail(items []*item, tail int) *logs {
	l := &logs{s: s, tail: tail, Log: lists.Log{Pane: kit.NewLogPane(logLines, logBytes)}}
	l.Pane.SetTimes(kit.TimesClock)
	for _, it := range items {
		l.streams = append(l.streams, &stream{item: it, chosen: identityOf(it), silent: it.src.entry.Err != nil})
	}
	for i, name := range tellApart(s.snap.Fleet, items) {
		l.streams[i].name = name
	}
	l.follow()
	return l
}

// tellApart returns the shortest names that distinguish the containers. They outlast a swap, so they do not say what is live.
func tellApart(f *fleet.Fleet, items []*item) (names []string) {
	for _, name := range []func(*item) string{
		func(it *item) string { return f.NameParts(it.c.Name) },
		func(it *item) string { return it.src.spec.Name + "/" + f.NameParts(it.c.Name) },
		func(it *item) string { return it.src.spec.Name + "/" + it.c.Name },
	} {
		names = names[:0]
		for _, it := range items {
			names = append(names, name(it))
		}
		if sorted := slices.Sorted(slices.Values(names)); len(slices.Compact(sorted)) == len(items) {
			break
		}
	}
	return names
}

// follow starts a follower for every container.
func (l *logs) follow() {
	l.apart = false
	for _, st := range l.streams {
		if e, ok := l.s.engines(st.item.src.spec.Name); ok && st.follower == nil {
			st.follower = follow(e, st.item.c.ID, max(20, l.tail/len(l.streams)), l.s.touch)
		}
	}
}

// close stops the followers.
func (l *logs) close() {
	for _, st := range l.streams {
		if st.follower != nil {
			st.follower.close()
			st.follower = nil
		}
	}
	if l.hunt != nil {
		l.hunt.cancel(errStopped)
		l.hunt = nil
	}
	l.asked++ // discard responses still in flight
}

func (l *logs) merged() bool { return len(l.streams) > 1 || l.service != "" }

// refresh collects the lines that the followers have read since the last tick.
func (l *logs) refresh() tea.Cmd {
	l.Pane.Now = l.s.now()
	for _, st := range l.streams {
		var lines []kit.LogLine
		if st.follower != nil {
			lines = st.follower.take()
			st.begin(lines)
		}
		l.append(st, append(lines, l.look(st)...))
		l.followReplacement(st)
	}
	if l.service != "" {
		l.followService()
	}
	return nil
}

// begin records the time of the oldest loaded line.
func (st *stream) begin(lines []kit.LogLine) {
	for _, l := range lines {
		if !l.Note && (st.oldest.IsZero() || l.At.Before(st.oldest)) {
			st.oldest = l.At
			return
		}
	}
}

// look returns notes about changes to a container since the last tick.
func (l *logs) look(st *stream) (notes []kit.LogLine) {
	say := func(text string) {
		notes = append(notes, kit.LogLine{At: l.s.now(), Text: text, Note: true})
	}
	now, _ := l.s.list().Find(st.item.c.ID)
	if now == nil {
		_, isRead := l.s.snap.State.Entry(st.item.src.entry.Source) // after a reload it may not be yet
		if !isRead {
			return nil
		}
		if !st.gone && st.item.src.entry.Err == nil && st.item.src.facts != nil {
			st.gone = true
			say("the container was removed")
		}
		return notes
	}
	st.item, st.gone = now, false
	if now.c.Known && alive(now.c.State) {
		if !st.started.IsZero() && now.c.Started.After(st.started) {
			say("the container restarted")
		}
		st.started = now.c.Started
	}
	if silent := now.src.entry.Err != nil; silent != st.silent {
		st.silent = silent
		if silent {
			say("engine " + now.src.spec.Name + " does not answer: " + fleet.Reason(now.src.entry.Err))
		} else {
			say("engine " + now.src.spec.Name + " is back")
		}
	}
	if st.follower != nil && !st.silent && alive(now.c.State) {
		st.follower.retry()
	}
	return notes
}

// append adds a container's lines, labelled with its name if logs are merged.
func (l *logs) append(st *stream, lines []kit.LogLine) {
	if len(lines) > 0 {
		l.Pane.Append(l.named(st, lines))
	}
}

func (l *logs) named(st *stream, lines []kit.LogLine) []kit.LogLine {
	if l.merged() {
		for i := range lines {
			lines[i].Source, lines[i].SourceStyle = st.name, st.style
		}
	}
	return lines
}

func (l *logs) scopes() []keymap.Scope { return []keymap.Scope{keymap.Logs, keymap.Movement} }
func (l *logs) typing() bool           { return l.Prompt.Typing() }
func (l *logs) key(msg tea.Msg) tea.Cmd {
	return l.Prompt.Key(msg)
}

func (l *logs) do(id keymap.ID) tea.Cmd {
	if first, last := l.Pane.Ends(); l.Query != "" && !l.whole && (id == keymap.Previous && first || id == keymap.Next && last && l.apart) {
		return l.seek(id == keymap.Next)
	}
	look := l.s.look
	switch id {
	case keymap.Follow:
		if l.apart {
			l.clear()
			l.follow()
			l.Pane.SetFollow(true)
		} else {
			l.Pane.SetFollow(!l.Pane.Following())
		}
	case keymap.Search:
		l.AskSearch(look.Theme, l.search)
	case keymap.Since:
		l.Prompt.Open(look.Theme, kit.PromptOptions{Title: "since", Hint: "10m, 2h, 14:05, 2006-01-02 15:04", Enter: l.since})
	case keymap.Earlier:
		return l.earlier()
	case keymap.Save:
		return l.Save(l.fileName())
	case keymap.Copy:
		return l.copy()
	default:
		l.Do(look.Theme, id)
	}
	return nil
}

// search searches the loaded lines and, if none match, the rest of the log.
func (l *logs) search(query string) (tea.Cmd, error) {
	l.Query = query
	l.again()
	l.Pane.Search(query)
	if l.Pane.Matches() == "none" {
		return l.seek(false), nil
	}
	return nil, nil
}

// clear drops all lines.
func (l *logs) clear() {
	l.Pane.Clear()
	for _, st := range l.streams {
		st.oldest = time.Time{}
	}
	l.again()
}

// back cancels a running search. If there is none, it clears the filter or, failing that,
// the query.
func (l *logs) back() bool {
	if l.hunt == nil {
		return l.Back()
	}
	l.hunt.cancel(errStopped)
	return true
}

func (l *logs) copy() tea.Cmd {
	var first []screen.Clip
	if match, ok := l.Pane.Match(); ok {
		first = append(first, screen.Clip{Key: "m", Title: "matching line", Lines: []string{match.Text}})
	}
	if top, ok := l.Pane.Top(); ok {
		first = append(first, screen.Clip{Key: "t", Title: "top line", Lines: []string{top.Text}})
	}
	first = append(first, screen.Clip{Key: "a", Title: "visible lines", Lines: []string{l.Pane.Visible()}, Long: true})
	return l.s.copyMenu(l.items(), first...)
}

func (l *logs) items() []*item {
	out := make([]*item, len(l.streams))
	for i, st := range l.streams {
		out[i] = st.item
	}
	return out
}

func (l *logs) looking() map[string][]string { return nil }

func (l *logs) restyle() {
	theme := l.s.look.Theme
	l.Pane.Restyle(theme)
	l.Pane.SetFormat(l.s.logFormat())
	l.Prompt.Restyle(theme)
	styles := []kit.Style{theme.Link, theme.Good, theme.Warn, theme.Unknown, theme.Focus, theme.Off}
	for i, st := range l.streams {
		st.style = styles[i%len(styles)]
	}
}

func (l *logs) resize(w, h int) {
	l.w, l.h = w, h
	l.Pane.Resize(w, max(1, h-2))
}

// view renders a header naming the containers, the log, and a status line.
func (l *logs) view() string {
	theme := l.s.look.Theme
	if l.w <= 0 || l.h <= 0 {
		return ""
	}
	l.Pane.Empty = "no lines yet"
	if l.Pane.Len() > 0 {
		l.Pane.Empty = fmt.Sprintf("no match in %d loaded lines; [ loads older ones, esc or m shows all", l.Pane.Len())
	}
	out := l.head(theme) + "\n" + l.Pane.View() + "\n" + l.Prompt.Line(theme, l.w, l.foot(theme))
	if l.h < 3 {
		return strings.Join(kit.Lines(out, l.w, l.h), "\n")
	}
	return out
}

func (l *logs) head(theme *kit.Theme) string {
	if l.merged() {
		names := make([]string, len(l.streams))
		for i, st := range l.streams {
			names[i] = st.name
		}
		return theme.Strong.Paint(kit.Fit(fmt.Sprintf(" %d logs: %s", len(names), strings.Join(names, ", ")), l.w, false, theme.Glyph.Ellipsis))
	}
	return headline(theme, l.streams[0].item, l.streams[0].gone, l.s.now(), l.w)
}

func (l *logs) foot(theme *kit.Theme) string {
	left := " following"
	switch {
	case l.apart:
		left = " showing older lines; f jumps to live"
	case !l.Pane.Following():
		left = ""
	}
	if st := l.Pane.Status(); st != "" {
		left += "  " + st
	}
	right := human.Count(l.Pane.Len(), "line") + " "
	if n := l.Pane.Shown(); n != l.Pane.Len() {
		right = fmt.Sprintf("%d of %s", n, right)
	}
	if l.hunt != nil {
		left = fmt.Sprintf(" searching the full log: %d lines so far; esc stops", l.hunt.lines.Load())
	}
	if l.waiting {
		right = "loading older lines  " + right
	}
	return theme.Dim.Paint(kit.Join(left, " "+right, l.w, theme.Glyph.Ellipsis))
}

func (l *logs) cursor() *tea.Cursor { return l.Prompt.Cursor(l.h - 1) }

func (l *logs) fileName() string {
	name := l.streams[0].item.c.Name
	if l.merged() {
		name = fmt.Sprintf("%d-logs", len(l.streams))
	}
	return fmt.Sprintf("%s-%s.log", name, l.s.now().Local().Format("20060102-150405"))
}

// headline renders a container's name and state in one line.
func headline(theme *kit.Theme, it *item, gone bool, now time.Time, w int) string {
	s := signOf(theme, it)
	state := s.style.Paint(s.glyph + " " + s.word)
	switch age, stale := it.src.stale(now); {
	case gone:
		state = theme.Bad.Paint(theme.Glyph.Bad + " removed; showing the last known state")
	case stale:
		state = theme.Warn.Paint(theme.Glyph.Stale + " " + s.word + ", stale " + kit.Age(age))
	case alive(it.c.State) && it.c.Health != "":
		state += "  " + healthStyle(theme, it.c.Health).Paint(string(it.c.Health))
	}
	if up, ok := uptime(it.c, now); ok && !gone {
		state += theme.Dim.Paint("  up " + kit.Age(up))
	}
	if fleet.IsProduction(it.c.Environment) {
		state += "  " + theme.Bad.Paint("production")
	}
	room := max(0, w-kit.Width(state)-3)
	name := kit.Cut(it.title(), room, theme.Glyph.Ellipsis)
	where := kit.Cut("  "+it.src.spec.Name, room-kit.Width(name), theme.Glyph.Ellipsis)
	return kit.Fit(" "+theme.Title.Paint(name)+theme.Dim.Paint(where)+"  "+state, w, false, "")
}
