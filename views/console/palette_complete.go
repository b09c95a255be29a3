package console

import (
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/shellquote"
)

// completedMsg brings the words that may end a query.
type completedMsg struct {
	query   string
	choices []actions.Choice
}

// cutLastWord splits a query before the word that is being typed.
func cutLastWord(query string) (head, begun string) {
	at := strings.LastIndex(query, " ") + 1
	return query[:at], query[at:]
}

// complete asks the command line what may end a query. Where that has no idea, the names that the
// console knows are offered.
func (fd *finder) complete(query string) tea.Cmd {
	head, begun := cutLastWord(query)
	shell := fd.o.Shell
	words, _ := splitCommand(head, shell.Program())
	var known []actions.Choice
	if len(words) > 0 && begun != "" {
		known = fd.namesStarting(begun)
	}

	return func() tea.Msg {
		ctx, cancel := withDeadline()
		defer cancel()
		if choices := shell.Complete(ctx, words, begun); choices != nil {
			return completedMsg{query, choices}
		}
		return completedMsg{query, known}
	}
}

func (fd *finder) namesStarting(begun string) (choices []actions.Choice) {
	seen := map[string]bool{}
	offer := func(name, note string) {
		if strings.HasPrefix(name, begun) && !seen[name] {
			seen[name] = true
			choices = append(choices, actions.Choice{Value: name, Note: note})
		}
	}

	if host, _, namesAPart := strings.Cut(begun, "/"); namesAPart {
		for _, u := range fd.overview.unitsOn(host) {
			offer(u.target.String(), u.state)
		}
	}
	for _, e := range fd.fleetEntries() {
		offer(e.target.String(), e.note)
	}
	return choices
}

// applyCompletion types as much as all choices share, and lists them if there are several.
func (p *palette) applyCompletion(choices []actions.Choice) {
	head, _ := cutLastWord(p.query)
	completed := func(c actions.Choice) string { return head + shellquote.Join(c.Value) + " " }
	if len(choices) == 1 {
		p.setQuery(completed(choices[0]))
		return
	}

	shared := []rune(choices[0].Value)
	for slices.ContainsFunc(choices, func(c actions.Choice) bool { return !strings.HasPrefix(c.Value, string(shared)) }) {
		shared = shared[:len(shared)-1]
	}
	p.setQuery(head + string(shared))

	p.found = nil
	for _, c := range choices[:min(len(choices), paletteMost)] {
		p.found = append(p.found, entry{title: sanitize.Line(c.Value), help: sanitize.Line(c.Note), completes: completed(c)})
	}
}

func (p *palette) setQuery(query string) {
	p.query = query
	p.input.SetValue(query)
	p.look()
}

// mayComplete reports whether tab completes. Otherwise it moves down the list.
func (p *palette) mayComplete() bool {
	listsChoices := len(p.found) > 0 && p.found[0].completes != ""
	return p.complete != nil && p.query != "" && p.at == 0 && !listsChoices && p.input.Altered() == nil
}
