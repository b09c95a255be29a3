package fleet

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Traits holds the attributes by which hosts can be selected, keyed by prefix, such as
// "tag" in "tag:swift".
var Traits = map[string]func(Host) []string{
	"site": func(h Host) []string { return []string{h.Site} },
	"rack": func(h Host) []string { return []string{h.Rack, h.Site + "/" + h.Rack} },
	"role": func(h Host) []string { return []string{h.Role} },
	"tag":  func(h Host) []string { return h.Tags },
}

// Selection is a trait, or a pattern as Ansible reads it, with tags for groups: "web:&tokyo:!web3".
// Its terms may also be ranges.
type Selection struct {
	anyOf, allOf, noneOf []func(Host) bool

	Unmatched []string // the terms that match no host
}

// Select parses a selection of the fleet's hosts. After an error, it has none of them.
func (f *Fleet) Select(text string) (Selection, error) {
	var s Selection
	for _, term := range splitTerms(text) {
		into := &s.anyOf
		if rest, ok := strings.CutPrefix(term, "&"); ok {
			term, into = rest, &s.allOf
		} else if rest, ok := strings.CutPrefix(term, "!"); ok {
			term, into = rest, &s.noneOf
		}

		matches, err := f.parseTerm(term)
		if err != nil {
			return Selection{}, err
		}
		*into = append(*into, matches)
		if !slices.ContainsFunc(f.Hosts, matches) {
			s.Unmatched = append(s.Unmatched, term)
		}
	}

	if s.anyOf == nil {
		s.anyOf = append(s.anyOf, func(Host) bool { return true })
	}
	return s, nil
}

// Has reports whether a host is selected.
func (s Selection) Has(h Host) bool {
	matches := func(term func(Host) bool) bool { return term(h) }
	misses := func(term func(Host) bool) bool { return !term(h) }
	return slices.ContainsFunc(s.anyOf, matches) && !slices.ContainsFunc(s.allOf, misses) && !slices.ContainsFunc(s.noneOf, matches)
}

// splitTerms splits a pattern at the commas and colons outside brackets. A trait or a regular
// expression takes the rest of the text.
func splitTerms(text string) (terms []string) {
	start, inBrackets := 0, false
	for i, r := range text {
		switch {
		case r == '[' || r == ']':
			inBrackets = r == '['
		case !inBrackets && (r == ',' || r == ':'):
			word := strings.TrimLeft(text[start:i], "&!")
			if (r == ':' && Traits[word] != nil) || strings.HasPrefix(word, "~") {
				return append(terms, text[start:])
			}
			terms = append(terms, strings.TrimSpace(text[start:i]))
			start = i + 1
		}
	}
	return append(terms, strings.TrimSpace(text[start:]))
}

// parseTerm returns the test for one term. A host's name never stands for a group.
func (f *Fleet) parseTerm(term string) (func(Host) bool, error) {
	byNameOrGroup := func(matches func(string) bool) func(Host) bool {
		return func(h Host) bool { return matches(h.Name) || slices.ContainsFunc(h.Tags, matches) }
	}
	isNamed := func(h Host) bool { return h.Name == term }
	isMember := func(h Host) bool { return term == "all" || slices.Contains(h.Tags, term) }

	switch trait, word, _ := strings.Cut(term, ":"); {
	case Traits[trait] != nil && word != "":
		return func(h Host) bool { return slices.Contains(Traits[trait](h), word) }, nil
	case slices.ContainsFunc(f.Hosts, isNamed):
		return isNamed, nil
	case slices.ContainsFunc(f.Hosts, isMember):
		return isMember, nil
	case len(term) > 1 && term[0] == '~':
		expression, err := regexp.Compile("^(?:" + term[1:] + ")")
		if err != nil {
			return nil, fmt.Errorf("%q is not a regular expression", term[1:])
		}
		return byNameOrGroup(expression.MatchString), nil
	case strings.ContainsAny(term, "*?"):
		_, err := path.Match(term, "")
		return byNameOrGroup(func(name string) bool {
			matches, _ := path.Match(term, name)
			return matches
		}), err
	}

	names, err := Expand(term)
	slices.Sort(names)
	return func(h Host) bool {
		_, found := slices.BinarySearch(names, h.Name)
		return found
	}, err
}

// IsPattern reports whether a selection is more than a list of names and ranges.
func (f *Fleet) IsPattern(text string) bool {
	isGroup := func(term string) bool {
		return term == "all" || slices.ContainsFunc(f.Hosts, func(h Host) bool { return slices.Contains(h.Tags, term) })
	}
	return strings.ContainsAny(text, ":&!*?~") || slices.ContainsFunc(splitTerms(text), isGroup)
}
