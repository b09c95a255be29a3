package serial

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestFilter(t *testing.T) {
	t.Parallel()
	const menu = "\x1b[2J\x1b[1;1H\x1b[?25l\x1b[1;37;44m設定\b\r\n"
	for in, want := range map[string]string{
		menu:                        menu,
		"a\x1b]52;c;cm0=\ab":        "ab", // clipboard
		"a\x1bP$qm\x1b\\b":          "ab",
		"a\x1b[6n\x1b[c\x1b[21tb":   "ab", // queries
		"a\x1b[?1049h\x1b[>4;2mb":   "ab", // modes
		"a\x1bc\x1b(0\x05\u009b6nb": "a6nb",
		"a\x9b\xffb":                "ab",
	} {
		var out strings.Builder
		if _, err := io.Copy(&filter{to: &out}, iotest.OneByteReader(strings.NewReader(in))); err != nil || out.String() != want {
			t.Errorf("%q became %q (%v)", in, out.String(), err)
		}
	}
}

func TestKeyboardEnds(t *testing.T) {
	t.Parallel()
	if got, err := io.ReadAll(keyboard{strings.NewReader("ls\r\x1dreboot\r"), "\x1d"}); err != nil || string(got) != "ls\r" {
		t.Errorf("%q, %v", got, err)
	}
}
