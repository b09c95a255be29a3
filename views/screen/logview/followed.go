package logview

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/search"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/logs"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// This file has what a Page does differently when it follows logs, instead of showing a search.

// NewFollowing returns a page that follows some logs, or why they have none.
func NewFollowing(o Options, f Followed) (*Page, error) {
	if len(f.listFeeds(o.Searcher(), o.Snapshot()).Feeds) == 0 {
		return nil, explainNoLog(o.Snapshot(), f.Subjects[0])
	}
	p := NewPage(o, search.Request{})
	p.followed = &f
	p.lines.pane.SetWrap(true)
	return p, nil
}

func explainNoLog(snap *screen.Snapshot, t fleet.Target) error {
	switch t.Kind {
	case fleet.KindService:
		return errors.New("no container of the live release is known")
	case fleet.KindContainer:
		if facts, entry := docker.Latest(snap.State, t.Scope); facts == nil && entry.Err != nil {
			return fmt.Errorf("engine %s does not answer: %s", t.Scope, fleet.Reason(entry.Err))
		} else if facts == nil {
			return fmt.Errorf("engine %s has not listed its containers yet", t.Scope)
		}
		return fmt.Errorf("%s has been removed, and its log with it", t)
	}
	return fmt.Errorf("%s has no journal: that needs systemd, and an SSH address", t)
}

// follow reads the logs again. The lines on screen stay until the new ones include that of the cursor.
func (p *Page) follow() tea.Cmd {
	p.Close()
	if p.lines.isPaused() && p.lines.anchor.IsNote { // it will not come again
		p.lines.anchor.Log = nil
	}
	p.fleet = p.Snapshot().Fleet
	p.run = startFollowing(p.Life, p.followed.listFeeds(p.Searcher(), p.Snapshot()))
	p.noteSubjects()
	return p.run.await
}

// Refresh continues with the containers that the subjects have now, and after a reload with the new clients.
func (p *Page) Refresh(screen.Snapshot) tea.Cmd {
	switch {
	case p.followed == nil:
		return nil
	case p.fleet != p.Snapshot().Fleet:
		p.followed.Lines = max(p.followed.Lines, p.countLongest())
		return p.follow()
	}
	now := p.followed.listFeeds(p.Searcher(), p.Snapshot())
	p.run.selection.Store(&now)
	p.noteSubjects()
	return nil
}

func (p *Page) noteSubjects() {
	p.subjectHints = p.HintsFor(p.listSubjects())
	p.isMerged = p.isMerged || len(p.run.selection.Load().Feeds) > 1 || p.followed.Subjects[0].Kind == fleet.KindService
	p.lines.isOneLog = !p.isMerged
}

// listSubjects returns what a key for an action applies to: what is followed, or else the source of the cursor's line.
func (p *Page) listSubjects() (subjects []fleet.Target) {
	if p.followed == nil {
		if l, isShown := p.list().current(); isShown && l.Log.Of.Kind != "" {
			return []fleet.Target{l.Log.Of}
		}
		return nil
	}

	if kind := p.followed.Subjects[0].Kind; kind == fleet.KindHost || kind == fleet.KindUnit {
		return p.followed.Subjects
	}
	for _, c := range ListContainers(p.Snapshot(), p.followed.Subjects) {
		subjects = append(subjects, c.Target())
	}
	return subjects
}

// countLongest returns the most lines that one log has loaded.
func (p *Page) countLongest() (most int) {
	counts := map[string]int{}
	for _, l := range p.progress.answer.Lines {
		if !l.IsNote {
			counts[l.Log.Name]++
			most = max(most, counts[l.Log.Name])
		}
	}
	return most
}

// steerFollowed handles the keys that choose which lines are loaded.
func (p *Page) steerFollowed(id keymap.ID) (cmd tea.Cmd, isHandled bool) {
	switch id {
	case keymap.Follow:
		cmd = p.togglePause()
	case keymap.Earlier:
		cmd = p.loadEarlier()
	case keymap.Since:
		p.askSince(p.jumpTo)
	case keymap.Search:
		p.askHighlight()
	case keymap.Previous:
		if isFirst := p.lines.query != "" && !p.lines.pane.HasMatchAbove(); !isFirst {
			return nil, false
		}
		cmd = p.searchWholeLog()
	case keymap.SearchLogs:
		cmd = openOver(NewPrompt(p.Options, p.Searcher().NameTargets(p.followed.Subjects)))
	case keymap.Level:
		r := p.newSearch("")
		r.Level = nextLevel(r.Level)
		cmd = openOver(NewPage(p.Options, r))
	case keymap.Refresh:
		cmd = p.follow()
	case keymap.LaterBar: // it has no histogram
	default:
		return nil, false
	}
	return cmd, true
}

func (p *Page) togglePause() tea.Cmd {
	switch {
	case p.isInThePast():
		p.lines.resume()
		p.followed = &Followed{Subjects: p.followed.Subjects}
		return p.follow()
	case p.lines.isPaused():
		p.lines.resume()
		p.show(p.progress)
	default:
		p.lines.pause()
	}
	return nil
}

// isInThePast reports whether a log has had too many lines since the chosen time to reach the present.
func (p *Page) isInThePast() bool {
	isItsEnd := func(l logs.Line) bool { return l.IsNote && l.Text == logs.ErrBacklog.Error() }
	return !p.followed.Since.IsZero() && slices.ContainsFunc(p.progress.answer.Lines, isItsEnd)
}

func (p *Page) loadEarlier() tea.Cmd {
	loaded := len(p.progress.answer.Lines)
	if loaded >= maxLines-1 {
		return screen.Error(fmt.Sprintf("%d lines are the most that can be loaded: press %s to jump to a time", maxLines, p.keyOf(keymap.Since)))
	}
	feeds := max(1, len(p.run.selection.Load().Feeds))
	if hasAll := p.followed.Since.IsZero() && p.countLongest() < p.followed.linesOfEach(feeds)/2; hasAll { // an engine counts a long line as several
		return screen.Notice("no older lines")
	}

	p.lines.move(-len(p.lines.all))
	p.lines.pause()
	p.lines.row = max(0, p.rows-1) // the older lines fill the screen above it
	p.followed = &Followed{Subjects: p.followed.Subjects, Lines: p.countLongest() + Followed{}.linesOfEach(feeds)}
	return p.follow()
}

func (p *Page) jumpTo(at time.Time) (tea.Cmd, error) {
	all := p.lines.all
	isLoaded := len(all) > 0 && !all[0].At.After(at) && !p.isInThePast()
	if isLoaded {
		p.lines.pane.Seek(at)
		p.lines.noteCursor()
		return nil, nil
	}
	p.lines.anchor = &logs.Line{At: at}
	p.lines.row = 0
	p.followed = &Followed{Subjects: p.followed.Subjects, Since: at}
	p.show(progress{})
	return p.follow(), nil
}

// askHighlight searches the loaded lines and, if none matches, the whole log.
func (p *Page) askHighlight() {
	enter := func(query string) (tea.Cmd, error) {
		if p.lines.setQuery(query); p.lines.pane.Matches() == "none" {
			return p.searchWholeLog(), nil
		}
		return nil, nil
	}
	p.prompt.Open(p.theme, kit.PromptOptions{
		Title: "search",
		Hint:  "text or regular expression",
		Value: p.lines.query,
		Live:  p.lines.setQuery,
		Enter: enter,
		Esc:   func() { p.lines.setQuery("") },
	})
}

func (p *Page) searchWholeLog() tea.Cmd {
	r := p.newSearch(p.lines.query)
	r.IsRegexp, r.IgnoresCase = kit.DescribeQuery(r.Text)
	if err := r.Check(); err != nil {
		return screen.Error(err.Error())
	}
	return openOver(NewPage(p.Options, r))
}

// newSearch covers the whole life of the followed containers, or a week of a journal.
func (p *Page) newSearch(text string) search.Request {
	now := time.Now()
	since := now.AddDate(0, 0, -7)
	if containers := ListContainers(p.Snapshot(), p.followed.Subjects); containers != nil {
		oldest := slices.MinFunc(containers, func(a, b *docker.Container) int { return a.Created.Compare(b.Created) })
		since = slices.MinFunc([]time.Time{oldest.Created, now.Add(-search.DefaultRange)}, time.Time.Compare)
	}

	r := search.NewRequest(text, now)
	r.Targets = p.Searcher().NameTargets(p.followed.Subjects)
	r.SetRange(since, time.Time{}, now)
	return r
}

// openOver shows another page, from which esc leads back.
func openOver(p *Page) tea.Cmd { return screen.Send(screen.Overlay{Dialog: p}) }

// drawFollowedTitle names the logs, and for one container its state.
func (p *Page) drawFollowedTitle(w int) string {
	t := p.theme
	var names []string
	for _, feed := range p.run.selection.Load().Feeds {
		names = append(names, feed.Log().Name)
	}
	title := cmp.Or(strings.Join(names, ", "), p.followed.Subjects[0].Name)
	if len(names) > 1 {
		title = fmt.Sprintf("%d logs: %s", len(names), title)
	}

	state := ""
	if len(p.followed.Subjects) == 1 && p.followed.Subjects[0].Kind == fleet.KindContainer {
		state = t.Dim.Paint("  "+p.followed.Subjects[0].Scope) + "  " + p.drawState(p.followed.Subjects[0])
	}
	if slices.ContainsFunc(p.followed.Subjects, func(s fleet.Target) bool { return fleet.IsProduction(s.Environment) }) {
		state += "  " + t.Bad.Paint("production")
	}
	title = kit.Cut(sanitize.Line(title), max(0, w-1-kit.Width(state)), t.Glyph.Ellipsis)
	return kit.Fit(" "+t.Title.Paint(title)+state, w, false, "")
}

func (p *Page) drawState(container fleet.Target) string {
	t, c := p.theme, findContainer(p.Snapshot(), container)
	switch _, entry := docker.Latest(p.Snapshot().State, container.Scope); {
	case entry.Err != nil:
		return t.Warn.Paint(t.Glyph.Stale + " stale: its engine does not answer")
	case c == nil:
		return t.Bad.Paint(t.Glyph.Bad + " removed")
	case c.State == docker.Running && c.Health != "":
		return string(c.State) + ", " + string(c.Health)
	}
	return string(c.State)
}

// describeLoaded says how far back the followed logs are loaded.
func (p *Page) describeLoaded() string {
	all := p.progress.answer.Lines
	if len(all) == 0 {
		return ""
	}
	count := human.Count(len(all), "line")
	if shown := p.lines.pane.Shown(); p.lines.isFiltered() || p.narrowing != (narrowing{}) {
		count = fmt.Sprint(shown, " of ", count)
	}
	return count + " from " + all[0].At.Local().Format(p.chooseTimeLayout())
}
