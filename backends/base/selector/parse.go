package selector

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// foreignSigns have a meaning in regular expressions, shells or other tools' filters, and none here.
const foreignSigns = `!&()[]{}<>\;'"^$=~`

// Filter is a parsed query. The zero Filter matches every row.
type Filter[T any] struct {
	Unknown []string // the words before ":" or "=" that are no fields; their terms are searched as text

	language *Language[T]
	terms    []term[T]
	blank    error // a term without a value, which is left out
	foreign  error // syntax that is taken as text
	twice    error // two values for one field, which are taken as either
}

// term is one word of a query. It matches if one of its choices does.
type term[T any] struct {
	text    string
	not     bool
	literal string // text in lower case, if that matches besides the choices; see Language.Literal
	choices []choice[T]
	query   int // which of several queries it came from
}

// Parse parses queries that must all match. It never fails, since a list is filtered while the
// user types. Commands ask Check or CheckChange.
func (l *Language[T]) Parse(queries ...string) Filter[T] {
	f := Filter[T]{language: l}
	for i, query := range queries {
		words := splitWords(query)
		if len(words) == 0 && (query != "" || len(queries) > 1) {
			f.noteBlank(query)
		}

		for _, word := range words {
			if t := f.parseTerm(word); t.choices != nil {
				t.query = i
				f.addTerm(t)
			}
		}
	}
	return f
}

// Check returns an error if part of the query was not understood.
func (f Filter[T]) Check() error {
	if f.Unknown != nil {
		return fmt.Errorf("unknown field %q; valid fields are %s", f.Unknown[0], f.language.Names())
	}
	return cmp.Or(f.blank, f.foreign)
}

// CheckChange is Check for a command that changes what it selects. It also refuses two values for one field.
func (f Filter[T]) CheckChange() error { return cmp.Or(f.Check(), f.twice) }

// Argument returns the query for a command's argument, if that begins with a field. The shell has
// removed its quotes, so "site:New York" is one value, while "site:tokyo tag:web" is two terms.
func (l *Language[T]) Argument(arg string) (query string, ok bool) {
	namesField := func(word string) bool {
		name, _, _ := cutField(strings.TrimPrefix(word, "!"))
		return l.findField(name) != nil
	}
	if !namesField(arg) {
		return "", false
	}

	isText := func(word string) bool { return !namesField(word) && word[0] != '!' }
	if slices.ContainsFunc(splitWords(arg), isText) {
		_, _, value := cutField(arg)
		return strings.TrimSuffix(arg, value) + `"` + value + `"`, true
	}
	return arg, true
}

// Alternatives splits text at each "|".
func Alternatives(text string) []string {
	return split(text, func(r rune, inBrackets bool) bool { return r == '|' && !inBrackets })
}

func splitWords(query string) []string {
	words := split(query, func(r rune, _ bool) bool { return unicode.IsSpace(r) })
	return slices.DeleteFunc(words, func(word string) bool { return word == "" })
}

// split splits text at the separators outside double quotes.
func split(text string, separates func(r rune, inBrackets bool) bool) (parts []string) {
	var inQuotes, inBrackets bool
	start := 0
	for i, r := range text {
		switch {
		case r == '"':
			inQuotes = !inQuotes
		case inQuotes:
		case r == '[' || r == ']':
			inBrackets = r == '['
		case separates(r, inBrackets):
			parts = append(parts, text[start:i])
			start = i + len(string(r))
		}
	}
	return append(parts, text[start:])
}

// cutField splits text at its first ":", "=" or "!=". Without one, all of it is the value.
func cutField(text string) (name, sign, value string) {
	i := strings.IndexAny(text, `:="~`)
	if i <= 0 || text[i] == '"' || text[i] == '~' {
		return "", "", text
	}
	if text[i-1:i+1] == "!=" {
		return text[:i-1], "!=", text[i+1:]
	}
	return text[:i], text[i : i+1], text[i+1:]
}

func (f *Filter[T]) parseTerm(word string) term[T] {
	t := term[T]{text: word}
	word, t.not = strings.CutPrefix(word, "!")
	if name, sign, value := cutField(word); sign == "!=" && !t.not && f.language.findField(name) != nil {
		t.not = true
		word = name + ":" + value
	}

	var field *Field[T] // holds for the later alternatives too, until one names another
	for _, text := range Alternatives(word) {
		name, sign, value := cutField(text)
		isPair := field != nil && field.Kind == Pairs && sign == "="
		switch named := f.language.findField(name); {
		case named != nil && sign == "!=":
			f.noteForeign(t.text, `put one "!" before the whole term`)
		case named != nil && !isPair:
			field, text = named, value
		case name != "" && field == nil:
			f.Unknown = append(f.Unknown, strings.ToLower(name))
		}

		if field != nil && field.Kind == Pairs {
			f.addPair(&t, field, text)
		} else {
			f.addList(&t, field, text)
		}
	}

	lower := strings.ToLower(t.text)
	isPlainWord := len(t.choices) == 1 && t.choices[0].value.text == lower && t.choices[0].value.isPlain() && t.choices[0].special == nil
	if f.language.Literal && !t.not && !isPlainWord {
		t.literal = lower
	}
	return t
}

// addList adds the values of a list such as "db,web".
func (f *Filter[T]) addList(t *term[T], field *Field[T], list string) {
	isRange := f.language.Expand != nil && strings.Contains(list, "[") && !strings.ContainsAny(list, `*?"`)
	if isRange {
		t.choices = append(t.choices, f.parseRange(field, list))
		return
	}

	for i, text := range split(list, func(r rune, inBrackets bool) bool { return r == ',' && !inBrackets }) {
		name, sign, value := cutField(text)
		if named := f.language.findField(name); i > 0 && named != nil {
			if named != field || sign == "!=" { // kubectl's comma means "and", and Ansible's means "or"
				f.noteForeign(t.text, `put a space between terms that must both match, or "|" for either`)
				continue
			}
			text = value
		}

		c := f.parseChoice(field, text)
		if c.value.text == "" {
			f.noteBlank(t.text)
			continue
		}
		if sign := c.findForeignSign(); sign != "" {
			f.noteForeign(t.text, fmt.Sprintf(`%q is not supported in a filter; use a|b, *, ! before a term, or "quotes" around plain text`, sign))
		}
		t.choices = append(t.choices, c)
	}
}

func (f *Filter[T]) parseChoice(field *Field[T], text string) choice[T] {
	c := choice[T]{field: field, typed: text}
	if field == nil {
		text, c.fuzzy = strings.CutPrefix(text, "~")
	}
	c.value = parsePattern(strings.ToLower(text))

	if field == nil && !c.fuzzy && f.language.Special != nil {
		c.special = f.language.Special(c.value.text)
	}
	if field != nil && field.Kind == Strict && f.language.KeepCase {
		cased := parsePattern(text)
		c.cased = &cased
	}
	return c
}

// parseRange parses a range. One that is still being typed matches by what precedes its last
// bracket, so that the list does not flicker.
func (f *Filter[T]) parseRange(field *Field[T], text string) choice[T] {
	p := pattern{text: strings.ToLower(text), names: map[string]bool{}}
	names, err := f.language.Expand(p.text)
	if open := strings.LastIndex(p.text, "["); open > strings.LastIndex(p.text, "]") {
		p.unfinished = true
		names, _ = f.language.Expand(p.text[:open])
		f.blank = cmp.Or(f.blank, fmt.Errorf("%q lacks a ]", text))
	} else if err != nil {
		f.noteForeign(text, err.Error())
	}

	for _, name := range names {
		p.names[name] = true
	}
	return choice[T]{field: field, typed: text, value: p}
}

// addPair adds KEY or KEY=VALUE. In "tier=front|back", the key holds for both values.
func (f *Filter[T]) addPair(t *term[T], field *Field[T], text string) {
	key, value, hasValue := strings.Cut(strings.ToLower(text), "=")
	if strings.Trim(key, `"`) == "" {
		f.noteBlank(t.text)
		return
	}

	c := choice[T]{field: field, typed: text, key: parsePattern(key), value: parsePattern(value), hasValue: hasValue}
	if !c.key.quoted && strings.ContainsAny(key, `!,"`) {
		f.noteForeign(t.text, `write KEY, KEY=VALUE or '"A KEY"="A VALUE"', and "!" before the whole term`)
	}
	if n := len(t.choices); !hasValue && n > 0 && t.choices[n-1].hasValue {
		c.value = c.key
		c.key = t.choices[n-1].key
		c.hasValue = true
	}
	t.choices = append(t.choices, c)
}

// addTerm adds a term. If an earlier one asks for another value of the same field, no row could
// match both, so they become one term that takes either.
func (f *Filter[T]) addTerm(t term[T]) {
	field := t.singleField()
	for i := range f.terms {
		earlier := &f.terms[i]
		if field == nil || earlier.singleField() != field {
			continue
		}
		if field.Kind == Search && earlier.query == t.query { // "name:shop name:db" finds shop-db
			continue
		}

		if !strings.EqualFold(earlier.joinValues(), t.joinValues()) {
			earlier.choices = append(earlier.choices, t.choices...)
			earlier.text = field.Name + ":" + earlier.joinValues()
			f.twice = fmt.Errorf("%s is given more than once; to select either value, write '%s'", field.Name, earlier.text)
		}
		return
	}
	f.terms = append(f.terms, t)
}

// singleField returns the field that a term requires, if a row has only one value of it.
func (t *term[T]) singleField() *Field[T] {
	field := t.choices[0].field
	if t.not || field == nil || field.Many {
		return nil
	}
	for _, c := range t.choices {
		if c.field != field || slices.Contains(field.Extras, c.value.text) {
			return nil
		}
	}
	return field
}

func (t *term[T]) joinValues() string {
	var values []string
	for _, c := range t.choices {
		values = append(values, c.typed)
	}
	return strings.Join(values, "|")
}

func (f *Filter[T]) noteBlank(text string) {
	f.blank = cmp.Or(f.blank, fmt.Errorf("%q has a term without a value; if you used a shell variable, check that it is set", text))
}

func (f *Filter[T]) noteForeign(text, advice string) {
	f.foreign = cmp.Or(f.foreign, fmt.Errorf("cannot read %q: %s", text, advice))
}
