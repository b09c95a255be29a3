package lists

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/human"
	"ringside/backends/base/secrets"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// Log is the viewer for the logs of containers, hosts and daemons.
type Log struct {
	Pane   *kit.LogPane
	Prompt kit.Prompt
	Query  string
	only   string
}

var logMoves = map[keymap.ID]func(*kit.LogPane){
	keymap.Up:       func(p *kit.LogPane) { p.Move(-1) },
	keymap.Down:     func(p *kit.LogPane) { p.Move(1) },
	keymap.PageUp:   func(p *kit.LogPane) { p.Page(-1) },
	keymap.PageDown: func(p *kit.LogPane) { p.Page(1) },
	keymap.HalfUp:   func(p *kit.LogPane) { p.HalfPage(-1) },
	keymap.HalfDown: func(p *kit.LogPane) { p.HalfPage(1) },
	keymap.First:    func(p *kit.LogPane) { p.Jump(false) },
	keymap.Last:     func(p *kit.LogPane) { p.Jump(true) },
	keymap.Left:     func(p *kit.LogPane) { p.Scroll(-1) },
	keymap.Right:    func(p *kit.LogPane) { p.Scroll(1) },
	keymap.Next:     func(p *kit.LogPane) { p.Next(1) },
	keymap.Previous: func(p *kit.LogPane) { p.Next(-1) },
	keymap.Wrap:     func(p *kit.LogPane) { p.SetWrap(!p.Wrapped()) },
	keymap.Times:    func(p *kit.LogPane) { p.SetTimes((p.Times() + 1) % (kit.TimesAge + 1)) },
	keymap.Streams:  func(p *kit.LogPane) { p.SetStreams((p.Streams() + 1) % (kit.StreamsErr + 1)) },
}

// Do handles the keys that need only the loaded lines.
func (l *Log) Do(t *kit.Theme, id keymap.ID) {
	if move, ok := logMoves[id]; ok {
		move(l.Pane)
	}
	switch id {
	case keymap.Follow:
		l.Pane.SetFollow(!l.Pane.Following())
	case keymap.Search:
		l.AskSearch(t, func(q string) (tea.Cmd, error) { l.setQuery(q); return nil, nil })
	case keymap.Filter:
		l.Prompt.Open(t, kit.PromptOptions{Title: "only", Hint: "text or regular expression, !not", Value: l.only, Live: l.Pane.Only,
			Enter: func(q string) (tea.Cmd, error) { l.setFilter(q); return nil, nil },
			Esc:   func() { l.setFilter("") }})
	}
}

// AskSearch asks what to search for, and passes that to search.
func (l *Log) AskSearch(t *kit.Theme, search func(string) (tea.Cmd, error)) {
	l.Prompt.Open(t, kit.PromptOptions{Title: "search", Hint: "text or regular expression", Value: l.Query, Live: l.Pane.Search,
		Enter: search, Esc: func() { l.setQuery("") }})
}

func (l *Log) setQuery(q string) {
	l.Query = q
	l.Pane.Search(q)
}

func (l *Log) setFilter(q string) {
	l.only = q
	l.Pane.Only(q)
}

// Back clears the filter or, failing that, the search. It reports whether there was either.
func (l *Log) Back() bool {
	switch {
	case l.only != "":
		l.setFilter("")
	case l.Query != "":
		l.setQuery("")
	default:
		return false
	}
	return true
}

// Save writes the loaded lines to a new file in the working directory.
func (l *Log) Save(name string) tea.Cmd {
	lines := l.Pane.Lines()
	return func() tea.Msg { return SaveLog(name, lines) }
}

// SaveLog is WriteLog, and returns the message that says how it went.
func SaveLog(name string, lines []kit.LogLine) screen.Toast {
	path, err := WriteLog(name, lines)
	if err != nil {
		return screen.Toast{Bad: true, Text: "could not save the log: " + err.Error()}
	}
	return screen.Toast{Text: fmt.Sprintf("%s saved to %s", human.Count(len(lines), "line"), path)}
}

// WriteLog creates a file that only its owner can read. If the name is taken, it picks
// another rather than overwrite the file.
func WriteLog(name string, lines []kit.LogLine) (path string, err error) {
	name = strings.Map(func(r rune) rune {
		if r == '-' || r == '.' || r == '_' || r >= '0' && r <= '9' || r >= 'A' && r <= 'Z' || r >= 'a' && r <= 'z' {
			return r
		}
		return '_'
	}, name)
	base, ext := strings.TrimSuffix(name, filepath.Ext(name)), filepath.Ext(name)
	var f *os.File
	for n := 1; ; n++ {
		path = name
		if n > 1 {
			path = fmt.Sprintf("%s-%d%s", base, n, ext)
		}
		if path, err = filepath.Abs(path); err != nil {
			return "", err
		}
		f, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err == nil {
			break
		}
		if !errors.Is(err, os.ErrExist) || n == 100 {
			return "", err
		}
	}
	var b strings.Builder
	for _, l := range lines {
		b.WriteString(l.At.UTC().Format("2006-01-02T15:04:05.000000000Z"))
		for _, part := range []struct {
			text string
			on   bool
		}{{l.Source, l.Source != ""}, {"stderr", l.Err}, {"ringside:", l.Note}, {l.Text, true}} {
			if part.on {
				b.WriteString(" " + part.text)
			}
		}
		b.WriteByte('\n')
	}
	_, err = f.WriteString(secrets.Mask(b.String()))
	return path, errors.Join(err, f.Close())
}
