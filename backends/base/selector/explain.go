package selector

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/base/match"
)

// mostNamed is how many rows or values a message lists.
const mostNamed = 6

// Miss is a value in a query that no row has.
type Miss struct {
	Field, Value string // Field is "" for a bare word
	Excludes     bool
	Near         []string // similar values that rows do have
}

func (m Miss) String() string { return strings.TrimPrefix(m.Field+":"+m.Value, ":") }

// Suggest returns "; did you mean …?", or "".
func (m Miss) Suggest() string {
	if len(m.Near) == 0 {
		return ""
	}
	return "; did you mean " + human.Few(m.Near, mostNamed) + "?"
}

// Misses returns the values that match none of the rows.
func (f Filter[T]) Misses(rows []T) (misses []Miss) {
	for _, t := range f.terms {
		for _, c := range t.choices {
			if slices.ContainsFunc(rows, func(row T) bool { return c.matches(f.language, row, t.not) }) {
				continue
			}

			miss := Miss{Value: c.typed, Excludes: t.not}
			values := func(row T) []string { return []string{f.language.Name(row)} }
			if c.field != nil {
				miss.Field = c.field.Name
				values = c.field.Values
			}
			if c.field != nil && c.field.Kind == Pairs {
				values = func(row T) []string { return dropPairValues(c.field.Values(row)) }
			}
			if !c.hasValue {
				miss.Near = FindNear(c.typed, rows, values)
			}
			misses = append(misses, miss)
		}
	}
	return misses
}

// FindNear returns the values that contain a word, or differ from it by a slip. It stops when it
// has enough for a message.
func FindNear[T any](word string, rows []T, values func(T) []string) []string {
	word = strings.ToLower(strings.Trim(word, `"*^$`))
	letters := []rune(word)
	slips := min(len(letters)/3, 2)
	verdicts := map[string]bool{} // most rows share their values
	isNear := func(value string) bool {
		verdict, known := verdicts[value]
		if !known {
			lower := strings.ToLower(value)
			similarLength := len(lower) >= len(word)-slips && len(lower) <= len(word)+slips
			verdict = strings.Contains(lower, word) || (similarLength && match.Edits(letters, []rune(lower)) <= slips)
			verdicts[value] = verdict
		}
		return verdict
	}

	near := map[string]bool{}
	for _, row := range rows {
		if word == "" || len(near) == mostNamed {
			break
		}
		all := values(row)
		if i := slices.IndexFunc(all, isNear); i >= 0 {
			near[all[i]] = true
		}
	}
	return slices.Sorted(maps.Keys(near))
}

// dropPairValues cuts KEY=VALUE to KEY, since a label's value may be long or secret.
func dropPairValues(values []string) []string {
	keys := make([]string, len(values))
	for i, value := range values {
		keys[i], _, _ = strings.Cut(value, "=")
	}
	return keys
}

// Explain returns what a command's user could not tell from the selected rows: the exclusions
// that match nothing or match loosely, and the values that resemble one without a match.
func (f Filter[T]) Explain(rows []T) (notes []string) {
	for _, miss := range f.Misses(rows) {
		if miss.Excludes {
			notes = append(notes, fmt.Sprintf("the exclusion !%s matches nothing%s", miss, miss.Suggest()))
		} else if len(miss.Near) > 0 {
			notes = append(notes, fmt.Sprintf("nothing matches %s%s", miss, miss.Suggest()))
		}
	}
	return append(notes, f.explainSpared(rows)...)
}

// Hint returns one line for a list that is being filtered and shows this many rows, or "".
func (f Filter[T]) Hint(rows []T, shown int) string {
	isFoundAsText := shown > 0 && !slices.ContainsFunc(f.terms, func(t term[T]) bool { return t.not }) // such as "web:1.9"
	switch {
	case f.Unknown != nil && !isFoundAsText:
		return fmt.Sprintf("unknown field %s; fields: %s", strings.Join(f.Unknown, ", "), f.language.Names())
	case f.foreign != nil && f.Misses(rows) != nil:
		return f.foreign.Error()
	}

	namesField := slices.ContainsFunc(f.terms, func(t term[T]) bool { return t.choices[0].field != nil })
	if shown == 0 && namesField {
		return strings.Join(f.Explain(rows), "; ")
	}
	return strings.Join(f.explainSpared(rows), "; ")
}

// explainSpared names the rows that are left out only because an exclusion matches them loosely.
func (f Filter[T]) explainSpared(rows []T) (notes []string) {
	mayBeLoose := func(c choice[T]) bool { return !c.isSearch() || !c.value.isPlain() }
	for _, t := range f.terms {
		if !t.not || !slices.ContainsFunc(t.choices, mayBeLoose) {
			continue
		}

		var spared []string
		for _, row := range rows {
			rejects := func(u term[T]) bool { return u.matches(f.language, row, false) == u.not }
			if t.matches(f.language, row, true) && !slices.ContainsFunc(f.terms, rejects) {
				spared = append(spared, f.language.Name(row))
			}
		}
		if spared != nil {
			notes = append(notes, fmt.Sprintf("%s also excludes partial matches: %s", t.text, human.Few(spared, mostNamed)))
		}
	}
	return notes
}
