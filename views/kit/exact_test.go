package kit

import (
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"

	"ringside/views/kit/kittest"
)

// exactFields returns each kind of field whose text is executed. It stores what it accepts in got.
func exactFields(got *string) map[string]func(tea.Msg) {
	var prompt Prompt
	prompt.Open(NewTheme(true, false), PromptOptions{Exact: true, Enter: func(line string) (tea.Cmd, error) {
		*got = line
		return nil, nil
	}})
	form := NewForm("run", "", []Field{{Name: "command", Exact: true}})
	menu := NewMenu("image", nil, MenuOptions{Filter: true, Typed: func(text string) Item { return Item{ID: text, Title: text} }})

	return map[string]func(tea.Msg){
		"prompt": func(msg tea.Msg) { prompt.Key(msg) },
		"form": func(msg tea.Msg) {
			if _, result, done := form.Update(msg); done {
				*got = result.(map[string]string)["command"]
			}
		},
		"menu": func(msg tea.Msg) {
			if _, result, done := menu.Update(msg); done {
				*got = result.(Item).ID
			}
		},
	}
}

func TestExecutedTextIsKeptOrRefused(t *testing.T) {
	paste := func(text string) tea.Msg { return tea.PasteMsg{Content: text} }
	full := strings.Repeat("x", inputMost)
	for name, c := range map[string]struct {
		input []tea.Msg
		want  string // "" if it is refused
	}{
		"one line":            {[]tea.Msg{paste("ls  '東 京'\r\n")}, "ls  '東 京'"},
		"one line in pieces":  {[]tea.Msg{paste("ls"), paste(" "), paste("a\r"), paste("\n")}, "ls a"},
		"just fits":           {[]tea.Msg{paste(full + "\n")}, full},
		"cleared":             {[]tea.Msg{paste("a\nb"), kittest.Key("ctrl+u"), paste("ls")}, "ls"},
		"two lines":           {input: []tea.Msg{paste("rm a/cache\nls a\n")}},
		"carriage return":     {input: []tea.Msg{paste("rm a/cache\rls a")}},
		"line by line":        {input: []tea.Msg{paste("rm a/cache\n"), paste("ls a")}},
		"line before another": {input: []tea.Msg{paste("ls a"), kittest.Key("home"), paste("rm a/cache\n")}},
		"edited afterwards":   {input: []tea.Msg{paste("rm a/cache\nls a/"), kittest.Key("backspace")}},
		"tab":                 {input: []tea.Msg{paste("cut -d'\t'")}},
		"invisible":           {input: []tea.Msg{paste("rm a\u200b")}},
		"too long":            {input: []tea.Msg{paste(full + "/cache")}},
		"typed past the end":  {input: []tea.Msg{paste(full), kittest.Key("y")}},
	} {
		var got string
		for field, send := range exactFields(&got) {
			got = ""
			for _, msg := range c.input {
				send(msg)
			}
			send(kittest.Key("enter"))
			if got != c.want {
				t.Errorf("%s in a %s: got %.40q, want %.40q", name, field, got, c.want)
			}
		}
	}
}
