package ptytest

import (
	"encoding/xml"
	"strings"
	"testing"
	"time"
)

func TestSVG(t *testing.T) {
	frame := func(output string, shown time.Duration) Frame {
		term := newVT(20, 2)
		term.write([]byte(output))
		return Frame{term.cells, shown}
	}
	const head = "\x1b[1;38;5;196ma <b>\x1b[m ──\r\n"
	svg := SVG("x & y", frame(head+"one", time.Second), frame(head+"\x1b[7mtwo", 3*time.Second))
	if err := xml.Unmarshal([]byte(svg), new(struct{})); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`<g fill="#ff0000" font-weight="700"><text x="0" y="14" textLength="45">a &lt;b&gt;</text></g>`, // defined once, used by both frames
		`<path d="M54 9h18v1h-18z"/>`,
		`<rect x="0" width="27" height="18" fill="#d0d0d0"/>`,
		"0.00%{transform:translateX(204px)}25.00%{transform:translateX(0px)}",
	} {
		if n := strings.Count(svg, want); n != 1 {
			t.Errorf("%d times %s in\n%s", n, want, svg)
		}
	}
}
