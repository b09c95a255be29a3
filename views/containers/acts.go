package containers

import (
	"fmt"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/shellquote"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/screen"
)

const nothing = "no container selected"

func targets(items []*item) []fleet.Target {
	out := make([]fleet.Target, len(items))
	for i, it := range items {
		out[i] = it.target()
	}
	return out
}

// acts opens the action menu for the containers.
func (s *Screen) acts(items []*item) tea.Cmd {
	if len(items) == 0 {
		return screen.Error(nothing)
	}
	return screen.Send(screen.Menu{Targets: targets(items)})
}

// projectActs opens the action menu for the whole projects of the containers, each on its own engine.
func (s *Screen) projectActs(items []*item) tea.Cmd {
	wanted := map[[2]string]bool{}
	for _, it := range items {
		wanted[[2]string{it.src.spec.Name, it.c.Project}] = true
	}

	var members []*item
	for _, p := range s.list().parts {
		for _, it := range p.items {
			if it.c.IsProjectMember() && wanted[[2]string{p.spec.Name, it.c.Project}] {
				members = append(members, it)
			}
		}
	}
	if members == nil {
		return screen.Error("select a container of a Compose project")
	}
	return s.acts(members)
}

// act requests a plan.
func (s *Screen) act(id keymap.ID, items []*item) tea.Cmd {
	if len(items) == 0 {
		return screen.Error(nothing)
	}
	return screen.Send(screen.ActOnContainers(id, containersOf(items)))
}

func containersOf(items []*item) (all []*docker.Container) {
	for _, it := range items {
		all = append(all, it.c)
	}
	return all
}

// clips lists the container fields that can be copied.
func (s *Screen) clips() []screen.ClipOf[*item] {
	return []screen.ClipOf[*item]{
		{Key: "n", Title: "name", Text: func(it *item) string { return it.c.Name }},
		{Key: "i", Title: "ID", Text: func(it *item) string { return it.c.ID }},
		{Key: "d", Title: "digest", Text: func(it *item) string { return it.c.Digest }},
		{Key: "m", Title: "image", Text: func(it *item) string { return fullImage(it.c) }},
		{Key: "s", Title: "docker command", Text: dockerCommand},
		{Key: "J", Title: "row as JSON", Text: func(it *item) string { return it.src.row(it.c, s.now()).JSON() }, Long: true},
	}
}

// copyMenu opens the copy menu: the view's own entries first, then the container fields,
// with one line per container.
func (s *Screen) copyMenu(items []*item, first ...screen.Clip) tea.Cmd {
	if len(items) == 0 {
		return screen.Error(nothing)
	}
	title := items[0].title()
	if len(items) > 1 {
		title = fmt.Sprintf("%d containers", len(items))
	}
	return screen.AskCopy(s.look.Theme, title, append(first, screen.Clips(items, s.clips())...))
}

// dockerCommand returns a shell command that follows the container's log on its engine.
func dockerCommand(it *item) string {
	where := ""
	switch e := it.src.spec; {
	case e.Context != "":
		where = " --context " + shellquote.Join(e.Context)
	case e.Address != "":
		where = " -H " + shellquote.Join(e.Address)
	}
	return "docker" + where + " logs -f --tail 100 " + shellquote.Join(it.c.Name)
}
