package console

import (
	"cmp"
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/shellquote"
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
	var options []advice.Option
	var commands []*actions.Advice
	for _, f := range findings {
		if f.Level >= actions.Warn && !f.Accepted {
			options = append(options, f.Options...)
			commands = append(commands, f.Advice)
		}
	}
	return o.findTips(options, advice.List(commands...)...)
}

// findTips returns the first value of each option or, if there are none, the commands.
func (o operation) findTips(options []advice.Option, commands ...*actions.Advice) (tips []tip) {
	seen := map[string]bool{}
	for _, option := range options {
		if t, isNew := o.tipForOption(option); isNew && !seen[option.Name] {
			seen[option.Name] = true
			tips = append(tips, t)
		}
	}
	if tips != nil {
		return tips
	}

	for _, a := range commands {
		line := sanitize.Line(shellquote.Join(a.Argv()...))
		isPlanned := a.Action != "" && len(a.Targets) > 0 // other commands may act without a plan
		if isPlanned && screen.IsForOneKey(a) && !seen[line] {
			seen[line] = true
			tips = append(tips, tip{"plan: " + line, func() tea.Cmd { return screen.Send(screen.ActOn(a)) }})
		}
	}
	return tips
}

// tipForOption also reports whether the action has that argument, and the tip would change it.
func (o operation) tipForOption(option advice.Option) (t tip, isNew bool) {
	i := slices.IndexFunc(o.action.Args, func(x actions.Arg) bool { return x.Name == option.Name })
	if i < 0 {
		return t, false
	}
	arg := o.action.Args[i]

	value := option.Value
	t.does = "plan with " + sanitize.Line(option.String())
	switch {
	case arg.Flag:
		value = "true"
	case value == "":
		t.does = "set " + option.String()
	case arg.Join != nil && o.args[arg.Name] != "":
		value = arg.Join([]string{o.args[arg.Name], value})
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
