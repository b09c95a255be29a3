package console

import (
	"strings"
	"testing"

	"ringside/views/screen"
)

// zoomable is a screen with a preview.
type zoomable struct {
	screen.Screen
	previews *screen.Previews
}

func (z *zoomable) Restyle(l screen.Look) { z.previews = l.Previews }

func (z *zoomable) View() string {
	if z.previews.IsZoomed() {
		return "all preview" + strings.Repeat("\n", strings.Count(z.Screen.View(), "\n"))
	}
	return z.Screen.View()
}

func TestAZoomEndsWithItsView(t *testing.T) {
	r := newRig(t)
	r.press("+")
	r.sees("already has the whole screen")

	home := r.nav.rooms[0]
	r.nav.rooms[0] = screen.NewRoom(home.Name, &zoomable{Screen: home.Screen})
	r.restyle()
	r.resize(r.display.w, r.display.h)
	for _, keys := range [][]string{{"+"}, {"esc"}, {"q"}, {"3", "1"}} {
		r.press("+")
		r.sees("all preview", "esc unzoom")
		r.press(keys...)
		r.misses("all preview", "unzoom")
	}
}

func TestTheHelpCanBeSearched(t *testing.T) {
	r := newRig(t)
	r.press("?", "/", "q")
	r.sees("close this view")
	r.misses("go to services")

	r.press("esc", "/", "r", "e", "d", "r")
	r.sees("redraw the screen")
	r.misses("close this view")

	r.press("x")
	r.sees("no match")

	r.press("esc", "/", "r", "e", "s", "u", "m", "e", "space", "r", "u", "n")
	r.sees("on another page: ")
	r.press("esc", "esc")
	r.misses("Keys:")
}
