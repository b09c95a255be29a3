package runs

import (
	"fmt"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/planning/approval"
	"ringside/actions/running/verdict"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// Screen is the run history screen: the list, or the detail view of one run.
type Screen struct {
	screen.Defaults

	hint string // the key for the timeline
	look screen.Look
	snap screen.Snapshot
	w, h int

	list *lists.List[*Screen, *item]
	open string // ID of the run in the detail view; empty for the list
	text *kit.TextPane
	logs actions.RunRecord // the open run with its saved logs, once requested
}

var _ screen.Screen = (*Screen)(nil)

// item is one run in the list.
type item struct {
	Row
	place int // index in Rows
}

// Key implements lists.Keyed.
func (r *item) Key() string { return r.ID }

var kind = lists.Kind[*Screen, *item]{Empty: "There are no runs yet. Each change that you confirm is recorded here, so that you can follow, resume or roll it back.\n\nTo plan one, select something on another page and press a", Columns: columns, Orders: orders, Language: language, Counts: counts, Preview: preview}

// New returns the screen.
func New() *Screen {
	s := &Screen{text: kit.NewTextPane()}
	s.list = lists.New(s, &kind)
	s.text.SetWrap(true)
	s.Restyle(screen.Look{Theme: kit.NewTheme(true, false)})
	return s
}

// Name implements screen.Screen, as do the methods below.
func (s *Screen) Name() string { return "runs" }

func (s *Screen) Strip() screen.Strip {
	return screen.Strip{Pages: []string{"Runs"}, Over: s.open != "", Note: s.hint}
}

func (s *Screen) Scopes() (scopes []keymap.Scope) {
	if r, ok := s.run(s.current()); ok && r.Request != nil && r.Request.Open() {
		scopes = append(scopes, keymap.Request)
	}
	if s.open != "" {
		return append(scopes, keymap.Run, keymap.Movement)
	}
	return append(scopes, keymap.Runs, keymap.List, keymap.Movement)
}

func (s *Screen) Typing() bool             { return s.list.Typing() }
func (s *Screen) Type(msg tea.Msg) tea.Cmd { return s.list.Type(msg) }

func (s *Screen) Do(id keymap.ID) tea.Cmd {
	if do, ok := commands[id]; ok {
		return do(s)
	}
	if s.open == "" {
		s.list.Do(id)
	} else {
		lists.MoveText(s.text, id)
	}
	return nil
}

var commands = map[keymap.ID]func(*Screen) tea.Cmd{
	keymap.Open:          func(s *Screen) tea.Cmd { return s.Show(s.current()) },
	keymap.Sort:          func(s *Screen) tea.Cmd { return s.list.AskOrder() },
	keymap.Copy:          (*Screen).copy,
	keymap.CancelRun:     func(s *Screen) tea.Cmd { return s.act("cancel") },
	keymap.ResumeRun:     func(s *Screen) tea.Cmd { return s.act("resume") },
	keymap.RollbackRun:   func(s *Screen) tea.Cmd { return s.act("rollback") },
	keymap.ReviewRequest: func(s *Screen) tea.Cmd { return s.act("review") },
	keymap.ShowLogs:      (*Screen).showLogs,
}

// current returns the ID of the open or selected run.
func (s *Screen) current() string {
	if it, ok := s.list.Current(); ok && s.open == "" {
		return it.ID
	}
	return s.open
}

// Back closes the open run, clears the filter or clears the marks, whichever applies first.
// It returns false if there is nothing to close or clear.
func (s *Screen) Back() bool {
	if s.open == "" {
		return s.list.Back()
	}
	s.open = ""
	return true
}

// Update receives saved logs.
func (s *Screen) Update(msg tea.Msg) tea.Cmd {
	if m, ok := msg.(screen.RunLogs); ok {
		return s.takeLogs(m.Run)
	}
	return nil
}

// copy copies the IDs of the marked or selected runs, or the full text of an open run.
func (s *Screen) copy() tea.Cmd {
	if s.open != "" {
		return screen.Send(screen.Copy{What: "run", Text: s.text.Text()})
	}
	var ids []string
	for _, it := range s.list.Items() {
		ids = append(ids, it.ID)
	}
	if len(ids) == 0 {
		return nil
	}
	what := "run ID"
	if len(ids) > 1 {
		what = fmt.Sprintf("%d run IDs", len(ids))
	}
	return screen.Send(screen.Copy{What: what, Text: strings.Join(ids, "\n")})
}

// act asks the console to perform an action on the run, or shows why the action does not
// apply.
func (s *Screen) act(what string) tea.Cmd {
	r, ok := s.run(s.current())
	if !ok {
		return nil
	}
	if r.Request != nil {
		return requestAct(*r.Request, what)
	}
	if what == "resume" && r.HasOtherVersion() {
		return screen.Error("this run cannot be resumed, because " + r.DescribeVersion())
	}
	if why := refused(row(r, s.snap.Now), what); why != "" {
		return screen.Error(why)
	}
	return screen.Send(screen.RunAct{Run: r.ID, What: what})
}

// requestAct is act for a team's request.
func requestAct(q actions.Request, what string) tea.Cmd {
	switch {
	case !q.Open():
		return screen.Error("this request is " + string(q.State))
	case what == "cancel":
		return screen.Send(screen.RunAct{Run: q.ID, What: "decline"})
	case what != "review":
		return screen.Error("this is a request, and has not run")
	case q.Mine != (q.State == actions.Approved):
		return screen.Error(nextStep(q, keys))
	}
	return screen.Send(screen.RunAct{Run: q.ID, What: what})
}

// showLogs requests the open run's saved logs, or hides them.
func (s *Screen) showLogs() tea.Cmd {
	if s.logs.ID == s.open {
		s.logs = actions.RunRecord{}
		s.fill()
		return nil
	}
	for i := range s.snap.Runs {
		if container, isUnread := verdict.FindUnreadLog(&s.snap.Runs[i]); isUnread && s.snap.Runs[i].ID == s.open {
			return screen.Send(screen.Logs{container})
		}
	}
	return screen.Send(screen.RunAct{Run: s.open, What: "logs"})
}

// takeLogs shows saved logs below their steps.
func (s *Screen) takeLogs(run actions.RunRecord) tea.Cmd {
	if run.ID != s.open {
		return nil
	}
	if !slices.ContainsFunc(run.Steps, func(r actions.StepRecord) bool { return len(r.Log) > 0 }) {
		return screen.Notice("this run has no saved logs")
	}
	s.logs = run
	s.fill()
	if verdict.HasLog(&run) { // it comes last
		s.text.Jump(true)
	}
	return nil
}

// describe renders the open run, including its logs if they are shown.
func (s *Screen) describe(r actions.RunRecord) {
	if s.logs.ID == r.ID {
		r.Steps = slices.Clone(r.Steps)
		for i := range min(len(r.Steps), len(s.logs.Steps)) {
			r.Steps[i].Log = s.logs.Steps[i].Log
		}
	}
	s.text.SetLines(Describe(s.look.Theme, s.snap.Fleet, r, s.snap.Holds, s.snap.Now, keys))
}

// refused returns the reason an action does not currently apply to a run, or "" if it does.
func refused(r Row, what string) string {
	switch {
	case what == "cancel" && !r.going():
		return "nothing to cancel: this run is not running"
	case what == "cancel":
		return ""
	case r.going():
		return "this run is still running; x cancels it"
	case what == "resume" && r.Status == string(actions.Succeeded):
		return "this run is complete"
	case r.Status == string(actions.RolledBack):
		return "this run is already rolled back"
	}
	return ""
}

func (s *Screen) run(id string) (actions.RunRecord, bool) {
	for _, r := range s.snap.Runs {
		if r.ID == id {
			return r, true
		}
	}
	return actions.RunRecord{}, false
}

// Refresh loads a new snapshot.
func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	snap.Runs = approval.WithRequests(snap.Runs, snap.Team.Requests)
	s.snap = snap
	rows := Rows(snap.Runs, snap.Now)
	items := make([]*item, len(rows))
	for i, r := range rows {
		items[i] = &item{r, i}
	}
	s.list.Load(items)
	s.fill()
	return nil
}

// fill redraws the open run.
func (s *Screen) fill() {
	if r, ok := s.run(s.open); ok {
		s.describe(r)
	} else {
		s.open = ""
	}
}

func (s *Screen) Resize(w, h int) {
	s.w, s.h = w, h
	s.list.Resize(w, h)
	s.text.Resize(max(0, w-1), h)
}

func (s *Screen) Restyle(l screen.Look) {
	if l.Keys != nil {
		s.hint = l.Theme.Dim.Paint(l.Keys.Key(keymap.ShowHistory) + " history")
	}
	s.look = l
	s.list.Restyle(l.Theme, l.GlyphCursor)
	s.list.SharePreviews(l.Previews)
	s.text.Restyle(l.Theme)
	s.fill()
}

func (s *Screen) View() string {
	if s.w <= 0 || s.h <= 0 {
		return ""
	}
	if s.open != "" {
		return " " + strings.ReplaceAll(s.text.View(), "\n", "\n ")
	}
	return s.list.View()
}

func counts(s *Screen, all []*item) string {
	going, left := 0, 0
	for _, r := range all {
		if r.going() {
			going++
		} else if r.Unfinished {
			left++
		}
	}
	note, bullet := human.Count(len(all), "run"), s.look.Theme.Glyph.Bullet
	if going > 0 {
		note += fmt.Sprintf(" %s %d running", bullet, going)
	}
	if left > 0 {
		note += fmt.Sprintf(" %s %d unfinished", bullet, left)
	}
	return note
}

func (s *Screen) Cursor() *tea.Cursor { return s.list.Cursor() }

// Selection returns nil, since runs are not action targets.
func (s *Screen) Selection() []fleet.Target { return nil }

func (s *Screen) HiddenMarks() []fleet.Target { return nil }

// Show opens the run with the given ID, or the list if id is empty.
func (s *Screen) Show(id string) tea.Cmd {
	s.open, s.logs = "", actions.RunRecord{}
	if r, ok := s.run(id); ok {
		s.open = id
		s.list.Show(id)
		s.describe(r)
		s.text.Jump(false)
	}
	return nil
}

// LastsThroughReloads implements screen.Lasting.
func (s *Screen) LastsThroughReloads() {}

// IdleKeys returns the keys that would only refuse the current run. The footer leaves them out.
func (s *Screen) IdleKeys() (idle []keymap.ID) {
	r, ok := s.run(s.current())
	if !ok {
		return []keymap.ID{keymap.CancelRun, keymap.ResumeRun, keymap.RollbackRun}
	}
	if r.Request != nil {
		return []keymap.ID{keymap.ResumeRun, keymap.RollbackRun}
	}

	shown := row(r, s.snap.Now)
	for id, what := range map[keymap.ID]string{keymap.CancelRun: "cancel", keymap.ResumeRun: "resume", keymap.RollbackRun: "rollback"} {
		if refused(shown, what) != "" {
			idle = append(idle, id)
		}
	}
	if r.HasOtherVersion() {
		idle = append(idle, keymap.ResumeRun)
	}
	if !shown.Unfinished && verdict.HasChangedNothing(&r) {
		idle = append(idle, keymap.RollbackRun)
	}
	slices.Sort(idle)
	return slices.Compact(idle)
}

// List implements screen.Lister.
func (s *Screen) List(int) screen.Rows { return s.list }
