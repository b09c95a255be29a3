package logview

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/logline"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/logs"
	"ringside/keymap"
	"ringside/views/kit"
)

// View implements kit.Overlay. It fills the page and its footer.
func (p *Page) View(w, h int) string {
	t := p.theme
	p.height = h
	if columns := FitColumns(w - 1); columns != p.columns {
		p.columns = columns
		if p.narrowing.column != 0 { // it would be another time now
			p.narrow(narrowing{log: p.narrowing.log, pattern: p.narrowing.pattern})
		}
	}

	head := p.drawHead(w, h)
	p.rows = max(1, h-len(head)-2)
	body := kit.Lines(strings.Join(slices.Concat(head, p.drawBody(w, p.rows)), "\n"), w, max(0, h-2))
	loaded := ""
	if p.followed != nil && p.neighbours == nil && p.mode == showsLines {
		loaded = " " + p.describeLoaded() + " "
	}
	status := p.prompt.Line(t, w, t.Dim.Paint(kit.Join(" "+p.describeList(), loaded, w, t.Glyph.Ellipsis)))
	return strings.Join(append(body, status, p.drawFooter(w)), "\n")
}

func (p *Page) drawFooter(w int) string {
	help := "" // while the user types, its key is only a character
	if !p.Typing() {
		help = p.theme.Keys(w, p.Keys.Key(keymap.Help), "help") + " "
	}
	return kit.Join(" "+p.theme.Keys(w-3-kit.Width(help), p.listHints()...), help, w, "")
}

func (p *Page) drawHead(w, h int) []string {
	t, a := p.theme, p.progress.answer
	if n := p.neighbours; n != nil {
		title := fmt.Sprintf(" %s, around %s", n.of.Log.Name, n.of.At.Local().Format("2 Jan 15:04:05"))
		return append([]string{t.Strong.Paint(kit.Cut(title, w, t.Glyph.Ellipsis))}, p.drawGaps(n.progress.answer, w)...)
	}
	if p.followed != nil {
		return []string{p.drawFollowedTitle(w)}
	}

	head := []string{kit.Join(" "+t.Strong.Paint(p.describeRequest()), " "+p.describeProgress()+" ", w, t.Glyph.Ellipsis)}
	if p.run == nil || p.mode == showsGaps || p.mode == showsKeys {
		return head
	}

	if story := logs.DescribeTransaction(a); story != nil {
		for _, line := range kit.Wrap(strings.Join(story, " "), w-2) {
			head = append(head, " "+line)
		}
	} else if h >= 16 {
		head = append(head, p.histogram().Draw(t, min(max(2, h/9), 5))...)
		if marks := DescribeMarks(t, a.Marks); marks != "" {
			head = append(head, " "+t.Dim.Paint(kit.Cut(marks, w-2, t.Glyph.Ellipsis)))
		}
	}
	return append(head, p.drawGaps(a, w)...)
}

// drawGaps returns one line on what an answer lacks, or else on its first remark.
func (p *Page) drawGaps(a logs.Answer, w int) []string {
	t := p.theme
	more := " " + p.keyOf(keymap.ShowGaps) + " details "
	switch {
	case len(a.Gaps) > 0:
		text := " " + t.Glyph.Warn + " incomplete: " + strings.Join(DescribeGaps(a.Gaps, 2), "; ")
		return []string{kit.Join(t.Warn.Paint(text), t.Dim.Paint(more), w, t.Glyph.Ellipsis)}
	case len(a.Remarks) > 0:
		return []string{t.Dim.Paint(kit.Join(" "+strings.Join(a.Remarks, "; "), more, w, t.Glyph.Ellipsis))}
	}
	return nil
}

func (p *Page) describeRequest() string {
	r := p.request
	what := "every line"
	switch {
	case p.run == nil:
		what = "search logs"
	case r.IsRegexp:
		what = "/" + r.Text + "/"
	case r.Text != "":
		what = `"` + r.Text + `"`
	}
	parts := []string{kit.Cut(redact.Text(what), 42, p.theme.Glyph.Ellipsis)}
	if level := map[logline.Level]string{logline.Warning: "warnings and errors", logline.Error: "errors"}[r.Level]; level != "" {
		parts = append(parts, level)
	}

	parts = append(parts, p.describeTargets(r.Targets))
	if p.run != nil {
		r.Query = p.progress.answer.Query
	}
	if !r.HasEnd() {
		parts = append(parts, DescribeRange(r.Query, r.Until))
	} else {
		parts = append(parts, DescribeRange(r.Query, time.Now()))
	}
	return sanitize.Line(strings.Join(parts, " "+p.theme.Glyph.Bullet+" "))
}

func (p *Page) describeTargets(targets []string) string {
	if len(targets) == 0 {
		return "whole fleet"
	}
	var names []string
	for _, target := range targets {
		for _, kind := range []string{"host:", "container:", "unit:", "service:"} {
			target = strings.TrimPrefix(target, kind)
		}
		names = append(names, p.Searcher().Fleet.NameParts(target))
	}
	return human.Few(names, 2)
}

func (p *Page) describeProgress() string {
	a := p.progress.answer
	switch {
	case p.run == nil, p.progress.err != nil:
		return ""
	case !p.progress.isWhole:
		return fmt.Sprintf("%s %s so far, %d to answer", p.theme.Glyph.Busy, human.Count(a.Matches, "line"), a.Pending)
	}
	return DescribeCount(a)
}

func (p *Page) drawBody(w, h int) []string {
	t := p.theme
	switch {
	case p.run == nil:
		return p.drawIntroduction(w)
	case p.progress.err != nil:
		return indent(kit.Wrap(t.Glyph.Bad+" "+sanitize.Line(p.progress.err.Error()), w-2))
	case p.mode == showsGroups:
		return p.groups.draw(t, p.chooseTimeLayout(), w, h)
	}

	pane := p.text
	if p.mode == showsLines {
		pane = p.list().pane
		pane.Empty = p.describeEmpty()
		pane.Now = time.Now()
	}
	pane.Resize(w, h)
	return strings.Split(pane.View(), "\n")
}

// chooseTimeLayout goes by the range of a search, and by the loaded lines of followed logs.
func (p *Page) chooseTimeLayout() string {
	a := p.progress.answer
	if p.followed != nil && len(a.Lines) > 0 {
		a.Query = logs.Query{Since: a.Lines[0].At, Until: time.Now()}
	}
	return TimeLayout(a.Query, time.Now())
}

func indent(lines []string) []string {
	for i := range lines {
		lines[i] = " " + lines[i]
	}
	return append([]string{""}, lines...)
}

func (p *Page) drawIntroduction(w int) []string {
	text := "Searches containers, journals, the files of web servers and Swift, and Ringside's timeline. " +
		"For targets, patterns of files or a regular expression, press " + p.Keys.Key(keymap.Palette) + " on any page, and type: search --help"
	return indent(kit.Wrap(text, w-2))
}

func (p *Page) describeEmpty() string {
	a := p.progress.answer
	switch {
	case p.list().isFiltered():
		return fmt.Sprintf("no match in %s; %s or %s shows all", human.Count(len(p.list().all), "listed line"), p.Keys.Key(keymap.Back), p.keyOf(keymap.Streams))
	case p.followed != nil:
		return "no lines yet"
	case !p.progress.isWhole:
		return "searching"
	case a.Matches > 0:
		return fmt.Sprintf("none of the newest %d lines is among these; narrow the search", len(a.Lines))
	case a.Searched == 0:
		return "nothing was searched"
	}
	return "no match in what was searched; " + p.keyOf(keymap.Since) + " goes further back"
}

// describeList says which part of the answer is shown.
func (p *Page) describeList() string {
	a, n := p.progress.answer, p.narrowing
	switch {
	case p.run == nil:
		return ""
	case p.neighbours != nil && !p.neighbours.progress.isWhole:
		return "reading its neighbours"
	case p.neighbours != nil || p.mode == showsGaps || p.mode == showsKeys:
		return ""
	case p.mode == showsGroups:
		return human.Count(len(a.Groups), "pattern")
	}

	var parts []string
	switch below := p.lines.pane.Below(); {
	case p.followed != nil && p.isInThePast():
		parts = append(parts, "showing older lines; "+p.keyOf(keymap.Follow)+" jumps to live")
	case p.followed != nil && p.lines.isPaused():
		parts = append(parts, fmt.Sprintf("paused, %s %d more", p.theme.Glyph.Down, below))
	case p.followed != nil, p.run.follows.Load():
		parts = append(parts, "following")
	}
	if p.lines.isFiltered() || p.lines.query != "" {
		parts = append(parts, redact.Text(p.lines.pane.Status()))
	}
	if h := p.histogram(); n.column != 0 {
		layout := TimeLayout(a.Query, time.Now())
		parts = append(parts, "only "+h.StartOf(n.column-1).Local().Format(layout)+" to "+h.StartOf(n.column).Local().Format(layout))
	}
	if n.log != "" {
		parts = append(parts, "only "+n.log)
	}
	if n.pattern != "" {
		parts = append(parts, "only one pattern")
	}
	if n != (narrowing{}) && p.followed == nil {
		parts = append(parts, human.Count(len(p.lines.all), "line"))
	}
	if a.Dropped > 0 && p.followed == nil {
		parts = append(parts, fmt.Sprintf("%d older lines are counted, but not listed", a.Dropped))
	}
	return strings.Join(parts, "; ")
}

func (p *Page) listHints() (pairs []string) {
	switch {
	case p.Typing() && !p.asksText:
		return []string{"enter", "accept", "esc", "cancel"}
	case p.Typing() && len(p.selection) > 0 && len(p.request.Targets) == 0:
		return []string{"enter", "search", "tab", "only " + sanitize.Line(p.describeTargets(p.selection)), "esc", "cancel"}
	case p.Typing() && len(p.request.Targets) > 0:
		return []string{"enter", "search", "tab", "whole fleet", "esc", "cancel"}
	case p.Typing():
		return []string{"enter", "search", "esc", "cancel"}
	case p.mode == showsGroups:
		return []string{p.keyOf(keymap.Open), "its lines", p.Keys.Key(keymap.Back), "back"}
	case p.mode != showsLines:
		return []string{p.Keys.Key(keymap.Back), "back"}
	case p.neighbours != nil:
		return []string{p.Keys.Key(keymap.Back), "back", p.keyOf(keymap.Wrap), "wrap", p.keyOf(keymap.Copy), "copy", p.keyOf(keymap.Save), "save"}
	}

	if p.followed != nil {
		return append(slices.Clone(p.subjectHints), p.label(keymap.Follow, keymap.Search, keymap.Filter, keymap.Since, keymap.Wrap, keymap.Times, keymap.ShowPatterns)...)
	}
	return slices.Concat(
		p.label(keymap.Open), []string{p.keyOf(keymap.Search), "change"}, p.label(keymap.ShowPatterns, keymap.OnlySource),
		[]string{p.keyOf(keymap.Earlier), "bar"}, p.label(keymap.Follow, keymap.Since, keymap.Level, keymap.Filter, keymap.Wrap, keymap.Save))
}

// label returns the keys of some bindings, each with its word.
func (p *Page) label(ids ...keymap.ID) (pairs []string) {
	bindings := p.Keys.In(keymap.Logs)
	for _, id := range ids {
		if i := slices.IndexFunc(bindings, func(b keymap.Binding) bool { return b.ID == id }); i >= 0 {
			pairs = append(pairs, keymap.Label(bindings[i].Keys[0]), bindings[i].Short)
		}
	}
	return pairs
}

// keyOf returns the key that a binding has on this page.
func (p *Page) keyOf(id keymap.ID) string {
	if pair := p.label(id); pair != nil {
		return pair[0]
	}
	return ""
}

func (p *Page) listKeys() (lines []string) {
	for _, b := range p.Keys.In(keymap.Logs) {
		if b.Scope == keymap.Logs && len(b.Keys) > 0 {
			lines = append(lines, fmt.Sprintf("%-6s %s", keymap.Label(b.Keys[0]), b.Help))
		}
	}
	return lines
}

func (p *Page) listGaps() []string {
	a := p.progress.answer
	if p.neighbours != nil {
		a = p.neighbours.progress.answer
	}
	if lines := append(DescribeGaps(a.Gaps, len(a.Gaps)), a.Remarks...); lines != nil {
		return lines
	}
	return []string{"Nothing was left out of the logs that have answered."}
}

func (p *Page) showText(m mode, texts []string) {
	p.mode = m
	p.text.Clear()
	for _, text := range texts {
		p.text.Append([]kit.LogLine{{Text: text}})
	}
	p.text.Jump(false)
}
