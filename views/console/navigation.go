package console

import (
	"maps"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/actions/store/timeline"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/screen"
)

// navigation is where the user is, and the way back.
type navigation struct {
	rooms    []*screen.Room
	at       int                 // index of the current room
	back     []int               // previous rooms, for esc
	jumps    int                 // counts the calls of goTo
	visiting bool                // another room has opened the current view, so closing it leads back there
	looking  map[string][]string // the subjects last sent to the sources

	o        *Options
	overview *overview
}

func (n *navigation) room() *screen.Room { return n.rooms[n.at] }

// listed returns the rooms that have a tab.
func (n *navigation) listed() []*screen.Room {
	return slices.DeleteFunc(slices.Clone(n.rooms), func(r *screen.Room) bool { return r.Unused && r != n.room() })
}

// selection returns the targets for an action.
func (n *navigation) selection() []fleet.Target { return n.room().Selection() }

// show switches to a room and remembers the current one for esc.
func (n *navigation) show(i int) tea.Cmd {
	if i == n.at {
		return nil
	}
	n.back = append(slices.DeleteFunc(n.back, func(b int) bool { return b == i }), n.at)
	return n.enter(i)
}

func (n *navigation) enter(i int) tea.Cmd {
	n.at, n.visiting = i, false
	return n.room().Refresh(n.overview.snap)
}

// goTo handles a navigation request from a screen or the palette.
func (n *navigation) goTo(g screen.Go) tea.Cmd {
	at := slices.IndexFunc(n.rooms, func(r *screen.Room) bool { return r.Has(g.Screen) })
	if at < 0 {
		return nil
	}
	room := n.rooms[at]
	changesRoom := at != n.at
	n.jumps++

	cmds := []tea.Cmd{room.Enter(g.Screen), n.show(at), room.Show(g.Subject)}
	if id, ok := opens[g.Open]; ok {
		cmds = append(cmds, room.Do(id))
	}
	n.visiting = (n.visiting || changesRoom) && room.ShowsDetail()
	return tea.Batch(cmds...)
}

// opens maps the values of screen.Go.Open to the equivalent bindings.
var opens = map[string]keymap.ID{"detail": keymap.Open, "logs": keymap.ShowLogs, "releases": keymap.ShowReleases, "part": keymap.ShowPart}

// tellSources tells the sources what is on screen, so they can read it in more detail.
func (n *navigation) tellSources() {
	if n.o.Set == nil {
		return
	}
	now := n.room().Looking()
	if !maps.EqualFunc(now, n.looking, slices.Equal) {
		n.looking = now
		n.o.Set.Look(now)
	}
}

func (n *navigation) pauseUnseen() {
	for _, r := range n.rooms {
		r.PauseAllBut(n.room().Screen)
	}
}

// jump switches to a room without changing its state.
func (n *navigation) jump(name string) tea.Cmd {
	for i, r := range n.rooms {
		if r.Name == name {
			return n.show(i)
		}
	}
	return nil
}

func (n *navigation) goBack() tea.Cmd {
	closed := n.room().Back()
	visitIsOver := n.visiting && !n.room().ShowsDetail()
	if isHome := n.at == 0; isHome || (closed && !visitIsOver) || len(n.back) == 0 {
		return nil
	}
	last := n.back[len(n.back)-1]
	n.back = n.back[:len(n.back)-1]
	return n.enter(last)
}

// showHistory opens the timeline of the targets, or of the whole fleet if there are none.
func (n *navigation) showHistory(targets []fleet.Target) tea.Cmd {
	var subjects []string
	for _, selected := range targets {
		if selected.Kind == fleet.KindSite && selected.Site == "" { // hosts without a site, folded into one problem
			selected.Kind = problem.KindHosts
		}
		for _, t := range timeline.Unfold(selected) {
			subjects = append(subjects, timeline.Subject(t))
		}
	}

	if n.room().Name == "runs" && n.room().Screen.Name() != "history" { // going back stays in this room
		n.back = append(n.back, n.at)
	}
	return n.goTo(screen.Go{Screen: "history", Subject: strings.Join(subjects, "\n")})
}

// doOnContainer presses a key of the page of containers. If that is behind the dialogs with the container selected, they stay.
func (n *navigation) doOnContainer(targets []fleet.Target, id keymap.ID) tea.Cmd {
	if len(targets) > 1 {
		return screen.Error("this action works on one container at a time")
	}
	isSelected := func() bool {
		at := n.selection()
		return n.room().Screen.Name() == "containers" && len(at) == 1 && at[0].Key() == targets[0].Key()
	}

	var open tea.Cmd
	if !isSelected() {
		open = n.goTo(n.o.Systems.Locate(targets[0]))
	}
	if !isSelected() {
		return open
	}
	return tea.Batch(open, n.room().Do(id))
}

// logIn opens the page of a host or a container, and a shell from there.
func (n *navigation) logIn(targets []fleet.Target) tea.Cmd {
	open := n.goTo(n.o.Systems.Locate(targets[0]))
	if at := n.selection(); len(at) != 1 || at[0].Key() != targets[0].Key() {
		return open
	}
	if targets[0].Kind == fleet.KindContainer {
		return tea.Batch(open, n.room().Do(keymap.Shell))
	}
	return tea.Batch(open, n.room().Do(keymap.Login))
}

// showsRun reports whether the open page shows the run, in which case a toast would only
// cover it.
func (n *navigation) showsRun(r actions.RunRecord) bool {
	if s, knows := n.room().Screen.(interface{ ShowsOutcome() bool }); knows && !s.ShowsOutcome() {
		return false
	}

	stage, selected := n.o.Systems.Stage(r.Targets), n.selection()
	return stage.Screen == n.room().Screen.Name() && n.room().Strip().Over && len(selected) == 1 && selected[0].Key() == stage.Subject
}
