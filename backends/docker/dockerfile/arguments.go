package dockerfile

import (
	"maps"
	"slices"
	"strings"

	"github.com/moby/buildkit/frontend/dockerfile/shell"
)

// globalArgs holds the values that FROM can use. A nil value is one that only the builder knows.
type globalArgs struct {
	values map[string]*string
	doubt  bool
}

func newGlobalArgs(f Flags) *globalArgs {
	a := &globalArgs{values: map[string]*string{"TARGETSTAGE": nil}}
	for _, part := range []string{"PLATFORM", "OS", "OSVERSION", "ARCH", "VARIANT"} {
		a.values["BUILD"+part], a.values["TARGET"+part] = nil, nil
	}
	if parts := strings.Split(f.Platform, "/"); len(parts) > 1 && !strings.Contains(f.Platform, ",") {
		a.values["TARGETOS"], a.values["TARGETARCH"] = &parts[0], &parts[1]
	}
	for name := range a.values {
		if value, ok := f.Arguments[name]; ok {
			a.values[name] = &value
		}
	}
	return a
}

// Get implements shell.EnvGetter.
func (a *globalArgs) Get(name string) (string, bool) {
	value, ok := a.values[name]
	if value == nil {
		a.doubt = a.doubt || ok
		return "", ok
	}
	return *value, true
}

// Keys implements shell.EnvGetter.
func (a *globalArgs) Keys() []string { return slices.Collect(maps.Keys(a.values)) }

// expand returns nil if the result is unknown.
func (a *globalArgs) expand(lex *shell.Lex, word string) *string {
	a.doubt = false
	if text, _, err := lex.ProcessWord(word, a); err == nil && !a.doubt {
		return &text
	}
	return nil
}

func (a *globalArgs) declare(lex *shell.Lex, words []string, given map[string]string) {
	for _, word := range words {
		name, value, hasDefault := strings.Cut(word, "=")
		if text, ok := given[name]; ok {
			a.values[name] = &text
		} else if hasDefault {
			a.values[name] = a.expand(lex, value)
		}
	}
}
