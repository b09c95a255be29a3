package console

import (
	"context"
	"errors"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// A note is a hold or an acknowledgement. It goes into the ledger and changes nothing
// in the fleet, so it needs a form but no plan.
type note struct {
	key   keymap.ID
	verb  string
	words []string                            // its synonyms in the palette
	hint  string                              // what to type after the verb
	why   func(*model, []fleet.Target) string // why it does not apply; "" if it does
	ask   func(*model, []fleet.Target) tea.Cmd
}

var (
	holdNote = note{keymap.Hold, "hold", []string{"maintenance", "downtime"}, "type a host, engine or container", (*model).whyNoHold, (*model).askHold}
	ackNote  = note{keymap.Acknowledge, "acknowledge", []string{"silence", "ack", "mute"}, "type the problem's subject", (*model).whyNoAck, (*model).askAck}
	notes    = []note{holdNote, ackNote}
)

// start opens the form for a note on targets, or shows why the note does not apply.
func (n note) start(m *model, targets []fleet.Target) tea.Cmd {
	why := "nothing selected"
	if m.o.ReadOnly {
		why = "this console is read-only"
	} else if len(targets) > 0 {
		why = n.why(m, targets)
	}
	if why != "" {
		return m.toast(screen.Toast{Bad: true, Text: "cannot " + n.verb + ": " + why})
	}
	return n.ask(m, targets)
}

var holdableKinds = []string{
	fleet.KindContainer, fleet.KindEngine, fleet.KindHost, fleet.KindImage, fleet.KindInstance,
	fleet.KindRack, fleet.KindSandbox, fleet.KindSite, fleet.KindUnit, fleet.KindVolume,
}

// holdable returns the targets to hold for t: t itself, or the corresponding hosts if t is
// a storage node, a disk or a range. It accepts the same kinds as "ringside hold add".
func (m *model) holdable(t fleet.Target) (out []fleet.Target) {
	if t.Kind == fleet.KindSite && t.Site == "" { // hosts without a site, folded into one problem
		return nil
	}
	plain := func(y screen.System) bool { return y.Items != nil && slices.Contains(y.Kinds, t.Kind) }
	if slices.Contains(holdableKinds, t.Kind) || slices.ContainsFunc(m.o.Systems, plain) {
		return []fleet.Target{t}
	}
	names := []string{impact.HostOf(m.o.Fleet, t)}
	if t.Kind == impact.KindHosts {
		names, _ = fleet.Expand(t.Name)
	}
	for _, name := range names {
		if h, ok := m.o.Fleet.Host(name); ok {
			out = append(out, impact.HostTarget(h))
		}
	}
	return out
}

func (m *model) whyNoHold(targets []fleet.Target) string {
	for _, t := range targets {
		if len(m.holdable(t)) == 0 {
			return "select a host, engine or container"
		}
	}
	return ""
}

func (m *model) askHold(selected []fleet.Target) tea.Cmd {
	var targets []fleet.Target
	for _, s := range selected {
		for _, t := range m.holdable(s) {
			if !slices.Contains(targets, t) {
				targets = append(targets, t)
			}
		}
	}
	reason := kit.Field{Name: "reason", Title: "reason", Help: "shown to anyone whose plan it blocks", Check: func(text string) error {
		if strings.TrimSpace(text) == "" {
			return errors.New("a reason is required")
		}
		return nil
	}}
	about := "Plans leave it alone until the hold ends."
	loud := false // a renewal keeps it
	standing, role := m.snap.Holds, m.snap.Team.Role
	var others []string
	for _, h := range standing {
		switch {
		case !slices.ContainsFunc(targets, func(t fleet.Target) bool { return t.Key() == h.Target.Key() }):
		case h.BelongsTo(m.o.Env.Actor.User, role):
			reason.Value, about = h.Why, "With the same reason, this renews your hold."
			loud = h.Loud
		case !slices.Contains(others, h.By):
			others = append(others, h.By)
		}
	}
	if !loud {
		about += " It silences alerts."
	}
	if others != nil {
		about += "\nThe hold by " + human.Few(others, 3) + " stays."
	}

	span := kit.Field{Name: "for", Title: "for", Value: "2h", Help: "such as 30m or 48h; empty: until removed", Check: func(text string) error {
		if text == "" {
			return nil
		}
		return checkSpan(text)
	}}
	what := named(targets)
	return m.open(kit.NewForm("Hold "+what, about, []kit.Field{reason, span}), func(result any) tea.Cmd {
		values, _ := result.(map[string]string)
		h := actions.Hold{By: m.o.Env.Actor.User, Why: sanitize.Line(values["reason"]), Since: m.o.Env.Now(), Role: role, Loud: loud}
		if d, err := human.ParseSpan(values["for"]); err == nil {
			h.Until = h.Since.Add(d)
		}
		return record(m, what+" on hold", targets, func(ctx context.Context, l actions.Ledger, t fleet.Target) error {
			h.Target = t
			return l.Hold(ctx, h.Renewing(standing))
		})
	})
}

// problemsOf returns the problems of targets. It omits those caused by another problem,
// since they are shown and acknowledged along with their cause.
func (m *model) problemsOf(targets []fleet.Target) (out []impact.Problem) {
	selected := map[string]bool{}
	for _, t := range targets {
		selected[t.Key()] = true
	}
	isSelected := func(p impact.Problem) bool {
		asHost := fleet.Target{Kind: fleet.KindHost, Name: p.Subject.Name}
		return selected[p.Subject.Key()] || p.Subject.Kind == impact.KindHosts && selected[asHost.Key()]
	}

	for _, p := range m.snap.Problems {
		switch {
		case p.Cause != "":
		case isSelected(p):
			out = append(out, p)
		default:
			out = append(out, slices.DeleteFunc(slices.Clone(p.Members), func(member impact.Problem) bool { return !isSelected(member) })...)
		}
	}
	return out
}

func (m *model) whyNoAck(targets []fleet.Target) string {
	if len(m.problemsOf(targets)) == 0 {
		return "it has no problems of its own"
	}
	return ""
}

func (m *model) askAck(targets []fleet.Target) tea.Cmd { return m.acknowledge(m.problemsOf(targets)) }

// acknowledgeOne acknowledges only the problem with the given ID, not others with the same
// subject.
func (m *model) acknowledgeOne(id string) tea.Cmd {
	i := slices.IndexFunc(m.snap.Problems, func(p impact.Problem) bool { return p.ID == id })
	if i < 0 {
		return m.toast(screen.Toast{Text: "this problem has cleared"})
	}
	return m.acknowledge(m.snap.Problems[i : i+1])
}

func (m *model) acknowledge(problems []impact.Problem) tea.Cmd {
	if m.o.ReadOnly {
		return m.toast(screen.Toast{Bad: true, Text: "cannot acknowledge: this console is read-only"})
	}
	const listed = 4
	var lines []string
	for _, p := range problems[:min(len(problems), listed)] {
		lines = append(lines, p.Subject.String()+": "+p.Text)
	}
	if len(problems) > listed {
		lines = append(lines, "and "+human.Count(len(problems)-listed, "other"))
	}
	what, shown := human.Count(len(problems), "problem"), m.snap.Problems
	form := kit.NewForm("Acknowledge "+what, strings.Join(lines, "\n"), []kit.Field{
		{Name: "note", Title: "note", Help: "optional: a ticket, or what you are doing about it"},
		{Name: "for", Title: "for", Value: "8h", Help: "reported again after this time, or if it spreads or gets worse", Check: checkSpan},
	})
	return m.open(form, func(result any) tea.Cmd {
		values, _ := result.(map[string]string)
		d, _ := human.ParseSpan(values["for"])
		by, now := m.o.Env.Actor.User, m.o.Env.Now()
		return record(m, "acknowledged "+what+" for "+human.Span(d), problems, func(ctx context.Context, l actions.Ledger, p impact.Problem) error {
			a := impact.AckOf(p, shown)
			a.By, a.Note = by, sanitize.Line(values["note"])
			a.Since, a.Until = now, now.Add(d)
			return l.Acknowledge(ctx, a)
		})
	})
}

func checkSpan(text string) error {
	if d, err := human.ParseSpan(text); err != nil || d <= 0 {
		return errors.New("enter a duration such as 30m or 8h")
	}
	return nil
}

// release ends holds and acknowledgements.
func (m *model) release(all screen.Releases) tea.Cmd {
	if m.o.ReadOnly {
		return m.toast(screen.Toast{Bad: true, Text: "cannot remove: this console is read-only"})
	}
	by := m.o.Env.Actor.User
	return record(m, "removed", all, func(ctx context.Context, l actions.Ledger, r screen.Release) error {
		if r.Ack != nil {
			return l.Unacknowledge(ctx, *r.Ack, by)
		}
		return l.Release(ctx, r.Hold, by)
	})
}

// record writes items to the ledger outside the event loop. It then reads the ledger
// back, so the screen shows the change without waiting for the next poll.
func record[T any](m *model, done string, items []T, write func(context.Context, actions.Ledger, T) error) tea.Cmd {
	ledger, history, touch := m.o.Env.Ledger, m.history, m.o.Store.Touch
	if ledger == nil {
		return m.toast(screen.Toast{Bad: true, Text: oneLine(actions.ErrNoLedger)})
	}
	return func() tea.Msg {
		defer history.read(context.Background(), touch)
		for _, it := range items {
			ctx, cancel := m.context()
			err := write(ctx, ledger, it)
			cancel()
			if err != nil {
				return screen.Toast{Bad: true, Text: oneLine(err)}
			}
		}
		return screen.Toast{Text: done}
	}
}

// named returns the name of a single target, or a count such as "3 hosts".
func named(targets []fleet.Target) string {
	if len(targets) == 1 {
		return targets[0].String()
	}
	return human.Count(len(targets), targets[0].Kind)
}
