package console

import (
	"context"
	"errors"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// noteForms asks for holds and acknowledgements, and records them.
type noteForms struct {
	o        *Options
	history  *history
	overview *overview
	dialogs  *dialogStack
	toasts   *toasts
}

// A note is a hold or an acknowledgement. It goes into the ledger and changes nothing
// in the fleet, so it needs a form but no plan.
type note struct {
	key   keymap.ID
	verb  string
	words []string                                // its synonyms in the palette
	hint  string                                  // what to type after the verb
	why   func(*noteForms, []fleet.Target) string // why it does not apply; "" if it does
	ask   func(*noteForms, []fleet.Target) tea.Cmd
}

var (
	holdNote = note{keymap.Hold, "hold", []string{"maintenance", "downtime"}, "type a host, service or container", (*noteForms).whyNoHold, (*noteForms).askHold}
	ackNote  = note{keymap.Acknowledge, "acknowledge", []string{"silence", "ack", "mute"}, "type the problem's subject", (*noteForms).whyNoAck, (*noteForms).askAck}
	notes    = []note{holdNote, ackNote}
)

// start opens the form for a note on targets, or shows why the note does not apply.
func (n note) start(f *noteForms, targets []fleet.Target) tea.Cmd {
	why := "nothing selected"
	if f.o.ReadOnly {
		why = "this console is read-only"
	} else if len(targets) > 0 {
		why = n.why(f, targets)
	}
	if why != "" {
		return f.toasts.show(screen.Toast{Bad: true, Text: "cannot " + n.verb + ": " + why})
	}
	return n.ask(f, targets)
}

// holdable returns the targets to hold for t: t itself, or the corresponding hosts if t is
// a storage node, a disk or a range.
func (f *noteForms) holdable(t fleet.Target) (out []fleet.Target) {
	if t.Kind == fleet.KindSite && t.Site == "" { // hosts without a site, folded into one problem
		return nil
	}
	if f.o.Systems.CanHold(t.Kind) {
		return []fleet.Target{t}
	}
	names := []string{f.o.Fleet.HostOf(t)}
	if t.Kind == problem.KindHosts {
		names, _ = fleet.Expand(t.Name)
	}
	for _, name := range names {
		if h, ok := f.o.Fleet.Host(name); ok {
			out = append(out, h.Target())
		}
	}
	return out
}

func (f *noteForms) whyNoHold(targets []fleet.Target) string {
	for _, t := range targets {
		if len(f.holdable(t)) == 0 {
			return "a " + t.Kind + " cannot be put on hold; select a host, service or container"
		}
	}
	return ""
}

func (f *noteForms) askHold(selected []fleet.Target) tea.Cmd {
	var targets []fleet.Target
	for _, s := range selected {
		for _, t := range f.holdable(s) {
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
	about := "The hold blocks any plan for this target."
	loud := false // a renewal keeps it
	standing, role := f.overview.snap.Holds, f.overview.snap.Team.Role
	var others []string
	for _, h := range standing {
		switch {
		case !slices.ContainsFunc(targets, func(t fleet.Target) bool { return t.Key() == h.Target.Key() }):
		case h.BelongsTo(f.o.Env.Actor.User, role):
			reason.Value, about = h.Why, "With the same reason, this renews your hold."
			loud = h.Loud
		case !slices.Contains(others, h.By):
			others = append(others, h.By)
		}
	}
	if !loud {
		about += " It silences alerts."
		if sites := alerts.ListSitesLeftPaging(f.overview.snap.Moment(), targets); sites != nil {
			about += " These sites still send alerts: " + human.Few(sites, 4) + "."
		}
	}
	if targets[0].Kind == fleet.KindService {
		about += " A rollback then needs an override too."
	}
	if targets[0].Kind == fleet.KindSandbox && f.o.Env.Fleet.Team == nil {
		about += " Sandbox reap on another machine ignores it, so extend the sandbox too."
	}
	if others != nil {
		about += "\nThe hold by " + human.Few(others, 3) + " stays."
	}

	span := kit.Field{Name: "for", Title: "for", Value: "2h", Help: "such as 30m or 48h; empty: until removed", Check: checkSpan}
	what := f.o.Env.Fleet.NameParts(named(targets))
	return f.dialogs.open(kit.NewForm("Hold "+what, about, []kit.Field{reason, span}), func(result any) tea.Cmd {
		values, _ := result.(map[string]string)
		h := actions.Hold{By: f.o.Env.Actor.User, Why: sanitize.Line(values["reason"]), Since: f.o.Env.Now(), Role: role, Loud: loud}
		if d, err := human.ParseSpan(values["for"]); err == nil {
			h.Until = h.Since.Add(d)
		}
		return record(f, what+" on hold", targets, func(ctx context.Context, l actions.Ledger, t fleet.Target) error {
			h.Target = t
			return l.Hold(ctx, h.Renewing(standing))
		})
	})
}

func (f *noteForms) whyNoAck(targets []fleet.Target) string {
	if len(f.overview.problemsOf(targets)) == 0 {
		return "it has no problems of its own"
	}
	return ""
}

func (f *noteForms) askAck(targets []fleet.Target) tea.Cmd {
	return f.acknowledge(f.overview.problemsOf(targets))
}

// acknowledgeOne acknowledges only the problem with the given ID, not others with the same
// subject.
func (f *noteForms) acknowledgeOne(id string) tea.Cmd {
	i := slices.IndexFunc(f.overview.snap.Problems, func(p problem.Problem) bool { return string(p.ID) == id })
	if i < 0 {
		return f.toasts.show(screen.Toast{Text: "this problem has cleared"})
	}
	return f.acknowledge(f.overview.snap.Problems[i : i+1])
}

func (f *noteForms) acknowledge(problems []problem.Problem) tea.Cmd {
	if f.o.ReadOnly {
		return f.toasts.show(screen.Toast{Bad: true, Text: "cannot acknowledge: this console is read-only"})
	}
	const listed = 4
	var lines []string
	for _, p := range problems[:min(len(problems), listed)] {
		lines = append(lines, p.Subject.String()+": "+p.Text)
	}
	if len(problems) > listed {
		lines = append(lines, "and "+human.Count(len(problems)-listed, "other"))
	}
	if reach := f.overview.snap.DescribeAckReach(); reach != "" {
		lines = append(lines, "", reach)
	}

	what, shown := human.Count(len(problems), "problem"), f.overview.snap.Problems
	form := kit.NewForm("Acknowledge "+what, strings.Join(lines, "\n"), []kit.Field{
		{Name: "note", Title: "note", Help: "optional: a ticket, or what you are doing about it"},
		{Name: "for", Title: "for", Help: "empty: until it recovers, 8h at most; 2h: even if it returns", Check: checkSpan},
	})
	return f.dialogs.open(form, func(result any) tea.Cmd {
		values, _ := result.(map[string]string)
		d, _ := human.ParseSpan(values["for"])
		by, now := f.o.Env.Actor.User, f.o.Env.Now()
		return record(f, "acknowledged "+what+" "+actions.Ack{}.Lasting(d, now).DescribeEnd(), problems, func(ctx context.Context, l actions.Ledger, p problem.Problem) error {
			a := problem.AckOf(p, shown)
			a.By, a.Note = by, sanitize.Line(values["note"])
			return l.Acknowledge(ctx, a.Lasting(d, now))
		})
	})
}

func checkSpan(text string) error {
	if text == "" {
		return nil
	}
	if d, err := human.ParseSpan(text); err != nil || d <= 0 {
		return errors.New("enter a duration such as 30m or 8h")
	}
	return nil
}

// findRemovable returns this account's holds on the targets.
func (f *noteForms) findRemovable(targets []fleet.Target) (holds []actions.Hold) {
	for _, h := range f.overview.snap.Holds {
		if h.Account == "" && slices.ContainsFunc(targets, func(t fleet.Target) bool { return t.Key() == h.Target.Key() }) {
			holds = append(holds, h)
		}
	}
	return holds
}

func (f *noteForms) askRelease(holds []actions.Hold) tea.Cmd {
	const listed = 5
	var all screen.Releases
	var lines []string
	for _, h := range holds {
		all = append(all, screen.Release{Hold: h})
		lines = append(lines, sanitize.Line("hold on "+h.Target.String()+" by "+h.By+": "+h.Why))
	}
	if len(lines) > listed {
		lines = append(lines[:listed], "and "+human.Count(len(holds)-listed, "other"))
	}

	ask := kit.NewAsk("Remove?", strings.Join(lines, "\n"), "remove", "keep")
	return f.dialogs.open(ask, func(any) tea.Cmd { return f.release(all) })
}

// release ends holds and acknowledgements.
func (f *noteForms) release(all screen.Releases) tea.Cmd {
	if f.o.ReadOnly {
		return f.toasts.show(screen.Toast{Bad: true, Text: "cannot remove: this console is read-only"})
	}
	by := f.o.Env.Actor.User
	return record(f, "removed", all, func(ctx context.Context, l actions.Ledger, r screen.Release) error {
		if r.Ack != nil {
			return l.Unacknowledge(ctx, *r.Ack, by)
		}
		return l.Release(ctx, r.Hold, by)
	})
}

// record writes items to the ledger outside the event loop. It then reads the ledger
// back, so the screen shows the change without waiting for the next poll.
func record[T any](f *noteForms, done string, items []T, write func(context.Context, actions.Ledger, T) error) tea.Cmd {
	ledger, history, touch := f.o.Env.Ledger, f.history, f.o.Store.Touch
	if ledger == nil {
		return f.toasts.show(screen.Toast{Bad: true, Text: oneLine(actions.ErrNoLedger)})
	}
	return func() tea.Msg {
		defer history.read(context.Background(), touch)
		result := screen.Toast{Text: done}
		for _, it := range items {
			ctx, cancel := withDeadline()
			err := write(ctx, ledger, it)
			cancel()
			if errors.As(err, new(*actions.UndeclaredError)) {
				result = screen.Toast{Bad: true, Text: done + ", but " + oneLine(err)}
			} else if err != nil {
				return screen.Toast{Bad: true, Text: oneLine(err)}
			}
		}
		return result
	}
}

// named returns the name of a single target, or a count such as "3 hosts".
func named(targets []fleet.Target) string {
	if len(targets) == 1 {
		return targets[0].String()
	}
	return human.Count(len(targets), targets[0].Kind)
}
