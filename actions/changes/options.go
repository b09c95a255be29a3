package changes

import (
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/ssh/change"
)

// Names of the arguments that are passed on to Ansible.
const (
	ExtraVarsArg = "extra-vars"
	TagsArg      = "tags"
	SkipTagsArg  = "skip-tags"
)

var optionArgs = []actions.Arg{
	{Name: ExtraVarsArg, OnlyIfGiven: true, Join: JoinVars, Help: "variables for Ansible: NAME=VALUE, JSON or @FILE"},
	{Name: TagsArg, OnlyIfGiven: true, Join: actions.JoinWithCommas, Help: "run only Ansible's tasks with these tags"},
	{Name: SkipTagsArg, OnlyIfGiven: true, Join: actions.JoinWithCommas, Help: "skip Ansible's tasks with these tags"},
}

// optionsMenu keeps them out of the console's forms: the preview needs them too, and the command makes both.
var optionsMenu = actions.Menu{HiddenArgs: []string{ExtraVarsArg, TagsArg, SkipTagsArg}}

// JoinVars returns one line for each value of -e. A value that has several lines is quoted.
func JoinVars(values []string) string {
	lines := slices.Clone(values)
	for i, value := range values {
		if strings.Contains(value, "\n") {
			lines[i] = strconv.Quote(value)
		}
	}
	return actions.JoinLines(lines)
}

func splitVars(joined string) []string {
	lines := strings.Split(joined, "\n")
	for i, line := range lines {
		if value, err := strconv.Unquote(line); err == nil && strings.Contains(value, "\n") {
			lines[i] = value
		}
	}
	return lines
}

// ParseOptions returns what the arguments of a preview or an apply pass on to Ansible.
func ParseOptions(b *change.Store, args actions.Args) (change.Options, error) {
	var vars []string
	if joined, isGiven := args[ExtraVarsArg]; isGiven {
		vars = splitVars(joined)
	}

	options, err := b.ParseOptions(vars, args[TagsArg], args[SkipTagsArg])
	if err != nil {
		return options, &actions.ArgumentError{Err: err}
	}
	return options, nil
}

// noteOptions says what follows from a run's -e. tests are the changes outside production, if f is in it.
func noteOptions(f *change.Facts, tests []*change.Facts) (notes []actions.Finding) {
	if differences := change.CompareWithTest(f, tests); differences != nil {
		note := actions.NewFinding("verification/values", actions.Note, f.Change.Name, "differs from its test in staging: "+strings.Join(differences[:min(len(differences), mostDifferences)], "; "))
		if more := len(differences) - mostDifferences; more > 0 {
			note.Text += "; " + human.Count(more, "more value")
		}
		note.Leads = true
		notes = append(notes, note)
	}
	if f.Options.HasSecrets {
		notes = append(notes, actions.NewFinding("args/unrecorded", actions.Note, f.Change.Name,
			"the secret in -e is not recorded, so a resumed run cannot start Ansible again"))
	}
	return notes
}

const mostDifferences = 10
