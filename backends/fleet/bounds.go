package fleet

import (
	"fmt"
	"unicode/utf8"

	"github.com/goccy/go-yaml/token"
)

// Limits on the input to the YAML parser, whose memory use grows with the amount of
// punctuation and whose stack grows with the nesting depth.
const (
	maxBytes   = 4 << 20
	maxMarks   = 500_000 // : , [ { - and newlines
	maxBlank   = 1000    // blank lines; parsing them in a block scalar takes quadratic time
	maxNesting = 32      // of [ and {
	maxIndent  = 128     // columns
	maxDashes  = 8       // "- - -" in one line
	maxAliases = 10_000  // includes anchors; many on one line take quadratic time
	maxKeys    = 2000    // per block mapping; the parser recurses per key and takes quadratic time
)

// bounded enforces the limits that can be checked without parsing.
func (c *checker) bounded(size int) bool {
	whole, together := Position{File: c.included}, ""
	if c.included != "" {
		together = ", together with the files before it"
	}
	if c.bytes += size; c.bytes > maxBytes {
		c.tooLarge = true
		c.add(whole, "shorten it with ranges such as sw[001-240]", "is larger than %d MiB%s", maxBytes>>20, together)
		return false
	}
	c.texts[c.included] = c.src
	if !utf8.ValidString(c.src) {
		at := Position{1, 1, c.included}
		for i, r := range c.src {
			if _, n := utf8.DecodeRuneInString(c.src[i:]); r == utf8.RuneError && n == 1 {
				break
			}
			if at.Column++; r == '\n' {
				at = Position{at.Line + 1, 1, c.included}
			}
		}
		c.add(at, "save the file as UTF-8", "this byte is not valid UTF-8")
		return false
	}
	blank := 0
	for i := range len(c.src) {
		switch c.src[i] {
		case '\n', '\r':
			c.marks++
			if blank++; blank > maxBlank {
				c.add(whole, "", "has more than %d consecutive empty lines", maxBlank)
				return false
			}
		case ' ', '\t':
		case ':', ',', '[', ']', '{', '}', '-', '?', '&', '*', '!', '#', '\'', '"', '|', '>', '%':
			c.marks++
			blank = 0
		default:
			blank = 0
		}
	}
	if c.marks > maxMarks {
		c.tooLarge = true
		c.add(whole, "shorten it with ranges such as sw[001-240]", "has more than %d values%s", maxMarks/5, together)
		return false
	}
	return true
}

// refused lists the unsupported YAML features.
var refused = map[token.Type]string{
	token.TagType:        "tags such as !name are not supported",
	token.MappingKeyType: "keys marked with ? are not supported",
	token.DirectiveType:  "directives other than %YAML are not supported",
}

// plain checks that the tokens stay within the supported YAML subset and size limits.
func (c *checker) plain(tokens token.Tokens) bool {
	flow, dashes, line, aliases := 0, 0, 0, 0
	var levels keyLevels
	var entry *token.Token // a list entry that has no value yet
	for i, t := range tokens {
		at, why, hint := c.place(t), refused[t.Type], ""
		if at.Line != line {
			line, dashes = at.Line, 0
		}
		keys, bare := 0, entry
		if t.Type != token.CommentType {
			entry = nil
		}
		switch t.Type {
		case token.SequenceStartType, token.MappingStartType:
			flow++
		case token.SequenceEndType, token.MappingEndType:
			flow--
		case token.SequenceEntryType:
			dashes++
			levels.leave(at.Column)
			entry = t
			if bare != nil && c.place(bare).Line != at.Line && c.place(bare).Column >= at.Column {
				at, why = c.place(bare), "this entry has no value" // always a mistake, and slow to parse when repeated
			}
		case token.AnchorType, token.AliasType:
			aliases++
		case token.MappingValueType:
			if flow == 0 {
				keys = levels.key(keyColumn(tokens, i))
			}
		case token.DocumentHeaderType:
			if !onlyComments(tokens[:i]) && !onlyComments(tokens[i+1:]) {
				why, hint = "only one YAML document is supported", "remove the ---"
			}
		case token.DocumentEndType:
			if !onlyComments(tokens[i+1:]) {
				why, hint = "... ends a YAML document, and only one is supported", "remove the ..."
			}
		}
		block := t.Type == token.SequenceEntryType || t.Type == token.MappingValueType
		switch {
		case flow > maxNesting, dashes > maxDashes, flow == 0 && block && t.Position.IndentNum > maxIndent:
			why = "is nested too deeply"
		case aliases > maxAliases:
			why = fmt.Sprintf("exceeds the limit of %d anchors and aliases", maxAliases)
		case keys > maxKeys:
			why = fmt.Sprintf("exceeds the limit of %d keys per mapping", maxKeys)
		}
		if why != "" {
			c.add(at, hint, "%s", why)
			return false
		}
	}
	return true
}

// keyLevels counts the keys of each open block mapping, outermost first.
type keyLevels []struct{ column, keys int }

// key counts a key at column and returns the number of keys in its mapping.
func (l *keyLevels) key(column int) int {
	l.leave(column)
	if n := len(*l); n == 0 || (*l)[n-1].column < column {
		*l = append(*l, struct{ column, keys int }{column, 0})
	}
	top := &(*l)[len(*l)-1]
	top.keys++
	return top.keys
}

// leave closes the mappings indented beyond column.
func (l *keyLevels) leave(column int) {
	n := len(*l)
	for n > 0 && (*l)[n-1].column > column {
		n--
	}
	*l = (*l)[:n]
}

// keyColumn returns the column of the key before the colon at tokens[i].
func keyColumn(tokens token.Tokens, i int) int {
	if i > 0 && tokens[i-1].Position.Line == tokens[i].Position.Line {
		return tokens[i-1].Position.Column
	}
	return tokens[i].Position.Column
}

func onlyComments(tokens token.Tokens) bool {
	for _, t := range tokens {
		if t.Type != token.CommentType {
			return false
		}
	}
	return true
}
