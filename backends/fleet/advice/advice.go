// Package advice holds the commands that problems, findings and errors recommend. They are data,
// so that the console can offer them, scripts can read them and tests can run them.
package advice

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
)

// Advice is a recommended command. It is only an offer: its plan is built, checked and confirmed
// like any other. It prints as its command line, and is never changed once it is made.
type Advice struct {
	Action  string            `json:"action,omitempty"` // "service.settle"; "" if the command makes no plan of its own
	Command string            `json:"command"`          // "services settle"
	Targets []fleet.Target    `json:"targets,omitempty"`
	Words   []string          `json:"words,omitempty"` // operands that are no targets, such as a run's ID
	Args    map[string]string `json:"args,omitempty"`
	Flags   []string          `json:"flags,omitempty"` // those that take no value
	Needs   []string          `json:"needs,omitempty"` // arguments whose value the user must choose
}

// Action recommends the action with the given ID.
func Action(id string, targets ...fleet.Target) *Advice {
	return &Advice{Action: id, Command: commandOf(id), Targets: targets}
}

// Command recommends a command that is no action, such as "runs resume".
func Command(command string, words ...string) *Advice {
	return &Advice{Command: command, Words: words}
}

// With returns a copy that also has an argument.
func (a Advice) With(name, value string) *Advice {
	args := map[string]string{}
	maps.Copy(args, a.Args)
	args[name] = value
	a.Args = args
	return &a
}

// WithFlag returns a copy that also has a flag without a value.
func (a Advice) WithFlag(name string) *Advice {
	a.Flags = append(slices.Clip(a.Flags), name)
	return &a
}

// Needing returns a copy that leaves the value of an argument to the user.
func (a Advice) Needing(name string) *Advice {
	a.Needs = append(slices.Clip(a.Needs), name)
	return &a
}

// Argv returns the words after "ringside", unquoted. A needed value is its name in capitals.
func (a Advice) Argv() []string {
	var flags []string
	for _, name := range slices.Sorted(maps.Keys(a.Args)) {
		flags = append(flags, "--"+name, a.Args[name])
	}
	for _, name := range a.Needs {
		flags = append(flags, "--"+name, strings.ToUpper(name))
	}
	for _, name := range a.Flags {
		flags = append(flags, "--"+name)
	}

	command := strings.Fields(a.Command)
	operands := append(nameTargets(a.Targets), a.Words...)
	looksLikeFlag := func(word string) bool { return strings.HasPrefix(word, "-") }
	if slices.ContainsFunc(operands, looksLikeFlag) {
		return slices.Concat(command, flags, []string{"--"}, operands)
	}
	return slices.Concat(command, operands, flags)
}

// Line returns the command line for a shell. program is its beginning, already quoted, such as
// "ringside --config tokyo.yaml".
func (a Advice) Line(program string) string { return program + " " + shellquote.Join(a.Argv()...) }

func (a Advice) String() string { return a.Line("ringside") }

// MarshalJSON adds "argv", so that a script need not know how commands are spelled.
func (a Advice) MarshalJSON() ([]byte, error) {
	type fields Advice
	return json.Marshal(struct {
		fields
		Argv []string `json:"argv"`
	}{fields(a), a.Argv()})
}

// List returns the advice that is not nil. In JSON it is a list even if there is none.
func List(all ...*Advice) []*Advice {
	return slices.DeleteFunc(append([]*Advice{}, all...), func(a *Advice) bool { return a == nil })
}

// Sprintf returns a text, and the first advice that it was made from.
func Sprintf(format string, args ...any) (string, *Advice) {
	return fmt.Sprintf(format, args...), Among(args)
}

// Among returns the first advice among the arguments of a format, or nil.
func Among(args []any) *Advice {
	for _, arg := range args {
		if a, ok := arg.(*Advice); ok {
			return a
		}
	}
	return nil
}
