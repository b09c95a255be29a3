package console

import (
	"strings"
	"testing"
)

func TestWhatATerminalLacks(t *testing.T) {
	for env, want := range map[string][2]bool{ // UTF-8, colour
		"TERM=xterm LANG=en_US.UTF-8":                         {false, false},
		"TERM=xterm LANG=ja_JP.utf8":                          {false, false},
		"TERM=xterm LC_CTYPE=UTF-8 LANG=C":                    {false, false},
		"TERM=xterm":                                          {false, false},
		"TERM=vte-256color":                                   {false, false},
		"TERM=xterm LANG=C":                                   {true, false},
		"TERM=xterm LANG=en_US.UTF-8 LC_ALL=de_DE.ISO-8859-1": {true, false},
		"TERM=vt100":                                          {true, true},
		"TERM=vt220 LANG=C.UTF-8":                             {false, true},
		"TERM=xterm-mono":                                     {false, true},
	} {
		getenv := func(name string) string {
			_, rest, _ := strings.Cut(" "+env, " "+name+"=")
			value, _, _ := strings.Cut(rest, " ")
			return value
		}
		if got := [2]bool{lacksUTF8(getenv), lacksColour(getenv)}; got != want {
			t.Errorf("%s: lacks UTF-8 and colour: %v, want %v", env, got, want)
		}
	}
}
