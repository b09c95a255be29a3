package ptytest

import (
	"cmp"
	"fmt"
	"html"
	"strings"
	"time"
	"unicode/utf8"
)

// Frame is a copy of the screen, along with its duration in an animation.
type Frame struct {
	cells [][]cell
	shown time.Duration
}

// Sizes in pixels, and the default colours.
const (
	cellW, cellH, baseline, margin = 9, 18, 14, 12
	defaultInk, defaultBack        = "#d0d0d0", "#1c1c1c"
)

// SVG draws frames as an image that needs no script or font file. Multiple frames form a
// looping CSS animation; viewers without animation support show the last one.
//
// The frames are laid out side by side on a strip that moves behind a window. Each distinct
// line is defined once, which keeps a long recording small.
func SVG(title string, frames ...Frame) string {
	w, h := len(frames[0].cells[0])*cellW, len(frames[0].cells)*cellH
	var total, at time.Duration
	for _, f := range frames {
		total += f.shown
	}
	var defs, strip, steps strings.Builder
	ids := map[string]int{}
	for i, f := range frames {
		x := (i - len(frames) + 1) * (w + 2*margin) // the last frame is at 0
		fmt.Fprintf(&steps, "%.2f%%{transform:translateX(%dpx)}", 100*float64(at)/float64(max(total, 1)), -x)
		at += f.shown
		fmt.Fprintf(&strip, `<g transform="translate(%d %d)">`, x+margin, margin)
		for y, cells := range f.cells {
			line := drawLine(cells)
			if line == "" {
				continue
			}
			if _, ok := ids[line]; !ok {
				ids[line] = len(ids)
				fmt.Fprintf(&defs, "<g id=\"l%d\">%s</g>\n", ids[line], line)
			}
			fmt.Fprintf(&strip, `<use href="#l%d" y="%d"/>`, ids[line], y*cellH)
		}
		strip.WriteString("</g>\n")
	}
	style := `text{font-family:"DejaVu Sans Mono",Menlo,Consolas,"Liberation Mono",monospace;font-size:15px}rect,path{shape-rendering:crispEdges}`
	if len(frames) > 1 {
		style += fmt.Sprintf("@keyframes play{%s}#strip{animation:play %.1fs step-end infinite}@media(prefers-reduced-motion:reduce){#strip{animation:none}}", &steps, total.Seconds())
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" role="img">
<title>%s</title>
<style>%s</style>
<defs>
%s</defs>
<rect width="100%%" height="100%%" rx="8" fill="%s"/>
<g id="strip" fill="%s">
%s</g>
</svg>
`, w+2*margin, h+2*margin, html.EscapeString(title), style, &defs, defaultBack, defaultInk, &strip)
}

func (p pen) colours() (ink, back string) {
	if p.reverse {
		return cmp.Or(p.back, defaultBack), cmp.Or(p.ink, defaultInk)
	}
	return p.ink, p.back
}

// drawLine draws a line in runs of cells that share a pen.
func drawLine(cells []cell) string {
	var b strings.Builder
	for from, to := 0, 0; from < len(cells); from = to {
		p := cells[from].pen
		for to < len(cells) && cells[to].pen == p {
			to++
		}
		ink, back := p.colours()
		if back != "" {
			fmt.Fprintf(&b, `<rect x="%d" width="%d" height="%d" fill="%s"/>`, from*cellW, (to-from)*cellW, cellH, back)
		}
		body, attrs := drawRun(cells[from:to], from*cellW), ""
		if ink != "" {
			attrs += ` fill="` + ink + `"`
		}
		if p.bold {
			attrs += ` font-weight="700"`
		}
		if p.underline {
			attrs += ` text-decoration="underline"`
		}
		if body != "" && attrs != "" {
			body = "<g" + attrs + ">" + body + "</g>"
		}
		b.WriteString(body)
	}
	return b.String()
}

// drawRun draws cells starting at column x. Fonts differ in width, so each phrase is
// stretched to its columns and each symbol is positioned separately.
func drawRun(cells []cell, x int) string {
	ascii := func(i int) bool { return i < len(cells) && len(cells[i].text) == 1 && cells[i].text != " " }
	var text, path strings.Builder
	for i := 0; i < len(cells); {
		c, n := cells[i].text, 1
		r, _ := utf8.DecodeRuneInString(c)
		switch boxes := shape(r); {
		case c == " " || c == "":
		case boxes != nil:
			for len(boxes) == 1 && boxes[0].w == cellW && i+n < len(cells) && cells[i+n].text == c {
				n++
			}
			for _, b := range boxes {
				w := b.w + (n-1)*cellW
				fmt.Fprintf(&path, "M%d %dh%dv%dh-%dz", x+i*cellW+b.x, b.y, w, b.h, w)
			}
		case ascii(i):
			for ascii(i+n) || ascii(i+n+1) && cells[i+n].text == " " {
				c += cells[i+n].text
				n++
			}
			fmt.Fprintf(&text, `<text x="%d" y="%d" textLength="%d">%s</text>`, x+i*cellW, baseline, n*cellW, html.EscapeString(c))
		default:
			fmt.Fprintf(&text, `<text x="%d" y="%d">%s</text>`, x+i*cellW, baseline, html.EscapeString(c))
		}
		i += n
	}
	if path.Len() > 0 {
		fmt.Fprintf(&text, `<path d="%s"/>`, &path)
	}
	return text.String()
}

type box struct{ x, y, w, h int }

var (
	left, right  = box{0, 9, 5, 1}, box{4, 9, 5, 1}
	up, down     = box{4, 0, 1, 10}, box{4, 9, 1, 9}
	across, tall = box{0, 9, cellW, 1}, box{4, 0, 1, cellH}

	lines = map[rune][]box{
		'─': {across}, '━': {{0, 8, cellW, 3}}, '│': {tall}, '┌': {right, down}, '┐': {left, down}, '└': {right, up}, '┘': {left, up},
		'├': {tall, right}, '┤': {tall, left}, '┬': {across, down}, '┴': {across, up}, '┼': {across, tall},
		'■': {{1, 6, 7, 7}}, '□': {{1, 6, 7, 1}, {1, 12, 7, 1}, {1, 6, 1, 7}, {7, 6, 1, 7}},
	}
)

// shape returns the rectangles that make up a line-drawing or block character, or nil for
// any other character. If drawn with a font, these characters would leave gaps or overlap.
func shape(r rune) []box {
	switch {
	case r >= '▁' && r <= '█':
		h := int(r-'▁'+1) * cellH / 8
		return []box{{0, cellH - h, cellW, h}}
	case r >= '▉' && r <= '▏':
		return []box{{0, 0, int('▏'-r+1) * cellW / 8, cellH}}
	}
	return lines[r]
}
