package screen

import (
	"reflect"
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/fleet"
	"ringside/keymap"
)

// An Heir is a screen that can go on where the user was in the screen that it replaces after a reload.
// It is called after its first Refresh, with a screen of its own type, which is closed afterwards.
type Heir interface {
	Inherit(earlier Screen) tea.Cmd
}

// Lasting marks a screen that knows the fleet only from its snapshots, so a reload keeps it.
type Lasting interface{ LastsThroughReloads() }

// Inherit puts a new room in the place of an earlier one, and closes that.
func (r *Room) Inherit(earlier *Room, snap Snapshot) tea.Cmd {
	var cmds []tea.Cmd
	shown := r.Screen.Name()
	r.snap = snap

	for _, old := range earlier.screens {
		i := slices.IndexFunc(r.screens, func(s Screen) bool { return s.Name() == old.Name() })
		if i < 0 {
			old.Close()
			continue
		}
		if old == earlier.Screen && !earlier.Unused {
			shown = old.Name()
		}

		if _, lasts := old.(Lasting); lasts {
			r.screens[i] = old
			old.Restyle(r.look)
			cmds = append(cmds, old.Refresh(snap))
			continue
		}

		r.Screen = r.screens[i]
		r.settled(nil)
		cmds = append(cmds, r.Screen.Refresh(snap), inheritPlace(r.Screen, old))
		old.Close()
	}

	enter := r.Enter(shown)
	return tea.Batch(append(cmds, enter)...)
}

func inheritPlace(s, old Screen) tea.Cmd {
	heir, isHeir := s.(Heir)
	if !isHeir || reflect.TypeOf(s) != reflect.TypeOf(old) {
		return nil
	}

	cmd := heir.Inherit(old)
	if !old.Strip().Over || s.Strip().Over {
		return cmd
	}

	open := s.Do(keymap.Open)
	isSame := slices.EqualFunc(s.Selection(), old.Selection(), func(a, b fleet.Target) bool { return a.Key() == b.Key() })
	if s.Strip().Over && !isSame { // the subject is gone, and the cursor is on another
		s.Back()
		return cmd
	}
	return tea.Batch(cmd, open)
}
