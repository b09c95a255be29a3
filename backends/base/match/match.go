// Package match selects repositories and tags using the patterns in the configuration file.
// It knows nothing about registries.
package match

import (
	"fmt"
	"regexp"
	"strings"
)

// Pattern is one compiled pattern.
type Pattern struct {
	text  string
	not   bool   // strings that match are excluded
	exact string // the only string that matches; "" if not a literal
	match func(string) bool
}

// Exact returns the only string that p matches. ok is false if p is not a literal.
func (p Pattern) Exact() (text string, ok bool) { return p.exact, p.exact != "" && !p.not }

// String returns the pattern as written.
func (p Pattern) String() string { return p.text }

// Patterns selects strings that match at least one of its patterns and none of the
// exclusions, which start with "!".
type Patterns []Pattern

// Match reports whether ps selects s. If all the patterns are exclusions, everything else is
// selected.
func (ps Patterns) Match(s string) bool {
	picked, positive := false, false
	for _, p := range ps {
		if p.not {
			if p.match(s) {
				return false
			}
			continue
		}
		positive = true
		picked = picked || p.match(s)
	}
	return picked || !positive && len(ps) > 0
}

// Exact returns the selected strings if every pattern is a literal, so that the caller does
// not need to list the candidates.
func (ps Patterns) Exact() (texts []string, ok bool) {
	for _, p := range ps {
		text, exact := p.Exact()
		if !exact {
			return nil, false
		}
		texts = append(texts, text)
	}
	return texts, len(ps) > 0
}

// ParseTags compiles a list of tag patterns. An empty list selects everything.
func ParseTags(texts []string) (Patterns, error) {
	if len(texts) == 0 {
		texts = []string{"*"}
	}
	return parseAll(texts, ParseTag)
}

// ParseRepositories compiles a list of repository patterns.
func ParseRepositories(texts []string) (Patterns, error) { return parseAll(texts, ParseRepository) }

func parseAll(texts []string, one func(string) (Pattern, error)) (Patterns, error) {
	ps := make(Patterns, len(texts))
	for i, text := range texts {
		p, err := one(text)
		if err != nil {
			return nil, fmt.Errorf("pattern %q: %w", text, err)
		}
		ps[i] = p
	}
	return ps, nil
}

// ParseRepository compiles a repository pattern: "team/web", "team/*" (one level),
// "team/**" (all levels) or a regular expression between slashes. A leading "!" negates the
// pattern.
func ParseRepository(text string) (Pattern, error) {
	return parse(text, func(body string) (Pattern, error) {
		if p, ok, err := expression(body); ok {
			return p, err
		}
		if strings.HasPrefix(body, "/") || strings.HasSuffix(body, "/") || strings.Contains(body, "//") {
			return Pattern{}, fmt.Errorf("a repository cannot start or end with /")
		}
		if !repositoryGlob.MatchString(body) {
			return Pattern{}, fmt.Errorf("a repository may contain lowercase letters, digits, . _ - / and the wildcards * ? ** [..]")
		}
		return glob(body)
	})
}

// ParseTag compiles a tag pattern: "1.9.2", "v*", a version range such as ">=1.2 <2" or a
// regular expression between slashes. A leading "!" negates the pattern.
func ParseTag(text string) (Pattern, error) {
	return parse(text, func(body string) (Pattern, error) {
		if p, ok, err := expression(body); ok {
			return p, err
		}
		switch {
		case strings.ContainsAny(body, "<>=^~| ,") && !strings.Contains(body, "["): // never valid in a tag
			return versionRange(body)
		case !tagGlob.MatchString(body):
			return Pattern{}, fmt.Errorf("a tag may contain letters, digits, . _ - and the wildcards * ? [..]")
		}
		return glob(body)
	})
}

// expression compiles /.../ as an anchored regular expression. ok is false if body is not in
// that form.
func expression(body string) (p Pattern, ok bool, err error) {
	if len(body) < 3 || body[0] != '/' || !strings.HasSuffix(body, "/") {
		return Pattern{}, false, nil
	}
	re, err := regexp.Compile("^(?:" + body[1:len(body)-1] + ")$")
	if err != nil {
		return Pattern{}, true, fmt.Errorf("invalid regular expression: %w", err)
	}
	return Pattern{match: re.MatchString}, true, nil
}

var (
	repositoryGlob = regexp.MustCompile(`^[a-z0-9._/*?\[\]^-]+$`)
	tagGlob        = regexp.MustCompile(`^[A-Za-z0-9._*?\[\]^-]+$`)
)

func parse(text string, body func(string) (Pattern, error)) (Pattern, error) {
	rest, not := strings.CutPrefix(text, "!")
	if rest == "" {
		return Pattern{}, fmt.Errorf("it is empty")
	}
	p, err := body(rest)
	if err != nil {
		return Pattern{}, err
	}
	p.text, p.not = text, not
	return p, nil
}

// glob compiles wildcards: * matches within one level, ** across levels, ? one character,
// and [a-z] or [^a-z] a character class.
func glob(s string) (Pattern, error) {
	if !strings.ContainsAny(s, "*?[]") {
		return Pattern{exact: s, match: func(t string) bool { return s == t }}, nil
	}
	var re strings.Builder
	re.WriteString("^")
	for i := 0; i < len(s); i++ {
		switch c := s[i]; c {
		case '*':
			if strings.HasPrefix(s[i:], "**") {
				re.WriteString(".*")
				i++
				continue
			}
			re.WriteString("[^/]*")
		case '?':
			re.WriteString("[^/]")
		case '[':
			end := strings.IndexByte(s[i:], ']')
			if end < 2 {
				return Pattern{}, fmt.Errorf("unmatched [ or empty []")
			}
			re.WriteString(s[i : i+end+1])
			i += end
		case ']':
			return Pattern{}, fmt.Errorf("unmatched ]")
		default:
			re.WriteString(regexp.QuoteMeta(string(c)))
		}
	}
	re.WriteString("$")
	compiled, err := regexp.Compile(re.String())
	if err != nil {
		return Pattern{}, fmt.Errorf("invalid wildcards")
	}
	return Pattern{match: compiled.MatchString}, nil
}

// Wildcard reports whether text matches pattern, in which * matches any characters.
func Wildcard(pattern, text string) bool {
	parts := strings.Split(pattern, "*")
	if len(parts) == 1 {
		return pattern == text
	}
	first, last := parts[0], parts[len(parts)-1]
	if len(text) < len(first)+len(last) || !strings.HasPrefix(text, first) || !strings.HasSuffix(text, last) {
		return false
	}
	text = text[len(first) : len(text)-len(last)]
	for _, p := range parts[1 : len(parts)-1] {
		at := strings.Index(text, p)
		if at < 0 {
			return false
		}
		text = text[at+len(p):]
	}
	return true
}
