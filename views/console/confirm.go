package console

import (
	"maps"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/planning/approval"
	"ringside/views/kit"
)

// confirmForm is the confirmation area below a plan: a single key for low-risk plans, and
// fields to fill in for the rest. The fields prevent a stray key or the wrong word from
// confirming the plan.
type confirmForm struct {
	word   string // the word to type; "" if a key is enough
	fields []confirmField
	focus  int
	hint   string // what is missing, after a failed attempt
}

type confirmField struct {
	name  string // "word", "reason", "override"
	label string
	input *kit.Input
}

// adaptConfirmation lets enter confirm a plan that only starts something, and has no warning.
func adaptConfirmation(a actions.Action, p *actions.Plan) {
	hasWarning := slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return f.Level >= actions.Warn })
	needsColleague := p.Request != nil || approval.BecomesRequest(p)
	isNewStart := a.Menu.OnlyStarts && p.Order != nil && len(p.Targets) <= actions.ManyTargets

	if isNewStart && !hasWarning && !needsColleague {
		p.Confirm = actions.Confirm{Kind: actions.Enter, Why: p.Confirm.Why}
	}
}

// newConfirmForm builds the form that the plan's risk requires. A resumed run keeps its
// original reason.
func newConfirmForm(p *actions.Plan, resumed bool, t *kit.Theme) confirmForm {
	var f confirmForm
	if p.Refused() {
		return f
	}
	add := func(name, label, placeholder string) {
		in := kit.NewInput("", placeholder)
		in.Restyle(t)
		f.fields = append(f.fields, confirmField{name, label, in})
	}
	switch {
	case p.Confirm.Kind == actions.TypeOut:
		f.word = p.Confirm.Word
	case p.Blocked():
		f.word = "override"
	case p.Confirm.Kind == actions.Yes:
		f.word = "yes"
	}
	if f.word != "" {
		add("word", "type "+f.word, "")
	}
	if p.Confirm.Kind == actions.TypeOut && !resumed && p.Request == nil { // a request has its reasons
		add("reason", "reason", "optional")
	}
	if p.Blocked() && p.Request == nil {
		add("override", "override reason", "required: a check blocks this plan")
	}
	if len(f.fields) > 0 {
		f.fields[0].input.Focus()
	}
	return f
}

func (f *confirmForm) restyle(t *kit.Theme) {
	for _, x := range f.fields {
		x.input.Restyle(t)
	}
}

func (f *confirmForm) value(name string) string {
	for _, x := range f.fields {
		if x.name == name {
			return strings.TrimSpace(x.input.Value())
		}
	}
	return ""
}

func (f *confirmForm) set(name, value string) {
	for _, x := range f.fields {
		if x.name == name {
			x.input.SetValue(value)
		}
	}
}

func (f *confirmForm) has(name string) bool {
	return slices.ContainsFunc(f.fields, func(x confirmField) bool { return x.name == name })
}

// missing returns what still prevents the plan from running and the field to fix, or "" if
// the form is complete.
func (f *confirmForm) missing() (what, field string) {
	switch {
	case f.word != "" && f.value("word") != f.word:
		return "type " + f.word + " exactly", "word"
	case f.has("override") && f.value("override") == "":
		return "enter an override reason", "override"
	}
	return "", ""
}

// update handles a key or a paste and reports whether the plan is now confirmed.
func (f *confirmForm) update(msg tea.Msg) bool {
	key, isKey := msg.(tea.KeyPressMsg)
	k := ""
	if isKey {
		k = key.String()
	}
	switch {
	case len(f.fields) == 0:
		return k == "enter" || k == "y" || k == "Y"
	case k == "tab":
		f.turn((f.focus + 1) % len(f.fields))
	case k == "shift+tab":
		f.turn((f.focus + len(f.fields) - 1) % len(f.fields))
	case k == "enter":
		what, field := f.missing()
		f.hint = what
		if what == "" {
			return true
		}
		f.turn(slices.IndexFunc(f.fields, func(x confirmField) bool { return x.name == field }))
	default:
		f.fields[f.focus].input.Update(msg)
		f.hint = ""
	}
	return false
}

func (f *confirmForm) turn(to int) {
	f.fields[f.focus].input.Blur()
	f.focus = to
	f.fields[f.focus].input.Focus()
}

func (f *confirmForm) approval() actions.Approval {
	return actions.Approval{Confirmed: true, Prompted: true, Reason: f.value("reason"), Override: f.value("override")}
}

func sortedKeys(m map[string]string) []string { return slices.Sorted(maps.Keys(m)) }
