package registries

import (
	"fmt"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/syncs"
)

const noTag = "open the Tags tab to pick a tag"

// acts maps the keys that plan an action, cancel a run or open a trace to their handlers.
var acts = map[keymap.ID]func(*Screen) tea.Cmd{
	keymap.ActSync: (*Screen).syncNow, keymap.ActCopyTag: (*Screen).copyTag, keymap.ActDeleteTag: (*Screen).deleteTags, keymap.CancelRun: (*Screen).cancel,
	keymap.ShowTrace: (*Screen).trace,
}

// trace opens the trace of the selected tag's image.
func (s *Screen) trace() tea.Cmd {
	if tags := s.picked(); len(tags) == 1 && len(s.snap.Fleet.Engines) > 0 {
		for i, c := range tags[0].Cells {
			if r, ok := s.snap.Fleet.Registry(s.images.Registries[i]); ok && c.Digest != "" {
				return screen.Send(screen.Trace(r.Address + "/" + tags[0].nameAt(r.Name) + "@" + c.Digest))
			}
		}
	}
	return screen.Error("a trace needs one tag and at least one engine")
}

// picked returns the tags an action would apply to, or nil on a page without tags.
func (s *Screen) picked() []*tag {
	switch {
	case s.detail != nil:
		return []*tag{s.detail.tag}
	case s.tab == tagsPage:
		return s.tags.Items()
	}
	return nil
}

// places returns a target for each registry that has the tag, in column order.
func (s *Screen) places(t *tag) (out []fleet.Target) {
	for i, c := range t.Cells {
		r, ok := s.snap.Fleet.Registry(s.images.Registries[i])
		if ok && c.Digest != "" {
			out = append(out, r.TagTarget(t.nameAt(r.Name), t.Tag))
		}
	}
	return out
}

// nameAt returns the repository's name in the given registry.
func (t *tag) nameAt(at string) string {
	for _, in := range t.In {
		if in.Sync.To.Registry == at {
			return in.Repository.Target
		}
	}
	return t.Repository
}

// chosen is the result of a menu: the command to run.
type chosen struct{ cmd tea.Cmd }

// A choice is a menu entry.
type choice struct {
	key, title, note string
	cmd              tea.Cmd
}

// choose opens a menu, or skips it if there is only one choice. A menu with more choices
// than shortcut keys gets a filter.
func choose(title string, list []choice) tea.Cmd {
	if len(list) == 1 {
		return list[0].cmd
	}
	items := make([]kit.Item, len(list))
	for i, c := range list {
		items[i] = kit.Item{ID: fmt.Sprint(i), Key: c.key, Title: c.title, Note: c.note}
	}
	return screen.Send(screen.Overlay{Dialog: kit.NewMenu(title, items, kit.MenuOptions{Filter: len(items) > 9}), Answer: func(result any) tea.Msg {
		if it, ok := result.(kit.Item); ok {
			return chosen{list[slices.Index(items, it)].cmd}
		}
		return nil
	}})
}

// syncNow builds a plan to copy the missing tags. The scope is the selected syncs, the
// selected tags, their repository, or their whole sync.
func (s *Screen) syncNow() tea.Cmd {
	if s.detail == nil && s.tab != tagsPage {
		var targets []fleet.Target
		for _, p := range s.pairs.Items() {
			targets = append(targets, p.Target)
		}
		if targets == nil {
			return screen.Error("no sync selected")
		}
		return screen.Send(screen.Act{Action: "sync.run", Targets: targets})
	}
	list := s.picked()
	if len(list) == 0 {
		return screen.Error(noTag)
	}
	var choices []choice
	for _, p := range s.pairs.All() {
		choices = append(choices, s.syncChoices(p, list)...)
	}
	if len(choices) == 0 {
		return screen.Error("nothing to sync: the tag is not in the source")
	}
	for i := range choices {
		choices[i].key = fmt.Sprint(i + 1)
	}
	return choose("Sync now", choices)
}

// syncChoices returns the choices for one sync: copy the selected tags that exist at its
// source, their repository, or everything.
func (s *Screen) syncChoices(p *pair, list []*tag) (out []choice) {
	var only, repositories []string
	for _, t := range list {
		for _, in := range t.In {
			if in.Sync.Sync != p.Spec.Name || in.Source == "" && in.State != registry.Unknown {
				continue
			}
			only = append(only, t.name)
			if !slices.Contains(repositories, t.Repository) {
				repositories = append(repositories, t.Repository)
			}
		}
	}
	if only == nil {
		return nil
	}
	run := func(args actions.Args) tea.Cmd {
		return screen.Send(screen.Act{Action: "sync.run", Targets: []fleet.Target{p.Target}, Args: args})
	}
	what := only[0]
	if len(only) > 1 {
		what = fmt.Sprintf("these %d tags", len(only))
	}
	out = append(out, choice{title: what, note: p.Spec.Name, cmd: run(actions.Args{"only": strings.Join(only, ",")})})
	if len(repositories) == 1 {
		out = append(out, choice{title: "all of " + repositories[0], note: p.Spec.Name, cmd: run(actions.Args{"repository": repositories[0]})})
	}
	return append(out, choice{title: "the whole sync", note: p.Spec.Name, cmd: run(nil)})
}

// copyTag builds a plan to copy a tag to a new name. If the registries have different
// images, it asks which to use.
func (s *Screen) copyTag() tea.Cmd {
	list := s.picked()
	switch {
	case len(list) == 0:
		return screen.Error(noTag)
	case len(list) > 1:
		return screen.Error("copy works on one tag at a time")
	}
	t, digests := list[0], map[string]bool{}
	var choices []choice
	for _, p := range s.places(t) {
		digest := t.Cells[slices.Index(s.images.Registries, p.Scope)].Digest
		if !digests[digest] {
			digests[digest] = true
			choices = append(choices, choice{key: fmt.Sprint(len(choices) + 1), title: "from " + p.Scope, note: short(digest),
				cmd: screen.Send(screen.Act{Action: "tag.copy", Targets: []fleet.Target{p}})})
		}
	}
	if len(choices) == 0 {
		return screen.Error("no registry has " + t.name)
	}
	return choose("Copy "+t.name, choices)
}

// deleteTags builds a plan to delete tags. If several registries have them, it asks which
// registry to delete from.
func (s *Screen) deleteTags() tea.Cmd {
	list := s.picked()
	if len(list) == 0 {
		return screen.Error(noTag)
	}
	at := map[string][]fleet.Target{}
	for _, t := range list {
		for _, p := range s.places(t) {
			at[p.Scope] = append(at[p.Scope], p)
		}
	}
	var choices []choice
	var all []fleet.Target
	for _, name := range s.images.Registries {
		if len(at[name]) > 0 {
			all = append(all, at[name]...)
			choices = append(choices, choice{key: fmt.Sprint(len(choices) + 1), title: "from " + name, note: human.Count(len(at[name]), "tag"),
				cmd: screen.Send(screen.Act{Action: "tag.delete", Targets: at[name]})})
		}
	}
	switch {
	case len(choices) == 0:
		return screen.Error("no registry has " + list[0].name)
	case len(choices) > 1:
		choices = append(choices, choice{key: "a", title: "from all registries", note: human.Count(len(all), "tag"), cmd: screen.Send(screen.Act{Action: "tag.delete", Targets: all})})
	}
	what := list[0].name
	if len(list) > 1 {
		what = human.Count(len(list), "tag")
	}
	return choose("Delete "+what, choices)
}

// onTags reports whether a run syncs, copies or deletes tags.
func onTags(r actions.RunRecord) bool {
	return strings.HasPrefix(r.Kind, "sync.") || strings.HasPrefix(r.Kind, "tag.")
}

// cancel cancels one of the active runs on syncs and tags, after confirmation.
func (s *Screen) cancel() tea.Cmd {
	var choices []choice
	for _, r := range s.snap.Runs {
		if onTags(r) && syncs.Going(&r) {
			choices = append(choices, choice{key: fmt.Sprint(len(choices) + 1), title: r.Title, note: r.ID, cmd: screen.Send(screen.RunAct{Run: r.ID, What: "cancel"})})
		}
	}
	if len(choices) == 0 {
		return screen.Error("no run to cancel")
	}
	return choose("Cancel", choices)
}

// copyMenu offers to copy a field of the selected tags or syncs, one per line. Any
// extra clips are listed first.
func (s *Screen) copyMenu(clips ...screen.Clip) tea.Cmd {
	add := func(name, text string) {
		i := slices.IndexFunc(clips, func(c screen.Clip) bool { return c.Title == name })
		switch {
		case text == "":
		case i < 0:
			clips = append(clips, screen.Clip{Title: name, Lines: []string{text}})
		default:
			clips[i].Lines = append(clips[i].Lines, text)
		}
	}
	switch list := s.picked(); {
	case list != nil:
		s.copyTags(list, add)
	default:
		for _, p := range s.pairs.Items() {
			add("name", p.Spec.Name)
			if p.Entry.Err != nil {
				add("error", oneLine(p.Entry.Err))
			}
		}
	}
	if len(clips) == 0 {
		return screen.Error("nothing to copy")
	}
	for i := range clips {
		clips[i].Key = fmt.Sprint(i + 1)
	}
	return screen.AskCopy(s.look.Theme, "this", clips)
}

// copyTags adds the tags' names, their references for docker pull, and their digests.
func (s *Screen) copyTags(list []*tag, add func(name, text string)) {
	for _, t := range list {
		add("name", t.name)
		for _, p := range s.places(t) {
			r, _ := s.snap.Fleet.Registry(p.Scope)
			host := r.Address
			if len(r.Names) > 0 {
				host = r.Names[0]
			}
			add("reference in "+p.Scope, host+"/"+p.Name)
			add("digest in "+p.Scope, t.Cells[slices.Index(s.images.Registries, p.Scope)].Digest)
		}
		for _, r := range t.Running {
			if r.State != registry.Runs {
				add("digest running on "+r.Engine, r.Digest)
			}
		}
	}
}
