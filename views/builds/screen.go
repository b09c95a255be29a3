package builds

import (
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	plans "ringside/actions/builds"
	"ringside/backends/base/human"
	"ringside/backends/build"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// Screen is the Builds page: the table, and the details of the selected build.
type Screen struct {
	screen.Defaults

	theme    *kit.Theme
	previews *screen.Previews
	snap     screen.Snapshot
	w, h     int
	list     *lists.List[*Screen, *Item]
}

var _ screen.Screen = (*Screen)(nil)

// New returns the page.
func New() *Screen {
	s := &Screen{}
	s.list = lists.New(s, &kind)
	s.Restyle(screen.Look{Theme: kit.NewTheme(true, false)})
	return s
}

// Name implements screen.Screen, as do the other exported methods.
func (s *Screen) Name() string           { return "builds" }
func (s *Screen) Back() bool             { return s.list.Back() }
func (s *Screen) Scopes() []keymap.Scope { return []keymap.Scope{keymap.Builds, keymap.Movement} }

func (s *Screen) Strip() screen.Strip {
	return screen.Strip{Pages: []string{"Builds"}, Note: s.theme.Dim.Paint(strings.Join(counts(s.list.All()), " "+s.theme.Glyph.Bullet+" "))}
}

func (s *Screen) Selection() (out []fleet.Target) {
	for _, it := range s.list.Items() {
		out = append(out, it.Spec.Target())
	}
	return out
}

func (s *Screen) HiddenMarks() (out []fleet.Target) {
	for _, it := range s.list.HiddenMarks() {
		out = append(out, it.Spec.Target())
	}
	return out
}

func (s *Screen) Do(id keymap.ID) tea.Cmd {
	it, ok := s.list.Current()
	if !ok {
		return nil
	}
	switch id {
	case keymap.Build:
		return screen.Send(screen.Act{Action: plans.RunID, Targets: s.Selection(), Args: actions.Args{}})
	case keymap.BuildSwap:
		return screen.Send(screen.Act{Action: plans.RunID, Targets: s.Selection(), Args: actions.Args{"swap": "true"}})
	case keymap.DeployBuilt:
		return s.deploy(it)
	case keymap.CancelRun:
		if !it.isRunning() {
			return screen.Error("no active run of " + it.Build + " to cancel")
		}
		return screen.Send(screen.RunAct{Run: it.Run, What: "cancel"})
	case keymap.ResumeRun:
		if !it.unpushed() && (it.Going == nil || it.Going.Alive) {
			return screen.Error("no unfinished run of " + it.Build + " to resume")
		}
		return screen.Send(screen.RunAct{Run: it.Run, What: "resume"})
	case keymap.Open:
		if it.Run == "" {
			return screen.Error(it.Build + " has no runs yet")
		}
		return screen.Send(screen.Go{Screen: "runs", Subject: it.Run, Open: "detail"})
	case keymap.Copy:
		return copyResult(it)
	}
	s.list.Do(id)
	return nil
}

// IdleKeys returns the keys that do nothing for the selected build.
func (s *Screen) IdleKeys() (idle []keymap.ID) {
	it, ok := s.list.Current()
	if !ok {
		return nil
	}

	if newest, _ := build.Newest(it.Records); newest.Digest == "" {
		idle = append(idle, keymap.DeployBuilt)
	}
	if len(plans.Services(s.snap.Fleet, it.Spec)) == 0 {
		idle = append(idle, keymap.DeployBuilt, keymap.BuildSwap)
	}
	if it.Run == "" {
		idle = append(idle, keymap.Open)
	}
	if !it.isRunning() {
		idle = append(idle, keymap.CancelRun)
	}
	return idle
}

func (it *Item) isRunning() bool { return it.Going != nil && it.Going.Alive }

// deploy offers to deploy the newest image, pinned by digest.
func (s *Screen) deploy(it *Item) tea.Cmd {
	r, _ := build.Newest(it.Records)
	switch services := plans.Services(s.snap.Fleet, it.Spec); {
	case r.Digest == "":
		return screen.Error(it.Build + " has not pushed a container image")
	case len(services) == 0:
		return screen.Error("no service runs the image built by " + it.Build)
	case len(services) > 1:
		return screen.Error(human.Count(len(services), "service") + " run this image: copy its digest and deploy it from the Services page")
	default:
		return screen.Send(screen.Act{Action: "service.deploy", Targets: []fleet.Target{services[0].Target()}, Args: actions.Args{"image": r.Pinned()}})
	}
}

// copyResult copies the newest image's digest reference, and the checksums in sha256sum
// format.
func copyResult(it *Item) tea.Cmd {
	r, _ := build.Newest(it.Records)
	lines := []string{r.Pinned()}
	for _, m := range r.Machines {
		lines = append(lines, m.ID+m.SHA256+"  "+m.File)
	}
	if text := strings.TrimSpace(strings.Join(lines, "\n")); text != "" {
		return screen.Send(screen.Copy{What: "the result of " + it.Build, Text: text})
	}
	return screen.Error(it.Build + " has no result yet")
}

func (s *Screen) Show(subject string) tea.Cmd {
	s.list.Show(subject)
	return nil
}

func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	s.snap = snap
	s.list.Load(Items(&snap))
	s.Resize(s.w, s.h)
	return nil
}

func (s *Screen) Resize(w, h int) {
	s.w, s.h = w, h
	s.list.Resize(w, s.rows()+1) // the list is drawn without its status line
}

func (s *Screen) Restyle(l screen.Look) {
	s.previews = l.Previews
	s.theme = l.Theme
	s.list.Restyle(l.Theme, l.GlyphCursor)
}
