package logview

import (
	"fmt"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/human"
	"ringside/backends/base/redact"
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
			lines[i].Text = redact.Log(lines[i].Text)
		}
		path, err := screen.SaveFile(name, formatLog(lines))
		if err != nil {
			return screen.Toast{Bad: true, Text: "could not save the log: " + err.Error()}
		}
		return screen.Toast{Text: fmt.Sprintf("%s saved to %s", human.Count(len(lines), "line"), path)}
	}
}

func formatLog(lines []kit.LogLine) string {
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
	return b.String()
}
