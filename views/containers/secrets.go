package containers

import (
	"strconv"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/secrets"
	"ringside/backends/docker"
	"ringside/views/screen"
)

// shown returns the container details to display, with secrets masked unless revealed. It
// returns nil until the container has been inspected.
func (d *detail) shown() *docker.Detail {
	if d.reveal && d.facts != nil && d.facts.Plain != nil {
		return d.facts.Plain
	}
	return d.facts
}

// environment lists the environment variables.
func (d *detail) environment() []string {
	if d.facts == nil {
		return d.waiting()
	}
	theme := d.s.look.Theme
	hidden := 0
	var out []string
	for _, v := range d.shown().Env {
		value := v.Value
		if value == secrets.Masked {
			value = theme.Warn.Paint(value)
		}
		if v.Secret {
			hidden++
		}
		out = append(out, theme.Dim.Paint(v.Name+"=")+value)
	}
	switch {
	case len(out) == 0:
		return []string{theme.Dim.Paint("no variables")}
	case d.reveal:
		out = append(out, "", theme.Warn.Paint("secrets are visible; v masks them"))
	case hidden > 0:
		out = append(out, "", theme.Dim.Paint("masked: "+strconv.Itoa(hidden)+"; v shows them"))
	}
	return out
}

// copyVariable offers each value as it is shown, so a secret must be revealed first.
func (d *detail) copyVariable() tea.Cmd {
	clips := []screen.Clip{{Key: "t", Title: "this text", Lines: []string{d.pane.Text()}, Long: true}}
	for _, v := range d.shown().Env {
		clips = append(clips, screen.Clip{Title: "$" + v.Name, Lines: []string{v.Value}})
	}
	return d.s.copyMenu(d.items(), clips...)
}
