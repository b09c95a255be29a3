package selector

import (
	"slices"
	"strings"
)

// choice is one alternative of a term.
type choice[T any] struct {
	field *Field[T] // nil for a bare word
	typed string
	value pattern  // in lower case
	cased *pattern // as typed, if letter case counts

	fuzzy   bool
	special func(T) bool

	key      pattern // for Pairs
	hasValue bool
}

// Match reports whether the filter selects a row.
func (f Filter[T]) Match(row T) bool {
	for i := range f.terms {
		if t := &f.terms[i]; t.matches(f.language, row, t.not) == t.not {
			return false
		}
	}
	return true
}

// Select returns the rows that match.
func (f Filter[T]) Select(rows []T) []T {
	return slices.DeleteFunc(slices.Clone(rows), func(row T) bool { return !f.Match(row) })
}

// Only returns the filter with just the terms that are about one field.
func (f Filter[T]) Only(field string) Filter[T] {
	isOther := func(c choice[T]) bool { return c.field == nil || c.field.Name != field }
	f.terms = slices.DeleteFunc(slices.Clone(f.terms), func(t term[T]) bool { return slices.ContainsFunc(t.choices, isOther) })
	return f
}

func (t *term[T]) matches(l *Language[T], row T, loosely bool) bool {
	for i := range t.choices {
		if t.choices[i].matches(l, row, loosely) {
			return true
		}
	}
	return t.literal != "" && strings.Contains(l.Text(row), t.literal)
}

func (c *choice[T]) matches(l *Language[T], row T, loosely bool) bool {
	switch {
	case c.field != nil:
		return slices.ContainsFunc(c.field.Values(row), func(value string) bool { return c.matchesValue(value, loosely) })
	case c.special != nil:
		return c.special(row)
	case c.fuzzy:
		return isSubsequence(l.Name(row), c.value.text)
	case c.value.isPlain():
		return strings.Contains(l.Text(row), c.value.text)
	case loosely && c.value.anywhere != nil && c.value.anywhere.MatchString(l.Text(row)):
		return true
	}

	name := l.Name(row)
	for part := range strings.FieldsFuncSeq(name, func(r rune) bool { return r == ' ' || r == '/' || r == ':' }) {
		if part != name && c.value.matches(part, Whole) {
			return true
		}
	}
	return c.value.matches(name, Whole)
}

func (c *choice[T]) matchesValue(value string, loosely bool) bool {
	kind := c.field.Kind
	if c.cased != nil && !loosely {
		return c.cased.matches(value, kind)
	}
	if loosely && kind != Strict && kind != State {
		kind = Search
	}

	value = strings.ToLower(value)
	if c.field.Kind != Pairs {
		return c.value.matches(value, kind)
	}

	key, value, _ := strings.Cut(value, "=")
	if !c.hasValue {
		return c.key.matches(key, kind)
	}
	return c.key.matches(key, Whole) && c.value.matches(value, kind)
}

func (c *choice[T]) isSearch() bool { return c.field == nil || c.field.Kind == Search }

// findForeignSign returns a sign that the user probably meant as syntax, or "".
func (c *choice[T]) findForeignSign() string {
	if c.value.quoted {
		return ""
	}

	text := strings.ReplaceAll(c.value.text, "->", "") // as in a published port
	if i := strings.IndexAny(text, foreignSigns); i >= 0 {
		return text[i : i+1]
	}
	for _, sign := range []string{".*", ".+"} {
		if c.isSearch() && strings.Contains(text, sign) {
			return sign
		}
	}
	return ""
}

// Narrows reports whether f matches only rows that g also matches, as it does after typing
// another letter of a word. If so, only the rows already shown need to be checked again.
func (f Filter[T]) Narrows(g Filter[T]) bool {
	if len(f.terms) < len(g.terms) {
		return false
	}
	for i, old := range g.terms {
		if now := f.terms[i]; now.text != old.text && !now.extends(old) {
			return false
		}
	}
	return true
}

// extends reports whether both terms are plain searches, and t's text continues old's.
func (t term[T]) extends(old term[T]) bool {
	for _, u := range []term[T]{t, old} {
		c := &u.choices[0]
		isPlainSearch := c.isSearch() && c.value.isPlain() && c.special == nil
		if u.not || len(u.choices) > 1 || !isPlainSearch {
			return false
		}
	}

	a, b := t.choices[0], old.choices[0]
	return a.field == b.field && a.fuzzy == b.fuzzy && strings.HasPrefix(a.value.text, b.value.text)
}
