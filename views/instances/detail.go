package instances

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/sandbox"
	"ringside/views/kit"
)

// detail is the detail view of one instance.
type detail struct {
	*Machine
	log    bool // show its console log instead of its facts
	ctx    context.Context
	cancel func()
	answer *answer // nil until the cloud has answered
}

// answer holds an instance's console log or action history.
type answer struct {
	to     *detail
	text   string
	events []cloud.Event
	err    error
}

func (s *Screen) show(m *Machine, log bool) tea.Cmd {
	s.Close()
	s.open = &detail{Machine: m, log: log}
	s.open.ctx, s.open.cancel = context.WithCancel(context.Background())
	s.text.Jump(false)
	return s.fetch()
}

func (s *Screen) fetch() tea.Cmd {
	s.fill()
	d, id := s.open, s.open.ID
	c, _ := s.clouds.Client(d.Cloud)
	return func() tea.Msg {
		a := &answer{to: d}
		if d.log {
			a.text, a.err = c.ConsoleLog(d.ctx, id)
		} else {
			a.events, a.err = c.History(d.ctx, id)
		}
		return a
	}
}

func (s *Screen) Update(msg tea.Msg) tea.Cmd {
	if a, ok := msg.(*answer); ok && a.to == s.open {
		s.open.answer = a
		if s.fill(); s.open.log {
			s.text.Jump(true)
		}
	}
	return nil
}

func (s *Screen) fill() {
	d := s.open
	if d == nil {
		return
	}
	sheet := &kit.Sheet{Theme: s.theme}
	if d.log {
		sheet.Head("Console log of " + d.Target.String())
	} else {
		Describe(sheet, d.Machine, s.snap.Now)
		sheet.Add("read", s.ago(d.Entry.At))
		sheet.Head("Actions")
	}
	var events []cloud.Event
	switch a := d.answer; {
	case a == nil:
		sheet.Dim("Querying the cloud.")
	case a.err != nil:
		sheet.Dim(fleet.Reason(a.err))
	case d.log:
		sheet.Lines = append(sheet.Lines, strings.Split(cmp.Or(a.text, "The log is empty."), "\n")...)
	default:
		events = a.events
	}
	if !d.log {
		for _, e := range Timeline(d.Machine, events, s.snap.Runs) {
			sheet.Text(fmt.Sprintf("  %s  %-8s  %s", s.theme.Dim.Paint(e.At.In(s.snap.Now.Location()).Format("2006-01-02 15:04")), e.Source, e.Text()))
		}
	}
	s.text.SetLines(sheet.Lines)
}

// Describe adds a machine's facts to a sheet.
func Describe(sheet *kit.Sheet, m *Machine, now time.Time) {
	join := func(parts ...string) string {
		return strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), ", ")
	}
	glyph, style := m.Sign(now).Look(sheet.Theme)
	sheet.Head(m.Target.String())
	sheet.Paint("state", glyph+" "+m.Status(), style)
	sheet.Add("owner", cmp.Or(m.Owner, "none"))
	if !m.Until.IsZero() {
		sheet.Add("ends", m.Until.Format(time.DateOnly)+", "+m.Ends(now))
	}
	size := m.Size
	if m.Priced {
		size += ", " + m.Cost() + " a day"
	}
	if m.Emulated {
		size += ", emulated"
	}
	sheet.Add("size", size)
	sheet.Add("image", m.Image)
	sheet.Add("build", m.Origin.String())
	sheet.Add("where", join(m.Kind, "project "+m.Project, join(slices.Compact([]string{m.Zone, m.Host})...), m.Target.Site, m.Target.Environment))
	sheet.Add("ID", m.ID)
	sheet.Add("carries", strings.Join(m.Runs, ", "))
	for _, p := range m.Parts {
		sheet.Add(p.Kind, p.Name+map[bool]string{true: " (kept if the instance is deleted)"}[p.Kept])
	}
	var tags []string
	for _, k := range slices.Sorted(maps.Keys(m.Tags)) {
		tags = append(tags, k+"="+m.Tags[k])
	}
	sheet.Add("tags", join(tags...))
}

// Entry is an action on an instance, as recorded by its cloud or in Ringside's ledger.
type Entry struct {
	cloud.Event
	Source string `json:"source"` // "cloud" or "ringside"
	Run    string `json:"run,omitempty"`
}

// Text describes the action, who ran it, and its result.
func (e Entry) Text() string {
	text := e.Action
	for _, part := range [][2]string{{" by ", e.By}, {", run ", e.Run}, {": ", e.Error}} {
		if part[1] != "" {
			text += part[0] + part[1]
		}
	}
	return text
}

// Timeline merges the cloud's actions with the runs on an instance, newest first. If the
// instance is a sandbox, runs on that sandbox are included.
func Timeline(m *Machine, events []cloud.Event, runs []actions.RunRecord) (out []Entry) {
	box := sandbox.OfInstance(m.Instance)
	for _, e := range events {
		out = append(out, Entry{Event: e, Source: "cloud"})
	}
	for _, r := range runs {
		if slices.ContainsFunc(r.Targets, func(t fleet.Target) bool {
			// An earlier sandbox may have had the same name.
			return t.Key() == m.Key() || box != nil && t.Kind == fleet.KindSandbox && t.Scope == m.Cloud && t.Name == box.Name && !r.Created.Before(box.Created)
		}) {
			e := Entry{cloud.Event{At: r.Created, Action: r.Title, By: r.Actor.User}, "ringside", r.ID}
			if r.Status != actions.Succeeded {
				e.Error = string(r.Status)
			}
			out = append(out, e)
		}
	}
	slices.SortStableFunc(out, func(a, b Entry) int { return b.At.Compare(a.At) })
	return out
}
