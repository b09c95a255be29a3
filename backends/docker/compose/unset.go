package compose

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Keys of the note about unset variables.
const (
	NoteUnset      = "unset"
	noteStillUnset = "still-unset"
)

// Variables says which of a Compose file's variables have a value. Releases store it.
type Variables struct {
	Set     []string `json:"set"` // nil if that is unknown
	Unset   []string `json:"unset,omitempty"`
	Unnamed int      `json:"unnamed,omitempty"` // how many more are unset; see mayBeSecret

	unnamed []string
}

// listVariables takes the unset variables that are in use.
func (r *reader) listVariables(unset []string) Variables {
	v := Variables{Set: []string{}}
	for _, name := range slices.Sorted(maps.Keys(r.used)) {
		if r.env[name] != "" {
			v.Set = append(v.Set, name)
		}
	}
	for _, name := range unset {
		if mayBeSecret(name) {
			v.unnamed = append(v.unnamed, name)
		} else {
			v.Unset = append(v.Unset, name)
		}
	}
	v.Unnamed = len(v.unnamed)
	return v
}

// Add includes the variables of another part.
func (v *Variables) Add(more Variables) {
	union := func(a, b []string) []string { return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b)))) }
	if more.Set != nil {
		v.Set = append([]string{}, union(v.Set, more.Set)...)
	}
	v.Unset = union(v.Unset, more.Unset)
	v.unnamed = union(v.unnamed, more.unnamed)
	v.Unnamed = len(v.unnamed)
}

// mayHave reports whether a release had a value for a variable, or may have had one.
func (v Variables) mayHave(name string) bool {
	if v.Set == nil {
		return !slices.Contains(v.Unset, name)
	}
	return slices.Contains(v.Set, name)
}

// NoteUnset returns one note for all unset variables, or none. live is zero for a first release.
func (v Variables) NoteUnset(live Variables) []Note {
	if len(v.Unset)+v.Unnamed == 0 {
		return nil
	}
	lost := slices.DeleteFunc(slices.Clone(v.Unset), func(name string) bool { return !live.mayHave(name) })
	isNew := func(name string) bool { return !slices.Contains(live.Unset, name) }
	mayCutPassword := v.Unnamed > live.Unnamed || slices.ContainsFunc(v.unnamed, live.mayHave)

	switch text := v.describeUnset(); {
	case len(lost) > 0 && live.Set != nil:
		return []Note{{NoteUnset, "loses " + strings.Join(lost, ", ") + ", which the live release has: " + text, Harmful}}
	case len(lost) > 0, mayCutPassword:
		return []Note{{NoteUnset, text, Harmful}}
	case slices.ContainsFunc(v.Unset, isNew):
		return []Note{{NoteUnset, text, Harmless}}
	}
	return []Note{{noteStillUnset, v.nameUnset() + " not set, as in the live release", Harmless}}
}

// nameUnset begins a sentence: "the variables A, B are".
func (v Variables) nameUnset() string {
	names := slices.Clone(v.Unset)
	switch {
	case len(names) == 0:
		return "a lowercase variable is"
	case v.Unnamed > 0:
		names = append(names, "and one in lowercase")
	case len(names) == 1:
		return "the variable " + names[0] + " is"
	}
	return "the variables " + strings.Join(names, ", ") + " are"
}

func (v Variables) describeUnset() string {
	switch {
	case len(v.Unset) == 0:
		return unset(v.unnamed[0]).Error()
	case len(v.Unset) == 1 && v.Unnamed == 0:
		return unset(v.Unset[0]).Error()
	}

	text := fmt.Sprintf("%s not set, so they are empty; set them, or write each as in ${%s:-}", v.nameUnset(), v.Unset[0])
	if v.Unnamed > 0 {
		text += "; write a literal $ as $$"
	}
	return text
}
