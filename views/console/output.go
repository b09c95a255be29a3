package console

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

const (
	outputBytes = 2 << 20                // how much of the end of a command's output is kept
	outputPace  = 200 * time.Millisecond // between two frames while it prints
)

// outputWidth leaves out the margins and the frame.
func outputWidth(screenWidth int) int { return max(10, screenWidth-6) }

// printed collects what a command prints, from any goroutine.
type printed struct {
	news, ended chan struct{}
	request     screen.Request // this and code are set before ended is closed
	code        int

	mu      sync.Mutex
	split   bound.LineWriter
	lines   []string
	size    int
	dropped int
}

func (o *printed) Write(text []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.split.Write(text)
}

// addLine is called with mu held.
func (o *printed) addLine(line string) {
	const overhead = 40
	line = sanitize.Lines(line)
	o.lines, o.size = append(o.lines, line), o.size+len(line)+overhead
	for ; o.size > outputBytes; o.dropped++ {
		o.size, o.lines = o.size-len(o.lines[0])-overhead, o.lines[1:]
	}

	select {
	case o.news <- struct{}{}:
	default:
	}
}

// outputMsg brings all lines so far.
type outputMsg struct {
	of    *printed
	lines []string
	total int // of the lines ever printed
	ended bool
}

// await returns the next outputMsg.
func (o *printed) await() tea.Msg {
	select {
	case <-o.news:
	case <-o.ended:
	}
	msg := outputMsg{of: o}
	select {
	case <-time.After(outputPace):
	case <-o.ended:
		msg.ended = true
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	if msg.ended {
		o.split.Flush()
	}
	if o.dropped > 0 {
		msg.lines = []string{fmt.Sprintf("(%d earlier lines are not kept)", o.dropped)}
	}
	msg.lines = slices.Concat(msg.lines, o.lines)
	msg.total = o.dropped + len(o.lines)
	return msg
}

// outputDialog runs a command, and shows what it prints.
type outputDialog struct {
	title string
	run   func(io.Writer) (screen.Request, int)
	stop  func()

	out       *printed
	latest    outputMsg
	following bool
	endless   bool // the command follows something, so esc is its usual end
	wasDenied bool // a host has refused to show something

	subjects    []fleet.Target // see findSubjects
	suspect     screen.NextStep
	findSuspect func() screen.NextStep

	keys   *keymap.Map
	prompt kit.Prompt
	text   *lists.Text
	theme  *kit.Theme
	rows   int // in the last View
}

func newOutputDialog(title string, keys *keymap.Map, usage Usage, stop func()) *outputDialog {
	d := &outputDialog{title: title, keys: keys, following: usage.Follows, endless: usage.Follows, stop: stop}
	d.out = &printed{news: make(chan struct{}, 1), ended: make(chan struct{})}
	d.out.split.Line = d.out.addLine
	d.text = lists.NewText(&d.prompt, d.fill)
	return d
}

func (d *outputDialog) Open() tea.Cmd {
	safe.Go("a typed command", func() {
		defer close(d.out.ended)
		d.out.request, d.out.code = d.run(d.out)
	})
	return d.out.await
}

func (d *outputDialog) fill()                   { d.text.SetLines(d.text.Matching(d.latest.lines)) }
func (d *outputDialog) Typing() bool            { return d.prompt.Typing() }
func (d *outputDialog) Question() *kit.Question { return nil }

func (d *outputDialog) Cursor() *tea.Cursor {
	if c := d.prompt.Cursor(d.rows); c != nil {
		return moved(c, 2, 0)
	}
	return nil
}

func (d *outputDialog) Restyle(t *kit.Theme) {
	d.theme = t
	d.text.Restyle(t)
	d.prompt.Restyle(t)
}

func (d *outputDialog) Update(msg tea.Msg) (cmd tea.Cmd, result any, done bool) {
	switch msg := msg.(type) {
	case outputMsg:
		if msg.of == d.out {
			cmd, done = d.show(msg)
		}
	case tea.PasteMsg:
		cmd = d.prompt.Key(msg)
	case tea.KeyPressMsg:
		cmd, done = d.press(msg)
	}
	return cmd, nil, done
}

// show keeps the dialog beneath a plan only if the command has printed something on the way.
func (d *outputDialog) show(msg outputMsg) (cmd tea.Cmd, done bool) {
	d.latest = msg
	d.fill()
	if msg.ended && d.subjects != nil {
		d.wasDenied = slices.ContainsFunc(msg.lines, isDenial)
		d.suspect = d.findSuspect()
	}

	switch {
	case !msg.ended:
		return d.out.await, false
	case d.out.request.Plan != nil:
		return screen.Send(d.out.request), len(msg.lines) == 0
	}
	return nil, false
}

func (d *outputDialog) press(key tea.KeyPressMsg) (cmd tea.Cmd, done bool) {
	if d.prompt.Typing() {
		return d.prompt.Key(key), false
	}

	id, _ := d.keys.Lookup([]keymap.Scope{keymap.Logs, keymap.Movement}, key.String())
	if cmd := d.actOnSubjects(id, key.String()); cmd != nil {
		return cmd, false
	}

	switch id {
	case keymap.Back, keymap.Quit:
		if done = !d.text.Back(); done && d.isUnfinished() {
			cmd = screen.Error("stopped before it had finished: " + d.title)
		}
		return cmd, done
	case keymap.Palette:
		return screen.Send(paletteMsg{}), true
	case keymap.Copy:
		return screen.Send(screen.Copy{What: "the output", Text: d.text.Text()}), false
	case keymap.Follow, keymap.Last:
		d.following = id == keymap.Last || !d.following
	default:
		if d.text.Do(d.theme, id) && id != keymap.Search && id != keymap.Wrap {
			d.following = false
		}
	}
	return nil, false
}

func (d *outputDialog) View(w, h int) string {
	width, height := max(10, w-4), max(1, h-3)
	if d.text.Resize(width, height); d.following {
		d.text.Jump(true)
	}

	body := strings.Split(d.text.View(), "\n")
	if d.prompt.Typing() {
		body[len(body)-1] = d.prompt.Line(d.theme, width, "")
	}
	for len(body) > 1 && d.text.Position() == "all" && strings.TrimSpace(body[len(body)-1]) == "" {
		body = body[:len(body)-1]
	}
	d.rows = len(body)

	key := d.keys.Key
	leave := []string{key(keymap.Back), "close"}
	if d.isUnfinished() {
		leave[1] = "stop it"
	}
	hints := slices.Concat(leave, subjectHints(d.keys, d.subjects, d.suspect), []string{"↑↓", "scroll", key(keymap.Search), "filter", key(keymap.Copy), "copy"})
	return d.theme.Dialog(d.title, d.text.Note()+d.status(), body, w, h, hints...)
}

func (d *outputDialog) isUnfinished() bool { return !d.latest.ended && !d.endless }

func (d *outputDialog) status() string {
	switch {
	case !d.latest.ended && d.endless:
		return "following"
	case !d.latest.ended:
		return d.theme.Glyph.Busy + " running"
	case d.out.request.Plan != nil:
		return "before the plan"
	case d.wasDenied:
		return d.theme.Warn.Paint(d.theme.Glyph.Warn + " partial: permission denied")
	case d.out.code != 0:
		return d.theme.Warn.Paint(fmt.Sprint("exit code ", d.out.code))
	}
	return d.theme.Glyph.Done + " done"
}
