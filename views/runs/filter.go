package runs

import (
	"strings"

	"ringside/actions"
	"ringside/views/kit"
)

// Match reports whether a run matches every term of a query. Terms are words, ~fuzzy, !not
// and field:value, separated by spaces. The fields are target, user, host, status, kind and id.
// A host is a target, or the bastion.
func Match(r Row, query string) bool { return language.Parse(query).Match(&item{Row: r}) }

// language defines the list's filter syntax.
var language = kit.Language[*item]{
	Text: func(r *item) string {
		return strings.ToLower(strings.Join([]string{r.Title, word(r.Row), r.Status, r.User, r.Host, r.Kind, r.ID, r.Reason, r.names}, "\x00"))
	},
	Name: func(r *item) string { return strings.ToLower(r.Title) },
	Fields: []kit.FilterField[*item]{
		{Name: "user", Match: within(func(r *item) string { return r.User })},
		{Name: "host", Match: within(func(r *item) string { return r.Host + r.names })},
		{Name: "target", Match: within(func(r *item) string { return r.names })},
		{Name: "status", Match: within(func(r *item) string { return word(r.Row) })},
		{Name: "kind", Match: within(func(r *item) string { return r.Kind })},
		{Name: "id", Match: within(func(r *item) string { return r.ID })},
	},
}

func within(value func(*item) string) func(*item, string) bool {
	return func(r *item, text string) bool { return strings.Contains(strings.ToLower(value(r)), text) }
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
