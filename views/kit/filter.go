package kit

import (
	"slices"
	"strings"
)

// Language defines a list's filter syntax: words, ~fuzzy, !not and field:value, separated by
// spaces. A row must match every term.
type Language[T any] struct {
	Fields []FilterField[T]
	Text   func(T) string // lower-case text that plain words are matched against
	Name   func(T) string // lower-case text that ~fuzzy is matched against
	// Special, if non-nil, returns a matcher for a word with special syntax, such as a range
	// of names, and nil for ordinary words.
	Special func(word string) func(T) bool
}

// FilterField is a field that a query can refer to by name.
type FilterField[T any] struct {
	Name  string
	Match func(row T, text string) bool // text is lower case and non-empty
	// Jumps is true if typing more text can match rows that did not match before.
	Jumps bool
}

// Filter is a parsed query. The zero Filter matches every row.
type Filter[T any] struct {
	Unknown []string // prefixes before a colon that are not field names
	Blank   bool     // a term such as "name:" or "!" has no text, so it was left out

	lang  *Language[T]
	terms []term[T]
}

type term[T any] struct {
	not, fuzzy bool
	field      *FilterField[T] // nil for the default text
	special    func(T) bool    // nil for plain text
	text       string
}

// Parse parses a query. It never fails: anything unrecognized is matched literally.
func (l *Language[T]) Parse(query string) Filter[T] {
	f := Filter[T]{lang: l}
	for word := range strings.FieldsSeq(strings.ToLower(query)) {
		var t term[T]
		word, t.not = strings.CutPrefix(word, "!")
		word, t.fuzzy = strings.CutPrefix(word, "~")
		t.text = word
		if name, value, ok := strings.Cut(word, ":"); ok && name != "" && !t.fuzzy {
			if i := slices.IndexFunc(l.Fields, func(f FilterField[T]) bool { return f.Name == name }); i >= 0 {
				t.field, t.text = &l.Fields[i], value
			} else {
				f.Unknown = append(f.Unknown, name) // a word such as web:1.9 is still valid
			}
		}
		if t.text == "" {
			f.Blank = true
			continue
		}
		if l.Special != nil && t.field == nil && !t.fuzzy {
			t.special = l.Special(t.text)
		}
		f.terms = append(f.terms, t)
	}
	return f
}

// Names lists the field names, for use in error messages.
func (l *Language[T]) Names() string {
	names := make([]string, len(l.Fields))
	for i, f := range l.Fields {
		names[i] = f.Name
	}
	return strings.Join(names, " ")
}

// Match reports whether a row matches the filter.
func (f Filter[T]) Match(row T) bool {
	for i := range f.terms {
		if f.terms[i].match(f.lang, row) == f.terms[i].not {
			return false
		}
	}
	return true
}

func (t *term[T]) match(l *Language[T], row T) bool {
	switch {
	case t.field != nil:
		return t.field.Match(row, t.text)
	case t.special != nil:
		return t.special(row)
	case t.fuzzy:
		return subsequence(l.Name(row), t.text)
	}
	return strings.Contains(l.Text(row), t.text)
}

// subsequence reports whether the letters of text appear in s in order. This is fuzzy
// matching without ranking, since lists keep their own order.
func subsequence(s, text string) bool {
	for _, r := range text {
		i := strings.IndexRune(s, r)
		if i < 0 {
			return false
		}
		s = s[i+1:] // leftover bytes of a multi-byte rune never match
	}
	return true
}

// Narrows reports whether f matches only rows that g also matches, as it does after typing
// another letter. If so, only the rows already shown need to be rechecked.
func (f Filter[T]) Narrows(g Filter[T]) bool {
	n := len(g.terms)
	if len(f.terms) < n {
		return false
	}
	if n == 0 {
		return true
	}
	for i := range n - 1 {
		if !f.terms[i].same(g.terms[i]) {
			return false
		}
	}
	a, b := f.terms[n-1], g.terms[n-1]
	if a.same(b) {
		return true
	}
	kind := a.field == b.field && a.fuzzy == b.fuzzy && !a.not && !b.not && a.special == nil && b.special == nil
	return kind && (a.field == nil || !a.field.Jumps) && strings.HasPrefix(a.text, b.text)
}

func (t term[T]) same(u term[T]) bool {
	return t.not == u.not && t.fuzzy == u.fuzzy && t.field == u.field && t.text == u.text
}
