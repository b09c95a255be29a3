// Package traefikrule reads the rules of Traefik's routers, such as Host(`a.example`) && !PathPrefix(`/admin`).
package traefikrule

import (
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
)

// Matcher is one call in a rule.
type Matcher struct {
	Name      string // in lower case, as Traefik takes any
	Arguments []string
}

// token matches a quoted argument, the start of a call, a negation or a parenthesis.
var token = lazyregexp.New("`[^`]*`|\"(?:\\\\.|[^\"\\\\])*\"|\\w+\\s*\\(|[!()]")

// Matchers returns those that a request has to meet. It leaves out the negated ones.
func Matchers(rule string) (found []Matcher) {
	var negations []bool // of each open parenthesis
	negatesNext, isInCall := false, false

	for _, t := range token.FindAllString(rule, -1) {
		switch {
		case t == "!":
			negatesNext = true
		case t == ")":
			negations = negations[:max(0, len(negations)-1)]
			isInCall = false
		case strings.HasSuffix(t, "("):
			negations = append(negations, negatesNext)
			negatesNext = false
			isInCall = t != "(" && !slices.Contains(negations, true)
			if isInCall {
				found = append(found, Matcher{Name: strings.ToLower(strings.TrimRight(t, "( \t\n"))})
			}
		case isInCall:
			call := &found[len(found)-1]
			call.Arguments = append(call.Arguments, t[1:len(t)-1])
		}
	}
	return found
}

// Arguments returns those of all matchers with one of the names, which are in lower case.
func Arguments(rule string, names ...string) (arguments []string) {
	for _, m := range Matchers(rule) {
		if slices.Contains(names, m.Name) {
			arguments = append(arguments, m.Arguments...)
		}
	}
	return arguments
}

// Hosts returns the names that a rule for HTTP serves, in lower case.
func Hosts(rule string) []string { return Arguments(strings.ToLower(rule), "host", "hostheader") }
