package console

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet/advice"
	"ringside/views/kit"
	"ringside/views/screen"
)

// tipKey follows the advice of a plan. It is no letter, since a plan may be asking for a word.
const tipKey = "ctrl+t"

// A tip is advice that one key follows. It only leads to another plan, or to a command's output.
type tip struct {
	does   string
	follow func() tea.Cmd
}

func (o operation) findTipsIn(findings []actions.Finding) []tip {
	var texts []string
	var commands []*actions.Advice
	for _, f := range findings {
		if f.Level >= actions.Warn && !f.Accepted {
			texts = append(texts, f.Text)
			commands = append(commands, f.Advice)
		}
	}
	return o.findTips(strings.Join(texts, "\n"), advice.List(commands...)...)
}

var (
	namedFlag = regexp.MustCompile(`(?:^|[\s(])--([a-z][a-z-]*)(?:[ =](\w(?:[\w.:/,-]*\w)?))?`)
	// notAdvised matches the flags of other commands, and those to leave out.
	notAdvised = regexp.MustCompile(`\b(ringside|docker|systemctl|git) [^;\n]*|\b(without|leave out) --\S+`)
)

// findTips returns the action's own flags that a text names or, if there are none, the commands.
func (o operation) findTips(text string, commands ...*actions.Advice) (tips []tip) {
	seen := map[string]bool{}
	for _, found := range namedFlag.FindAllStringSubmatch(notAdvised.ReplaceAllString(text, ""), -1) {
		if t, isNew := o.tipForFlag(found[1], found[2]); isNew && !seen[found[1]] {
			seen[found[1]] = true
			tips = append(tips, t)
		}
	}
	if tips != nil {
		return tips
	}

	for _, a := range commands {
		line := sanitize.Line(advice.Quote(a.Argv()))
		if a.Action != "" && len(a.Targets) > 0 && !seen[line] { // other commands may act without a plan
			seen[line] = true
			tips = append(tips, tip{"plan: " + line, func() tea.Cmd { return screen.Send(screen.ActOn(a)) }})
		}
	}
	return tips
}

// tipForFlag takes the word after a flag for its value, if it clearly is one.
func (o operation) tipForFlag(flag, word string) (t tip, isNew bool) {
	i := slices.IndexFunc(o.action.Args, func(x actions.Arg) bool { return x.Name == flag || x.Label == flag })
	if i < 0 {
		return t, false
	}
	arg := o.action.Args[i]
	isNumber := strings.ContainsAny(word, "0123456789") && arg.Check != nil && arg.Check(word) == nil

	value := ""
	switch {
	case arg.Flag && word == "false":
		value = word
		t.does = "plan with --" + flag + "=false"
	case arg.Flag:
		value = "true"
		t.does = "plan with --" + flag
	case isNumber, slices.Contains(arg.OneOf, word):
		value = word
		t.does = "plan with --" + flag + " " + word
	default:
		t.does = "set --" + flag
	}

	t.follow = func() tea.Cmd { return o.withArgument(arg.Name, value) }
	return t, value == "" || value != cmp.Or(o.args[arg.Name], arg.Default)
}

func (d *planDialog) offersTips() bool {
	return len(d.tips) > 0 && (d.phase == review || d.phase == refused)
}

func (d *planDialog) tipLines() []fixedLine {
	if !d.offersTips() {
		return nil
	}

	text := d.theme.Key.Paint(tipKey) + " " + d.tips[0].does
	if others := len(d.tips) - 1; others > 0 {
		text += ", or " + human.Count(others, "other")
	}
	return []fixedLine{{text: text}}
}

// followTip asks only if there are several.
func (pl *planner) followTip(tips []tip) tea.Cmd {
	if len(tips) == 1 {
		return tips[0].follow()
	}

	var items []kit.Item
	for _, t := range tips {
		items = append(items, kit.Item{ID: t.does, Title: t.does})
	}
	return pl.dialogs.open(kit.NewMenu("Advice", items, kit.MenuOptions{}), func(result any) tea.Cmd {
		return tips[slices.Index(items, result.(kit.Item))].follow()
	})
}
