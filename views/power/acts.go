package power

import (
	"fmt"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/screen"
)

const nothing = "no host selected"

func targets(items []*item) []fleet.Target {
	out := make([]fleet.Target, len(items))
	for i, it := range items {
		out[i] = it.target()
	}
	return out
}

// acts is the set of keys that start an action. Each key ID is also the action's ID.
var acts = map[keymap.ID]bool{keymap.ActOn: true, keymap.ActOff: true, keymap.ActForce: true, keymap.ActCycle: true,
	keymap.ActReset: true, keymap.ActBoot: true, keymap.ActIdentify: true}

// clips lists the host fields that can be copied.
func (s *Screen) clips() []screen.ClipOf[*item] {
	return []screen.ClipOf[*item]{
		{Key: "n", Title: "name", Text: func(it *item) string { return it.Spec.Name }},
		{Key: "b", Title: "BMC address", Text: func(it *item) string { return it.bmcAddress() }},
		{Key: "s", Title: "SSH address", Text: func(it *item) string {
			if it.Spec.SSH == nil {
				return ""
			}
			return it.Spec.SSH.Address
		}},
		{Key: "J", Title: "row as JSON", Text: func(it *item) string {
			return rowOf(&it.Host, byHost(s.snap.Asked)[it.Spec.Name], s.snap.Now).JSON()
		}, Long: true},
	}
}

// copyMenu opens the copy menu. It lists the view's own entries first, then the host fields
// (one line per host), and finally the names as a range that the filter and CLI accept.
func (s *Screen) copyMenu(items []*item, first ...screen.Clip) tea.Cmd {
	if len(items) == 0 {
		return screen.Error(nothing)
	}
	title, clips := items[0].Spec.Name, append(first, screen.Clips(items, s.clips())...)
	if len(items) > 1 {
		title = fmt.Sprintf("%d hosts", len(items))
		names := make([]string, len(items))
		for i, it := range items {
			names[i] = it.Spec.Name
		}
		clips = append(clips, screen.Clip{Key: "r", Title: "names as a range", Lines: []string{fleet.Fold(names)}})
	}
	return screen.AskCopy(s.look.Theme, title, clips)
}
