package installs

import (
	"maps"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"ringside/actions"
	plans "ringside/actions/installs"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/backends/install"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/serial"
)

// Screen is the Installs page: the table, and the evidence for the selected row.
type Screen struct {
	screen.Defaults

	store  *install.Store
	serial *serial.Opener

	theme    *kit.Theme
	previews *screen.Previews
	snap     screen.Snapshot
	w, h     int

	facts *install.Facts // hosts is built from facts and alive
	alive map[string]bool
	hosts []plans.Host
	only  []string // the hosts in the opened row; nil shows all hosts, grouped
	list  *lists.List[*Screen, *plans.Group]
}

var _ screen.Screen = (*Screen)(nil)

// New returns the page.
func New(store *install.Store, bmcs *bmc.Set, readOnly bool) *Screen {
	s := &Screen{store: store, serial: serial.NewOpener(bmcs, readOnly)}
	s.list = lists.New(s, kind())
	s.Restyle(screen.Look{Theme: kit.NewTheme(true, false)})
	return s
}

// Name implements screen.Screen, as do the other exported methods.
func (s *Screen) Name() string { return "installs" }

func (s *Screen) Scopes() []keymap.Scope { return []keymap.Scope{keymap.Installs, keymap.Movement} }

func (s *Screen) Strip() screen.Strip {
	if len(s.store.Profiles) == 0 {
		return screen.Strip{Pages: []string{"Installs"}}
	}
	parts := counts(s.hosts)
	return screen.Strip{Pages: []string{"Installs"}, Note: s.theme.Dim.Paint(strings.Join(parts[:min(len(parts), max(2, s.w/30))], " "+s.theme.Glyph.Bullet+" "))}
}

func (s *Screen) Selection() (out []fleet.Target) {
	for _, g := range s.list.Items() {
		for _, h := range g.Hosts {
			out = append(out, plans.Target(h.Spec))
		}
	}
	return out
}

func (s *Screen) HiddenMarks() (out []fleet.Target) {
	for _, g := range s.list.HiddenMarks() {
		for _, h := range g.Hosts {
			out = append(out, plans.Target(h.Spec))
		}
	}
	return out
}

var acts = map[keymap.ID]string{keymap.Install: plans.RunID, keymap.RetryInstall: plans.RetryID, keymap.SkipStage: plans.SkipID, keymap.SetAside: plans.AsideID}

func (s *Screen) Do(id keymap.ID) tea.Cmd {
	g, ok := s.list.Current()
	switch {
	case !ok:
	case acts[id] != "":
		act := screen.Act{Action: acts[id], Targets: s.Selection(), Args: actions.Args{}}
		if id == keymap.Install && len(s.store.Profiles) == 1 && g.State == install.New {
			act.Args["profile"] = s.store.Profiles[0].Name
		} else if id == keymap.Install {
			act.Args = nil // the console prompts for them
		}
		return screen.Send(act)
	case id == keymap.SerialConsole && len(g.Hosts) == 1:
		return s.serial.Open(g.Spec.Name)
	case id == keymap.Copy:
		return screen.Send(screen.Copy{What: "the evidence", Text: ansi.Strip(strings.Join(slices.Concat([]string{g.Names + ": " + g.Says()}, s.evidence(g, 100, len(g.Events)), g.Console), "\n"))})
	case id == keymap.Open || id == keymap.SerialConsole: // a serial console needs a single host
		if len(g.Hosts) > 1 {
			s.open(g)
		}
	default:
		s.list.Do(id)
	}
	return nil
}

// IdleKeys returns the keys that do nothing for the selected row.
func (s *Screen) IdleKeys() (idle []keymap.ID) {
	g, ok := s.list.Current()
	if !ok || !g.State.HasStopped() {
		idle = append(idle, keymap.RetryInstall, keymap.SkipStage, keymap.SetAside)
	}
	if !ok || len(g.Hosts) == 1 {
		idle = append(idle, keymap.Open)
	}
	return idle
}

func (s *Screen) open(g *plans.Group) {
	s.only = nil
	for _, h := range g.Hosts {
		s.only = append(s.only, h.Spec.Name)
	}
	s.list.Unmark()
	s.fill()
	s.list.Do(keymap.First)
}

func (s *Screen) Update(msg tea.Msg) tea.Cmd { return s.serial.Update(msg) }

func (s *Screen) Back() bool {
	if s.list.Back() {
		return true
	}
	opened := s.only != nil
	s.only = nil
	s.fill()
	return opened
}

// Show selects a problem's row. The subject is the row's host names, folded into a range.
func (s *Screen) Show(subject string) tea.Cmd {
	s.only = nil
	s.fill()
	if names, err := fleet.Expand(strings.TrimPrefix(subject, fleet.KindInstall+"//")); err == nil && len(names) > 0 {
		s.showHost(names[0])
	}
	return nil
}

func (s *Screen) showHost(name string) {
	for _, g := range s.list.All() {
		if slices.ContainsFunc(g.Hosts, func(h plans.Host) bool { return h.Spec.Name == name }) {
			s.list.Show(g.Key())
		}
	}
}

func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	s.snap = snap
	if f, alive := facts(&snap), plans.Alive(snap.Runs); f != s.facts || !maps.Equal(alive, s.alive) {
		s.facts, s.alive, s.hosts = f, alive, plans.Hosts(snap.Fleet, snap.State, snap.Runs)
		s.fill()
	}
	return nil
}

// fill loads the rows. Rows for installs in progress come and go, so if the cursor is on
// one of them, it moves to the most urgent row. Otherwise the cursor follows its row's
// first host.
func (s *Screen) fill() {
	was, ok := s.list.Current()
	hosts := slices.DeleteFunc(slices.Clone(s.hosts), func(h plans.Host) bool { return s.only != nil && !slices.Contains(s.only, h.Spec.Name) })
	if s.only == nil {
		s.list.Load(plans.Fold(hosts))
	} else {
		s.list.Load(plans.FoldBy(hosts, func(h plans.Host) string { return h.Spec.Name }))
	}
	if ok && s.only == nil {
		if was.State == install.Running || was.State == install.Waiting {
			s.list.Do(keymap.First)
		} else {
			s.showHost(was.Spec.Name)
		}
	}
	s.Resize(s.w, s.h)
}

func (s *Screen) Resize(w, h int) {
	s.w, s.h = w, h
	w, h = s.table()
	s.list.Resize(w, h+1) // the list is drawn without its status line
}

func (s *Screen) Restyle(l screen.Look) {
	s.previews = l.Previews
	s.theme = l.Theme
	s.list.Restyle(l.Theme, l.GlyphCursor)
}
