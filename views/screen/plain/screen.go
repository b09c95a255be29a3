package plain

import (
	"fmt"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/selector"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/summary"
)

// Screen is a page that lists things and shows the details of an opened one.
type Screen struct {
	screen.Defaults

	name string
	read func(*screen.Snapshot) []screen.Item
	look screen.Look
	snap screen.Snapshot
	list *lists.List[*Screen, *item]
	open string // key of the open thing; "" shows the list
	text *kit.TextPane
	w, h int
}

var _ screen.Screen = (*Screen)(nil)

// item is a thing in the list.
type item struct{ screen.Item }

func (it *item) Key() string { return it.Target.Key() }

// New returns the page for the named system.
func New(name string, read func(*screen.Snapshot) []screen.Item) *Screen {
	s := &Screen{name: name, read: read, text: kit.NewTextPane()}
	s.list = lists.New(s, &kind)
	s.text.SetWrap(true)
	s.Restyle(screen.Look{Theme: kit.NewTheme(true, false)})
	return s
}

var kind = lists.Kind[*Screen, *item]{
	Hold:  func(s *Screen, it *item) string { return s.snap.HoldOn(it.Target) },
	Empty: "nothing to show",
	Columns: []lists.Column[*Screen, *item]{
		{Column: kit.Column{Key: "trouble", Min: 2, Want: 2}, Cell: func(s *Screen, it *item) kit.Cell {
			glyph, style := it.Sign.Look(s.look.Theme)
			return kit.Cell{Text: glyph, Style: style}
		}},
		{Column: kit.Column{Key: "name", Title: "NAME", Min: 12, Want: 20, Flex: true}, Cell: func(_ *Screen, it *item) kit.Cell { return kit.Cell{Text: it.Target.String()} }},
		{Column: kit.Column{Key: "says", Title: "STATUS", Min: 24, Want: 80}, Cell: func(s *Screen, it *item) kit.Cell {
			_, style := it.Sign.Look(s.look.Theme)
			if it.Sign == summary.Good {
				style = ""
			}
			return kit.Cell{Text: it.Says, Style: style}
		}},
		{Column: kit.Column{Key: "site", Title: "SITE", Min: 8, Want: 10, Priority: 2}, Cell: func(s *Screen, it *item) kit.Cell {
			return kit.Cell{Text: it.Target.Site, Style: s.look.Theme.Dim}
		}},
		{Column: kit.Column{Key: "read", Title: "READ", Min: 4, Want: 4, Right: true}, Cell: func(s *Screen, it *item) kit.Cell {
			return kit.Cell{Text: screen.Since(it.Entry.At, s.snap.Now), Style: s.look.Theme.Dim}
		}},
	},
	Orders: []lists.Order[*item]{
		{ID: "trouble", Letter: "t", Title: "problems first", Down: true, Number: func(it *item) float64 { return float64(Rank(it.Sign)) }},
		{ID: "name", Letter: "n", Title: "name", Text: func(it *item) string { return it.Target.String() }},
		{ID: "site", Letter: "s", Title: "site", Text: func(it *item) string { return it.Target.Site }},
	},
	Language: selector.Language[*item]{
		Text: func(it *item) string {
			return strings.ToLower(it.Target.String() + "\x00" + it.Says + "\x00" + it.Target.Site)
		},
		Name: func(it *item) string { return strings.ToLower(it.Target.String()) },
		Fields: []selector.Field[*item]{
			selector.NewField("state", selector.State, func(it *item) string { return it.Sign.String() }),
			selector.NewField("site", selector.Whole, func(it *item) string { return it.Target.Site }),
			fleet.EnvironmentField(func(it *item) string { return it.Target.Environment }),
		},
	},
	Old:       func(s *Screen, it *item) bool { return it.Entry.Err != nil },
	Counts:    func(s *Screen, all []*item) string { return counts(all) },
	PlainText: true,
}

func counts(all []*item) string {
	well := 0
	for _, it := range all {
		if it.Sign == summary.Good {
			well++
		}
	}
	return fmt.Sprintf("%d of %d OK", well, len(all))
}

// Rank orders signs by urgency.
func Rank(s summary.Sign) int {
	return map[summary.Sign]int{summary.Bad: 5, summary.Warn: 4, summary.Unknown: 3, summary.Busy: 2, summary.Off: 1}[s]
}

// Name and the methods below implement screen.Screen.
func (s *Screen) Name() string             { return s.name }
func (s *Screen) Typing() bool             { return s.list.Typing() }
func (s *Screen) Type(msg tea.Msg) tea.Cmd { return s.list.Type(msg) }
func (s *Screen) Cursor() *tea.Cursor      { return s.list.Cursor() }

func (s *Screen) Strip() screen.Strip {
	return screen.Strip{Pages: []string{strings.ToUpper(s.name[:1]) + s.name[1:]}, Over: s.open != ""}
}

func (s *Screen) Scopes() []keymap.Scope {
	if s.open != "" {
		return []keymap.Scope{keymap.PlainDetail, keymap.Movement}
	}
	return []keymap.Scope{keymap.Plain, keymap.List, keymap.Movement}
}

func (s *Screen) Selection() (out []fleet.Target) {
	if it, ok := s.list.Find(s.open); ok {
		return []fleet.Target{it.Target}
	}
	for _, it := range s.list.Items() {
		out = append(out, it.Target)
	}
	return out
}

func (s *Screen) HiddenMarks() (out []fleet.Target) {
	for _, it := range s.list.HiddenMarks() {
		out = append(out, it.Target)
	}
	return out
}

func (s *Screen) Do(id keymap.ID) tea.Cmd {
	switch {
	case id == keymap.Copy:
		return s.copy()
	case s.open != "":
		lists.MoveText(s.text, id)
	case id == keymap.Open:
		if it, ok := s.list.Current(); ok {
			return s.Show(it.Key())
		}
	case id == keymap.Sort:
		return s.list.AskOrder()
	default:
		s.list.Do(id)
	}
	return nil
}

func (s *Screen) copy() tea.Cmd {
	if s.open != "" {
		return screen.Send(screen.Copy{What: "this text", Text: s.text.Text()})
	}
	return screen.CopyNames(s.Selection(), fleet.Target.String)
}

// Back closes the open thing, clears the filter or clears the marks, whichever applies
// first.
func (s *Screen) Back() bool {
	if s.open == "" {
		return s.list.Back()
	}
	s.open = ""
	return true
}

// Show opens the thing with the given key; "" shows the list.
func (s *Screen) Show(key string) tea.Cmd {
	s.open = ""
	if s.list.Show(key) {
		s.open = key
		s.text.Jump(false)
		s.fill()
	}
	return nil
}

func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	s.snap = snap
	var all []*item
	for _, t := range s.read(&snap) {
		all = append(all, &item{t})
	}
	s.list.Load(all)
	s.fill()
	return nil
}

// fill redraws the details of the open thing.
func (s *Screen) fill() {
	it, ok := s.list.Find(s.open)
	if !ok {
		s.open = ""
		return
	}
	sheet := kit.Sheet{Theme: s.look.Theme}
	glyph, style := it.Sign.Look(s.look.Theme)
	sheet.Head(it.Target.String())
	sheet.Paint("state", glyph+" "+it.Sign.String(), style)
	sheet.Add("status", it.Says)
	sheet.Add("where", strings.TrimSpace(it.Target.Site+" "+it.Target.Environment))
	sheet.Add("read", ago(it.Item, s.snap))
	if len(it.More) > 0 {
		sheet.Head("More")
	}
	for _, l := range it.More {
		sheet.Text(l)
	}
	s.text.SetLines(sheet.Lines)
}

// ago formats the time since a thing was last read.
func ago(t screen.Item, snap screen.Snapshot) string {
	if age, ok := t.Entry.Age(snap.Now); ok {
		return kit.Age(age) + " ago"
	}
	return "never"
}

func (s *Screen) Resize(w, h int) {
	s.w, s.h = w, h
	s.list.Resize(w, h)
	s.text.Resize(max(0, w-1), h)
}

func (s *Screen) Restyle(l screen.Look) {
	s.look = l
	s.list.Restyle(l.Theme, l.GlyphCursor)
	s.text.Restyle(l.Theme)
	s.fill()
}

func (s *Screen) View() string {
	switch {
	case s.w <= 0 || s.h <= 0:
		return ""
	case s.open != "":
		return " " + strings.ReplaceAll(s.text.View(), "\n", "\n ")
	}
	return s.list.View()
}
