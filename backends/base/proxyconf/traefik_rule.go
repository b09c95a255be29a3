package proxyconf

import (
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
)

// matcher is one call in a rule of Traefik, such as Host(`a.example`) && !PathPrefix(`/admin`).
type matcher struct {
	Name      string // in lower case, as Traefik takes any
	Arguments []string
}

// ruleToken matches a quoted argument, the start of a call, a negation or a parenthesis.
var ruleToken = lazyregexp.New("`[^`]*`|\"(?:\\\\.|[^\"\\\\])*\"|\\w+\\s*\\(|[!()]")

// matchers returns those that a request has to meet. It leaves out the negated ones.
func matchers(rule string) (found []matcher) {
	var negations []bool // of each open parenthesis
	negatesNext, isInCall := false, false

	for _, t := range ruleToken.FindAllString(rule, -1) {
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
				found = append(found, matcher{Name: strings.ToLower(strings.TrimRight(t, "( \t\n"))})
			}
		case isInCall:
			call := &found[len(found)-1]
			call.Arguments = append(call.Arguments, t[1:len(t)-1])
		}
	}
	return found
}

// RuleArguments returns those of all matchers with one of the names, which are in lower case.
func RuleArguments(rule string, names ...string) (arguments []string) {
	for _, m := range matchers(rule) {
		if slices.Contains(names, m.Name) {
			arguments = append(arguments, m.Arguments...)
		}
	}
	return arguments
}

// RuleHosts returns the names that a rule for HTTP serves, in lower case.
func RuleHosts(rule string) []string {
	return RuleArguments(strings.ToLower(rule), "host", "hostheader")
}
