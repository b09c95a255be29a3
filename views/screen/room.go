package screen

import (
	"cmp"
	"fmt"
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/keymap"
	"ringside/views/kit"
)

// RoomNames lists the console's rooms in key order. The set is fixed: new features become pages
// in an existing room.
var RoomNames = []RoomName{
	{"home", "Home"}, {"machines", "Machines"}, {"containers", "Containers"}, {"swift", "Swift"},
	{"registries", "Registries"}, {"services", "Services"}, {"runs", "Runs"},
}

// RoomName is a room's name and display title.
type RoomName struct{ Name, Title string }

// Strip describes a screen's pages for the tab strip.
type Strip struct {
	Pages []string
	At    int    // index of the current page
	Over  bool   // a detail view covers the pages
	Note  string // page status for the end of the line; may contain styles
}

// Room holds the screens under one RoomName. It merges their pages into one tab strip and switches
// between them, so the screens need not know about each other.
type Room struct {
	Screen      // the screen whose page is showing
	Name, Title string
	Unused      bool // the fleet has nothing for it, so it has a tab only while it is open

	screens []Screen
	joined  map[string]string // the screen of each system that has none of its own
	sizes   map[Screen][2]int // the size last passed to each screen
	loaded  Screen            // see LoadList
	look    Look
	snap    Snapshot
	w, h    int
}

// NewRoom returns the named room containing screens, in page order.
func NewRoom(name string, screens ...Screen) *Room {
	for _, p := range RoomNames {
		if p.Name == name {
			return &Room{Screen: screens[0], Name: name, Title: p.Title, screens: screens, sizes: map[Screen][2]int{}}
		}
	}
	panic(fmt.Sprintf("unknown room %q", name))
}

// Rooms returns the console's rooms: Home first, Runs last and the systems in between. A
// plain system appears only if the fleet uses it. touch wakes the console when a screen
// changes without a new reading.
func (all Systems) Rooms(home Screen, runs []Screen, touch func()) (out []*Room) {
	live, first := map[string][]Screen{"home": {home}, "runs": runs}, map[string]string{}
	joined := map[string]string{}
	for _, y := range all {
		if (y.Items != nil || y.Line != nil) && len(y.Sources) == 0 {
			continue
		}
		if i := slices.IndexFunc(live[y.Room], func(s Screen) bool { return s.Name() == y.Joins }); i >= 0 {
			live[y.Room][i], joined[y.Name] = y.Extend(live[y.Room][i], touch), y.Joins
		} else {
			live[y.Room] = append(live[y.Room], y.Screen(touch))
		}
		if first[y.Room] == "" && len(y.Sources) > 0 { // don't start on an empty page
			first[y.Room] = cmp.Or(y.Joins, y.Name)
		}
	}
	for _, p := range RoomNames {
		if screens := live[p.Name]; len(screens) > 0 {
			r := NewRoom(p.Name, screens...)
			r.Screen, r.joined = screens[max(0, slices.IndexFunc(screens, func(s Screen) bool { return s.Name() == first[p.Name] }))], joined
			isOurs := func(y System) bool { return y.Room == p.Name }
			isUsed := func(y System) bool { return isOurs(y) && len(y.Sources)+len(y.Checks) > 0 }
			r.Unused = slices.ContainsFunc(all, isOurs) && !slices.ContainsFunc(all, isUsed)
			out = append(out, r)
		}
	}
	return out
}

// Pages returns the pages of all the room's screens and the index of the current one.
func (r *Room) Pages() (names []string, at int) {
	for _, s := range r.screens {
		strip := s.Strip()
		if s == r.Screen {
			at = len(names) + strip.At
		}
		names = append(names, strip.Pages...)
	}
	return names, at
}

// Turn switches to the given page.
func (r *Room) Turn(page int) tea.Cmd {
	for _, s := range r.screens {
		if n := len(s.Strip().Pages); page >= n {
			page -= n
			continue
		}
		enter := r.enter(s)
		return r.settled(tea.Batch(enter, s.Turn(page)))
	}
	return nil
}

// Has reports whether the named screen is in this room.
func (r *Room) Has(name string) bool { return r.indexOf(name) >= 0 }

func (r *Room) indexOf(name string) int {
	return slices.IndexFunc(r.screens, func(s Screen) bool { return s.Name() == cmp.Or(r.joined[name], name) })
}

// Enter switches to the named screen, on the page it last showed. It does nothing if the room has no such screen.
func (r *Room) Enter(name string) tea.Cmd {
	if !r.Has(name) {
		return nil
	}
	return r.settled(r.enter(r.screens[r.indexOf(name)]))
}

// ShowsDetail reports whether a detail view covers the room's pages.
func (r *Room) ShowsDetail() bool { return r.Strip().Over }

func (r *Room) enter(s Screen) tea.Cmd {
	if s == r.Screen {
		return nil
	}
	r.Screen = s
	return s.Refresh(r.snap)
}

// Striped reports whether the tab strip is shown: there are several pages and no detail view
// covers them.
func (r *Room) Striped() bool {
	here := r.Screen.Strip()
	return !here.Over && (len(r.screens) > 1 || len(here.Pages) > 1)
}

// settled resizes the screen to the space below the tab strip. A detail view gets the full
// height.
func (r *Room) settled(cmd tea.Cmd) tea.Cmd {
	size := [2]int{r.w, r.h}
	if r.Striped() {
		size[1] = max(0, r.h-1)
	}
	if r.sizes[r.Screen] != size {
		r.sizes[r.Screen] = size
		r.Screen.Resize(size[0], size[1])
	}
	return cmd
}

// Scopes and the methods below implement Screen by delegating to the current page.
func (r *Room) Scopes() []keymap.Scope {
	if r.Striped() {
		return append(r.Screen.Scopes(), keymap.Pages)
	}
	return r.Screen.Scopes()
}

func (r *Room) Do(id keymap.ID) tea.Cmd {
	by := map[keymap.ID]int{keymap.NextPage: 1, keymap.PrevPage: -1}[id]
	if by == 0 {
		return r.settled(r.Screen.Do(id))
	}
	names, at := r.Pages()
	return r.Turn((at + by + len(names)) % len(names))
}

func (r *Room) Back() bool {
	left := r.Screen.Back()
	if !left && len(r.Screen.Strip().Pages) == 0 { // a view with no page of its own lies over the first
		r.enter(r.screens[0])
	}
	r.settled(nil)
	return left
}

func (r *Room) Type(msg tea.Msg) tea.Cmd    { return r.settled(r.Screen.Type(msg)) }
func (r *Room) Show(subject string) tea.Cmd { return r.settled(r.Screen.Show(subject)) }

func (r *Room) Refresh(snap Snapshot) tea.Cmd {
	r.snap = snap
	return r.settled(r.Screen.Refresh(snap))
}

// Update sends msg to every screen in the room, since any of them may be waiting for it.
func (r *Room) Update(msg tea.Msg) tea.Cmd {
	var cmds []tea.Cmd
	for _, s := range r.screens {
		cmds = append(cmds, s.Update(msg))
	}
	return r.settled(tea.Batch(cmds...))
}

func (r *Room) Resize(w, h int) {
	r.w, r.h = w, h
	r.settled(nil)
}

func (r *Room) Restyle(l Look) {
	r.look = l
	for _, s := range r.screens {
		s.Restyle(l)
	}
}

func (r *Room) View() string {
	if !r.Striped() || r.w <= 0 || r.h <= 0 {
		return r.Screen.View()
	}
	t, note := r.look.Theme, r.Screen.Strip().Note
	if note != "" {
		note = " " + note + " "
	}
	names, at := r.Pages()
	strip := kit.Join(t.Tabs(names, at, max(12, r.w-kit.Width(note))), note, r.w, t.Glyph.Ellipsis)
	if r.h == 1 {
		return strip
	}
	return strip + "\n" + r.Screen.View()
}

func (r *Room) Cursor() *tea.Cursor {
	c := r.Screen.Cursor()
	if c == nil || !r.Striped() {
		return c
	}
	at := *c
	at.Y++
	return &at
}

func (r *Room) Close() {
	for _, s := range r.screens {
		s.Close()
	}
}

// PauseAllBut pauses the screens that the user does not see.
func (r *Room) PauseAllBut(shown Screen) {
	for _, s := range r.screens {
		if p, canPause := s.(Pauser); canPause && s != shown {
			p.Pause()
		}
	}
}
