// Package holds implements the Holds page of the Runs room. It lists holds and acknowledged
// problems, with who set them, why, and when they expire.
package holds

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/base/selector"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// Screen is the page.
type Screen struct {
	screen.Defaults

	systems screen.Systems
	theme   *kit.Theme
	now     time.Time
	list    *lists.List[*Screen, *item]
}

var _ screen.Screen = (*Screen)(nil)

// item is a hold or an acknowledgement.
type item struct {
	screen.Release
	Target       fleet.Target
	id           string
	kind         string // "hold" or "ack"
	by, why      string
	about        string // shown below the list
	since, until time.Time
	account      string // set if another account owns it
}

func (it *item) Key() string {
	return strings.Join([]string{it.kind, it.account, it.id}, "\x00")
}

// New returns the page. Enter opens the target's page in its own system.
func New(systems screen.Systems) *Screen {
	s := &Screen{systems: systems}
	s.list = lists.New(s, &kind)
	s.Restyle(screen.Look{Theme: kit.NewTheme(true, false)})
	return s
}

var kind = lists.Kind[*Screen, *item]{
	Empty: "A hold blocks plans that would change a target. Holds and acknowledged problems are listed here.\n\nTo put something on hold, select it on any page and press =",
	Columns: []lists.Column[*Screen, *item]{
		{Column: kit.Column{Key: "type", Title: "TYPE", Min: 5, Want: 5}, Cell: func(_ *Screen, it *item) kit.Cell { return kit.Cell{Text: it.kind} }},
		{Column: kit.Column{Key: "target", Title: "TARGET", Min: 16, Want: 26}, Cell: func(_ *Screen, it *item) kit.Cell { return kit.Cell{Text: it.Target.String()} }},
		{Column: kit.Column{Key: "reason", Title: "REASON", Min: 20, Want: 30, Flex: true}, Cell: func(_ *Screen, it *item) kit.Cell { return kit.Cell{Text: it.why} }},
		{Column: kit.Column{Key: "who", Title: "WHO", Min: 8, Want: 10, Priority: 1}, Cell: func(_ *Screen, it *item) kit.Cell { return kit.Cell{Text: it.by} }},
		{Column: kit.Column{Key: "age", Title: "AGE", Min: 4, Want: 4, Priority: 2, Right: true}, Cell: func(s *Screen, it *item) kit.Cell {
			return kit.Cell{Text: screen.Since(it.since, s.now), Style: s.theme.Dim}
		}},
		{Column: kit.Column{Key: "ends", Title: "ENDS", Min: 14, Want: 14, Right: true}, Cell: func(s *Screen, it *item) kit.Cell {
			if it.until.IsZero() {
				return kit.Cell{Text: "never", Style: s.theme.Dim}
			}
			return kit.Cell{Text: it.timeLeft(s.now)}
		}},
	},
	Orders: []lists.Order[*item]{
		{ID: "ends", Letter: "e", Title: "ending soon", Number: func(it *item) float64 {
			if it.until.IsZero() {
				return math.MaxFloat64
			}
			return float64(it.until.Unix())
		}},
		{ID: "target", Letter: "t", Title: "target", Text: func(it *item) string { return it.Target.String() }},
		{ID: "who", Letter: "w", Title: "who", Text: func(it *item) string { return it.by }},
	},
	Language: selector.Language[*item]{
		Text: func(it *item) string {
			return strings.ToLower(strings.Join([]string{it.kind, it.Target.String(), it.why, it.by}, "\x00"))
		},
		Name: func(it *item) string { return strings.ToLower(it.Target.String()) },
		Fields: []selector.Field[*item]{
			selector.NewField("type", selector.State, func(it *item) string { return it.kind }),
			{Name: "user", Values: func(it *item) []string { return selector.Person(it.by) }},
		},
	},
	Foot:      func(s *Screen, it *item) (string, kit.Style) { return it.about, s.theme.Dim },
	Preview:   preview,
	Counts:    counts,
	PlainText: true,
}

// preview says what a hold or an acknowledgement does, and gives the whole reason.
func preview(s *Screen, it *item, w, _ int) lists.Preview {
	page := lists.Page{Theme: s.theme, Width: w, Names: len("reason")}
	page.Hang("", it.about, s.theme.Text)
	page.Plain("reason", it.why)
	page.Plain("by", it.by+", "+screen.Minutes(it.since, s.now)+" ago")
	page.Plain("ends", it.describeEnd(s.now))
	return lists.Preview{Title: it.Target.String(), Lines: page.Lines}
}

func (it *item) describeEnd(now time.Time) string {
	switch {
	case it.until.IsZero():
		return "when somebody removes it"
	case it.Ack != nil && it.Ack.UntilRecovery:
		return "when the problem ends, or " + it.timeLeft(now) + " at the latest"
	}
	return it.timeLeft(now)
}

func (it *item) timeLeft(now time.Time) string {
	return "in " + human.Span(max(time.Minute, it.until.Sub(now).Round(time.Minute)))
}

func counts(s *Screen, all []*item) string {
	acks := 0
	for _, it := range all {
		if it.Ack != nil {
			acks++
		}
	}
	return human.Count(len(all)-acks, "hold") + " " + s.theme.Glyph.Bullet + " " + human.Count(acks, "acknowledged problem")
}

// Refresh implements screen.Screen, as do the methods below.
func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	s.now = snap.Now
	var all []*item
	for _, h := range snap.Holds {
		why := h.Why
		if h.Loud {
			why = "[loud] " + why
		}
		all = append(all, &item{Release: screen.Release{Hold: h}, Target: h.Target, id: h.Key(), kind: "hold", by: h.By, why: why, since: h.Since, until: h.Until,
			account: h.Account, about: describeHold(h)})
	}
	for _, a := range snap.Acks {
		all = append(all, &item{Release: screen.Release{Ack: &a}, Target: a.Subject, id: a.Key(), kind: "ack", by: a.By, why: cmp.Or(a.Note, a.Text),
			since: a.Since, until: a.Until, about: describeAck(a, snap.Problems)})
	}
	s.list.Load(all)
	return nil
}

func describeHold(h actions.Hold) string {
	leftAlone := "plans leave this " + cmp.Or(h.Target.Kind, "target") + " alone"
	if h.Loud {
		return leftAlone + ", but it still alerts"
	}
	return leftAlone
}

// describeAck says what has become of an acknowledged problem.
func describeAck(a actions.Ack, problems []problem.Problem) string {
	saw := map[problem.Component]bool{}
	for id, critical := range a.Members {
		saw[problem.FaultOf(id, critical).Component] = true
	}
	isMember := func(single problem.Problem) bool { return saw[single.Component()] }

	for _, p := range problems {
		switch {
		case !p.Is(a.Problem) && !slices.ContainsFunc(p.Singles(), isMember):
		case p.Acked != "":
			return "still open: " + p.Text
		case p.Severity == problem.Critical && !a.Critical:
			return "now critical, so reported again: " + p.Text
		default:
			return "still shown, since it affects other targets too: " + p.Text
		}
	}
	return "not reported now: " + a.Text
}

func (s *Screen) Do(id keymap.ID) tea.Cmd {
	it, ok := s.list.Current()
	switch {
	case id == keymap.Sort:
		return s.list.AskOrder()
	case id == keymap.Release:
		return s.release(s.list.Items())
	case id == keymap.Open && ok:
		return screen.Send(s.systems.Locate(it.Target))
	case id == keymap.Copy && ok:
		return screen.Send(screen.Copy{What: it.Target.String(), Text: it.Target.String()})
	}
	s.list.Do(id)
	return nil
}

// release releases the items after confirmation.
func (s *Screen) release(items []*item) tea.Cmd {
	if len(items) == 0 {
		return nil
	}
	const listed = 5
	var all screen.Releases
	var lines []string
	if hidden := len(s.list.HiddenMarks()); hidden > 0 {
		lines = append(lines, s.theme.Glyph.Warn+" the filter hides "+human.Count(hidden, "marked row"))
	}
	for i, it := range items {
		if it.account != "" {
			return screen.Error("only " + it.by + " can remove the hold on " + it.Target.String() + "; ask them, or override in the plan")
		}
		all = append(all, it.Release)
		if i < listed {
			lines = append(lines, it.kind+" on "+it.Target.String()+" by "+it.by+": "+it.why)
		}
	}
	if len(items) > listed {
		lines = append(lines, "and "+human.Count(len(items)-listed, "other"))
	}
	ask := kit.NewAsk("Remove?", strings.Join(lines, "\n"), "remove", "keep")
	return screen.Send(screen.Overlay{Dialog: ask, Answer: func(any) tea.Msg { return all }})
}

// Selection returns the selected targets, so that the hold key can change or extend a hold
// from this page.
func (s *Screen) Selection() (out []fleet.Target) {
	for _, it := range s.list.Items() {
		if !slices.Contains(out, it.Target) {
			out = append(out, it.Target)
		}
	}
	return out
}

func (s *Screen) HiddenMarks() (out []fleet.Target) {
	for _, it := range s.list.HiddenMarks() {
		out = append(out, it.Target)
	}
	return out
}

func (s *Screen) Scopes() []keymap.Scope {
	return []keymap.Scope{keymap.Holds, keymap.List, keymap.Movement}
}

func (s *Screen) Restyle(l screen.Look) {
	s.theme = l.Theme
	s.list.Restyle(l.Theme, l.GlyphCursor)
	s.list.SharePreviews(l.Previews)
}

func (s *Screen) Name() string             { return "holds" }
func (s *Screen) Strip() screen.Strip      { return screen.Strip{Pages: []string{"Holds"}} }
func (s *Screen) Typing() bool             { return s.list.Typing() }
func (s *Screen) Type(msg tea.Msg) tea.Cmd { return s.list.Type(msg) }
func (s *Screen) Back() bool               { return s.list.Back() }
func (s *Screen) Resize(w, h int)          { s.list.Resize(w, h) }
func (s *Screen) View() string             { return s.list.View() }
func (s *Screen) Cursor() *tea.Cursor      { return s.list.Cursor() }
func (s *Screen) Show(string) tea.Cmd      { return nil }
