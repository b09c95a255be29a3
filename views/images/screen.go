package images

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/builds"
	plans "ringside/actions/images"
	"ringside/actions/planning/impact/stock"
	"ringside/actions/planning/impact/trace"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/backends/watch"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// Screen is the Images page or the Volumes page.
type Screen struct {
	screen.Defaults

	kind string // fleet.KindImage or fleet.KindVolume
	look screen.Look
	snap screen.Snapshot
	w, h int

	facts  []any // one per engine, nil if unread; the list is built from facts and held
	held   stock.Held
	failed map[string]error // by engine
	world  *trace.World
	list   *lists.List[*Screen, *stock.Item]
	pruned stock.Removal // what pruning the shown items would remove
	moved  bool          // the user has chosen a row; until then, the cursor stays on the first item
	wanted string        // the item to select once it is read

	traced  string         // the image whose trace is open; "" shows the list
	base    fleet.Base     // set if the traced image is a flawed base image
	rebuild []fleet.Target // the services in the trace that can be rebuilt
	text    *kit.TextPane

	registries []*registry.Registry
	remote     remote // registry data for the open trace
}

// remote holds a registry's information about an image that the engines may not have.
type remote struct {
	ref    string
	images []*docker.Image
	gap    string // why its layers are unknown
}

var _ screen.Screen = (*Screen)(nil)

// New returns the page for a kind of target.
func New(kind string) *Screen {
	s := &Screen{kind: kind, text: kit.NewTextPane(), snap: screen.Snapshot{Fleet: &fleet.Fleet{}}}
	s.world = world(&s.snap)
	s.list = lists.New(s, listKind(kind))
	s.text.SetWrap(true)
	s.Restyle(screen.Look{Theme: kit.NewTheme(true, false)})
	s.list.GroupBy("use")
	return s
}

// Name implements screen.Screen, as do the other exported methods.
func (s *Screen) Name() string             { return s.kind + "s" }
func (s *Screen) Typing() bool             { return s.list.Typing() }
func (s *Screen) Type(msg tea.Msg) tea.Cmd { return s.list.Type(msg) }
func (s *Screen) Cursor() *tea.Cursor      { return s.list.Cursor() }

func (s *Screen) Update(msg tea.Msg) tea.Cmd {
	if r, ok := msg.(remote); ok && r.ref == s.traced {
		s.remote = r
		s.fillTrace()
	}
	return nil
}

func (s *Screen) Looking() map[string][]string {
	out := map[string][]string{}
	for _, e := range s.snap.Fleet.Engines {
		out[s.Name()+"/"+e.Name] = []string{"all"}
	}
	return out
}

func (s *Screen) Scopes() []keymap.Scope {
	switch {
	case s.traced != "":
		return []keymap.Scope{keymap.Trace, keymap.Movement}
	case s.kind == fleet.KindVolume:
		return []keymap.Scope{keymap.Volumes, keymap.List, keymap.Movement}
	}
	return []keymap.Scope{keymap.Images, keymap.List, keymap.Movement}
}

func (s *Screen) Strip() screen.Strip {
	return screen.Strip{Pages: []string{strings.ToUpper(s.kind[:1]) + s.Name()[1:]}, Over: s.traced != "", Note: s.freshness()}
}

func targets(items []*stock.Item) (out []fleet.Target) {
	for _, it := range items {
		out = append(out, it.Target)
	}
	return out
}

func (s *Screen) Selection() []fleet.Target {
	if s.traced != "" {
		return nil
	}
	return targets(s.list.Items())
}

func (s *Screen) HiddenMarks() []fleet.Target { return targets(s.list.HiddenMarks()) }

// prunable returns the shown items that are on reachable engines.
func (s *Screen) prunable() []*stock.Item {
	return slices.DeleteFunc(slices.Clone(s.list.Shown()), func(it *stock.Item) bool { return s.failed[it.Target.Scope] != nil })
}

func (s *Screen) Do(id keymap.ID) tea.Cmd {
	it, onItem := s.list.Current()
	s.moved = true
	switch {
	case id == keymap.Copy:
		return s.copy()
	case id == keymap.Acts && len(s.Selection()) > 0:
		return screen.Send(screen.Menu{Targets: s.Selection()})
	case id == keymap.RebuildTraced && s.rebuild == nil:
		return screen.Error("no service in this trace has a build; see builds: in ringside.yaml")
	case id == keymap.RebuildTraced:
		return screen.Send(screen.Act{Action: builds.RebuildID, Targets: s.rebuild, Args: actions.Args{}})
	case s.traced != "":
		lists.MoveText(s.text, id)
	case id == keymap.Remove && len(s.Selection()) > 0:
		return screen.Send(screen.Act{Action: s.kind + ".remove", Targets: s.Selection(), Args: actions.Args{}})
	case id == keymap.Prune && len(s.pruned.Items) == 0 && s.read() < len(s.facts):
		return screen.Error("cannot tell what to prune: not every engine has been read")
	case id == keymap.Prune && len(s.pruned.Items) == 0:
		return screen.Notice("nothing to prune")
	case id == keymap.Prune:
		return screen.Send(screen.Act{Action: s.kind + ".prune", Targets: targets(s.prunable()), Args: actions.Args{}})
	case (id == keymap.ShowTrace || id == keymap.Open) && onItem && it.Image != nil:
		s.open(it.Image.ID, fleet.Base{})
	case id == keymap.Open && onItem && len(it.Users) > 0:
		return screen.Send(screen.Go{Screen: "containers", Subject: fleet.Target{Kind: fleet.KindContainer, ID: it.Users[0].ID}.Key()})
	case id == keymap.Sort:
		return s.list.AskOrder()
	default:
		s.list.Do(id)
	}
	return nil
}

func (s *Screen) copy() tea.Cmd {
	if s.traced != "" {
		return screen.Send(screen.Copy{What: "the trace", Text: s.text.Text()})
	}
	return screen.CopyNames(s.Selection(), func(t fleet.Target) string { return t.Name })
}

func (s *Screen) open(ref string, base fleet.Base) {
	s.traced, s.base, s.remote = ref, base, remote{}
	s.text.Jump(false)
	s.fillTrace()
}

// askRegistry reads the layers of the traced image, if it is in a configured registry.
func (s *Screen) askRegistry() tea.Cmd {
	ref := s.traced
	source := trace.Source(s.registries, "", ref)
	if source == nil {
		return nil
	}
	s.remote.gap = "reading its layers from the registry"
	s.fillTrace()
	return func() tea.Msg {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		r := remote{ref: ref, gap: "there may be more: the registry did not list its layers"}
		for _, facts := range watch.Latest[*trace.Remote](watch.Once(ctx, source)) {
			if len(facts.Images) > 0 {
				r.images, r.gap = facts.Images, ""
			}
		}
		return r
	}
}

func (s *Screen) Back() bool {
	if s.traced == "" {
		return s.list.Back()
	}
	s.traced, s.base = "", fleet.Base{}
	return true
}

// Show selects an item, or opens the trace of an image, such as a flawed base image.
func (s *Screen) Show(subject string) tea.Cmd {
	s.traced, s.base, s.wanted = "", fleet.Base{}, ""
	for _, b := range fleet.FlawedBases.Of(s.snap.Fleet) {
		if trace.Target(b).Key() == subject {
			s.open(b.Image, b)
			return nil
		}
	}
	if ref, ok := strings.CutPrefix(subject, screen.TracePrefix); ok {
		s.open(ref, fleet.Base{})
		return s.askRegistry()
	}
	if s.list.Unmark(); s.list.Show(subject) {
		s.moved = true
	} else if len(s.list.All()) == 0 {
		s.wanted = subject
	}
	return nil
}

func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	s.snap = snap
	facts, failed, held := make([]any, len(snap.Fleet.Engines)), map[string]error{}, plans.Held(snap.Holds, snap.Now)
	for i, e := range snap.Fleet.Engines {
		entry, isWhole := s.findReading(e.Name)
		_, engine := docker.Latest(snap.State, e.Name)
		if isWhole {
			facts[i] = entry.Facts
		}
		if err := cmp.Or(engine.Err, entry.Err); err != nil {
			failed[e.Name] = err
		}
	}
	same := slices.Equal(facts, s.facts) && maps.Equal(held, s.held) && maps.EqualFunc(failed, s.failed, func(error, error) bool { return true })
	s.facts, s.failed, s.held = facts, failed, held
	if !same {
		s.load()
	}
	s.fillTrace()
	return nil
}

func (s *Screen) load() {
	var all []*stock.Item
	for _, f := range s.facts {
		switch f := f.(type) {
		case *docker.Images:
			all = append(all, stock.Images(f, s.held)...)
		case *docker.Volumes:
			all = append(all, stock.Volumes(f, s.held)...)
		}
	}
	slices.SortStableFunc(all, func(a, b *stock.Item) int { return slices.Index(stock.Uses, a.Use) - slices.Index(stock.Uses, b.Use) })
	s.world = world(&s.snap)
	s.list.SetEmpty("No " + s.Name() + ".")
	if s.read() == 0 {
		s.list.SetEmpty("Not read yet.")
	}
	s.list.Load(all)
	s.recount()
	if s.list.Show(s.wanted) {
		s.wanted, s.moved = "", true
	} else if !s.moved {
		s.list.Do(keymap.First)
		s.list.Do(keymap.Down)
	}
}

// read returns the number of engines that have reported.
func (s *Screen) read() (n int) {
	for _, f := range s.facts {
		if f != nil {
			n++
		}
	}
	return n
}

func (s *Screen) recount() {
	s.pruned = stock.Rule{}.Pruned(s.prunable())
	s.list.Recount()
}

func (s *Screen) Resize(w, h int) {
	s.w, s.h = w, h
	s.list.Resize(w, h-s.detailHeight())
	s.text.Resize(max(0, w-1), h)
	s.fillTrace()
}

func (s *Screen) Restyle(l screen.Look) {
	s.look = l
	s.list.Restyle(l.Theme, l.GlyphCursor)
	s.text.Restyle(l.Theme)
	s.fillTrace()
}

// findReading returns the reading of an engine's images or volumes, whichever this page lists. Images
// are whole once their sizes are known.
func (s *Screen) findReading(engine string) (_ watch.Entry, isWhole bool) {
	if s.Name() == "volumes" {
		_, entry := docker.LatestVolumes(s.snap.State, engine)
		return entry, true
	}

	images, entry := docker.LatestImages(s.snap.State, engine)
	return entry, images != nil && images.Sized
}
