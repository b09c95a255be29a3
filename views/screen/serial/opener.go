package serial

import (
	"context"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
)

// Opener opens serial consoles for a page, which must pass its messages to Update.
type Opener struct {
	bmcs     *bmc.Set
	readOnly bool
}

// NewOpener returns an Opener for a fleet's BMCs.
func NewOpener(bmcs *bmc.Set, readOnly bool) *Opener { return &Opener{bmcs, readOnly} }

// Every page gets every message, so these name their Opener.
type (
	ended struct {
		by   *Opener
		host string
		err  error
	}
	takeWanted struct {
		by   *Opener
		host string
	}
)

// Open hands the terminal to a host's console.
func (o *Opener) Open(host string) tea.Cmd { return o.start(host, &Session{}) }

func (o *Opener) start(host string, s *Session) tea.Cmd {
	c, ok := o.bmcs.Controller(host)
	switch {
	case o.readOnly:
		return screen.Error("cannot open a console: Ringside is read-only")
	case !ok:
		return screen.Error(host + " has no BMC")
	}

	s.Context, s.BMC = context.Background(), c
	return screen.Send(screen.Borrow{Run: s, Done: func(err error) tea.Msg { return ended{o, host, err} }})
}

// Update reports why a console has ended, and offers to take one that is in use.
func (o *Opener) Update(msg tea.Msg) tea.Cmd {
	if m, ok := msg.(takeWanted); ok && m.by == o {
		return o.start(m.host, &Session{Take: true})
	}

	m, ok := msg.(ended)
	switch {
	case !ok, m.by != o, m.err == nil:
		return nil
	case fleet.TroubleOf(m.err) != bmc.Taken:
		return screen.Error(m.host + ": " + fleet.Short(m.err))
	}

	ask := kit.NewAsk("Console in use", "A colleague or a running install is using the console of "+m.host+". Taking over disconnects them.", "take it", "cancel")
	return screen.Send(screen.Overlay{Dialog: ask, Answer: func(result any) tea.Msg {
		if result == true {
			return takeWanted{o, m.host}
		}
		return nil
	}})
}

// Wanted asks the Hosts page to open a host's console, from whatever page is showing.
type Wanted struct{ Host string }
