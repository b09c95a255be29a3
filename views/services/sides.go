package services

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/running/verdict"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/releases"
)

// Widths of the label column next to the two colours. It grows for the names of roles.
const (
	sideName    = 10
	sideNameMax = 20
)

// sides writes the values of both colours side by side. Blue is always on the left, so
// nothing moves after a swap.
type sides struct {
	*kit.Sheet
	label, w int // widths of the labels, and of one side
}

// put adds a line. The values may contain styles.
func (s sides) put(name string, blue, green string) {
	t := s.Theme
	s.Lines = append(s.Lines, t.Dim.Paint(kit.Fit(name, s.label, false, t.Glyph.Ellipsis))+" "+
		kit.Fit(blue, s.w, false, t.Glyph.Ellipsis)+"  "+kit.Cut(green, s.w, t.Glyph.Ellipsis))
}

// both adds a line with the value that the function of returns for each colour.
func (s sides) both(name string, of func(*deployed.ColourState) string, blue, green *deployed.ColourState) {
	s.put(name, of(blue), of(green))
}

// colours renders both colours side by side.
func (d *detail) colours(sheet *kit.Sheet, w int) {
	t, it, now := sheet.Theme, d.it, d.s.snap.Now
	label := sideName
	for _, r := range roleRows(it.svc, &it.svc.Blue) {
		label = max(label, min(len(r.Name), sideNameMax, w/4))
	}
	s := sides{sheet, label, max(8, (w-label-3)/2)}
	blue, green := &it.svc.Blue, &it.svc.Green
	gates := releases.Gates(d.s.snap.Runs)
	s.both("", d.role, blue, green)
	d.shares(s)
	release := func(name string, of func(deployed.Release) string) {
		s.both(name, func(c *deployed.ColourState) string {
			r, same := c.Release()
			switch {
			case c.Empty():
				return t.Dim.Paint(none)
			case !same && (name == "version" || name == "digest"):
				return t.Bad.Paint(t.Glyph.Bad + " differs: " + of(r))
			}
			return orNone(of(r))
		}, blue, green)
	}
	if it.Release.Given != "" || it.OtherRelease.Given != "" {
		release("release", func(r deployed.Release) string { return r.Title(r.Name()) })
	}
	release("version", func(r deployed.Release) string { return r.Version })
	release("digest", func(r deployed.Release) string {
		if r.Digest == "" {
			return t.Unknown.Paint(t.Glyph.Unknown)
		}
		return "sha256 " + services.Short(r.Digest)
	})
	release("deployed", func(r deployed.Release) string { return strings.TrimSpace(screen.Since(r.At, now) + " ago " + r.By) })
	release("run", func(r deployed.Release) string { return r.Run })
	for _, c := range []*deployed.ColourState{blue, green} {
		r, _ := c.Release()
		if o := it.svc.History.RolledBack(r.Run); o != nil {
			told(sheet, w, "", t.Warn, t.Glyph.Warn+" "+string(c.Colour)+" "+services.DescribeRollback(*o))
		}
	}
	if it.svc.Headless() {
		d.roles(s)
		return
	}
	s.both("gate", func(c *deployed.ColourState) string {
		r, _ := c.Release()
		return d.gate(c, gates.Of(it.svc.Name, r))
	}, blue, green)
	s.both("health", func(c *deployed.ColourState) string {
		if word := Health(c); word != "missing" || it.Live == string(c.Colour) {
			return d.healthOf(c, word)
		}
		return t.Dim.Paint(none)
	}, blue, green)
	for _, e := range it.svc.Locations() {
		s.both("  "+e, func(c *deployed.ColourState) string {
			if p, ok := c.On(e); ok {
				return d.place(p)
			}
			return ""
		}, blue, green)
	}
	d.roles(s)
	s.both("open", func(c *deployed.ColourState) string {
		if c.Sessions < 0 {
			return t.Unknown.Paint(t.Glyph.Unknown)
		}
		return human.Count(c.Sessions, "session")
	}, blue, green)
	d.rates(s, "requests", t.Text, func(r traffic.Rate) float64 { return r.Requests })
	d.rates(s, "errors", t.Bad, func(r traffic.Rate) float64 { return r.Errors })
	for _, c := range []*deployed.ColourState{blue, green} {
		if c.Migration() {
			told(sheet, w, "", t.Warn, t.Glyph.Warn+" "+string(c.Colour)+" included a contract migration: older releases may no longer work")
		}
	}
}

// role describes a colour's current role.
func (d *detail) role(c *deployed.ColourState) string {
	t, it := d.s.look.Theme, d.it
	name := string(c.Colour)
	switch {
	case it.Live == "":
		return t.Unknown.Paint(t.Glyph.Unknown + " " + name)
	case it.Live == name:
		return t.Glyph.Good + " " + d.ink(c.Colour).Paint(name) + t.Strong.Paint(" live")
	}
	state := it.OtherState
	if it.HeldUntil != nil && state != "canary" && c.Failed == "" {
		state = fmt.Sprintf("kept %s for rollback", kit.Age(it.HeldUntil.Sub(d.s.snap.Now)))
	}
	return t.Off.Paint(t.Glyph.Off) + " " + d.ink(c.Colour).Paint(name) + " " + state
}

// gate describes a release's gate result, if it is in the recent runs.
func (d *detail) gate(c *deployed.ColourState, g releases.Gate) string {
	t := d.s.look.Theme
	switch {
	case c.Empty():
		return t.Dim.Paint(none)
	case g.Status == "":
		return t.Dim.Paint("unknown (not in recent runs)")
	case g.Previews > 0:
		return fmt.Sprintf("%s, %s", g.Status, human.Count(g.Previews, "test request"))
	case g.Status == actions.Succeeded:
		return t.Warn.Paint(t.Glyph.Warn + " responses not checked")
	}
	return string(g.Status)
}

// healthSign returns the glyph for a health status.
func healthSign(t *kit.Theme, word string) string {
	switch word {
	case "healthy", "running":
		return t.Glyph.Good
	case "starting":
		return t.Glyph.Busy
	case "unhealthy", "missing":
		return t.Glyph.Bad
	case "stopped", "":
		return t.Glyph.Off
	}
	return t.Glyph.Unknown
}

func healthText(t *kit.Theme, word string) string {
	return healthStyle(t, word).Paint(healthSign(t, word) + " " + orNone(word))
}

// healthOf is like healthText, but raises no alarm for a colour that is meant to be stopped.
func (d *detail) healthOf(c *deployed.ColourState, word string) string {
	t := d.s.look.Theme
	if isAtRest(d.it.svc, c) {
		return t.Dim.Paint(healthSign(t, word) + " " + word)
	}
	return healthText(t, word)
}

// place describes a colour on one engine.
func (d *detail) place(p deployed.EngineColour) string {
	t := d.s.look.Theme
	word := health(p)
	switch {
	case p.Err != nil:
		return t.Unknown.Paint(t.Glyph.Unknown) + " no answer"
	case !p.Known:
		return t.Unknown.Paint(t.Glyph.Unknown) + " not read yet"
	case p.Group != nil:
		return healthStyle(t, word).Paint(healthSign(t, word)+" "+word) + fmt.Sprintf(" %d of %s", len(p.Group.Machines), human.Count(p.Group.Count, "machine"))
	case p.Container == nil:
		return t.Dim.Paint(none)
	case word == "stopped" && p.Container.State != docker.Exited:
		word = string(p.Container.State)
	}
	more := ""
	if n := len(p.More); n > 0 {
		more = fmt.Sprintf(" +%d", n)
	}
	if n := len(p.Others); n > 0 {
		more += t.Dim.Paint(fmt.Sprintf(" +%d older", n))
	}
	return healthStyle(t, health(p)).Paint(healthSign(t, health(p))+" "+word) + " " + p.Container.Name + more
}

// sparkStep is the time covered by one sparkline column.
const sparkStep = 2 * time.Second

// rates adds a line with a rate and its history for both colours, on a shared scale.
func (d *detail) rates(s sides, name string, style kit.Style, of func(traffic.Rate) float64) {
	t := s.Theme
	width := max(0, min(30, s.w-8))
	past := map[fleet.Colour][]float64{}
	top := 0.0
	for _, c := range fleet.Colours {
		past[c] = listRates(d.it.svc.Proxies, c, width, of)
		for _, n := range past[c] {
			top = max(top, zeroNaN(n))
		}
	}
	s.both(name, func(c *deployed.ColourState) string {
		if !c.Rate.Known {
			return t.Unknown.Paint(t.Glyph.Unknown)
		}
		paint := t.Text
		if n := of(c.Rate); n > 0 {
			paint = style
		}
		line := ""
		if top > 0 {
			line = t.Dim.Paint(t.Sparkline(past[c.Colour], width, top))
		}
		return paint.Paint(kit.Fit(perSecond(of(c.Rate))+"/s", 7, false, "")) + " " + line
	}, &d.it.svc.Blue, &d.it.svc.Green)
}

func zeroNaN(n float64) float64 {
	if math.IsNaN(n) {
		return 0
	}
	return n
}

// listRates returns n steps of a rate, summed over all proxies and ending at the newest sample.
// A step is NaN if any proxy has no value for it. Each sample covers the time since the
// previous one.
func listRates(proxies []deployed.ProxyState, c fleet.Colour, n int, of func(traffic.Rate) float64) []float64 {
	var end time.Time
	for _, p := range proxies {
		if p.Rates == nil || len(p.Rates.Samples) == 0 {
			return nil
		}
		if at := p.Rates.Samples[len(p.Rates.Samples)-1].At; at.After(end) {
			end = at
		}
	}
	out := make([]float64, n)
	for i := range out {
		at := end.Add(-time.Duration(n-1-i) * sparkStep)
		for _, p := range proxies {
			out[i] += rateAt(p.Rates.Samples, c, at, of)
		}
	}
	return out
}

func rateAt(past []traffic.Sample, c fleet.Colour, at time.Time, of func(traffic.Rate) float64) float64 {
	if r := sampleAt(past, at).Rate(c); r.Known {
		return of(r)
	}
	return math.NaN()
}

// sampleAt returns the sample that covers a time, or one with unknown rates.
func sampleAt(past []traffic.Sample, at time.Time) traffic.Sample {
	last := past[len(past)-1]
	if at.After(last.At) && at.Sub(last.At) < sparkStep { // proxies are read at slightly different times
		at = last.At
	}
	for i := len(past) - 1; i >= 0; i-- {
		if s := past[i]; !at.After(s.At) && at.After(s.At.Add(-s.Over)) {
			return s
		}
	}
	return traffic.Sample{}
}

// proxies shows each proxy's live colour, its saved config and the cost of a switch.
func (d *detail) proxies(s *kit.Sheet, w int) {
	t, now := s.Theme, d.s.snap.Now
	if d.it.svc.Headless() || d.it.svc.OwnProxy.Part != "" {
		return
	}
	s.Head("Proxies, in switch order")
	for _, p := range d.it.svc.Proxies {
		name := t.Strong.Paint(p.Name)
		if p.Kind != p.Name {
			name += t.Dim.Paint(" " + p.Kind)
		}
		v := p.View
		switch {
		case v == nil && p.Err == nil:
			s.Text(t.Unknown.Paint(t.Glyph.Unknown) + " " + name + "  not read yet")
			continue
		case v == nil:
			s.Text(t.Bad.Paint(t.Glyph.Bad) + " " + name)
			told(s, w, "    ", t.Bad, p.Err.Error())
			continue
		}
		glyph, says := t.Glyph.Good, d.ink(v.Live).Paint(string(v.Live))+" live ("+v.LiveName+")"
		if v.Splits() {
			says += fmt.Sprintf(", %d %% on %s", v.Canary.Percent, v.Canary.To)
		}
		if v.Live == "" {
			glyph, says = t.Bad.Paint(t.Glyph.Bad), cmp.Or(v.LiveName, "live colour unknown")+": "+v.Why
		}
		kept := "saved config matches"
		switch {
		case !v.Keeps:
			kept = "saved config unknown"
		case v.Unknown():
			kept = "saved config says " + orName(v.Kept, v.KeptName) + "; K reloads it"
		case !v.Agrees():
			glyph, kept = t.Warn.Paint(t.Glyph.Warn), t.Warn.Paint("saved config says "+orName(v.Kept, v.KeptName)+"; K fixes it")
		}
		right := t.Dim.Paint(" <" + kit.Age(screen.Within(max(0, now.Sub(p.At)))))
		if p.Err != nil {
			right = t.Warn.Paint(" " + screen.Since(p.At, now) + " ago")
			glyph = t.Warn.Paint(t.Glyph.Stale)
		}
		s.Text(kit.Join(glyph+" "+name+"  "+says+", "+kept, right, w, t.Glyph.Ellipsis))
		for _, c := range fleet.Colours {
			if ok, why := v.Side(c).Ready(); !ok {
				told(s, w, "    ", t.Warn, string(c)+": "+why)
			}
		}
		if v.Leaving > 0 {
			s.Dim("    " + human.Count(v.Leaving, "old process") + " draining connections")
		}
		for _, n := range v.Notes {
			told(s, w, "    ", t.Dim, n)
		}
		for _, g := range v.Gaps {
			told(s, w, "    ", t.Warn, g.String())
		}
		if v.Insecure != "" {
			told(s, w, "    ", t.Warn, v.Insecure)
		}
		if p.Err != nil {
			told(s, w, "    ", t.Warn, "not answering: "+p.Err.Error())
		}
	}
}

// told adds text, wrapped to width w.
func told(s *kit.Sheet, w int, indent string, style kit.Style, text string) {
	for _, l := range kit.Wrap(text, max(10, w-len(indent))) {
		s.Text(indent + style.Paint(l))
	}
}

func orName(c fleet.Colour, name string) string {
	if c != "" {
		return string(c)
	}
	return name
}

// timeline lists the service's recent runs, newest first.
func (d *detail) timeline(s *kit.Sheet, w int) {
	t, now := s.Theme, d.s.snap.Now
	s.Head("Recent runs")
	n := 0
	watched := map[string]string{}
	causes := map[string]string{}
	for i := range d.s.snap.Runs {
		watched[d.s.snap.Runs[i].ID] = releases.Watched(&d.s.snap.Runs[i])
		if f := verdict.FailureOf(&d.s.snap.Runs[i]); f != nil {
			causes[d.s.snap.Runs[i].ID] = d.s.snap.Fleet.NameParts(f.Causes[0].Why + ". " + f.State[0])
		}
	}
	for _, e := range History(d.s.snap.Runs) {
		if e.Service != d.it.Service {
			continue
		}
		n++
		glyph, style := screen.StatusLook(t, actions.Status(e.Status))
		what := e.What
		if e.To != "" {
			what += " " + e.Release.Title(strings.TrimSpace(e.To+" "+e.Release.Name()))
		}
		if e.Was != "" {
			what += t.Dim.Paint(" was " + e.Previous.Name())
		}
		right := " " + e.User + " " + screen.Since(e.Created, now) + " ago"
		if e.Ended != nil {
			right = " took " + kit.Age(e.Ended.Sub(e.Created)) + "," + right
		}
		s.Text(kit.Join(style.Paint(glyph)+" "+what, t.Dim.Paint(right), w, t.Glyph.Ellipsis))
		switch {
		case e.Error != "":
			if cause := causes[e.Run]; cause != "" {
				e.Error = cause
			}
			told(s, w, "    ", style, e.Error)
		case e.Status != string(actions.Succeeded):
			s.Dim("    " + e.Status)
		}
		if text := watched[e.Run]; text != "" {
			told(s, w, "    ", t.Dim, text)
		}
		if e.Reason != "" {
			told(s, w, "    ", t.Dim, "reason: "+e.Reason)
		}
	}
	if n == 0 {
		s.Dim("no recent runs")
	}
}
