package services

import (
	"fmt"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
)

// usualShares are the stages for a service that has none of its own.
var usualShares = []int{5, 25}

// swapWithCanary requests a swap in stages.
func (s *Screen) swapWithCanary() tea.Cmd {
	it, shares := s.current(), usualShares
	if it == nil {
		return screen.Error(nothing)
	}
	if it.svc.InPlace {
		return screen.Error("no canary for " + it.Service + ": an in-place service runs only one release")
	}
	if own := it.svc.Canary.Shares; own != nil {
		shares = own
	}
	return screen.Send(screen.Act{Action: "service.swap", Targets: []fleet.Target{it.target()}, Args: actions.Args{"canary": fleet.FormatShares(shares)}})
}

// percent returns a colour's share of the users during a canary.
func (d *detail) percent(c fleet.Colour) int {
	share := d.it.svc.Share()
	if c == share.To {
		return share.Percent
	}
	return 100 - share.Percent
}

// shareBar draws a colour's share as a number and a bar.
func (d *detail) shareBar(c fleet.Colour, w int) string {
	t, n := d.s.look.Theme, d.percent(c)
	text := fmt.Sprintf("%d %% of users", n)
	return d.ink(c).Paint(text) + " " + t.Bar(float64(n)/100, max(1, min(20, w-len("100 % of users "))))
}

// split draws an arrow to each colour, with its share.
func (d *detail) split(w, side int) string {
	t := d.s.look.Theme
	over := func(c fleet.Colour) string {
		return kit.Fit(" "+d.ink(c).Paint(t.Glyph.Down)+" "+d.shareBar(c, side-4), side, false, t.Glyph.Ellipsis)
	}
	return over(fleet.Blue) + strings.Repeat(" ", w-2*side) + over(fleet.Green)
}

// shares adds a line with both shares, if there is a canary.
func (d *detail) shares(s sides) {
	if d.it.svc.Share().Percent > 0 {
		s.both("share", func(c *deployed.ColourState) string { return d.shareBar(c.Colour, s.w) }, &d.it.svc.Blue, &d.it.svc.Green)
	}
}

// canarySentence says who is on the canary, and what to do next.
func (d *detail) canarySentence() string {
	t, svc := d.s.look.Theme, d.it.svc
	on := fmt.Sprintf("%d %% of users are on %s.", svc.Share().Percent, d.release(svc.Share().To))
	if d.it.going != nil && !d.it.underWay() {
		return t.Bad.Paint(t.Glyph.Bad+" Not watched:") + " " + on + " b ends it, u resumes."
	}
	return on + " P promotes it, Q aborts."
}
