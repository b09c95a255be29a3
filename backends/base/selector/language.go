// Package selector is the one language in which users choose rows and targets: in the console's
// lists, in --filter, and in the arguments that name hosts and instances.
//
// A query is a list of terms, all of which must match. A term is a word to search for, ~fuzzy, or
// field:value. "a|b" matches either, "*" any text, and "!" before a term excludes its matches.
package selector

import (
	"slices"
	"strings"
)

// Language says what the terms of a query mean for one kind of row.
type Language[T any] struct {
	Fields []Field[T]
	Text   func(T) string // lower case; a bare word is searched in it
	Name   func(T) string // lower case; for ~fuzzy, and for bare wildcards and ranges

	// Expand, if set, returns the names in a range such as sw[001-040].
	Expand func(pattern string) ([]string, error)
	// Special, if set, returns the test for a bare word with a meaning of its own, or nil.
	Special func(word string) func(T) bool
	// KeepCase makes letter case count for Strict fields, except in an exclusion.
	KeepCase bool
	// Literal lets a term also match where Text has it letter for letter, such as "tag:web" or "~3d".
	Literal bool
}

// Field is an attribute that a term can name.
type Field[T any] struct {
	Name   string
	Alias  string // its name in another tool
	Kind   Kind
	Values func(T) []string // every spelling that matches

	// Many is set if a row can have several values, as with tags. Two terms then require both.
	Many bool
	// Extras are values that a row has besides its main one, as a host is "faulty" besides "on".
	Extras []string
}

// Kind is how a field's values are compared.
type Kind uint8

// An exclusion errs on the side of sparing: for Whole, ID and Pairs, a part of the value is enough.
const (
	Whole  Kind = iota // the whole value
	Strict             // the whole value, also in an exclusion
	ID                 // its start
	State              // its start, also in an exclusion: "!health:healthy" keeps the unhealthy
	Search             // any part of it
	Pairs              // values are KEY=VALUE, and a term gives the key or both
)

// NewField returns a field with one value for each row.
func NewField[T any](name string, kind Kind, value func(T) string) Field[T] {
	return Field[T]{Name: name, Kind: kind, Values: func(row T) []string { return []string{value(row)} }}
}

// Through returns the fields of a part as fields of the rows that hold it.
func Through[T, Part any](fields []Field[Part], part func(T) Part) (out []Field[T]) {
	for _, f := range fields {
		values := func(row T) []string { return f.Values(part(row)) }
		out = append(out, Field[T]{f.Name, f.Alias, f.Kind, values, f.Many, f.Extras})
	}
	return out
}

// Wrap returns the language of a part as that of the rows that hold it.
func Wrap[T, Part any](l Language[Part], part func(T) Part) Language[T] {
	out := Language[T]{
		Fields:   Through(l.Fields, part),
		Text:     func(row T) string { return l.Text(part(row)) },
		Name:     func(row T) string { return l.Name(part(row)) },
		Expand:   l.Expand,
		KeepCase: l.KeepCase,
		Literal:  l.Literal,
	}
	if l.Special != nil {
		out.Special = func(word string) func(T) bool {
			if test := l.Special(word); test != nil {
				return func(row T) bool { return test(part(row)) }
			}
			return nil
		}
	}
	return out
}

// Names lists the fields, for messages.
func (l *Language[T]) Names() string {
	names := make([]string, len(l.Fields))
	for i, f := range l.Fields {
		names[i] = f.Name
	}
	return strings.Join(names, " ")
}

func (l *Language[T]) findField(name string) *Field[T] {
	name = strings.ToLower(name)
	i := slices.IndexFunc(l.Fields, func(f Field[T]) bool { return f.Name == name || f.Alias == name })
	if name == "" || i < 0 {
		return nil
	}
	return &l.Fields[i]
}

// Term returns the term that matches exactly this value.
func Term(field, value string) string {
	if strings.ContainsAny(value, " \t|,*?"+foreignSigns) {
		value = `"` + value + `"`
	}
	return field + ":" + value
}

// Person returns the spellings of a recorded user: "ops (mika)@bastion" is also "ops" and "mika".
func Person(user string) []string {
	account, _, _ := strings.Cut(user, "@")
	words := strings.FieldsFunc(user, func(r rune) bool { return strings.ContainsRune(" (),@", r) })
	_, named, _ := strings.Cut(user, "(")
	named, _, _ = strings.Cut(named, ")")
	return append(words, user, account, named)
}
