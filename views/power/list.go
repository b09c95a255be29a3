package power

import (
	"fmt"
	"math"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/monitoring/rules/hostrules"
	"ringside/backends/base/selector"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen/graphview"
	"ringside/views/screen/hosts"
	"ringside/views/screen/lists"
	"ringside/views/screen/waves"
)

// kind defines the host list.
var kind = lists.Kind[*Screen, *item]{
	Hold: func(s *Screen, it *item) string { return s.snap.HoldOn(it.target()) }, NameColumn: "host",
	Empty:   "This page shows your servers and controls their power. None has ssh: or bmc: in ringside.yaml.\n\nTo add those of an Ansible inventory, run:\nringside init --inventory PATH",
	Columns: columns, Orders: orders, Groupings: groupings, Language: language, Preview: preview, Foot: foot, FootLines: footLines, Hint: "sw[001-040]",
	Old:    func(_ *Screen, it *item) bool { return it.Facts != nil && !it.Status.Readable() },
	Shown:  func(s *Screen) { s.list.paint() },
	Counts: func(s *Screen, all []*item) string { return count(all).Legend(s.look.Theme, math.MaxInt) },
	Brief:  func(s *Screen, all []*item) string { return count(all).Legend(s.look.Theme, 0) },
	GroupCounts: func(s *Screen, of []*item) []string {
		notes := count(of).Notes(s.look.Theme)
		if d := draw(of); d != "" {
			notes = append([]string{notes[0] + " " + s.look.Theme.Glyph.Bullet + " " + d}, notes...)
		}
		return notes
	},
}

// draw returns the total power draw reported by the hosts' BMCs, or "" if none report it.
func draw(of []*item) string {
	watts, hosts := 0.0, 0
	for _, it := range of {
		if it.Facts != nil && it.Facts.Watts > 0 && it.Status.Readable() {
			watts += it.Facts.Watts
			hosts++
		}
	}
	switch {
	case hosts == 0:
		return ""
	case hosts < len(of):
		return fmt.Sprintf("%.1f kW from %d", watts/1000, hosts)
	}
	return fmt.Sprintf("%.1f kW", watts/1000)
}

func count(items []*item) (t hosts.Tally) {
	for _, it := range items {
		t.Add(it.overall())
	}
	return t
}

// list is the map of all hosts and the table of those that match the filter.
type list struct {
	*lists.List[*Screen, *item]
	s     *Screen
	fleet *fleet.Fleet
	items []*item // in fleet order, indexed by item.place
	heat  kit.HeatMap
	signs []kit.HeatSign // one per host
	waves waves.Board    // the maintenance under way, if any
	above []string       // its summary

	hosts []hosts.Host   // of the items
	peers graphview.Heat // while it is on, it replaces the map of states

	powered    bool // some host has a BMC
	mapped     bool // whether the map is enabled
	powerWidth int
	mapRows    int // height of the map
}

func newList(s *Screen) *list {
	l := &list{List: lists.New(s, &kind), s: s, mapped: true}
	l.heat = kit.HeatMap{Cursor: -1,
		Sign:   func(i int) kit.HeatSign { return l.signs[i] },
		Marked: func(i int) bool { return l.IsMarked(l.items[i]) },
		Count: func(g int) string {
			var t hosts.Tally
			for _, i := range l.heat.Items(g) {
				t.Add(l.items[i].overall())
			}
			return t.Legend(s.look.Theme, s.w-12)
		}}
	l.restyle()
	return l
}

func (l *list) do(id keymap.ID) tea.Cmd {
	at, ok := l.Current()
	switch {
	case id == keymap.Open && ok:
		return l.s.open(at)
	case id == keymap.Sort:
		return l.AskOrder()
	case id == keymap.ShowMap:
		l.mapped = !l.mapped
		l.fit()
	case id == keymap.ShowHeat:
		l.mapped = true
		l.peers.Next()
		l.fit()
		return l.peers.Refresh(&l.s.snap)
	case id == keymap.Copy:
		return l.s.copyMenu(l.Items())
	}
	l.Do(id)
	switch {
	case id == keymap.Mark, id == keymap.MarkTo, id == keymap.MarkAll:
		l.RedrawPreview()
		return l.s.refreshOutage()
	case id != keymap.Group || l.Grouping() != byFinding:
	case len(l.s.snap.Reports) == 0: // there are no findings without SSH
		l.Do(keymap.Group)
	default:
		l.Do(keymap.First) // the worst finding
	}
	return nil
}

// show moves the cursor to a host, or filters by a site or rack. It reports whether the
// subject was found.
func (l *list) show(subject string) bool {
	kind, rest, _ := strings.Cut(subject, "/")
	scope, name, _ := strings.Cut(rest, "/")
	switch {
	case kind == fleet.KindHost:
		return l.Show(name)
	case kind == fleet.KindRack:
		l.SetQuery(selector.Term("rack", name) + " " + selector.Term("site", scope))
	case kind == fleet.KindSite && strings.Contains(name, "["): // hosts without a site
		l.SetQuery(name)
	case kind == fleet.KindSite:
		l.SetQuery(selector.Term("site", name))
	default:
		return false
	}
	return true
}

// refresh loads a new snapshot.
func (l *list) refresh() {
	snap := l.s.snap
	reports := make(map[string]*hostrules.Report, len(snap.Reports))
	for _, r := range snap.Reports {
		reports[r.Name] = r
	}
	list := hosts.ReadWith(snap.Fleet, snap.State, snap.Now, func(name string) bool { return reports[name] != nil })
	l.hosts = list
	if l.fleet != snap.Fleet {
		l.powered = slices.ContainsFunc(list, func(h hosts.Host) bool { return h.Spec.BMC != nil })
		l.SetColumns(l.columns())
		l.fleet = snap.Fleet
		l.items = make([]*item, len(list))
		for i := range l.items {
			l.items[i] = &item{place: i}
		}
		l.heat.SetGroups(hosts.Groups(list))
	}
	by, worst := byHost(snap.Asked), worstFindings(snap.Reports)
	states := snap.States()
	for i := range list {
		name := list[i].Spec.Name
		l.items[i].load(&list[i], by[name], reports[name], worst[name])
		l.items[i].worst = states[list[i].Spec.Target().Key()]
	}
	l.fitPowerColumn()
	l.waves.FollowOpen(&snap)
	l.Load(l.items)
	l.fit()
}

// paint caches the map's signs, so that moving the cursor does not recompute them. Hosts
// hidden by the filter are dimmed.
func (l *list) paint() {
	t := l.s.look.Theme
	for _, it := range l.Shown() {
		it.shown = true
	}
	l.signs = l.signs[:0]
	for _, it := range l.items {
		sign := it.Status.LookWith(t, it.state())
		if it.asking {
			sign = hosts.Turning.Look(t)
		}
		if inWave, ok := l.waves.Sign(t, it.Spec.Name); ok {
			sign = inWave
		}
		if !it.shown {
			sign.Style = t.Dim
		}
		it.shown = false
		l.signs = append(l.signs, sign)
	}
}

func (l *list) restyle() {
	l.heat.Theme = l.s.look.Theme
	l.Restyle(l.s.look.Theme, l.s.look.GlyphCursor)
	l.SharePreviews(l.s.look.Previews)
	l.paint()
	l.fit()
}

// fit divides the height between the map and the table. The map gets at most a third, and
// shows only counts if that is not enough. The table gets the rest.
func (l *list) fit() {
	if l.s.w <= 0 || l.s.h <= 0 {
		return
	}
	l.mapRows = 0
	switch showsMap := l.mapped && len(l.items) > 0 && !l.IsZoomed(); {
	case showsMap && l.peers.IsOn():
		l.mapRows = l.peers.Lay(l.s.look.Theme, l.hosts, l.s.w, l.s.h/3)
	case showsMap && l.powered:
		l.mapRows = l.heat.Lay(l.s.w, l.s.h/3)
	}
	l.above = nil
	if l.waves.Run != "" && l.s.h > 12 {
		for _, line := range l.waves.Summary(l.s.look.Theme, l.s.w-2) {
			l.above = append(l.above, kit.Fit(" "+line, l.s.w, false, ""))
		}
	}
	l.Resize(l.s.w, l.s.h-l.mapRows-len(l.above))
}

func (l *list) view() string {
	l.heat.Cursor = -1
	selected := "the selection"
	if it, ok := l.Current(); ok {
		l.heat.Cursor = it.place
		selected = it.Spec.Name
	}

	lines := []string{l.Status()}
	switch {
	case l.mapRows == 0:
	case l.peers.IsOn():
		lines = append(lines, l.peers.Lines(&l.s.snap, selected, l.s.w)...)
	default:
		lines = append(lines, l.heat.Lines()...)
	}
	return l.ViewBelow(append(lines, l.above...)...)
}

// foot shows details of the selected host that do not fit in its row, especially why it
// cannot be read and what to do about it.
func foot(s *Screen, it *item) (string, kit.Style) {
	if it.Entry.Err != nil {
		return it.Spec.Name + ": " + why(it.Entry.Err), s.look.Theme.Warn
	}
	if it.level() >= survey.Warning && it.Status.Health != bmcstate.Critical {
		_, style := hosts.Sign(s.look.Theme, it.finding.Finding)
		return it.advice(s.w), style
	}
	return it.Spec.Name + ": " + facts(s.look.Theme, it), s.look.Theme.Text
}

// facts describes a host's faults, BMC connection and location.
func facts(t *kit.Theme, it *item) string {
	var parts []string
	if it.Facts != nil {
		parts = append(parts, it.Facts.Faults...)
		if it.Facts.Identify {
			parts = append(parts, "identify light on")
		}
		if it.Facts.Insecure != "" {
			parts = append(parts, "not verified: "+it.Facts.Insecure)
		}
		parts = append(parts, it.Facts.Driver)
	}
	parts = append(parts, it.bmcAddress(), strings.TrimSpace(it.Spec.Site+" "+it.Spec.Rack))
	parts = append(parts, it.Spec.Tags...)
	return strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), " "+t.Glyph.Bullet+" ")
}
