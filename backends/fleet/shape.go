package fleet

import (
	"ringside/backends/base/lazyregexp"
)

// kind is the type of a value in the configuration file.
type kind uint8

const (
	kindObject kind = iota // fixed set of keys
	kindDict               // arbitrary keys, values of one shape
	kindList
	kindText
	kindTexts // a string, or a list of strings
	kindNumber
	kindBool
	kindMany // one object, or a list of them
)

// String returns the kind as it appears after "must be" in an error message.
func (k kind) String() string {
	return [...]string{"a mapping", "a mapping by name", "a list", "a string", "a string or a list of strings",
		"a whole number", "true or false", "a mapping or a list of mappings"}[k]
}

// shape describes one value in the configuration file. The tree of shapes in schema.go is
// the single source for both the checker and the JSON Schema.
type shape struct {
	kind         kind
	doc          string
	fields       []field  // object
	one          []string // object: exactly one of these keys is set
	short        string   // object: the key that is set when only a string or a number is given
	inline       string   // object: error message for a bare string; the string is never shown
	names        *syntax  // dict: syntax of the keys
	of           *shape   // dict, list, many
	enum         []string // text
	only         []int    // number: allowed values, instead of min and max
	ranges       bool     // number: may also be a range, such as 200-299
	syntax       *syntax  // text, texts
	lines        bool     // text, texts: may span several lines
	use          textUse  // text, texts
	hidden       bool     // might hold a secret by mistake, so never quote its value or keys
	min          int      // number: minimum; list, texts, many: minimum length
	max          int      // number: maximum; text: maximum length, or 0 for maxText
	neededUnless string   // of a required key: another key of its object that takes its place
	empty        bool     // may be null, which is the same as omitting it
}

// textUse says what ${NAME} and curly quotes mean in a text.
type textUse uint8

const (
	useValue   textUse = iota // they are mistakes
	useCommand                // a command or template, in which ${NAME} has a meaning
	useFree                   // a note, or an argument that is passed on: they get a notice
)

// field is one key of an object.
type field struct {
	name     string
	required bool
	shape    *shape
}

// field returns the shape of a key, or nil if the key is unknown.
func (s *shape) field(name string) *shape {
	for i := range s.fields {
		if s.fields[i].name == name {
			return s.fields[i].shape
		}
	}
	return nil
}

func (s *shape) fieldNames() []string {
	names := make([]string, len(s.fields))
	for i, f := range s.fields {
		names[i] = f.name
	}
	return names
}

// longest returns the maximum length of a string, in characters.
func (s *shape) longest() int {
	if s.max > 0 {
		return s.max
	}
	return maxText
}

// syntax is the required format of a string. The pattern must mean the same in RE2 and ECMA
// 262, because it is also used in the JSON Schema.
type syntax struct {
	re   *lazyregexp.Regexp
	says string // completes "must be …"
}

var rangeSyntax = written(`^([0-9]{1,9})-([0-9]{1,9})$`, "a range")

func written(pattern, says string) *syntax {
	return &syntax{lazyregexp.New(pattern), says}
}
