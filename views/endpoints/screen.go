package endpoints

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// Screen is the Endpoints page.
type Screen struct {
	screen.Defaults

	targets []endpoint.Target
	typed   []*atomic.Pointer[Endpoint] // added in this session; a tea.Cmd stores each result
	ctx     context.Context             // cancels their probes
	stop    context.CancelFunc

	theme    *kit.Theme
	previews *screen.Previews
	snap     screen.Snapshot
	w, h     int
	all      []Endpoint
	list     *lists.List[*Screen, *row]
	prompt   kit.Prompt
	open     bool // the selected endpoint's details cover the list
	text     *kit.TextPane
}

var _ screen.Screen = (*Screen)(nil)

// row is one address of an endpoint, or an endpoint with no addresses.
type row struct {
	Endpoint
	address *endpoint.Address // may be nil
	n       int               // position among the endpoint's rows
}

func (r *row) Key() string {
	if r.n == 0 {
		return r.Subject().Key()
	}
	return r.Subject().Key() + " " + r.address.At.String()
}

// findings returns the findings for the row's address and for its whole endpoint, worst
// first.
func (r *row) findings() []endpoint.Finding {
	if r.Report == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.Report.Findings), func(f endpoint.Finding) bool { return len(f.At) > 0 && !slices.Contains(f.At, r.address.At) })
}

// New returns the page.
func New(targets []endpoint.Target) *Screen {
	s := &Screen{targets: targets, text: kit.NewTextPane()}
	s.ctx, s.stop = context.WithCancel(context.Background())
	s.list = lists.New(s, kind())
	s.Restyle(screen.Look{Theme: kit.NewTheme(true, false)})
	return s
}

// Name implements screen.Screen, as do the other exported methods.
func (s *Screen) Name() string { return name }
func (s *Screen) Typing() bool { return s.prompt.Typing() || s.list.Typing() }
func (s *Screen) Close()       { s.stop() }

func (s *Screen) Type(msg tea.Msg) tea.Cmd {
	if s.prompt.Typing() {
		return s.prompt.Key(msg)
	}
	return s.list.Type(msg)
}

func (s *Screen) Cursor() *tea.Cursor {
	if s.prompt.Typing() {
		return s.prompt.Cursor(0)
	}
	return s.list.Cursor()
}

func (s *Screen) Scopes() []keymap.Scope { return []keymap.Scope{keymap.Endpoints, keymap.Movement} }

func (s *Screen) Strip() screen.Strip {
	return screen.Strip{Pages: []string{"Endpoints"}, Over: s.open, Note: s.note()}
}

func (s *Screen) Selection() []fleet.Target { return nil }

func (s *Screen) HiddenMarks() []fleet.Target { return nil }

func (s *Screen) Do(id keymap.ID) tea.Cmd {
	r, ok := s.list.Current()
	switch {
	case id == keymap.Refresh:
		var cmds []tea.Cmd
		for _, e := range s.typed {
			cmds = append(cmds, s.probe(e))
		}
		return tea.Batch(cmds...)
	case id == keymap.NewEndpoint:
		s.open = false
		s.prompt.Open(s.theme, kit.PromptOptions{Title: "probe", Hint: "www.example.com, or a URL", Enter: s.add})
	case id == keymap.Copy && ok:
		return screen.Send(screen.Copy{What: "the details", Text: ansi.Strip(strings.Join(s.details(r, 200), "\n"))})
	case s.open && id != keymap.Filter:
		lists.MoveText(s.text, id)
	case id == keymap.Open && ok:
		s.open = true
		s.layout()
		s.text.Jump(false)
	default:
		s.open = false
		s.list.Do(id)
	}
	return nil
}

// add probes an address that the user typed, and keeps it on the page.
func (s *Screen) add(line string) (tea.Cmd, error) {
	t, err := endpoint.Parse(strings.TrimSpace(line), s.targets)
	if err != nil {
		return nil, err
	}
	defer s.list.Show(t.Subject().Key())
	if slices.ContainsFunc(s.all, func(e Endpoint) bool { return e.Name == t.Name }) {
		return nil, nil
	}
	e := new(atomic.Pointer[Endpoint])
	e.Store(&Endpoint{Target: t})
	s.typed = append(s.typed, e)
	s.fill()
	return s.probe(e), nil
}

// probed signals that an address the user typed has a new result.
type probed struct{}

func (s *Screen) probe(slot *atomic.Pointer[Endpoint]) tea.Cmd {
	return func() tea.Msg {
		ctx, cancel := context.WithTimeout(s.ctx, time.Minute)
		defer cancel()
		e := Endpoint{Target: slot.Load().Target}
		e.Report, e.Err = endpoint.Examine(ctx, e.Target)
		slot.Store(&e)
		return probed{}
	}
}

func (s *Screen) Update(msg tea.Msg) tea.Cmd {
	if _, ok := msg.(probed); ok {
		s.fill()
	}
	return nil
}

func (s *Screen) Back() bool {
	if s.open {
		s.open = false
		return true
	}
	return s.list.Back()
}

// Show selects the endpoint's row with the worst finding. In a tie, it selects the first.
func (s *Screen) Show(subject string) tea.Cmd {
	s.open = false
	var best *row
	for _, r := range s.list.All() {
		if r.Subject().Key() == subject && (best == nil || r.level() > best.level()) {
			best = r
		}
	}
	if best != nil {
		s.list.Show(best.Key())
	}
	return nil
}

func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	s.snap = snap
	s.fill()
	return nil
}

// fill reloads the rows if any endpoint has a new result.
func (s *Screen) fill() {
	defer s.layout()
	all := States(s.targets, s.snap.State)
	for _, e := range s.typed {
		all = append(all, *e.Load())
	}
	if slices.EqualFunc(all, s.all, func(a, b Endpoint) bool { return a.Report == b.Report && a.Err == nil && b.Err == nil }) {
		return
	}
	s.all = all
	var rows []*row
	for _, e := range all {
		if e.Report == nil || len(e.Report.Addresses) == 0 {
			rows = append(rows, &row{Endpoint: e})
			continue
		}
		for i, a := range e.Report.Addresses {
			rows = append(rows, &row{e, a, i})
		}
	}
	s.list.SetColumns(columns(rows))
	s.list.Load(rows)
}

func (s *Screen) Resize(w, h int) {
	s.w, s.h = w, h
	s.layout()
}

func (s *Screen) layout() {
	s.list.Resize(s.w, s.table()+1) // View adds the status line only while there is a filter
	s.text.Resize(s.w, s.h)
	if r, ok := s.list.Current(); ok && s.open {
		s.text.SetLines(s.details(r, s.w-1))
	}
}

func (s *Screen) Restyle(l screen.Look) {
	s.previews = l.Previews
	s.theme = l.Theme
	s.list.Restyle(l.Theme, l.GlyphCursor)
	s.text.Restyle(l.Theme)
	s.prompt.Restyle(l.Theme)
	s.layout()
}
