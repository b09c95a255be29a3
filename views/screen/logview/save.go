package logview

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/human"
	"ringside/backends/base/redact"
	"ringside/backends/base/secrets"
	"ringside/views/kit"
	"ringside/views/screen"
)

// save writes the listed lines to a new file in the working directory.
func (p *Page) save() tea.Cmd {
	name := "search"
	if p.followed != nil {
		name = p.followed.Subjects[0].Name
	}
	name += time.Now().Format("-20060102-150405.log")

	lines := p.list().pane.Lines()
	return func() tea.Msg {
		for i := range lines {
			lines[i].Text = redact.Text(lines[i].Text)
		}
		path, err := writeLog(name, lines)
		if err != nil {
			return screen.Toast{Bad: true, Text: "could not save the log: " + err.Error()}
		}
		return screen.Toast{Text: fmt.Sprintf("%s saved to %s", human.Count(len(lines), "line"), path)}
	}
}

// writeLog creates a file that only its owner can read. If the name is taken, it picks
// another rather than overwrite the file.
func writeLog(name string, lines []kit.LogLine) (path string, err error) {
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
