package hosts

import (
	"fmt"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/impact"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// Screen is the Hosts page. From the bottom up, its layers are the summary, the hosts in
// one summary row, a single host, and a command's output. Back removes the top layer.
type Screen struct {
	hosts    []*survey.Host
	readOnly bool
	touch    func()

	theme   *kit.Theme
	snap    screen.Snapshot
	reports []*impact.HostReport
	w, h    int

	summary  *lists.List[*Screen, *story]
	unfolded unfolded
	list     *lists.List[*Screen, *item]
	open     string // name of the open host; "" if none
	sheet    *kit.TextPane
	prompt   kit.Prompt
	command  *command // nil if no command has been run
	output   *kit.TextPane
}

// unfolded specifies which hosts the list shows. The set is fixed when the list opens, so
// that a host does not vanish from under the cursor when it recovers.
type unfolded struct {
	names map[string]bool // nil while the summary is shown
	says  string
}

var _ screen.Screen = (*Screen)(nil)

// New returns the page; touch wakes the console when a command makes progress.
func New(hosts []*survey.Host, readOnly bool, touch func()) *Screen {
	s := &Screen{hosts: hosts, readOnly: readOnly, touch: touch, sheet: kit.NewTextPane(), output: kit.NewTextPane()}
	s.summary, s.list = lists.New(s, &storyKind), lists.New(s, &hostKind)
	s.sheet.SetWrap(true)
	s.Restyle(screen.Look{Theme: kit.NewTheme(true, false)})
	return s
}

// Name implements screen.Screen, as do the other exported methods.
func (s *Screen) Name() string     { return "hosts" }
func (s *Screen) Turn(int) tea.Cmd { return nil }
func (s *Screen) Typing() bool     { return s.prompt.Typing() || s.list.Typing() }
func (s *Screen) Close()           { s.dropCommand() }

func (s *Screen) Looking() map[string][]string { return map[string][]string{survey.Name: {"all"}} }

func (s *Screen) Type(msg tea.Msg) tea.Cmd {
	if s.prompt.Typing() {
		return s.prompt.Key(msg)
	}
	return s.list.Type(msg)
}

func (s *Screen) Cursor() *tea.Cursor {
	if s.prompt.Typing() {
		return s.prompt.Cursor(s.h - 1)
	}
	return s.list.Cursor()
}

func (s *Screen) Strip() screen.Strip {
	note := human.Count(len(s.hosts), "host") + " " + s.theme.Glyph.Bullet + " every " + human.Span(survey.Interval)
	if unread, ok := s.summary.Find(unreadID); ok {
		note = fmt.Sprintf("%d of %d read", len(s.hosts)-len(unread.Hosts), len(s.hosts))
	}
	return screen.Strip{Pages: []string{"Hosts"}, Over: s.open != "" || s.showsOutput(), Note: s.theme.Dim.Paint(note)}
}

func (s *Screen) Scopes() []keymap.Scope {
	switch {
	case s.showsOutput():
		return []keymap.Scope{keymap.HostOutput, keymap.Movement}
	case s.open != "":
		return []keymap.Scope{keymap.HostFacts, keymap.Movement}
	}
	return []keymap.Scope{keymap.Hosts, keymap.List, keymap.Movement}
}

// selected returns the hosts that a key applies to.
func (s *Screen) selected() (out []*impact.HostReport) {
	chosen := map[string]bool{s.open: true}
	switch {
	case s.open != "":
	case s.unfolded.names != nil:
		for _, it := range s.list.Items() {
			chosen[it.Name] = true
		}
	default:
		for _, it := range s.summary.Items() {
			for _, r := range it.Hosts {
				chosen[r.Name] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(s.reports), func(r *impact.HostReport) bool { return !chosen[r.Name] })
}

func (s *Screen) Selection() (out []fleet.Target) {
	if s.showsOutput() {
		return s.command.targets
	}
	for _, r := range s.selected() {
		out = append(out, impact.HostTarget(r.Host))
	}
	return out
}

func (s *Screen) Do(id keymap.ID) tea.Cmd {
	switch {
	case id == keymap.Copy:
		return s.copy()
	case id == keymap.Login:
		return s.login()
	case id == keymap.RunCommand:
		return s.askCommand()
	case id == keymap.RetryFailed:
		return s.retry()
	case s.showsOutput():
		lists.MoveText(s.output, id)
	case s.open != "":
		lists.MoveText(s.sheet, id)
	case id == keymap.Group && s.unfolded.names != nil:
		s.unfolded = unfolded{}
	case s.unfolded.names != nil:
		return s.doInList(id)
	case id == keymap.Group:
		s.unfold(s.reports, "")
	case id == keymap.Filter, id == keymap.Sort, id == keymap.Reverse: // these apply to the host list
		s.unfold(s.reports, "")
		return s.doInList(id)
	case id == keymap.Open:
		if it, ok := s.summary.Current(); ok {
			s.unfold(it.Hosts, it.Text)
		}
	default:
		s.summary.Do(id)
	}
	return nil
}

func (s *Screen) doInList(id keymap.ID) tea.Cmd {
	switch it, ok := s.list.Current(); {
	case id == keymap.Sort:
		return s.list.AskOrder()
	case id == keymap.Open && ok:
		s.showHost(it.Name)
	default:
		s.list.Do(id)
	}
	return nil
}

// unfold lists the given hosts, or opens the host if there is only one.
func (s *Screen) unfold(hosts []*impact.HostReport, says string) {
	if len(hosts) == 1 && says != "" {
		s.showHost(hosts[0].Name)
		return
	}
	s.unfolded = unfolded{map[string]bool{}, says}
	for _, r := range hosts {
		s.unfolded.names[r.Name] = true
	}
	s.list.Unfilter()
	s.list.Unmark()
	s.fill()
	s.list.Do(keymap.First)
}

func (s *Screen) showHost(name string) {
	s.open = name
	s.sheet.Jump(false)
	s.fill()
}

func (s *Screen) copy() tea.Cmd {
	switch {
	case s.showsOutput():
		return screen.Send(screen.Copy{What: "the output", Text: s.output.Text()})
	case s.open != "":
		return screen.Send(screen.Copy{What: "this text", Text: s.sheet.Text()})
	}
	g := impact.HostGroup{Hosts: s.selected()}
	if len(g.Hosts) == 0 {
		return nil
	}
	return screen.Send(screen.Copy{What: human.Count(len(g.Hosts), "name"), Text: g.Names()})
}

func (s *Screen) Back() bool {
	switch {
	case s.showsOutput():
		s.dropCommand()
	case s.open != "":
		s.open = ""
	case s.unfolded.names == nil:
		return s.summary.Back()
	case !s.list.Back():
		s.unfolded = unfolded{}
	}
	return true
}

// Show jumps to a problem's row, or to the hosts named by the subject.
func (s *Screen) Show(subject string) tea.Cmd {
	s.dropCommand()
	s.open, s.unfolded = "", unfolded{}
	pattern := strings.TrimPrefix(subject, subjectPrefix)
	names, _ := fleet.Expand(pattern)
	hosts := slices.DeleteFunc(slices.Clone(s.reports), func(r *impact.HostReport) bool { return !slices.Contains(names, r.Name) })
	row := slices.IndexFunc(s.summary.All(), func(it *story) bool { return it.Names() == pattern })
	switch {
	case len(hosts) == 1:
		s.showHost(hosts[0].Name)
	case row >= 0:
		s.summary.Show(s.summary.All()[row].ID)
	case len(hosts) > 0:
		s.unfold(hosts, "")
	}
	return nil
}

func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	s.snap, s.reports = snap, reportsOf(s.hosts, &snap)
	s.summary.Load(stories(s.reports, snap.Problems))
	s.Resize(s.w, s.h)
	s.fill()
	return nil
}

// fill updates the layers above the summary.
func (s *Screen) fill() {
	var items []*item
	for _, r := range s.reports {
		if s.unfolded.names[r.Name] {
			items = append(items, &item{r})
		}
		if r.Name == s.open {
			s.sheet.SetLines(Sheet(s.theme, r, impact.RunsOn(s.snap.Fleet, s.snap.Clusters, r.Name), s.snap.Now))
		}
	}
	s.list.Load(items)
	s.fillOutput()
}

func (s *Screen) Resize(w, h int) {
	s.w, s.h = w, h
	s.summary.Resize(w, s.summaryHeight()+1) // the list is drawn without its status line
	s.list.Resize(w, h)
	s.sheet.Resize(max(0, w-1), h)
	s.output.Resize(max(0, w-1), max(0, h-1))
}

func (s *Screen) Restyle(l screen.Look) {
	s.theme = l.Theme
	s.summary.Restyle(l.Theme, l.GlyphCursor)
	s.list.Restyle(l.Theme, l.GlyphCursor)
	s.sheet.Restyle(l.Theme)
	s.output.Restyle(l.Theme)
	s.prompt.Restyle(l.Theme)
	s.fill()
}
