package console

import (
	"cmp"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/keymap"
	"ringside/views/screen"
)

// finder fills the palette.
type finder struct {
	cache     paletteCache
	requested tea.Msg // see request

	o        *Options
	display  *display
	overview *overview
	nav      *navigation
	dialogs  *dialogStack
	toasts   *toasts
	plans    *planner
	notes    *noteForms
	typed    *typedCommands
}

// request returns what an entry runs if only the root model can do its job.
func (fd *finder) request(msg tea.Msg) func() tea.Cmd {
	return func() tea.Cmd {
		fd.requested = msg
		return nil
	}
}

// takeRequest returns the message of the chosen entry, once. As a tea.Cmd, it could arrive after the
// next key.
func (fd *finder) takeRequest() tea.Msg {
	msg := fd.requested
	fd.requested = nil
	return msg
}

// paletteCache caches the entries built from the fleet and its state, so that opening the
// palette does not list ten thousand containers every time.
type paletteCache struct {
	seq     uint64
	entries []entry
}

// paletteMsg opens the palette.
type paletteMsg struct{}

func (fd *finder) openPalette() tea.Cmd { return fd.searchFor("") }

func (fd *finder) entries() []entry {
	return slices.Concat(fd.fixedEntries(), fd.fleetEntries(), fd.extraEntries(), fd.problemEntries(), fd.runEntries())
}

// searchFor opens the palette with a query typed in.
func (fd *finder) searchFor(query string) tea.Cmd {
	p := newPalette(fd.entries(), query, fd.directEntries)
	if fd.o.Shell != nil {
		p.command, p.complete = fd.commandEntry, fd.complete
		p.look()
	}
	p.rows = fd.newRowIndex()
	opening := fd.dialogs.open(p, func(result any) tea.Cmd {
		e, _ := result.(entry)
		return e.run()
	})
	return tea.Batch(opening, p.rows.next())
}

// newNamedEntry is newEntry for a text that may mention containers. Their real names find it too.
func (fd *finder) newNamedEntry(title, note string, run func() tea.Cmd) entry {
	e := newEntry(fd.o.Fleet.NameParts(title), fd.o.Fleet.NameParts(note), run)
	if e.title != title || e.note != note {
		e.lower += strings.ToLower(" " + title + " " + note)
	}
	return e
}

// fixedEntries returns the rooms, their pages, actions on the selection and the console's
// own commands.
func (fd *finder) fixedEntries() []entry {
	var out []entry
	for i, r := range fd.nav.rooms {
		out = append(out, newEntry(r.Title, "room", func() tea.Cmd { return fd.nav.show(i) }))
		pages, _ := r.Pages()
		for n, name := range pages {
			if len(pages) > 1 {
				out = append(out, newEntry(name, "page of "+r.Title, func() tea.Cmd { return tea.Batch(fd.nav.show(i), fd.nav.room().Turn(n)) }))
			}
		}
	}
	if targets := fd.nav.selection(); len(targets) > 0 {
		for _, a := range fd.plans.builtIn(targets[0].Kind) {
			if fd.plans.whyNot(a, targets) == "" {
				e := fd.newNamedEntry(title(a, targets), "action", func() tea.Cmd {
					return fd.plans.act(screen.Act{Action: a.ID, Targets: targets})
				})
				e.verb = cmp.Or(a.Menu.Spoken, a.Verb)
				out = append(out, e)
			}
		}
	}
	if fd.o.Handover != nil {
		out = append(out, newEntry("Handover notes", "hand over to the next shift", fd.request(handoverMsg{})))
	}
	for _, id := range []keymap.ID{keymap.Refresh, keymap.Help, keymap.Interrupt} {
		for _, b := range fd.o.Keys.All() {
			if b.ID == id {
				out = append(out, newEntry(b.Help, "key "+fd.o.Keys.Key(id), fd.request(id)))
			}
		}
	}
	return out
}

// extraEntries returns the entries added by the caller.
func (fd *finder) extraEntries() []entry {
	var out []entry
	if fd.o.Tour != nil {
		out = append(out, newEntry("Try this: the tour", fd.o.Banner, fd.request(cardMsg{})))
	}
	for _, c := range fd.o.Extra {
		out = append(out, newEntry(c.Title, fd.o.Banner, func() tea.Cmd { return extra(c) }))
	}
	return out
}

func extra(c Command) tea.Cmd {
	return func() tea.Msg {
		if err := c.Run(); err != nil {
			return screen.Toast{Bad: true, Text: c.Title + ": " + oneLine(err)}
		}
		return screen.Toast{Text: c.Title}
	}
}

// fleetEntries returns the systems' entries for the current state.
func (fd *finder) fleetEntries() []entry {
	if fd.cache.entries != nil && fd.cache.seq == fd.overview.snap.State.Seq {
		return fd.cache.entries
	}
	var out []entry
	for _, y := range fd.o.Systems {
		if y.Find == nil {
			continue
		}
		for _, f := range y.Find(&fd.overview.snap) {
			out = append(out, fd.foundEntry(y.Name, f))
		}
	}
	fd.cache.seq, fd.cache.entries = fd.overview.snap.State.Seq, out
	return out
}

func (fd *finder) goingTo(to, subject string) func() tea.Cmd {
	return func() tea.Cmd { return fd.nav.goTo(screen.Go{Screen: to, Subject: subject}) }
}

// commandEntry returns the palette's entry for a line that is a command. altered is why the field
// could not keep the line as it was given.
func (fd *finder) commandEntry(line string, altered error) (e entry, usage Usage, ok bool) {
	words, unreadable := splitCommand(line, fd.o.Shell.Program())
	if usage, ok = fd.o.Shell.Recognise(words); !ok {
		return e, usage, false
	}
	if err := cmp.Or(altered, unreadable); err != nil {
		return entry{title: fd.display.look.Theme.Glyph.Bad + " " + err.Error()}, Usage{}, true
	}

	e = newEntry("$ "+strings.TrimSpace(line), "command", func() tea.Cmd { return fd.typed.run(words) })
	e.help = usage.Help
	return e, usage, true
}
