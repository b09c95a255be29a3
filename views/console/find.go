package console

import (
	"cmp"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/changes"
	"ringside/actions/monitoring/causes"
	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/views/screen"
)

// foundEntry builds the palette entry for one of a system's items.
func (fd *finder) foundEntry(system string, f screen.Found) entry {
	e := newEntry(f.Name, f.Note, fd.goingTo(system, f.Target.Key()))
	e.target, e.secondary = f.Target, f.Secondary
	e.screen = system
	if f.RealName != "" {
		e.realName = f.RealName
		e.lower += " " + strings.ToLower(f.RealName)
	}
	for _, a := range f.Addresses {
		if a != "" {
			e.addresses = append(e.addresses, parseSubject(a))
		}
	}
	return e
}

// runEntries lets the palette find recent runs by ID or title.
func (fd *finder) runEntries() (out []entry) {
	for _, r := range fd.overview.snap.Runs {
		e := fd.newNamedEntry("run "+r.ID, r.Title, fd.goingTo("runs", r.ID))
		e.target = fleet.Target{Kind: "run", ID: r.ID}
		out = append(out, e)
	}
	return out
}

// problemEntries lets the palette find problems by their text. Searching for "certificate"
// finds every TLS problem, and returns a result even if there are none.
func (fd *finder) problemEntries() (out []entry) {
	const word = "certificate"
	tls := false
	for _, p := range causes.ListRoots(fd.overview.snap.Problems) {
		e := fd.newNamedEntry(p.Subject.String()+": "+p.Text, p.Severity.String(), func() tea.Cmd { return fd.request(fd.o.Systems.Inspect(p))() })
		if text := p.Text + p.Why; strings.Contains(text, word) || strings.Contains(text, "TLS") {
			e.lower, tls = e.lower+" certificates tls", true
		}
		out = append(out, e)
	}
	if !tls {
		out = append(out, newEntry("certificates", "no TLS problems", func() tea.Cmd {
			return fd.toasts.show(screen.Toast{Text: "No TLS problems so far. Only endpoints are checked for expiry."})
		}))
	}
	return out
}

// A verb is something the palette can start on a named target: "reboot sw017".
type verb struct {
	words []string // the first is the canonical name
	hint  string   // what to type after the verb
	fits  func([]fleet.Target) bool
	start func([]fleet.Target) tea.Cmd
	loose bool // changes nothing in the fleet, so it also takes a host as an alert spells it
}

// verbs returns all actions and notes, with the words that operators use for them.
func (fd *finder) verbs() (out []verb) {
	for _, a := range fd.plans.builtIn("") {
		if a.ID == changes.ApplyID && fd.o.Shell != nil { // its command previews the change first
			continue
		}
		v := fd.actionVerb(a)
		for _, y := range fd.o.Systems {
			for _, w := range y.Words {
				if w.Action == a.ID {
					v.words = append(v.words, w.Say)
				}
			}
		}
		out = append(out, v)
	}
	for _, n := range notes {
		fits := func(targets []fleet.Target) bool { return n.why(fd.notes, targets) == "" }
		start := func(targets []fleet.Target) tea.Cmd { return n.start(fd.notes, targets) }
		out = append(out, verb{append([]string{n.verb}, n.words...), n.hint, fits, start, true})
	}

	out = append(out, verb{[]string{"logs"}, "type a container, service, host or unit", fd.typed.hasLogs, fd.typed.showLogs, true},
		verb{[]string{"ssh"}, "type a host", fd.typed.hasLogin, fd.nav.logIn, false})

	always := func([]fleet.Target) bool { return true }
	return append(out, verb{[]string{"history", "timeline"}, "type a host, service or container", always, fd.nav.showHistory, true})
}

func (fd *finder) actionVerb(a actions.Action) verb {
	return verb{
		words: []string{cmp.Or(a.Menu.Spoken, a.Verb), a.Verb},
		hint:  a.Verb + ": add the " + a.Takes + "'s name",
		fits:  func(targets []fleet.Target) bool { return targets[0].Kind == a.Takes },
		start: func(targets []fleet.Target) tea.Cmd {
			return fd.plans.act(screen.Act{Action: a.ID, Targets: targets})
		},
	}
}

// directEntries returns the entries that a query names outright, which the palette lists first:
//
//   - for a subject, what it refers to;
//   - for a verb and a subject, that action on that target;
//   - for a verb alone, that action on the selection, or else a hint to add a name.
func (fd *finder) directEntries(entries []entry, query string) (out []entry) {
	found, _ := resolve(entries, query)
	for _, i := range found {
		out = append(out, entries[i])
	}
	word, rest, _ := strings.Cut(strings.TrimSpace(strings.ToLower(query)), " ")
	choices, exact := fd.targetsNamed(entries, strings.TrimSpace(rest))
	var hints []entry
	for _, v := range fd.verbs() {
		if !slices.Contains(v.words, word) {
			continue
		}
		for _, targets := range choices {
			if (exact || v.loose) && v.fits(targets) {
				out = append(out, fd.newNamedEntry(v.words[0]+" "+named(targets), "action", func() tea.Cmd { return v.start(targets) }))
			}
		}
		if rest == "" {
			hints = append(hints, newEntry(word+" NAME", v.hint, func() tea.Cmd { return fd.searchFor(word + " ") }))
		}
	}
	return append(out, hints...)
}

// targetsNamed returns what the text after a verb may mean, and whether it says so exactly. No
// text means the selection.
func (fd *finder) targetsNamed(entries []entry, text string) (choices [][]fleet.Target, exact bool) {
	if selected := fd.nav.selection(); text == "" && len(selected) > 0 {
		return [][]fleet.Target{selected}, true
	}
	if units := fd.daemonOnSelection(text); units != nil {
		return [][]fleet.Target{units}, true
	}
	if unit, ok := fd.overview.unitNamed(text); ok {
		choices = append(choices, []fleet.Target{unit})
	}

	found, how := resolve(entries, text)
	if len(found)+len(choices) == 0 {
		return fd.reportedDaemons(text), true
	}
	exact = namesWhole(text, how)
	namesAPart := strings.Contains(text, "/") && !strings.Contains(text, "://")
	if namesAPart && !exact {
		return choices, true
	}

	for _, i := range found {
		if !entries[i].secondary || len(found) == 1 {
			t := entries[i].target
			if t.Kind == problem.KindHosts { // a host without a BMC
				t.Kind = fleet.KindHost
			}
			choices = append(choices, []fleet.Target{t})
		}
	}
	return choices, exact
}

// reportedDaemons returns the daemons of this name, for each problem that Home has with them.
func (fd *finder) reportedDaemons(name string) (choices [][]fleet.Target) {
	for _, p := range fd.overview.snap.Problems {
		if units := screen.Concerned(fd.o.Fleet, p); len(units) > 0 && units[0].Kind == fleet.KindUnit && units[0].Name == name {
			choices = append(choices, units)
		}
	}
	return choices
}

// seek implements "ringside open". The palette starts with the subject typed in, and
// searches again as the sources report. As soon as exactly one item matches, the console
// opens it. Any keypress gives the user control of the palette.
func (fd *finder) seek() tea.Cmd {
	at := slices.IndexFunc(fd.dialogs.list, func(d dialog) bool { p, ok := d.Overlay.(*palette); return ok && p.seeking })
	if at < 0 {
		return nil
	}
	p := fd.dialogs.list[at].Overlay.(*palette)
	p.entries, p.waiting = fd.entries(), fd.overview.heard < len(fd.overview.sources)
	p.look()
	found, how := resolve(p.entries, p.query)
	if len(found) > 1 {
		found = slices.DeleteFunc(found, func(i int) bool { return p.entries[i].secondary })
	}
	if len(found) != 1 {
		return nil
	}
	e := p.entries[found[0]]
	place := fd.o.Systems.Locate(e.target)
	if e.target.ID != "" && how != byID && !fd.overview.heardAll(place.Screen) {
		return nil // another engine may have a container with the same name
	}
	fd.dialogs.list = slices.Delete(fd.dialogs.list, at, at+1)
	if place.Screen == "" {
		return e.run()
	}
	return fd.nav.goTo(place)
}

// daemonOnSelection returns the daemon of that name on each of several selected hosts, if one of them is known to have it.
func (fd *finder) daemonOnSelection(name string) (units []fleet.Target) {
	const mostAsked = 10
	hosts := fd.nav.selection()
	if len(hosts) < 2 || hosts[0].Kind != fleet.KindHost {
		return nil
	}

	for _, asked := range hosts[:min(len(hosts), mostAsked)] {
		if known, ok := fd.overview.unitNamed(asked.Name + "/" + name); ok {
			for _, t := range hosts {
				h, _ := fd.o.Fleet.Host(t.Name)
				units = append(units, changes.UnitTarget(h, known.Name))
			}
			break
		}
	}
	return units
}
