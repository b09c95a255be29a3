// Package swift implements the OpenStack Swift screen. It shows the state of rings, nodes
// and disks, and what would break if some of them went down.
package swift

import (
	"fmt"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// Screen shows one cluster at a time, on tabbed pages. A node's detail view covers the
// pages while it is open.
type Screen struct {
	screen.Defaults

	look screen.Look
	snap screen.Snapshot
	at   int             // index of the cluster in the snapshot
	o    *swift.Overview // nil if there is no cluster
	w, h int

	tab    int
	nodes  *nodeList
	disks  *diskList
	panes  [pages]*kit.TextPane // for the text pages
	side   *kit.TextPane        // next to the rings, on wide terminals
	prompt kit.Prompt
	detail *detail // nil unless a node is open

	problem problem.ID // the ID of the one that is selected on the overview
	ask     whatIf
	figures ringFigures

	wanted string    // subject to jump to once it appears
	then   keymap.ID // key to handle after that jump
}

// Pages.
const (
	overviewPage = iota
	nodesPage
	disksPage
	ringsPage
	pages
)

var titles = [pages]string{"Overview", "Nodes", "Disks", "Rings"}

var _ screen.Screen = (*Screen)(nil)

// New returns a new Swift screen.
func New() *Screen {
	s := &Screen{look: screen.Look{Theme: kit.NewTheme(true, false)}, snap: screen.Snapshot{Fleet: &fleet.Fleet{}}, side: kit.NewTextPane()}
	for i := range s.panes {
		s.panes[i] = kit.NewTextPane()
		s.panes[i].SetWrap(true)
	}
	s.side.SetWrap(true)
	s.nodes, s.disks = lists.New(s, &nodeKind), lists.New(s, &diskKind)
	s.restyle()
	return s
}

// Name implements screen.Screen, as do the methods below.
func (s *Screen) Name() string { return "swift" }

// Strip includes the name of the current cluster.
func (s *Screen) Strip() screen.Strip {
	strip := screen.Strip{Pages: titles[:], At: s.tab, Over: s.detail != nil}
	if s.o != nil {
		strip.Note = s.o.Cluster.Name
		if n := len(s.snap.Clusters); n > 1 {
			strip.Note += fmt.Sprintf(" (%d of %d)", s.at+1, n)
		}
		if s.o.Cluster.Site != "" {
			strip.Note += " " + s.look.Theme.Glyph.Bullet + " " + s.o.Cluster.Site
		}
		strip.Note = s.look.Theme.Strong.Paint(strip.Note)
	}
	return strip
}

func (s *Screen) Scopes() []keymap.Scope {
	switch {
	case s.detail != nil:
		return []keymap.Scope{keymap.SwiftNode, keymap.Movement}
	case s.tab == overviewPage:
		return []keymap.Scope{keymap.SwiftHealth, keymap.Swift, keymap.Movement}
	case s.tab == nodesPage:
		return []keymap.Scope{keymap.SwiftNodes, keymap.List, keymap.Swift, keymap.Movement}
	case s.tab == disksPage:
		return []keymap.Scope{keymap.SwiftDisks, keymap.List, keymap.Swift, keymap.Movement}
	}
	return []keymap.Scope{keymap.Swift, keymap.Movement}
}

// lister is a page that holds a list.
type lister interface {
	Do(keymap.ID) bool
	Type(tea.Msg) tea.Cmd
	Typing() bool
	Unfilter() bool
	View() string
	Cursor() *tea.Cursor
	AskOrder() tea.Cmd
}

// list returns the current page's list, or nil for a text page.
func (s *Screen) list() lister {
	switch {
	case s.detail != nil:
	case s.tab == nodesPage:
		return s.nodes
	case s.tab == disksPage:
		return s.disks
	}
	return nil
}

func (s *Screen) Typing() bool {
	l := s.list()
	return s.prompt.Typing() || l != nil && l.Typing()
}

// Type handles a key press or a paste.
func (s *Screen) Type(msg tea.Msg) tea.Cmd {
	if s.prompt.Typing() {
		return s.prompt.Key(msg)
	}
	return s.list().Type(msg)
}

// Selection returns the hosts of the marked nodes, or of the node under the cursor. Actions
// apply to hosts, not nodes.
func (s *Screen) Selection() []fleet.Target {
	if !s.onDisks() {
		return s.hosts(s.selected())
	}
	return s.devices(s.disks.Items())
}

func (s *Screen) devices(disks []*disk) (out []fleet.Target) {
	for _, d := range disks {
		if c := s.o.Cluster; !d.stray {
			out = append(out, fleet.Target{Kind: fleet.KindDevice, Scope: c.Name, Name: d.Label(), Site: c.Site, Environment: c.Environment})
		}
	}
	return out
}

func (s *Screen) HiddenMarks() []fleet.Target {
	if s.onDisks() {
		return s.devices(s.disks.HiddenMarks())
	}
	return s.hosts(views(s.nodes.HiddenMarks()))
}

func (s *Screen) onDisks() bool { return s.detail == nil && s.tab == disksPage }

func (s *Screen) selected() []*swift.NodeView {
	switch {
	case s.detail != nil && s.detail.node != nil:
		return []*swift.NodeView{s.detail.node}
	case s.detail == nil && s.tab == nodesPage:
		return views(s.nodes.Items())
	}
	return nil
}

// Looking returns the open node, so that it is polled in more detail.
func (s *Screen) Looking() map[string][]string {
	if s.detail == nil || s.o == nil {
		return nil
	}
	return map[string][]string{swift.Source(s.o.Cluster.Name): {s.detail.name}}
}

// Do handles a key.
func (s *Screen) Do(id keymap.ID) tea.Cmd {
	if s.wanted != "" { // the subject has not appeared yet, so the cursor is elsewhere
		s.then = id
		return nil
	}
	if id == keymap.Acts && s.onDisks() {
		return screen.Send(screen.Menu{Targets: s.Selection()})
	}
	if acts[id] || id == keymap.Acts {
		return s.act(id)
	}
	if id == keymap.FollowAdvice && (s.detail != nil || s.tab == nodesPage) {
		return s.takeNextStep()
	}
	if s.detail != nil {
		return s.detail.do(id)
	}
	switch id {
	case keymap.PickCluster:
		return s.clusterMenu()
	case keymap.Locate:
		s.askWhatToLocate()
		return nil
	case keymap.Probe:
		return s.probeMenu()
	}
	if l := s.list(); l != nil {
		return s.doList(l, id)
	}
	if s.tab == overviewPage {
		return s.doOverview(id)
	}
	return lists.DoText(s.panes[s.tab], id)
}

// doList handles a key on the node or disk list.
func (s *Screen) doList(l lister, id keymap.ID) tea.Cmd {
	switch id {
	case keymap.Open:
		return s.open()
	case keymap.WhatIf:
		return s.startWhatIf(l)
	case keymap.ChangeRings:
		return s.ringsMenu()
	case keymap.NextSafe:
		return s.nextSafe()
	case keymap.SafeSet:
		return s.safeSet()
	case keymap.Copy:
		return s.copyMenu()
	case keymap.Sort:
		return l.AskOrder()
	case keymap.Mark, keymap.MarkTo, keymap.MarkAll:
		l.Do(id)
		return s.rethink()
	default:
		l.Do(id)
	}
	return nil
}

// startWhatIf marks the selected row, unless something is marked. The panel shows for as long as anything is.
func (s *Screen) startWhatIf(l lister) tea.Cmd {
	if !s.question().asks() {
		l.Do(keymap.Mark)
	}
	return s.rethink()
}

// Turn switches to a page and closes the detail view.
func (s *Screen) Turn(page int) tea.Cmd {
	s.tab, s.detail = page, nil
	cmd := s.rethink()
	s.fill()
	return cmd
}

// open shows the selected node, or the selected disk's node.
func (s *Screen) open() tea.Cmd {
	var n *swift.NodeView
	if s.tab == nodesPage {
		if it, ok := s.nodes.Current(); ok {
			n = it.NodeView
		}
	} else if it, ok := s.disks.Current(); ok {
		n = it.Node
	}
	if n != nil {
		s.detail = newDetail(s, n)
	}
	return nil
}

// Back goes back one level. Successive calls clear any state within the page, close the
// node, and finally leave the screen.
func (s *Screen) Back() bool {
	s.wanted, s.then = "", ""
	switch {
	case s.detail != nil:
		if !s.detail.page.Back() {
			s.detail = nil
			s.fill()
		}
		return true
	case s.list() != nil && s.list().Unfilter():
	case s.unmark():
	case s.tab != overviewPage:
		s.returnTo(overviewPage)
	default:
		return false
	}
	return true
}

// returnTo is Turn for a caller that cannot run a command. The next snapshot starts any computation.
func (s *Screen) returnTo(page int) {
	s.tab = page
	s.wonder()
	s.fill()
}

// unmark clears all marks and reports whether there were any.
func (s *Screen) unmark() bool {
	a, b := s.nodes.Unmark(), s.disks.Unmark()
	s.wonder()
	s.fill()
	return a || b
}

// Update handles the results of this screen's commands.
func (s *Screen) Update(msg tea.Msg) tea.Cmd {
	switch m := msg.(type) {
	case clusterPicked:
		return s.pick(m.name)
	case thought:
		return s.think(m)
	case safest:
		return s.takeSafest(m)
	case worked:
		s.figures.take(m)
		s.load()
	case policyPicked:
		return s.probe(m.policy)
	}
	return nil
}

func (s *Screen) Resize(w, h int) {
	s.w, s.h = w, h
	s.fit()
	s.fill()
}

func (s *Screen) Restyle(l screen.Look) {
	s.look = l
	s.restyle()
	s.fit()
}

func (s *Screen) restyle() {
	s.nodes.Restyle(s.look.Theme, s.look.GlyphCursor)
	s.disks.Restyle(s.look.Theme, s.look.GlyphCursor)
	for _, p := range append(s.panes[:], s.side) {
		p.Restyle(s.look.Theme)
	}
	s.prompt.Restyle(s.look.Theme)
	if s.detail != nil {
		s.detail.restyle()
	}
	s.fill()
}

// Refresh updates the screen from a new snapshot.
func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	s.snap = snap
	if s.at >= len(snap.Clusters) {
		s.at = 0
	}
	s.o = nil
	if len(snap.Clusters) > 0 {
		s.o = snap.Clusters[s.at]
	}
	s.load()
	cmds := []tea.Cmd{s.rethink(), s.figures.work(s.o)}
	if s.wanted != "" && s.goTo(s.wanted) {
		then := s.then
		s.wanted, s.then = "", ""
		cmds = append(cmds, s.Do(then))
	}
	return tea.Batch(cmds...)
}

// load fills the lists and pages from the snapshot.
func (s *Screen) load() {
	if s.o != nil {
		s.nodes.Load(nodesOf(s.o))
		s.tellLosses()
		s.disks.Load(disksOf(s.o, &s.figures))
	} else {
		s.nodes.Load(nil)
		s.disks.Load(nil)
	}
	if s.detail != nil {
		s.detail.refresh()
	}
	s.fitLists()
	s.fill()
}
