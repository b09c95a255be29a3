package console

import (
	"fmt"
	"strings"
	"time"

	"charm.land/bubbletea/v2"

	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// Bounds of a journal's pane.
const (
	journalLines = 20_000
	journalBytes = 16 << 20
)

// journalDialog shows the output of "units logs" in the log viewer.
type journalDialog struct {
	*outputDialog
	words []string
	log   lists.Log
	again screen.Command // replaces this dialog, with older lines
}

func isJournal(words []string) bool {
	return len(words) > 2 && words[0] == "units" && words[1] == "logs"
}

func newJournalDialog(output *outputDialog, words []string) *journalDialog {
	return &journalDialog{outputDialog: output, words: words, log: lists.Log{Pane: kit.NewLogPane(journalLines, journalBytes)}}
}

func (d *journalDialog) Typing() bool { return d.log.Prompt.Typing() }

func (d *journalDialog) Cursor() *tea.Cursor {
	if c := d.log.Prompt.Cursor(d.rows); c != nil {
		return moved(c, 2, 0)
	}
	return nil
}

func (d *journalDialog) Restyle(t *kit.Theme) {
	d.theme = t
	d.log.Pane.Restyle(t)
	d.log.Prompt.Restyle(t)
}

func (d *journalDialog) Update(msg tea.Msg) (cmd tea.Cmd, result any, done bool) {
	switch msg := msg.(type) {
	case outputMsg:
		if msg.of == d.out {
			cmd = d.append(msg)
		}
	case tea.PasteMsg:
		cmd = d.log.Prompt.Key(msg)
	case tea.KeyPressMsg:
		cmd, done = d.press(msg)
	}

	if d.again != nil {
		return screen.Send(d.again), nil, true
	}
	return cmd, nil, done
}

func (d *journalDialog) append(msg outputMsg) tea.Cmd {
	var lines []kit.LogLine
	fresh := min(msg.total-d.latest.total, len(msg.lines))
	for _, text := range msg.lines[len(msg.lines)-fresh:] {
		lines = append(lines, kit.LogLine{At: time.Now(), Text: sanitize.Line(text)})
	}
	d.log.Pane.Append(lines)

	if d.latest = msg; msg.ended {
		return nil
	}
	return d.out.await
}

func (d *journalDialog) press(key tea.KeyPressMsg) (cmd tea.Cmd, done bool) {
	if d.Typing() {
		return d.log.Prompt.Key(key), false
	}

	switch id, _ := d.keys.Lookup([]keymap.Scope{keymap.Logs, keymap.Movement}, key.String()); id {
	case keymap.Back, keymap.Quit:
		return nil, !d.log.Back()
	case keymap.Palette:
		return screen.Send(paletteMsg{}), true
	case keymap.Copy:
		return screen.Send(screen.Copy{What: "the visible lines", Text: d.log.Pane.Visible()}), false
	case keymap.Save:
		return d.log.Save(time.Now().Format("journal-20060102-150405.log")), false
	case keymap.Earlier:
		d.readAgain(fmt.Sprint("--tail=", min(journalLines/2, d.log.Pane.Len()+500)))
	case keymap.Since:
		d.log.Prompt.Open(d.theme, kit.PromptOptions{Title: "since", Hint: "10m, 2h", Enter: d.goBack})
	case keymap.Times, keymap.Streams: // the lines have their own times, and one stream
	default:
		d.log.Do(d.theme, id)
	}
	return nil, false
}

func (d *journalDialog) goBack(span string) (tea.Cmd, error) {
	_, err := human.ParseSpan(span)
	if err == nil {
		d.readAgain("--since="+span, fmt.Sprint("--tail=", journalLines/2))
	}
	return nil, err
}

// readAgain asks for the same journals with another range.
func (d *journalDialog) readAgain(flags ...string) {
	for i := 0; i < len(d.words); i++ {
		name, _, hasValue := strings.Cut(d.words[i], "=")
		if name != "--since" && name != "--tail" {
			d.again = append(d.again, d.words[i])
		} else if !hasValue {
			i++
		}
	}
	d.again = append(d.again, flags...)
}

func (d *journalDialog) View(w, h int) string {
	width, pane := max(10, w-4), d.log.Pane
	pane.Resize(width, max(1, h-4))
	body := append(strings.Split(pane.View(), "\n"), d.log.Prompt.Line(d.theme, width, d.theme.Dim.Paint(kit.Fit(pane.Status(), width, false, ""))))
	d.rows = len(body)

	key := d.keyOf
	return d.theme.Dialog(d.title, d.status(), body, w, h, key(keymap.Back), "close", key(keymap.Follow), "follow", key(keymap.Search), "search",
		key(keymap.Filter), "only", key(keymap.Wrap), "wrap", key(keymap.Since), "since", key(keymap.Save), "save")
}

// keyOf returns the key that an action has in a log, which may differ from its key in lists.
func (d *journalDialog) keyOf(id keymap.ID) string {
	for _, b := range d.keys.In(keymap.Logs) {
		if b.ID == id {
			return keymap.Label(b.Keys[0])
		}
	}
	return ""
}
