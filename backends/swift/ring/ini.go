package ring

import (
	"fmt"
	"regexp"
	"strings"
)

// section is a section of an INI file. Option names are lowercased, and options from
// [DEFAULT] are included.
type section struct {
	name    string
	line    int
	options map[string]option
}

type option struct {
	value string
	line  int
}

const defaultSection = "DEFAULT"

// parseINI parses a file the way Python's ConfigParser does, so that it sees what Swift
// sees: only whitespace is trimmed from values, quotes are kept, an indented line continues
// the previous one, and later options override earlier ones.
func parseINI(file, text string) ([]section, error) {
	var out []section
	var defaults = map[string]option{}
	var in map[string]option
	var last string // the option that an indented line would continue
	var indent int  // that option's indentation
	at := map[string]int{}
	for i, raw := range strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n") {
		fail := func(format string, args ...any) error {
			return fmt.Errorf("%s:%d: %s", file, i+1, fmt.Sprintf(format, args...))
		}
		line := strings.TrimSpace(raw)
		further := len(raw) - len(strings.TrimLeft(raw, " \t"))
		switch {
		case line == "" || line[0] == '#' || line[0] == ';':
		case last != "" && further > indent:
			o := in[last]
			o.value += "\n" + line
			in[last] = o
		case line[0] == '[':
			name, _, closed := strings.Cut(line[1:], "]")
			if !closed {
				return nil, fail("missing ] in section header")
			}
			last = ""
			if name == defaultSection {
				in = defaults
				continue
			}
			if _, known := at[name]; !known {
				at[name] = len(out)
				out = append(out, section{name, i + 1, map[string]option{}})
			}
			in = out[at[name]].options
		case in == nil:
			return nil, fail("option before the first [section]")
		default:
			key, value, is := cutAny(line, "=:")
			if key = strings.ToLower(strings.TrimSpace(key)); !is || key == "" {
				return nil, fail("expected [section] or option = value")
			}
			in[key] = option{strings.TrimSpace(value), i + 1}
			last, indent = key, further
		}
	}
	for _, s := range out {
		for key, o := range defaults {
			if _, own := s.options[key]; !own {
				s.options[key] = o
			}
		}
	}
	return out, nil
}

// cutAny is like strings.Cut, but cuts at the first occurrence of any character in chars.
func cutAny(s, chars string) (before, after string, found bool) {
	if i := strings.IndexAny(s, chars); i >= 0 {
		return s[:i], s[i+1:], true
	}
	return s, "", false
}

var reference = regexp.MustCompile(`%\(([^)]*)\)s|%%|%`)

// get returns an option's value with %(references)s resolved, or "" if it is not set. Errors
// never include the value.
func (s section) get(file, key string) (string, error) {
	o, there := s.options[key]
	if !there {
		return "", nil
	}
	r := resolver{options: s.options, left: maxReferences}
	value := r.resolve(o.value)
	if r.why != "" {
		return "", fmt.Errorf("%s:%d: %s: %s: Swift will not start with this file", file, o.line, key, r.why)
	}
	return value, nil
}

// Limits on reference expansion.
const (
	maxReferences = 100
	maxValue      = 64 << 10
)

// resolver expands references. Its why field holds the first error.
type resolver struct {
	options map[string]option
	left    int
	why     string
}

func (r *resolver) resolve(value string) string {
	if len(value) > maxValue {
		r.why = "value too long"
	}
	if r.why != "" {
		return ""
	}
	out := reference.ReplaceAllStringFunc(value, func(m string) string {
		switch {
		case m == "%%":
			return "%"
		case m == "%":
			r.why = "a lone % must be written as %%"
			return ""
		case r.left == 0:
			r.why = "too many references, or a circular one"
			return ""
		}
		r.left--
		o, there := r.options[strings.ToLower(m[2:len(m)-2])]
		if !there {
			r.why = "reference to an undefined option"
			return ""
		}
		return r.resolve(o.value)
	})
	return out
}
