package changes

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	plans "ringside/actions/changes"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// focus is the part of the page that has the cursor. Enter moves it down a level and esc
// moves it up.
type focus int

const (
	onChanges focus = iota
	onGroups
	onDiff // the diff fills the page
)

// Screen is the Changes page: the changes, the selected change's host groups, and the
// selected group's diff.
type Screen struct {
	screen.Defaults

	set      *plans.Set
	readOnly bool

	theme    *kit.Theme
	previews *screen.Previews
	marker   bool
	snap     screen.Snapshot
	basis    []any // the inputs used to compute the rows
	w, h     int

	focus   focus
	changes *lists.List[*Screen, *row]
	groups  *lists.List[*Screen, *group]
	diff    *kit.TextPane
}

var _ screen.Screen = (*Screen)(nil)

// New returns the page.
func New(set *plans.Set, readOnly bool) *Screen {
	s := &Screen{set: set, readOnly: readOnly, diff: kit.NewTextPane()}
	s.changes, s.groups = lists.New(s, &changeKind), lists.New(s, &groupKind)
	s.diff.SetWrap(true)
	s.Restyle(screen.Look{Theme: kit.NewTheme(true, false)})
	return s
}

// Name implements screen.Screen, as do the other exported methods.
func (s *Screen) Name() string { return "changes" }

func (s *Screen) Scopes() []keymap.Scope { return []keymap.Scope{keymap.Changes, keymap.Movement} }

func (s *Screen) Strip() screen.Strip {
	return screen.Strip{Pages: []string{"Changes"}, Over: s.focus == onDiff, Note: s.theme.Dim.Paint(human.Count(len(s.set.Stores), "change"))}
}

// Selection returns the hosts of the selected groups, or else the change.
func (s *Screen) Selection() (out []fleet.Target) {
	r, ok := s.changes.Current()
	if !ok {
		return nil
	}
	if s.focus == onChanges {
		return []fleet.Target{r.store.Target()}
	}
	for _, h := range hostsOf(r, s.groups.Items()) {
		out = append(out, h.Target())
	}
	return out
}

func (s *Screen) HiddenMarks() []fleet.Target { return nil }

func hostsOf(r *row, groups []*group) []fleet.Host {
	return slices.DeleteFunc(slices.Clone(r.store.Hosts), func(h fleet.Host) bool {
		return !slices.ContainsFunc(groups, func(g *group) bool { return slices.Contains(g.Hosts, h.Name) })
	})
}

func (s *Screen) Do(id keymap.ID) tea.Cmd {
	r, ok := s.changes.Current()
	if !ok {
		return nil
	}
	hosts := r.store.Hosts
	if marked := s.groups.Marked(); len(marked) > 0 {
		hosts = hostsOf(r, marked)
	}
	switch {
	case id == keymap.Preview:
		return s.preview(r, hosts)
	case id == keymap.ApplyChange:
		return s.apply(r, hosts)
	case id == keymap.RestartOwed:
		holds := plans.Situation(s.snap.Fleet, r.store, s.snap.Holds, nil, s.snap.Now).Holds
		return s.units(r, hosts, plans.RestartID, "no restart is pending, or the units are on hold", func(host string, r change.Record) []string { return holds.Free(host, r.Owed) })
	case id == keymap.StopStarted:
		return s.units(r, hosts, plans.StopID, "nothing to stop: no unit was started despite a hold", func(_ string, r change.Record) []string { return r.Started })
	case id == keymap.Copy:
		return screen.Send(screen.Copy{What: "the diff", Text: s.diff.Text()})
	case id == keymap.Open && len(r.Groups) > 0:
		s.focus = min(s.focus+1, onDiff)
	case s.focus == onDiff:
		lists.MoveText(s.diff, id)
		return nil
	case s.focus == onGroups:
		s.groups.Do(id)
	case id != keymap.Mark:
		s.changes.Do(id)
		s.fillGroups()
	}
	s.diff.Jump(false)
	s.layOut()
	return nil
}

// request asks the console to plan an action on the change, limited to some of its hosts.
func request(action string, r *row, hosts []fleet.Host) tea.Cmd {
	args := actions.Args{}
	if len(hosts) < len(r.store.Hosts) {
		var names []string
		for _, h := range hosts {
			names = append(names, h.Name)
		}
		args["hosts"] = fleet.Fold(names)
	}
	return screen.Send(screen.Act{Action: action, Targets: []fleet.Target{r.store.Target()}, Args: args})
}

// preview starts a run in the background. The results arrive as readings of the change.
func (s *Screen) preview(r *row, hosts []fleet.Host) tea.Cmd {
	if s.readOnly {
		return screen.Error("a preview sends files to hosts, and this console is read-only")
	}
	return request(plans.PreviewID, r, hosts)
}

// apply requests the plan, unless some hosts have no valid preview yet.
func (s *Screen) apply(r *row, hosts []fleet.Host) tea.Cmd {
	due := slices.DeleteFunc(slices.Clone(hosts), func(h fleet.Host) bool {
		return !slices.ContainsFunc(r.Groups, func(g change.Group) bool { return g.State == change.Due && slices.Contains(g.Hosts, h.Name) })
	})
	if len(due) > 0 && !s.readOnly {
		return tea.Batch(screen.Notice("previewing "+human.Count(len(due), "host")+" first; check the result, then apply"), s.preview(r, due))
	}
	return request(plans.ApplyID, r, hosts)
}

// units requests a plan for an action on the units named in the records.
func (s *Screen) units(r *row, hosts []fleet.Host, action, none string, of func(string, change.Record) []string) tea.Cmd {
	var targets []fleet.Target
	if f := facts(r.store, &s.snap); f != nil {
		for _, h := range hosts {
			for _, unit := range of(h.Name, f.Records[h.Name]) {
				targets = append(targets, plans.UnitTarget(h, unit))
			}
		}
	}
	if targets == nil {
		return screen.Error(none)
	}
	return screen.Send(screen.Act{Action: action, Targets: targets, Args: actions.Args{}})
}

// IdleKeys leaves out the restart, unless a host of the selected change still needs one.
func (s *Screen) IdleKeys() []keymap.ID {
	if r, ok := s.changes.Current(); ok {
		if f := facts(r.store, &s.snap); f != nil {
			for _, record := range f.Records {
				if len(record.Owed) > 0 {
					return nil
				}
			}
		}
	}
	return []keymap.ID{keymap.RestartOwed}
}

func (s *Screen) Back() bool {
	switch {
	case s.focus == onGroups && s.groups.Back():
	case s.focus == onChanges:
		return false
	default:
		s.focus--
	}
	s.diff.Jump(false)
	s.layOut()
	return true
}

func (s *Screen) Show(subject string) tea.Cmd {
	s.focus = onChanges
	s.groups.Unmark()
	s.changes.Show(subject)
	s.fillGroups()
	s.layOut()
	return nil
}

// Refresh re-evaluates the changes only if one of their inputs has changed.
func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	s.snap = snap
	basis := []any{snap.Now.Truncate(10 * time.Second), snap.Holds}
	for _, b := range s.set.Stores {
		_, e := change.Latest(snap.State, b)
		basis = append(basis, e.Facts, fmt.Sprint(e.Err), plans.Situation(snap.Fleet, b, nil, snap.Runs, snap.Now).Alive)
	}
	if reflect.DeepEqual(basis, s.basis) {
		return nil
	}
	s.basis = basis
	var rows []*row
	for _, b := range s.set.Stores {
		rows = append(rows, &row{Summarize(s.set, b, &snap), b})
	}
	s.changes.Load(rows)
	s.fillGroups()
	s.layOut()
	return nil
}

func (s *Screen) fillGroups() {
	var groups []*group
	if r, ok := s.changes.Current(); ok {
		for i, g := range r.Groups {
			groups = append(groups, &group{g, i, fleet.Fold(g.Hosts)})
		}
	}
	if s.groups.Load(groups); groups == nil {
		s.focus = onChanges
	}
	if s.focus == onChanges { // show the diff that most hosts share
		s.groups.Do(keymap.First)
	}
}

func (s *Screen) Resize(w, h int) {
	s.w, s.h = w, h
	s.layOut()
}

func (s *Screen) Restyle(l screen.Look) {
	s.previews = l.Previews
	s.theme, s.marker = l.Theme, l.GlyphCursor
	s.changes.Restyle(l.Theme, l.GlyphCursor)
	s.groups.Restyle(l.Theme, l.GlyphCursor)
	s.diff.Restyle(l.Theme)
	s.layOut()
}
