package fleet

import (
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"

	"ringside/backends/base/lazyregexp"
)

// This file reads values as people type them, and points out what cannot mean what it seems to.

// scalar returns a single value as it was typed: 007 stays 007, and 1.10 stays 1.10.
func scalar(n ast.Node) (text string, ok bool) {
	switch t := n.(type) {
	case *ast.StringNode:
		return t.Value, true
	case *ast.LiteralNode:
		return t.Value.Value, true
	case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.InfinityNode, *ast.NanNode:
		return n.GetToken().Value, true
	}
	return "", false
}

// bare reports whether n is a single value without quotes.
func bare(n ast.Node) bool {
	_, ok := scalar(n)
	_, block := n.(*ast.LiteralNode)
	return ok && !block && n.GetToken().Type != token.DoubleQuoteType && n.GetToken().Type != token.SingleQuoteType
}

// truths lists the words for true and false.
var truths = map[string]bool{"true": true, "yes": true, "on": true, "false": false, "no": false, "off": false}

// truthPattern matches the keys of truths in any letter case, in the JSON Schema.
const truthPattern = `^([Tt][Rr][Uu][Ee]|[Yy][Ee][Ss]|[Oo][Nn]|[Ff][Aa][Ll][Ss][Ee]|[Nn][Oo]|[Oo][Ff][Ff])$`

const (
	curlyQuotes  = "“”‘’„‚«»"
	curlyHint    = `use straight quotes: " or '`
	variableHint = "write the value itself; for a secret, use {env: NAME}"
)

// oddSpace matches what looks like a space, or like nothing, but is text to YAML.
var oddSpace = lazyregexp.New(`[\x{a0}\x{2000}-\x{200b}\x{202f}\x{3000}]`)

// shellVariable matches ${NAME} anywhere, and $NAME as a whole value or the start of a path.
var shellVariable = lazyregexp.New(`\$\{[A-Za-z_]|^\$[A-Z_][A-Z0-9_]+(/|$)`)

// innerVariable matches $NAME as a part of an address or a path, where it may also be meant literally.
var innerVariable = lazyregexp.New(`(^|[/@:.])\$[A-Z_][A-Z0-9_]+([/@:.]|$)`)

// misleading reports text that would be taken literally although it looks quoted or like a
// variable. It returns whether the value is refused; free text only gets a notice.
func (c *checker) misleading(n ast.Node, s *shape, name string, v *value) bool {
	const unexpanded = " has a variable, which Ringside does not expand here"
	var why, hint string
	switch {
	case bare(n) && strings.TrimLeft(v.text, curlyQuotes) != v.text:
		why, hint = name+" has curly quotes, which YAML takes as part of the value", curlyHint
	case s.use != useCommand && shellVariable.MatchString(v.text):
		why, hint = name+unexpanded, variableHint
	case s.use == useValue && innerVariable.MatchString(v.text):
		c.notice(v.at, name+unexpanded)
		return false
	default:
		return false
	}
	if s.use == useFree {
		c.notice(v.at, why)
		return false
	}
	c.add(v.at, hint, "%s", why)
	return true
}
