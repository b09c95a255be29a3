// Package home is the first screen: problems, the state of each system and recent runs. Any
// action can be started from it.
package home

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// Screen is the home screen.
type Screen struct {
	screen.Defaults

	all     []*pane // includes a pane for each non-plain system
	plain   screen.Systems
	of      map[string]int // each room's index in all
	shelves []shelf        // the visible shelves
	panes   []*pane        // their panes, in tab order
	focus   int
	chosen  bool // the user has pressed a key, so stop moving the focus
	snap    screen.Snapshot
	states  screen.States       // of snap
	looking map[string][]string // subjects that the panes need in more detail
	systems screen.Systems
	w, h    int

	unwatched []string // hosts that no source reads
	footnotes []string // where alerts go, longest first

	previews *screen.Previews // for the zoom

	drawn []cell // the graphs; nil after a change

	input    *kit.Input // the filter
	query    string
	contents []summary.Content // every pane's content, unfiltered
}

var _ screen.Screen = (*Screen)(nil)

// New returns the home screen: the problems, a pane for each system in order of importance,
// and recent runs. If space is short, the last panes are dropped. Only systems that are in
// the fleet get a pane.
func New(systems screen.Systems) *Screen {
	s := &Screen{input: kit.NewInput("/ ", "words  ~fuzzy  !not"), systems: systems, of: map[string]int{}}
	s.all = append(s.all, newPane("", &attentionPane))
	for _, y := range systems {
		if y.Items != nil || y.Line != nil {
			s.plain = append(s.plain, y)
			continue
		}
		y.Home.Name, s.of[y.Room] = y.Title(), len(s.all)
		s.all = append(s.all, newPane(y.Name, &y.Home))
	}
	s.all = append(s.all, newPane("runs", &activityPane))
	s.panes, s.contents = s.all, make([]summary.Content, len(s.all))
	s.setFocus(0)
	return s
}

// Name and the methods below implement screen.Screen.
func (s *Screen) Name() string        { return "home" }
func (s *Screen) Strip() screen.Strip { return screen.Strip{Pages: []string{"Home"}} }

func (s *Screen) Looking() map[string][]string { return s.looking }

// Show puts the cursor on the problem with the given ID. If the ID is empty, it only
// focuses Attention.
func (s *Screen) Show(problem string) tea.Cmd {
	if s.panes[0] == s.all[0] && len(s.all[0].Rows) > 0 {
		s.setFocus(0)
		s.all[0].table.Select(problem)
	}
	return nil
}

// Point focuses the pane at mouse position x, y. It returns the column of its cursor, and how far
// the row at y rises once it is selected, since the explanation above it goes.
func (s *Screen) Point(x, y int) (column, rise int) {
	if s.filtered() {
		y--
	}
	for _, sh := range s.shelves {
		if y -= sh.height; y >= 0 {
			continue
		}
		for i, p := range sh.panes {
			if x < column+sh.widths[i] {
				if line := y + sh.height - 1; p.focus && line >= p.whyLine() {
					rise = min(len(p.says()), line-p.whyLine()+1)
				}
				s.chosen = true
				s.setFocus(slices.Index(s.panes, p))
				return column + 1, rise
			}
			column += sh.widths[i]
		}
	}
	return -1, 0
}

// rowScopes maps the kind of the selected row to its key scopes.
var rowScopes = map[string][]keymap.Scope{
	fleet.KindContainer: {keymap.HomeContainer, keymap.HomeActs},
	fleet.KindHost:      {keymap.HomeHost, keymap.HomeActs},
	fleet.KindService:   {keymap.HomeService, keymap.HomeActs},
	fleet.KindUnit:      {keymap.HomeUnit, keymap.HomeActs},
	fleet.KindSync:      {keymap.HomeSync, keymap.HomeActs},
	fleet.KindEngine:    {keymap.HomeActs},
	fleet.KindCluster:   {keymap.HomeActs},
	fleet.KindTag:       {keymap.HomeActs},
}

// kind returns the kind of target that a row's keys apply to.
func kind(r *summary.Row) string {
	if r.Targets != nil {
		return r.Targets[0].Kind
	}
	return r.Target.Kind
}

// Scopes returns only the scopes whose keys apply to the selected row.
func (s *Screen) Scopes() []keymap.Scope {
	var out []keymap.Scope
	if r := s.focused().selected(); r != nil {
		out = rowScopes[kind(r)]
		takes := func(a actions.Action) bool { return a.Takes == r.Target.Kind }
		if out == nil && slices.ContainsFunc(s.plain, func(y screen.System) bool { return slices.ContainsFunc(y.Actions, takes) }) {
			out = []keymap.Scope{keymap.HomeActs}
		}
		if r.Problem != "" {
			out = append([]keymap.Scope{keymap.HomeProblem}, out...)
		}
	}
	if s.findAdvised() != nil {
		out = append([]keymap.Scope{keymap.HomeAdvice}, out...)
	}
	return append(out[:len(out):len(out)], keymap.Home, keymap.Movement)
}

// findAdvised returns the row whose next step the key takes, or nil. Outside Attention, that is the
// problem of the selected row, or else the one that Attention has selected.
func (s *Screen) findAdvised() *summary.Row {
	hasNextStep := func(r *summary.Row) bool { return r != nil && (r.Problem != "" || r.Advice != nil) }
	selected, attention := s.focused().selected(), s.all[0]
	if hasNextStep(selected) {
		return selected
	}

	if selected != nil {
		if worst := s.states[selected.Target.Key()]; worst != nil {
			return &summary.Row{Problem: string(cmp.Or(worst.Cause, worst.ID))}
		}
	}
	if r := attention.selected(); hasNextStep(r) {
		return r
	}
	return nil
}

// followAdvice takes a row's next step. r may be nil.
func (s *Screen) followAdvice(r *summary.Row) tea.Cmd {
	switch {
	case r == nil:
		return nil
	case r.Advice != nil:
		return screen.Send(screen.ActOn(r.Advice))
	}

	isItsOwn := func(p problem.Problem) bool { return string(p.ID) == r.Problem }
	for _, p := range s.snap.Problems {
		if isItsOwn(p) || slices.ContainsFunc(p.Members, isItsOwn) {
			return screen.Send(s.systems.NextStep(s.snap.Fleet, p).Msg)
		}
	}
	return nil
}

// IdleKeys returns the keys that would send the selected service's users to a release that has failed.
func (s *Screen) IdleKeys() []keymap.ID {
	row := s.focused().selected()
	if row == nil || row.Target.Kind != fleet.KindService {
		return nil
	}

	for i := range s.snap.Services {
		if service := &s.snap.Services[i]; service.Name == row.Target.Name && service.HasFailedIdle() {
			return []keymap.ID{keymap.ActSwap, keymap.ActRollback}
		}
	}
	return nil
}

// Refresh applies a new snapshot.
func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	if s.snap.Fleet != snap.Fleet {
		s.looking, s.unwatched = map[string][]string{}, snap.Fleet.Unwatched()
		s.footnotes = describeReceivers(snap.Fleet)
		for _, p := range s.all {
			if p.usual.Looking != nil {
				maps.Copy(s.looking, p.usual.Looking(snap.Fleet))
			}
		}
	}
	s.snap = snap
	s.read()
	return nil
}

// read fills the panes from the snapshot, in the form that fits the page.
func (s *Screen) read() {
	snap, isSmall := s.snap, s.isSmallSite()
	var all []summary.Census
	s.states = snap.States()
	for i, p := range s.all {
		p.takeForm(isSmall)
		s.contents[i] = p.Read(snap)
		nameParts(s.contents[i].Rows, snap.Fleet)
		markHolds(s.contents[i].Rows, &snap)
		agree(s.contents[i].Rows, s.states)
		agree(s.contents[i].More, s.states)
		all = append(all, s.contents[i].Census)
	}
	for _, y := range s.plain {
		if r, c, ok := line(&y, &snap); ok {
			all = append(all, c)
			isOfHostsOrSites := r.Target.Kind == problem.KindHosts || r.Target.Kind == fleet.KindEndpoint
			if isInRows := isSmall && isOfHostsOrSites && r.Targets == nil; !isInRows {
				pane := &s.contents[s.of[y.Room]]
				pane.Rows, pane.None = append(pane.Rows[:len(pane.Rows):len(pane.Rows)], r), false
			}
		}
	}
	s.dropDetailsUnlessTheyFit()

	s.contents[0].Empty = calm(all)
	if f := snap.Fleet; s.contents[0].Empty == nothingKnown && f != nil && len(f.Hosts)+len(f.Registries) > 0 {
		s.contents[0].Empty = nothingWatched
	} else if s.unwatched != nil {
		s.contents[0].Empty = "no problems seen, but ssh: lacks watch: true on " + fleet.Fold(s.unwatched)
	}
	s.fill()
}

func (s *Screen) Resize(w, h int) {
	s.w, s.h = w, h
	if s.snap.Fleet == nil {
		s.arrange()
		return
	}
	s.read()
}

func (s *Screen) Restyle(l screen.Look) {
	s.input.Restyle(l.Theme)
	s.previews = l.Previews
	s.drawn = nil
	for _, p := range s.all {
		p.restyle(l)
	}
}

// arrange lays out the panes.
func (s *Screen) arrange() {
	if s.w <= 0 || s.h <= 0 {
		return
	}
	var have []*pane
	for _, p := range s.all {
		switch {
		case p.None:
		case p.Leads:
			have = slices.Insert(have, min(1, len(have)), p)
		default:
			have = append(have, p)
		}
	}
	focused, h := s.focused(), s.h
	if s.filtered() {
		h--
	}
	if s.previews.IsZoomed() && len(have) > 0 {
		s.zoom(have, max(1, h-1))
		return
	}
	s.shelves, s.panes, s.drawn = arrange(shelve(have, s.w), max(1, h-1), s.roomForGraphs()), nil, nil
	s.focus = 0
	for _, sh := range s.shelves {
		for i, p := range sh.panes {
			p.resize(sh.widths[i], sh.height+1)
			if p == focused {
				s.focus = len(s.panes)
			}
			s.panes = append(s.panes, p)
		}
	}
	if !s.chosen {
		s.focus = 0
		if len(s.panes[0].Rows) == 0 {
			s.focus = min(1, len(s.panes)-1)
		}
	}
	s.setFocus(s.focus)
}

func (s *Screen) setFocus(i int) {
	s.focus = i
	for _, p := range s.all {
		p.focus = p == s.panes[i]
	}
	if s.previews.IsZoomed() && len(s.shelves) == 1 {
		s.shelves[0].panes = []*pane{s.panes[i]}
	}
}

func (s *Screen) focused() *pane { return s.panes[s.focus] }

// View draws the panes.
func (s *Screen) View() string {
	if s.w <= 0 || s.h <= 0 {
		return ""
	}
	if s.w < 8 || s.h < 3 {
		return strings.Join(kit.Lines("", s.w, s.h), "\n")
	}
	var out []string
	if s.filtered() {
		out = append(out, kit.Fit(" "+s.input.View(max(1, s.w-1)), s.w, false, ""))
	}
	var rows [][]cell
	spare := s.h - len(out) - 1
	for _, sh := range s.shelves {
		row := make([]cell, len(sh.panes))
		for i, p := range sh.panes {
			row[i] = p.view()
		}
		rows, spare = append(rows, row), spare-sh.height
	}
	if spare > 0 {
		if s.drawn == nil {
			s.drawn = s.graphs(s.w-1, spare)
		}
		rows = append(rows, s.drawn)
	}
	out = append(out, frame(s.all[0].theme, rows, s.w, s.footnotes)...)
	return strings.Join(out[:min(len(out), s.h)], "\n")
}

// Do handles a key binding.
func (s *Screen) Do(id keymap.ID) tea.Cmd {
	if id == keymap.Refresh {
		return nil
	}
	s.chosen = true
	if id == keymap.Filter {
		s.input.Focus()
		s.arrange()
		return nil
	}
	if move, ok := moves[id]; ok {
		move(s)
		return nil
	}
	if id == keymap.FollowAdvice {
		return s.followAdvice(s.findAdvised())
	}
	r := s.focused().selected()
	if r == nil {
		if name := s.focused().screen; id == keymap.Open && name != "" {
			return screen.Send(screen.Go{Screen: name})
		}
		return nil
	}
	switch id {
	case keymap.Open:
		if r.Run != "" {
			return screen.Send(screen.Go{Screen: "runs", Subject: r.Run, Open: "detail"})
		}
		return screen.Send(s.systems.Locate(r.Target))
	case keymap.Acknowledge:
		return screen.Send(screen.Acknowledge{Problem: r.Problem})
	case keymap.DeploySwap:
		return screen.Send(screen.Act{Action: "service.deploy", Targets: s.Selection(), Args: actions.Args{"swap": "true"}})
	case keymap.ActMaintain:
		return screen.Send(screen.Act{Action: string(id), Targets: s.Selection(), Args: actions.Args{}})
	case keymap.RunCommand:
		return screen.AskCommand(s.Selection())
	case keymap.ShowLogs:
		return screen.Send(screen.Logs(s.Selection()))
	case keymap.ActSync:
		return screen.Send(screen.Act{Action: "sync.run", Targets: []fleet.Target{r.Target}})
	case keymap.Copy:
		return screen.Send(screen.Copy{What: r.Cells[0], Text: r.Cells[0]})
	}
	return nil
}

var moves = map[keymap.ID]func(*Screen){
	keymap.Up:       func(s *Screen) { s.focused().move(func(t *kit.Table) { t.Move(-1) }) },
	keymap.Down:     func(s *Screen) { s.focused().move(func(t *kit.Table) { t.Move(1) }) },
	keymap.PageUp:   func(s *Screen) { s.focused().move(func(t *kit.Table) { t.Page(-1) }) },
	keymap.PageDown: func(s *Screen) { s.focused().move(func(t *kit.Table) { t.Page(1) }) },
	keymap.First:    func(s *Screen) { s.focused().move(func(t *kit.Table) { t.Jump(false) }) },
	keymap.Last:     func(s *Screen) { s.focused().move(func(t *kit.Table) { t.Jump(true) }) },
	keymap.NextPane: func(s *Screen) { s.step(1) },
	keymap.PrevPane: func(s *Screen) { s.step(-1) },
	keymap.Right:    func(s *Screen) { s.step(1) },
	keymap.Left:     func(s *Screen) { s.step(-1) },
}

// step moves the focus to the next pane that has something to open.
func (s *Screen) step(by int) {
	n, i := len(s.panes), s.focus
	for range n {
		i = (i + by + n) % n
		if p := s.panes[i]; p.screen != "" || len(p.shown) > 0 {
			break
		}
	}
	s.setFocus(i)
}

// Selection returns the selected row's targets, if it has any.
func (s *Screen) Selection() []fleet.Target {
	r := s.focused().selected()
	switch {
	case r == nil || r.Target.Kind == "":
		return nil
	case r.Targets != nil:
		return r.Targets
	}
	return []fleet.Target{r.Target}
}

func (s *Screen) HiddenMarks() []fleet.Target { return nil }
