package shellquote

import "testing"

func TestJoin(t *testing.T) {
	for word, want := range map[string]string{
		"--image=team/web:1.9": "echo --image=team/web:1.9",
		"":                     "echo ''",
		"=ls":                  "echo '=ls'",
		"~/$HOME":              "echo '~/$HOME'",
		"line\n":               "echo 'line\n'",
		"it's; true":           `echo 'it'\''s; true'`,
	} {
		if got := Join("echo", word); got != want {
			t.Errorf("%q: got %s, want %s", word, got, want)
		}
	}
}
