package command

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/monitoring/causes"
	"ringside/actions/monitoring/notices"
	"ringside/actions/planning/livestate"
	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/views/cli"
	"ringside/views/screen"
	"ringside/views/screen/releases"
)

// handoverRow is one line of the handover notes.
type handoverRow struct {
	Section string     `json:"section"` // see handoverSections
	Kind    string     `json:"kind"`    // problem, run, hold, old colour, acknowledgement, event, notice, or a notices.Kind
	Subject string     `json:"subject"` // a target, or the ID of a run
	Text    string     `json:"text"`
	Status  string     `json:"status"` // a problem's severity or a run's status
	By      string     `json:"by"`
	Note    string     `json:"note"`
	Since   *time.Time `json:"since"` // null: unknown
	Until   *time.Time `json:"until"`
	Targets string     `json:"targets"` // of a run

	action    string // likewise
	isPlanned bool
}

// handoverSections lists the sections of the notes, in order. An empty section is omitted
// unless it has placeholder text.
var handoverSections = []struct{ name, title, empty string }{
	{"partial", "These notes are partial", ""},
	{"problems", "Open problems", "No problems."},
	{"quiet", "Stopped or hidden, without an alert", ""},
	{"unfinished", "Running or unfinished", ""},
	{"changes", "Runs", "No runs."},
	{"events", "What else happened", ""},
	{"ending", "Ending soon", "Nothing."},
	{"holds", "Still on hold", ""},
}

// shift is how far the notes look back and ahead by default.
const shift = 12 * time.Hour

func handover(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "handover", Annotations: cli.Uses("verbose"), Short: "Write shift handover notes as Markdown", Args: cobra.NoArgs,
		Long: `Write notes for the next shift, from the fleet's state and Ringside's records. The
notes list open problems, when each began, and who changed what. They also list
what expires soon: holds, acknowledgements, and old releases kept for rollback.`,
		Example: "  ringside handover\n  ringside handover --since 24h --output json"}
	back := c.Flags().Duration("since", shift, "how far back to list runs and events")
	ahead := c.Flags().Duration("ahead", shift, "list holds and other items that expire within this time")
	c.RunE = a.Handle(func(ctx context.Context, _ []string) error {
		if *back <= 0 || *ahead <= 0 {
			return cli.Usagef("--since and --ahead must be positive, such as 12h")
		}
		f, err := a.Load()
		if err != nil {
			return err
		}
		if err := some(a, f); err != nil {
			return cli.Usagef("%w", err)
		}
		start := time.Now()
		snap, err := snapshot(ctx, a, f)
		if err != nil {
			return err
		}
		past, err := readShift(ctx, a, snap, start.Add(-*back))
		if err != nil {
			return err
		}
		if a.Flags.Output == "table" { // to a script, "partial" means that a reading has failed
			past.Partial = append(past.Partial, listLeftOut(a, snap)...)
		}
		rows := handoverRows(snap, past, start, *ahead)
		if a.Flags.Output != "table" {
			return cli.Emit(a.Output, rows, nil)
		}
		if a.IsBrief() {
			a.Sayf("%s", briefHandover(rows, start, *back))
			return nil
		}
		a.Sayf("%s", handoverNotes(rows, start, *back, *ahead))
		return nil
	})
	return c
}

func handoverRows(snap *screen.Snapshot, past timeline.Answer, now time.Time, ahead time.Duration) []handoverRow {
	return slices.Concat(problemNotes(snap, now), quietNotes(snap.Notices), runNotes(snap.Runs, past.Entries), eventNotes(past, snap), holdNotes(snap, now.Add(ahead)))
}

func handoverNotes(rows []handoverRow, now time.Time, back, ahead time.Duration) string {
	return fmt.Sprintf("# Handover, %s\n\nCovers the last %s and the next %s.\n%s", now.Format("Mon 2 Jan 2006 15:04 MST"), human.Span(back), human.Span(ahead), handoverMarkdown(rows, now))
}

// readShift returns the timeline since the given time, and gives snap its runs and any older unfinished ones.
// Unlike a snapshot, it fails if the ledger is unreadable, because "no holds" would be
// misleading.
func readShift(ctx context.Context, a *cli.App, snap *screen.Snapshot, since time.Time) (past timeline.Answer, err error) {
	if past, err = readTimeline(ctx, a, timeline.Query{Since: since}); err != nil {
		return past, err
	}
	partial := func(why error) {
		past.Partial = append(past.Partial, fmt.Sprintf("runs from other workstations are missing: %v", why))
	}

	ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()
	l := a.Stores.Ledger()
	if snap.Holds, err = l.Holds(ctx); err != nil {
		return past, err
	}
	if snap.Acks, err = l.Acks(ctx); err != nil {
		return past, err
	}
	recent, err := l.Runs(ctx, actions.RunQuery{Since: since, Partial: partial})
	if err != nil {
		return past, err
	}
	older, err := l.Runs(ctx, actions.RunQuery{Unfinished: true, Partial: partial})
	if why := whyAccountsAreUnknown(ctx, a); why != "" && a.Flags.Output == "table" {
		past.Partial = append(past.Partial, why)
	}

	stillRunning := slices.DeleteFunc(slices.Clone(snap.Runs), func(r actions.RunRecord) bool { return !r.Alive || r.Status.Final() || !r.Created.Before(since) })
	snap.Runs = slices.Concat(recent, older, stillRunning)
	slices.SortStableFunc(snap.Runs, func(a, b actions.RunRecord) int { return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID)) })
	snap.Runs = slices.CompactFunc(snap.Runs, func(a, b actions.RunRecord) bool { return a.ID == b.ID })
	return past, err
}

// problemNotes lists the problems. A problem's Since is omitted unless it is before start,
// because a later time shows only when this command noticed the problem.
func problemNotes(snap *screen.Snapshot, start time.Time) (out []handoverRow) {
	for _, p := range causes.ListOutages(snap.Problems) {
		r := handoverRow{Section: "problems", Kind: "problem", Subject: p.Subject.String(), Text: p.Text, Status: p.Severity.String(), Note: strings.Trim(cmp.Or(p.Planned, p.Acked)+"; "+p.Before, "; ")}
		r.isPlanned = p.Planned != ""
		if p.Since.Before(start) {
			r.Since = timeOrNil(p.Since)
		}
		out = append(out, r)
	}
	return out
}

func quietNotes(notices []notices.Notice) (rows []handoverRow) {
	for _, n := range notices {
		rows = append(rows, handoverRow{Section: "quiet", Kind: string(n.Kind), Subject: n.Subject, Text: n.Text, Note: n.Why, Since: timeOrNil(n.Since)})
	}
	return rows
}

// runNotes lists each execution of the runs, with its own person and reason.
func runNotes(list []actions.RunRecord, entries []timeline.Entry) (out []handoverRow) {
	events := map[string][]timeline.Event{}
	for _, e := range entries {
		if e.Kind == timeline.Run {
			events[e.Run] = append(events[e.Run], e.Event)
		}
	}

	for _, run := range list {
		r := handoverRow{Section: "changes", Kind: "run", Subject: run.ID, Text: run.Title, Status: string(run.Status), By: run.Actor.User, Since: timeOrNil(run.Created), Targets: timeline.Names(run.Targets), action: run.Kind}
		var notes []string
		for _, n := range [][2]string{{"reason", run.Reason}, {"override", run.Override}, {"error", run.Error}} {
			if n[1] != "" {
				notes = append(notes, n[0]+": "+n[1])
			}
		}
		r.Note = strings.Join(notes, "; ")
		switch {
		case run.Keys != nil && !run.Alive: // another account's run: we know at most how it ended
			r.Status = cmp.Or(string(run.Outcome), "ended")
		case len(run.Paused()) > 0:
			r.Section, r.Status = "unfinished", "paused"
		case run.Unfinished():
			r.Section, r.Status = "unfinished", "unfinished"
		case !run.Status.Final():
			r.Section = "unfinished"
		}
		out = append(out, splitExecutions(r, run, events[run.ID])...)
	}

	slices.SortStableFunc(out, func(a, b handoverRow) int {
		return cmp.Or(a.Since, &time.Time{}).Compare(*cmp.Or(b.Since, &time.Time{}))
	})
	return out
}

// holdNotes lists old colours, holds, and any acknowledgements that expire before the given
// time.
func holdNotes(snap *screen.Snapshot, soon time.Time) (out []handoverRow) {
	kept := map[string]bool{} // IDs of the old colours' containers; each has a hold
	for _, s := range snap.Services {
		live := cmp.Or(s.Live, s.LiveWhereRead())
		if live == "" {
			continue
		}
		old := s.Colour(live.Other())
		h, ok := releases.Held(old, snap.Holds, snap.Now)
		if !ok {
			continue
		}
		for _, p := range old.Engines {
			if p.Container != nil {
				kept[p.Container.ID] = true
			}
		}
		release, _ := old.Release()
		out = append(out, handoverRow{Kind: "old colour", Subject: s.Name, Text: fmt.Sprintf("%s %s is kept for rollback", old.Colour, release.Name()),
			By: h.By, Since: timeOrNil(h.Since), Until: timeOrNil(h.Until)})
	}
	for _, h := range snap.Holds {
		if !kept[h.Target.ID] {
			out = append(out, handoverRow{Kind: "hold", Subject: h.Target.String(), Text: h.Why, By: h.By, Since: timeOrNil(h.Since), Until: timeOrNil(h.Until)})
		}
	}
	for _, k := range snap.Acks {
		if k.Until.Before(soon) {
			out = append(out, handoverRow{Kind: "acknowledgement", Subject: k.Subject.String(), Text: k.Text, By: k.By, Note: k.Note, Since: timeOrNil(k.Since), Until: timeOrNil(k.Until)})
		}
	}
	for i, r := range out {
		out[i].Section = "holds"
		if r.Until != nil && r.Until.Before(soon) {
			out[i].Section = "ending"
		}
	}
	never := soon.AddDate(100, 0, 0)
	slices.SortStableFunc(out, func(a, b handoverRow) int { return cmp.Or(a.Until, &never).Compare(*cmp.Or(b.Until, &never)) })
	return out
}

func timeOrNil(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

// handoverMarkdown writes rows as lists, which paste into a chat better than tables do.
func handoverMarkdown(rows []handoverRow, now time.Time) string {
	var b strings.Builder
	for _, s := range handoverSections {
		var lines []string
		for _, r := range rows {
			if r.Section == s.name {
				lines = append(lines, "- "+r.markdown(now))
			}
		}
		if body := cmp.Or(strings.Join(lines, "\n"), s.empty); body != "" {
			fmt.Fprintf(&b, "\n## %s\n\n%s\n", s.title, body)
		}
	}
	return b.String()
}

// noMarkup keeps text from servers and colleagues from turning into links, images or HTML.
var noMarkup = strings.NewReplacer(`\`, `\\`, "`", "\\`", "*", `\*`, "<", `\<`, "](", `]\(`)

func (r handoverRow) markdown(now time.Time) string {
	plain := func(s string) string { return noMarkup.Replace(sanitize.Line(s)) }
	clock := func(t *time.Time) string {
		if t.Local().Format(time.DateOnly) == now.Local().Format(time.DateOnly) {
			return t.Local().Format("15:04")
		}
		return t.Local().Format("2 Jan 15:04")
	}
	subject, text, by := plain(r.Subject), plain(r.Text), plain(r.By)
	if r.Targets != "" && !slices.Contains(strings.FieldsFunc(r.Text, func(c rune) bool { return strings.ContainsRune(" ():", c) }), r.Targets) {
		text += " (" + plain(r.Targets) + ")"
	}

	var line string
	switch {
	case r.Kind == "notice":
		line = text
	case r.Section == "quiet":
		line = subject + ": " + text
		if r.Since != nil {
			line += " (since " + clock(r.Since) + ")"
		}
	case r.Kind == "event":
		line = fmt.Sprintf("%s **%s** %s", clock(r.Since), plain(r.Status), strings.TrimPrefix(subject+": "+text, ": "))
		if by != "" {
			line += ", " + by
		}
	case r.isPlanned:
		line = fmt.Sprintf("**planned** %s: %s", subject, text)
	case r.Kind == "problem" && r.Since == nil:
		line = fmt.Sprintf("**%s** %s: %s (start unknown)", r.Status, subject, text)
	case r.Kind == "problem":
		line = fmt.Sprintf("**%s** %s: %s (since %s)", r.Status, subject, text, clock(r.Since))
	case r.Kind == "run":
		line = fmt.Sprintf("%s %s: %s, **%s** (run %s)", clock(cmp.Or(r.Since, &now)), by, text, plain(r.Status), subject)
	case r.Until == nil:
		line = fmt.Sprintf("**until removed** %s, %s: %s (%s)", r.Kind, subject, text, by)
	default:
		line = fmt.Sprintf("**%s** %s, %s: %s (%s)", clock(r.Until), r.Kind, subject, text, by)
	}
	if r.Note != "" {
		line += "; " + plain(r.Note)
	}
	return line
}
