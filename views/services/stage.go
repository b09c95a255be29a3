package services

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// The stage is the live view of a service: both colours, which one users are on, a graph of
// requests coloured by the side that served them, and the run's progress below.

// stageLeast is the stage's minimum height; stageRest is its height excluding the graph.
const (
	stageLeast = 15
	stageRest  = 12
)

// stage draws the stage at exactly w×h.
func (d *detail) stage(w, h int) []string {
	t := d.s.look.Theme
	out := append([]string{d.users(w, boxWidth(w))}, d.boxes(w)...)
	if r, f := d.failure(); f != nil && (!moved(r) || screen.EvidenceOf(r).Msg != nil) { // otherwise the graph is the evidence
		return d.failureStage(r, f, out[1:], w, h)
	}

	cause, style := kit.Wrap(d.cause(), w-2), t.Bad
	if wait := d.describeWait(); wait != "" {
		cause, style = []string{kit.Cut(wait, w-2, t.Glyph.Ellipsis)}, t.Dim
	}
	if lines := d.describeOutage(); lines != nil {
		cause, style = kit.Wrap(strings.Join(lines, " "), w-2), t.Bad
	}
	cause = cause[:min(len(cause), h-stageRest)]
	out = append(out, d.drawGraph(w, max(1, h-stageRest-max(0, len(cause)-1)))...)
	left, right := d.counted()
	out = append(out, kit.Join(" "+left, t.Dim.Paint(right+" "), w, t.Glyph.Ellipsis), " "+d.strip(w-2), " "+kit.Cut(d.s.snap.Fleet.NameParts(d.sentence()), w-2, t.Glyph.Ellipsis))
	for _, line := range cause {
		out = append(out, " "+style.Paint(line))
	}
	return strings.Split(strings.Join(kit.Lines(strings.Join(out, "\n"), w, h), "\n"), "\n")
}

func boxWidth(w int) int { return (w - 4) / 2 }

// boxes draws the two colours side by side.
func (d *detail) boxes(w int) (lines []string) {
	side := boxWidth(w)
	blue, green := d.box(fleet.Blue, side), d.box(fleet.Green, side)
	for i := range min(len(blue), len(green)) {
		lines = append(lines, blue[i]+strings.Repeat(" ", w-2*side)+green[i])
	}
	return lines
}

// drawGraph shows the last hour. While a release changes, or if nothing is recorded, it shows each second.
func (d *detail) drawGraph(w, rows int) []string {
	t := d.s.look.Theme
	run, _ := d.run()
	isChanging := run != nil || d.it.svc.Share().Percent > 0
	if hour := readLastHour(&d.s.snap, d.it.svc); hour.hasTraffic() && !isChanging {
		return hour.draw(t, w, rows)
	}

	lines := d.paper.draw(t, d.countedFrom(), w, rows, paperWide(w))
	if hasSilentProxy(d.it.svc) { // the end of a graph that has stopped would pass for the present
		copy(lines[1:], kit.Lines(" "+t.Unknown.Paint(t.Glyph.Unknown+" unknown while a proxy does not answer"), w, len(lines)-1))
	}
	return lines
}

func hasSilentProxy(s *deployed.Service) bool {
	return slices.ContainsFunc(s.Proxies, func(p deployed.ProxyState) bool { return p.Err != nil })
}

// paperWide returns the number of columns per second to use until the graph is full. The
// value is chosen so that a 30-second swap fills the graph.
func paperWide(w int) int {
	if w >= twoPanes {
		return 4
	}
	return 2
}

func (d *detail) ink(c fleet.Colour) kit.Style { return ink(d.s.look.Theme, c) }

// ink returns the style for a colour. Nothing else on these pages is blue or green.
func ink(t *kit.Theme, c fleet.Colour) kit.Style {
	if c == fleet.Green {
		return t.Green
	}
	return t.Blue
}

func upper(c fleet.Colour) string { return strings.ToUpper(string(c)) }

// users draws an arrow to the live colour and, during a swap, a trail from the old one.
func (d *detail) users(w, side int) string {
	t, live := d.s.look.Theme, fleet.Colour(d.it.Live)
	if live == "" {
		return kit.Fit(" "+t.Bad.Paint(t.Glyph.Bad+" users: "+d.it.svc.Why), w, false, t.Glyph.Ellipsis)
	}
	if d.it.svc.Share().Percent > 0 {
		return d.split(w, side)
	}
	rate := ""
	if r := d.it.Requests; r != nil {
		rate = " " + perSecond(*r) + " req/s"
	}
	text, at := "users "+t.Glyph.Down, side/2-6
	run, e := d.run()
	trail := strings.Repeat(t.Glyph.H, w-side)
	switch moving := run != nil && run.Alive && !run.Status.Final() && e.To == d.it.Live && e.From != ""; {
	case moving && live == fleet.Green:
		text = "users " + trail + t.Glyph.Down
	case moving:
		text, at = t.Glyph.Down+trail+" users", at+6
	case live == fleet.Green:
		at += w - side
	}
	return kit.Fit(strings.Repeat(" ", max(0, at))+d.ink(live).Paint(text)+t.Dim.Paint(rate), w, false, t.Glyph.Ellipsis)
}

// box draws one colour in four lines. Only one with users has a coloured border.
func (d *detail) box(c fleet.Colour, w int) []string {
	t, state, now := *d.s.look.Theme, d.it.svc.Colour(c), d.s.snap.Now
	r, _ := state.Release()
	title, note := strings.TrimSpace(upper(c)+" "+kit.Middle(r.Name(), max(nameWidth, w/2), t.Glyph.Ellipsis)), d.it.OtherState
	t.Strong = d.ink(c)
	switch {
	case d.it.Live == string(c):
		t.Border, t.Dim, note = d.ink(c), d.ink(c), "LIVE"
	case d.it.Live == "":
		note = ""
	case d.it.svc.Share().To == c:
		t.Border, t.Dim, note = d.ink(c), d.ink(c), "CANARY"
	case d.rolledBack():
		note = t.Bad.Paint(t.Glyph.Bad + " failed")
	case d.it.neverStarted:
		note = didNotStart
	case d.it.HeldUntil != nil:
		note = "kept " + minutes(d.it.HeldUntil.Sub(now))
	}
	if state.Empty() {
		return strings.Split(t.Box(title, note, " "+d.s.look.Theme.Dim.Paint("empty: d deploys a release here"), w, 4, false), "\n")
	}
	requests, open, deployed := "?", "", ""
	if state.Rate.Known {
		requests = perSecond(state.Rate.Requests)
	}
	if state.Sessions >= 0 {
		open = fmt.Sprintf("%d open", state.Sessions)
	}
	if !r.At.IsZero() {
		deployed = "deployed " + screen.Since(r.At, now) + " ago "
	}
	plain := d.s.look.Theme
	errors := plain.Dim.Paint("? err/s")
	switch {
	case state.Rate.Known && state.Rate.Errors > 0:
		errors = plain.Bad.Paint(perSecond(state.Rate.Errors) + " err/s")
	case state.Rate.Known:
		errors = plain.Dim.Paint("0 err/s")
	}
	health := d.healthOf(state, Health(state))
	if d.it.Seen == string(c) && d.it.state == summary.Bad && soundsWell(Health(state)) {
		health = plain.Dim.Paint("running")
	}
	body := kit.Join(" "+health, requests+" req/s  "+errors+" ", w-2, plain.Glyph.Ellipsis) + "\n" +
		kit.Join(" "+open, plain.Dim.Paint(deployed), w-2, plain.Glyph.Ellipsis)
	return strings.Split(t.Box(title, note, body, w, 4, false), "\n")
}

// runShown is how long the last run stays on the stage.
const runShown = 10 * time.Minute

// run returns the service's current or recent run, or nil.
func (d *detail) run() (*actions.RunRecord, Event) {
	for i := range d.s.snap.Runs {
		r := &d.s.snap.Runs[i]
		if r.Status.Final() && d.s.snap.Now.Sub(r.Ended) > runShown {
			continue
		}
		for _, e := range History(d.s.snap.Runs[i : i+1]) {
			if e.Service == d.it.Service {
				return services.Part(r, e.Service), e
			}
		}
	}
	return nil, Event{}
}

// countedFrom returns when the current or recent run began, or the zero time.
func (d *detail) countedFrom() time.Time {
	if r, _ := d.run(); r != nil {
		return r.Created
	}
	return time.Time{}
}

// counted summarises requests and failures since the run began, or since the view opened.
func (d *detail) counted() (left, right string) {
	t, since := d.s.look.Theme, "in the last "+kit.Age(time.Duration(len(d.paper.seconds))*time.Second)
	if r, e := d.run(); r != nil {
		since = "since the " + e.What + " began"
	}
	all, failed := d.paper.since(d.countedFrom())
	right = human.Count(all, "request") + " " + since
	switch {
	case len(d.paper.seconds) == 0:
		return t.Dim.Paint("no data from the proxies yet"), ""
	case failed > 0:
		return t.Bad.Paint(t.Glyph.Bad + " " + human.Count(failed, "failed request")), right
	case hasSilentProxy(d.it.svc):
		return t.Unknown.Paint(t.Glyph.Unknown + " failed requests are not counted now"), ""
	}
	for _, p := range d.it.svc.Proxies {
		if p.View != nil && p.View.Uncounted() != "" {
			return t.Unknown.Paint(t.Glyph.Unknown + " user errors not checked behind " + p.Name), ""
		}
	}
	left = t.Strong.Paint("0 failed requests")
	if _, earlier := d.paper.since(time.Time{}); earlier > 0 { // they are still on the graph
		left += t.Dim.Paint(fmt.Sprintf(", %d earlier", earlier))
	}
	return left, right
}

// sentence describes which colour users are on and what to do next.
func (d *detail) sentence() string {
	t, it := d.s.look.Theme, d.it
	if it.Live == "" {
		return ""
	}
	live := fleet.Colour(it.Live)
	on := "Users are on " + d.release(live) + "."
	isDown := servesNobody(it.svc.Colour(live))
	if isDown && it.svc.InFirstDeploy {
		on = "No release is live yet."
	} else if isDown {
		on = t.Bad.Paint("Users get no answer:") + " " + d.release(live) + " is not running."
	} else if it.worst != nil && it.worst.IsFailingSite() {
		on = t.Bad.Paint("The site fails.") + " " + d.release(live) + " is live."
	}

	r, e := d.run()
	isRunning := r != nil && r.Alive && !r.Status.Final()
	lingers := it.svc.Colour(live.Other()).Lingers
	switch {
	case r != nil && r.WaitsFor() != "":
		return t.Warn.Paint("Waiting for " + r.WaitsFor() + ".")
	case it.svc.Share().Percent > 0:
		return d.canarySentence()
	case isRunning && isDown && !moved(r):
		return on + " x cancels."
	case isRunning && e.To == it.Live && e.What != "rollback" && watched(r):
		return upper(live) + " serves all users. If it fails now, Ringside rolls back."
	case isRunning && e.To != it.Live && moved(r) && !turnedBack(r): // the proxies are read a moment later
		return "Users are moving from " + upper(live) + " to " + upper(live.Other()) + ". x cancels."
	case isRunning && e.To == it.Live && moved(r):
		return upper(live) + " now serves all users."
	case isRunning:
		return upper(live) + " still serves all users. x cancels."
	case r != nil && slices.Contains([]string{"backup", "restore", "replace"}, e.What): // the strip has no words for their steps
		return t.Strong.Paint(describeOutcome(e.What, r.Status)) + " " + on
	case d.rolledBack():
		return t.Strong.Paint("Rolled back automatically.") + " " + on
	case r != nil && r.Status != actions.Succeeded && e.From == it.Live && moved(r):
		return t.Strong.Paint("Rolled back.") + " " + on
	case r != nil && r.Status != actions.Succeeded && e.From == it.Live:
		return t.Strong.Paint("It failed before the switch.") + " " + on
	case isDown && servesNobody(it.svc.Colour(live.Other())):
		return on
	case lingers != nil && lingers.Runs:
		return on + " " + upper(live.Other()) + " is still running: E retires it."
	case it.HeldUntil != nil:
		until := " until " + it.HeldUntil.Local().Format("15:04") + "."
		return kit.Longest([]string{on + " b rolls back to " + d.release(live.Other()) + until, on + " b rolls back" + until, "b rolls back" + until}, d.w-2)
	}
	if ok, _ := it.svc.Ready(live.Other()); ok {
		return on + " s swaps to " + d.release(live.Other()) + "."
	}
	return on
}

// servesNobody reports whether a colour is known to run on none of its engines.
func servesNobody(c *deployed.ColourState) bool {
	mayServe := func(p deployed.EngineColour) bool { return health(p) != "stopped" && health(p) != "missing" }
	return len(c.Serving()) == 0 && !slices.ContainsFunc(c.Engines, mayServe)
}

func describeOutcome(what string, status actions.Status) string {
	switch status {
	case actions.Succeeded:
		return "The " + what + " succeeded."
	case actions.Failed:
		return "The " + what + " failed."
	case actions.RolledBack:
		return "The " + what + " was rolled back."
	}
	return "The " + what + " did not finish."
}

// rolledBack reports whether the last run moved users, failed and moved them back.
func (d *detail) rolledBack() bool {
	r, e := d.run()
	return r != nil && r.Status == actions.Failed && e.From == d.it.Live && moved(r)
}

// watched reports whether a run has not yet finished watching the new colour. Until it has,
// a failure triggers an automatic rollback.
func watched(r *actions.RunRecord) bool {
	for _, s := range r.Steps {
		if s.Key == services.StepWatch {
			return s.Status == actions.Pending || s.Status == actions.Running
		}
	}
	return false
}

// turnedBack reports whether a run has given up its switch.
func turnedBack(r *actions.RunRecord) bool {
	return slices.ContainsFunc(r.Steps, func(s actions.StepRecord) bool {
		return s.Undoing || s.Status == actions.Failed || s.Status == actions.RolledBack
	})
}

// moved reports whether a run has started switching users.
func moved(r *actions.RunRecord) bool {
	for _, s := range r.Steps {
		if (services.PhaseOf(s.Key) == services.PhaseOf(services.StepSwitch) || services.IsShare(s.Key)) && !s.Started.IsZero() {
			return true
		}
	}
	return false
}

// cause returns the error of the step that failed, or else the run's error.
func (d *detail) cause() string {
	r, e := d.run()
	why := e.Error
	if r != nil {
		why = cmp.Or(findCause(r), why)
	}
	return d.s.snap.Fleet.NameParts(strings.Join(strings.Fields(why), " "))
}

// findCause returns the error of a run's last failed step in one line, or "".
func findCause(r *actions.RunRecord) string {
	why := ""
	for i := range r.Steps {
		if r.Steps[i].Status == actions.Failed {
			why = r.Steps[i].Why()
		}
	}
	return strings.Join(strings.Fields(why), " ")
}

// release formats a colour with its version.
func (d *detail) release(c fleet.Colour) string {
	r, _ := d.it.svc.Colour(c).Release()
	return strings.TrimSpace(d.ink(c).Paint(upper(c)) + " " + r.Name())
}
