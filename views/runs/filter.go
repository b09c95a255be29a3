package runs

import (
	"strings"

	"ringside/actions"
	"ringside/backends/base/selector"
)

// NewMatcher returns the list's filter as a test for runs. A host is a target, or the bastion.
func NewMatcher(queries ...string) func(Row) bool {
	filter := language.Parse(queries...)
	return func(r Row) bool { return filter.Match(&item{Row: r}) }
}

// language defines the list's filter syntax.
var language = selector.Language[*item]{
	Text: func(r *item) string {
		return strings.ToLower(strings.Join([]string{r.Title, word(r.Row), r.Status, r.User, r.Host, r.Kind, r.ID, r.Reason, r.names}, "\x00"))
	},
	Name: func(r *item) string { return strings.ToLower(r.Title) },
	Fields: []selector.Field[*item]{
		{Name: "user", Values: func(r *item) []string { return selector.Person(r.User) }},
		{Name: "host", Many: true, Values: func(r *item) []string { return append(spellTargets(r), r.Host) }},
		{Name: "target", Many: true, Values: spellTargets},
		{Name: "status", Kind: selector.ID, Values: func(r *item) []string { return append(strings.Fields(word(r.Row)), word(r.Row)) }},
		{Name: "kind", Values: func(r *item) []string { return append(strings.Split(r.Kind, "."), r.Kind) }},
		selector.NewField("id", selector.Search, func(r *item) string { return r.ID }),
	},
}

// spellTargets returns the names of a run's targets: "tokyo-1/web" is also "tokyo-1" and "web".
func spellTargets(r *item) []string {
	parts := strings.FieldsFunc(r.names, func(c rune) bool { return c == 0 || c == '/' })
	return append(parts, strings.Split(r.names, "\x00")...)
}

// joinTargets returns the names of a run's targets and of its steps', each after a NUL.
func joinTargets(run actions.RunRecord) string {
	var names strings.Builder
	for _, t := range run.Targets {
		names.WriteString("\x00" + t.String())
	}
	for _, s := range run.Steps {
		if len(run.Targets) == 0 || s.Target.Kind != run.Targets[0].Kind {
			names.WriteString("\x00" + s.Target.String())
		}
	}
	return names.String()
}
