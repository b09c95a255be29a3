package screen

import (
	"maps"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/graphs"
	"ringside/actions/monitoring/notices"
	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/monitoring/watcher"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/powerlog"
	"ringside/actions/reading/synced"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/backends/watch"
	"ringside/keymap"
	"ringside/views/kit"
)

// Snapshot is the state that a screen draws. It is immutable and is replaced only on a
// tick, so processing new data never slows down a keypress.
type Snapshot struct {
	Fleet    *fleet.Fleet
	State    *watch.State
	Clusters []*swift.Overview   // Swift clusters, in fleet order
	Images   *synced.Images      // registry images; same pointer while unchanged, nil without syncs
	Services []deployed.Service  // in fleet order
	Holds    []actions.Hold      // from the ledger
	Acks     []actions.Ack       // from the ledger
	Quiet    map[string]string   // hosts on hold, with the reason
	Problems []problem.Problem   // worst first
	Hidden   []problem.Problem   // by holds
	Notices  []notices.Notice    // the quiet lines below them
	Stops    []notices.Stop      // what somebody has stopped, newest first
	Runs     []actions.RunRecord // newest first: this process's runs, then the ledger's
	Asked    []powerlog.Request  // power changes requested by Runs
	Team     actions.TeamState   // zero without a team
	Memory   *watcher.Memory     // nil until the timeline has been read
	Now      time.Time

	Recent  *graphs.Recent      // the last hour's graphs; nil outside a console
	Reports []*hostrules.Report // what hosts report over SSH; set only for the Hosts page
}

// Look holds a screen's display settings.
type Look struct {
	Theme       *kit.Theme
	GlyphCursor bool        // show the cursor as a marker only, for slow links
	Keys        *keymap.Map // for screens that mention a key; may be nil
	Previews    *Previews   // if nil, they are shown, and follow the cursor at once
}

// Previews is the state that the console shares with the previews of all lists.
type Previews struct {
	Hidden bool
	Zoomed bool // the preview, or the focused pane, has the whole screen
	Moving bool // the cursor has not rested yet
}

// AreShown reports whether lists preview their selection.
func (p *Previews) AreShown() bool { return p == nil || !p.Hidden || p.Zoomed }

// IsZoomed reports whether the preview, or the focused pane, has the whole screen.
func (p *Previews) IsZoomed() bool { return p != nil && p.Zoomed }

// MayFollow reports whether a preview may turn to the row under the cursor.
func (p *Previews) MayFollow() bool { return p == nil || !p.Moving }

// A Pauser is a screen that stops reading for its preview while another is shown. Refresh resumes that.
type Pauser interface{ Pause() }

// Screen is one full-size view in the console. Only the console calls its methods, from
// Bubble Tea's single goroutine, and they must not block.
type Screen interface {
	Name() string // such as "containers"; the value of Go.Screen
	// Strip returns the screen's pages (at least one); Turn switches to one of them.
	Strip() Strip
	Turn(page int) tea.Cmd

	// Scopes returns the focused view's key scopes, innermost first.
	Scopes() []keymap.Scope
	// Typing reports whether a text input has focus. While it does, keys and pasted text go
	// only to Type.
	Typing() bool
	Type(tea.Msg) tea.Cmd
	// Do handles a binding from one of the Scopes. Back returns false if the screen has
	// nothing to close, in which case the console navigates back.
	Do(keymap.ID) tea.Cmd
	Back() bool
	// Update receives the results of this screen's commands.
	Update(tea.Msg) tea.Cmd

	Resize(w, h int)
	Restyle(Look)
	Refresh(Snapshot) tea.Cmd
	View() string // exactly w×h
	// Cursor returns the position of the text cursor within View, or nil.
	Cursor() *tea.Cursor

	// Selection returns the targets for an action: the marked rows, or else the row under
	// the cursor.
	Selection() []fleet.Target
	// HiddenMarks returns the targets of the marked rows that the filter hides. A plan warns of them.
	HiddenMarks() []fleet.Target
	// Looking returns the visible subjects by source, so that sources can read them in more
	// detail.
	Looking() map[string][]string
	// Show navigates to a subject, as the palette does. The subject is a target's key, or ""
	// for the screen's initial view.
	Show(subject string) tea.Cmd
	// Close stops the screen's background work, such as following a log.
	Close()
}

// Defaults is for embedding in a Screen. It stands for one page without text input, commands, detailed
// readings or background work. It leaves out HiddenMarks, which no screen with marks may forget.
type Defaults struct{}

func (Defaults) Turn(int) tea.Cmd             { return nil }
func (Defaults) Typing() bool                 { return false }
func (Defaults) Type(tea.Msg) tea.Cmd         { return nil }
func (Defaults) Cursor() *tea.Cursor          { return nil }
func (Defaults) Update(tea.Msg) tea.Cmd       { return nil }
func (Defaults) Looking() map[string][]string { return nil }
func (Defaults) Close()                       {}

// Act asks the console to plan an action on targets, prompting for any arguments.
type Act struct {
	Action  string
	Targets []fleet.Target
	Args    actions.Args // if nil, the console prompts for them
}

// ActOn asks for the plan of advice that is an action. The console prompts for what it needs.
func ActOn(a *actions.Advice) Act {
	args := actions.Args{}
	maps.Copy(args, a.Args)
	for _, name := range a.Flags {
		args[name] = "true"
	}
	return Act{Action: a.Action, Targets: a.Targets, Args: args}
}

// Command asks the console to run a command line, as if it had been typed after ":".
type Command []string

// Request is the plan that a typed command has led to.
type Request struct {
	Plan             any    // Act, RunAct or a search.Request; nil if there is none
	Reason, Override string // from its flags
}

// Logs asks the console to show the logs of targets of one kind.
type Logs []fleet.Target

// Menu asks the console to show the action menu for the targets.
type Menu struct{ Targets []fleet.Target }

// Go asks the console to show a subject on another screen. Open names the view to open
// there, such as "logs" or "detail"; "" only selects the subject.
type Go struct{ Screen, Subject, Open string }

// Toast is a short message. Errors stay on screen a little longer.
type Toast struct {
	Bad  bool
	Text string
}

// Copy asks the console to copy text to the clipboard. The What field describes the text in
// the toast.
type Copy struct{ What, Text string }

// Overlay asks the console to open a dialog. When the dialog closes, Answer is called with
// its result during Update, and the returned message goes to the requesting screen.
type Overlay struct {
	Dialog kit.Overlay
	Answer func(any) tea.Msg
}

// Borrow asks the console to hand the terminal to another program. The program starts once
// no terminal queries are outstanding, so that it cannot receive their replies. Done
// converts the program's result into a message.
type Borrow struct {
	Run  tea.ExecCommand
	Done func(error) tea.Msg
}

// RunAct is a user request to operate on an existing run.
type RunAct struct {
	Run  string
	What string // "cancel", "resume", "rollback" or "logs" (answered with RunLogs); for a request, "review" or "decline"
}

// RunLogs is a run from the ledger, including the logs its steps saved.
type RunLogs struct{ Run actions.RunRecord }

// Acknowledge asks the console to acknowledge the problem with this ID.
type Acknowledge struct{ Problem string }

// Release identifies what to end: Ack or, if that is nil, Hold.
type Release struct {
	Hold actions.Hold
	Ack  *actions.Ack
}

// Releases asks the console to end holds and acknowledgements.
type Releases []Release

// Send returns a command that yields m.
func Send(m tea.Msg) tea.Cmd { return func() tea.Msg { return m } }

// Notice returns a command that shows text as a toast.
func Notice(text string) tea.Cmd { return Send(Toast{Text: text}) }

// Error returns a command that shows text as an error toast.
func Error(text string) tea.Cmd { return Send(Toast{Bad: true, Text: text}) }

// CopyNames returns a command that copies the targets' names, or nil if there are no targets.
func CopyNames(targets []fleet.Target, name func(fleet.Target) string) tea.Cmd {
	if len(targets) == 0 {
		return nil
	}
	names := make([]string, len(targets))
	for i, t := range targets {
		names[i] = name(t)
	}
	return Send(Copy{What: human.Count(len(names), "name"), Text: strings.Join(names, "\n")})
}
