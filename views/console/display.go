package console

import (
	"fmt"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/graphview"
	"ringside/views/screen/logview"
	"ringside/views/screen/whyview"
)

// display is what the terminal can show.
type display struct {
	w, h       int
	dark       bool
	colours    bool // the terminal supports colour
	lacksGreys bool // but only 16 colours
	slow       bool // its link is slow
	look       screen.Look
}

// Rows outside the body: the header and tabs above it, the hints below.
const (
	above = 2
	below = 1

	minWidth, minHeight = 60, 15
)

func (d *display) isTooSmall() bool { return d.w < minWidth || d.h < minHeight }

func (d *display) drawTooSmall() string {
	lines := []string{
		"This window is too small.",
		fmt.Sprintf("It is %dx%d; Ringside needs %dx%d.", d.w, d.h, minWidth, minHeight),
		"Make it larger, or press q to quit.",
	}
	top := max(0, (d.h-len(lines))/2)
	out := make([]string, 0, d.h)
	for range top {
		out = append(out, "")
	}
	for _, l := range lines {
		out = append(out, strings.Repeat(" ", max(0, (d.w-kit.Width(l))/2))+l)
	}
	return strings.Join(kit.Lines(strings.Join(out, "\n"), d.w, d.h), "\n")
}

// place renders a dialog and returns its centred position.
func (d *display) place(overlay kit.Overlay) (box []string, x, y int) {
	switch overlay.(type) {
	case *logview.Page, *graphview.Page, *whyview.Page:
		return strings.Split(overlay.View(d.w, d.h-above), "\n"), 0, above
	}

	box = strings.Split(overlay.View(d.w-2, d.h-2), "\n")
	w := 0
	for _, l := range box {
		w = max(w, kit.Width(l))
	}
	return box, max(0, (d.w-w)/2), max(0, (d.h-len(box))/2)
}

// dim fades the page behind a plan or the card, so that their colours stand out. It is
// skipped on slow links to avoid the repaint.
func (d *display) dim(frame []string, overlay kit.Overlay) {
	_, plan := overlay.(*planDialog)
	_, greeting := overlay.(*card)
	greeting = greeting && d.w < 2*cardWidth // on a wide screen, Home keeps its colours
	if d.slow || !d.colours || !plan && !greeting {
		return
	}
	for y := above; y < len(frame)-below; y++ {
		frame[y] = d.look.Theme.Border.Paint(ansi.Strip(frame[y]))
	}
}
