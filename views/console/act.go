package console

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/custom"
	"ringside/actions/planning/guards"
	"ringside/actions/services/oneoff"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// planner turns what the user asks for into plan dialogs, and announces how their runs end.
type planner struct {
	announced map[string]bool // this process's runs that have ended, and the alarms of its deploys

	o        *Options
	files    *shownFiles
	history  *history
	overview *overview
	nav      *navigation
	dialogs  *dialogStack
	toasts   *toasts
}

// act plans an action, first prompting for any arguments it needs.
func (pl *planner) act(a screen.Act) tea.Cmd {
	if len(a.Targets) == 0 {
		return pl.toasts.show(screen.Toast{Bad: true, Text: "nothing selected"})
	}
	action, ok := pl.o.Registry.Get(a.Action)
	if !ok {
		return pl.toasts.show(screen.Toast{Bad: true, Text: "unknown action " + a.Action})
	}
	why := pl.whyNot(action, a.Targets)
	if other, ok := pl.o.Registry.Get(action.Menu.Instead); ok && why != "" && pl.whyNot(other, a.Targets) == "" {
		action, why = other, ""
	}
	switch {
	case why != "":
		return pl.toasts.show(screen.Toast{Bad: true, Text: "cannot " + action.Verb + ": " + why})
	case asks(action, a.Args):
		return pl.askForArgument(action, a.Targets, a.Args)
	case action.Looks:
		return pl.startUnasked(action, a)
	}
	return pl.openPlan(action, a.Targets, a.Args)
}

// startUnasked runs an action that does not affect anything live, without showing a dialog.
func (pl *planner) startUnasked(action actions.Action, a screen.Act) tea.Cmd {
	registry, env, runner := pl.o.Registry, pl.o.Env, pl.o.Runner
	return func() tea.Msg {
		ctx, cancel := context.WithTimeout(context.Background(), planTime)
		defer cancel()
		p, err := registry.Build(ctx, env, action.ID, a.Targets, a.Args)
		if err == nil {
			_, err = runner.Start(ctx, p, actions.Approval{Confirmed: true})
		}
		if err != nil {
			return screen.Toast{Bad: true, Text: "cannot " + action.Verb + ": " + oneLine(err)}
		}
		return nil
	}
}

// whyNot returns the reason an action does not apply to targets, or "" if it does.
func (pl *planner) whyNot(a actions.Action, targets []fleet.Target) string {
	switch {
	case len(targets) > 1 && !a.Many:
		return "works on one target at a time"
	case targets[0].Kind != a.Takes:
		return "applies only to " + strings.TrimPrefix(human.Count(2, a.Takes), "2 ")
	case a.MenuFor(pl.o.Env, targets).Hidden:
		return "does not apply to " + named(targets)
	case a.Why != nil:
		return a.Why(pl.o.Env, targets)
	}
	return ""
}

// asks reports whether an action needs a prompt before planning: either a required argument
// is missing, or no arguments were given and the current state suggests a value for one of
// them.
func asks(a actions.Action, have actions.Args) bool {
	for _, x := range a.Args {
		if x.Required && have[x.Name] == "" || x.Suggest != nil && have == nil {
			return true
		}
	}
	return false
}

// askForArgument offers the known values for the first missing argument that has choices, and also
// accepts a typed value. If there is no such argument, it opens the full form.
func (pl *planner) askForArgument(a actions.Action, targets []fleet.Target, have actions.Args) tea.Cmd {
	i := slices.IndexFunc(a.Args, func(x actions.Arg) bool { return x.Required && have[x.Name] == "" && hasList(x) })
	if i < 0 {
		return pl.openForm(a, targets, have)
	}
	arg := a.Args[i]
	name := arg.Name
	var failed map[string]string
	if arg.Failed != nil {
		failed = arg.Failed(pl.o.Env, pl.overview.snap.Runs, targets)
	}

	env := pl.o.Env
	var items []kit.Item
	for _, value := range arg.OneOf {
		items = append(items, kit.Item{ID: value, Title: value})
	}
	if arg.Choices != nil {
		items = offers(arg.Choices(env, targets), failed)
	}
	hasChoices := len(items) > 0

	var others []string
	for _, x := range pl.listShownArgs(a, targets, have) {
		if x.Name != name {
			others = append(others, x.Name)
		}
	}
	items = append(items, kit.Item{ID: moreOptions, Title: moreOptions, Note: strings.Join(others, ", ")})
	first := slices.IndexFunc(items, func(it kit.Item) bool { return failed[it.ID] == "" })
	typed := func(text string) kit.Item {
		it := kit.Item{ID: text, Title: text, Note: "as typed"}
		if arg.Check != nil {
			if err := arg.Check(text); err != nil {
				it.Why = err.Error()
			}
		}
		return it
	}
	head := title(a, targets)
	for _, k := range sortedKeys(have) {
		if have[k] == "true" {
			head += " and " + k
		}
	}
	if arg.OneOf != nil {
		typed = nil
	}
	menu := kit.NewMenu(head+": "+name, items, kit.MenuOptions{Filter: true, Width: 78, Typed: typed, Selected: items[first].ID})
	more := func() tea.Msg {
		if arg.More == nil {
			return nil
		}
		ctx, cancel := context.WithTimeout(context.Background(), moreLimit)
		defer cancel()

		found := offers(arg.More(ctx, env, targets), failed)
		if len(found) == 0 && !hasChoices && arg.NoChoices != "" {
			return kit.MoreItems{Menu: menu, Items: []kit.Item{{Title: arg.NoChoices, Why: "nothing to pick"}}}
		}
		return kit.MoreItems{Menu: menu, Items: found, Select: arg.Choices == nil}
	}
	return tea.Batch(more, pl.dialogs.open(menu, func(result any) tea.Cmd {
		item, _ := result.(kit.Item)
		if item.ID == moreOptions {
			return pl.openForm(a, targets, have)
		}
		args := maps.Clone(have)
		if args == nil {
			args = actions.Args{}
		}
		args[name] = item.ID
		return pl.act(screen.Act{Action: a.ID, Targets: targets, Args: args})
	}))
}

func hasList(x actions.Arg) bool { return x.OneOf != nil || x.Choices != nil || x.More != nil }

// moreLimit is the timeout for fetching additional choices.
const moreLimit = 5 * time.Second

// moreOptions is the entry that opens the full form.
const moreOptions = "more options"

func offers(choices []actions.Choice, failed map[string]string) (items []kit.Item) {
	for _, c := range choices {
		if why := failed[c.Value]; why != "" {
			c.Note = strings.TrimSuffix(why+", "+c.Note, ", ")
		}
		items = append(items, kit.Item{ID: c.Value, Title: sanitize.Line(cmp.Or(c.Title, shortenPath(c.Value))), Note: c.Note})
	}
	return items
}

// shortenPath leaves out the directory of a choice that is a path, such as a backup.
func shortenPath(value string) string {
	if filepath.IsAbs(value) {
		return filepath.Base(value)
	}
	return value
}

// planWith plans an action again with another value for one argument. Without one, it asks for it.
func (pl *planner) planWith(a actions.Action, targets []fleet.Target, have actions.Args, name, value string) tea.Cmd {
	if value == "" {
		cmd := pl.openForm(a, targets, have)
		pl.dialogs.top().Overlay.(*kit.Form).Focus(name)
		return cmd
	}

	args := actions.Args{}
	maps.Copy(args, have)
	args[name] = value
	return pl.openPlan(a, targets, args)
}

// listShownArgs leaves out the arguments that mean nothing for the targets, unless they were given.
func (pl *planner) listShownArgs(a actions.Action, targets []fleet.Target, have actions.Args) []actions.Arg {
	hidden := a.MenuFor(pl.o.Env, targets).HiddenArgs
	return slices.DeleteFunc(slices.Clone(a.Args), func(x actions.Arg) bool {
		return slices.Contains(hidden, x.Name) && have[x.Name] == ""
	})
}

// openForm prompts for an action's arguments, then plans it.
func (pl *planner) openForm(a actions.Action, targets []fleet.Target, have actions.Args) tea.Cmd {
	shown := pl.listShownArgs(a, targets, have)
	fields := make([]kit.Field, len(shown))
	for i, x := range shown {
		f := kit.Field{Name: x.Name, Title: strings.ReplaceAll(x.Name, "_", " "), Help: x.Help, Value: x.Default, Flag: x.Flag, OneOf: x.OneOf, Exact: true}
		if x.Required && x.OneOf == nil && hasList(x) {
			f.Help += "; empty: pick from a list"
		}
		if x.Suggest != nil {
			f.Value = x.Suggest(pl.o.Env, targets)
		}
		if v, ok := have[x.Name]; ok {
			f.Value = v
		}
		f.Check = func(text string) error {
			switch {
			case text == "" && x.Required && !hasList(x):
				return fmt.Errorf("%s is required", x.Name)
			case text == "" || x.Check == nil:
				return nil
			}
			return x.Check(text)
		}
		fields[i] = f
	}
	return pl.dialogs.open(kit.NewForm(title(a, targets), a.Help, fields), func(result any) tea.Cmd {
		values, _ := result.(map[string]string)
		args := actions.Args(maps.Clone(values))
		for _, x := range a.Args {
			if x.OnlyIfGiven && args[x.Name] == x.Default && have[x.Name] != x.Default {
				delete(args, x.Name)
			}
		}
		if asks(a, args) {
			return pl.askForArgument(a, targets, args)
		}
		return pl.openPlan(a, targets, args)
	})
}

// openPlan opens the plan dialog for an action.
func (pl *planner) openPlan(a actions.Action, targets []fleet.Target, args actions.Args) tea.Cmd {
	hidden := pl.nav.room().HiddenMarks()
	return pl.openOperation(func() operation { return pl.describeAction(a.ID, pl.withCurrentCare(targets), hidden, args) })
}

func (pl *planner) describeAction(id string, targets, hidden []fleet.Target, args actions.Args) operation {
	o := *pl.o
	a, _ := o.Registry.Get(id)
	args = withPresets(a, args)
	if a.ID == custom.IDs[a.Takes] {
		a.Verb, a.Args = args["name"]+" for", nil
	}

	op := operation{
		action:  a,
		targets: targets,
		title:   title(a, targets),
		retitle: func(p *actions.Plan) string {
			if n := len(p.Targets); n > 0 && n < len(targets) && p.Targets[0].Kind == targets[0].Kind {
				return title(a, p.Targets)
			}
			return title(a, targets)
		},
		args: args,
		build: func(ctx context.Context) (*actions.Plan, []actions.StepRecord, error) {
			p, err := o.Registry.Build(ctx, o.Env, a.ID, targets, args)
			if err == nil {
				warnOfHidden(p, targets, hidden)
			}
			return p, nil, err
		},
		start:     pl.o.Runner.Start,
		next:      pl.o.Registry.Next,
		isOwnHold: pl.isOwnHold,
	}
	if len(targets) > 1 && !pl.o.ReadOnly {
		op.safe = func(ctx context.Context, p *actions.Plan) []fleet.Target {
			return guards.SafeTargets(ctx, o.Env, o.Registry, p, args)
		}
		op.narrow = func(safe []fleet.Target) tea.Cmd { return pl.openPlan(a, safe, args) }
	}
	if pl.o.Shell != nil {
		op.command = pl.commandLine(pl.o.Shell.Spell(actions.Order{Action: a.ID, Targets: targets, Args: args})...)
	}
	if a.ID != custom.IDs[a.Takes] && !oneoff.Is(a.ID) { // only the dialog shows their output
		op.stage = pl.o.Systems.Stage(targets)
	}
	if len(pl.listShownArgs(a, targets, args)) > 0 {
		op.edit = func() tea.Cmd { return pl.openForm(a, targets, args) }
	}
	op.withArgument = func(name, value string) tea.Cmd { return pl.planWith(a, targets, args, name, value) }
	return op
}

// followUp handles the request that a plan dialog returned when it closed.
func (pl *planner) followUp(result any) tea.Cmd {
	switch r := result.(type) {
	case screen.RunAct:
		return pl.runAct(r)
	case screen.Act:
		return pl.act(r)
	case screen.Go:
		return pl.nav.goTo(r)
	case screen.Logs:
		return screen.Send(r)
	case []tip:
		return pl.followTip(r)
	case func() tea.Cmd:
		return r()
	}
	return nil
}

func title(a actions.Action, targets []fleet.Target) string {
	verb := cmp.Or(a.Menu.Spoken, a.Verb)
	if len(targets) == 1 {
		return verb + " " + targets[0].String()
	}
	return verb + " " + human.Count(len(targets), targets[0].Kind)
}

// withPresets adds the console's own defaults, unless the user has chosen otherwise.
func withPresets(a actions.Action, args actions.Args) actions.Args {
	if a.Menu.Presets == nil {
		return args
	}

	all := maps.Clone(a.Menu.Presets)
	maps.Copy(all, args)
	return all
}

// builtIn returns Ringside's own actions for a kind of target, or for all with "".
func (pl *planner) builtIn(kind string) []actions.Action {
	return slices.DeleteFunc(pl.o.Registry.All(kind), func(a actions.Action) bool { return a.ID == custom.IDs[a.Takes] })
}

// whyDisabled returns the reason a key currently does nothing, or "" if it is enabled.
func (pl *planner) whyDisabled(id keymap.ID) string {
	a, ok := pl.o.Registry.Get(string(id))
	if !ok {
		return ""
	}
	targets := pl.nav.selection()
	if len(targets) == 0 {
		return "nothing selected"
	}
	why := pl.whyNot(a, targets)
	if other, ok := pl.o.Registry.Get(a.Menu.Instead); ok && why != "" && pl.whyNot(other, targets) == "" {
		return ""
	}
	return why
}

// openRequest opens the plan that a typed command has led to. Like a shell, it asks for nothing more.
func (pl *planner) openRequest(r screen.Request) (cmd tea.Cmd) {
	if a, isNew := r.Plan.(screen.Act); isNew {
		action, _ := pl.o.Registry.Get(a.Action)
		for _, x := range action.Args {
			if _, isGiven := a.Args[x.Name]; !isGiven && action.Menu.Presets[x.Name] != "" { // a shell has no presets
				a.Args[x.Name] = x.Default
			}
		}
		cmd = pl.openPlan(action, a.Targets, a.Args)
	} else {
		cmd = pl.followUp(r.Plan)
	}

	if top := pl.dialogs.top(); top != nil {
		if d, isPlan := top.Overlay.(*planDialog); isPlan {
			d.given = map[string]string{"reason": r.Reason, "override": r.Override}
		}
	}
	return cmd
}

// commandLine returns words as they are typed into a shell, without passwords.
func (pl *planner) commandLine(words ...string) string {
	if pl.o.Shell == nil {
		return ""
	}
	return pl.o.Shell.Program() + " " + shellquote.Join(maskWords(words)...)
}
