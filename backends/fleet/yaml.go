package fleet

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

// readYAML returns the file's single document, or nil if it is empty or invalid. Problems
// are added to ps.
func readYAML(ps *problems) (node ast.Node) {
	if !bounded(ps) {
		return nil
	}
	defer func() {
		if recover() != nil { // third-party parser, untrusted input
			ps.add(Position{}, "", "invalid YAML")
			node = nil
		}
	}()
	tokens := lexer.Tokenize(ps.src)
	if !plain(ps, tokens) {
		return nil
	}
	file, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
	if err != nil {
		syntaxError(ps, err)
		return nil
	}
	for _, d := range file.Docs {
		if d.Body != nil {
			return d.Body
		}
	}
	return nil
}

// syntaxError reports an error from the YAML parser.
func syntaxError(ps *problems, err error) {
	var e interface {
		GetToken() *token.Token
		GetMessage() string
	}
	if !errors.As(err, &e) || e.GetToken() == nil {
		ps.add(Position{}, "", "invalid YAML") // err's text would include the file's content
		return
	}
	at, msg := place(e.GetToken()), e.GetMessage()
	if strings.Contains(msg, "'\t'") {
		ps.add(at, "indent with spaces", "YAML cannot be indented with tabs")
		return
	}
	hint := ""
	if rangeInFlow.MatchString(lineOf(ps.src, at.Line)) {
		hint = `inside { }, a range needs quotes: {name: "sw[001-240]"}`
	}
	ps.add(at, hint, "invalid YAML: %s", msg)
}

// rangeInFlow matches the most common mistake: {name: sw[001-240]}.
var rangeInFlow = regexp.MustCompile(`\{[^"']*[\pL\pN-]\[\d`)

func lineOf(src string, n int) string {
	for l := range strings.Lines(src) {
		if n--; n == 0 {
			return l
		}
	}
	return ""
}

func place(t *token.Token) Position {
	if t == nil || t.Position == nil {
		return Position{}
	}
	return Position{t.Position.Line, t.Position.Column}
}

// what describes a node's kind for an error message.
func what(n ast.Node) string {
	switch n.(type) {
	case *ast.MappingNode, *ast.MappingValueNode:
		return "a mapping"
	case *ast.SequenceNode:
		return "a list"
	case *ast.StringNode, *ast.LiteralNode:
		return "a string"
	case *ast.IntegerNode, *ast.FloatNode, *ast.InfinityNode, *ast.NanNode:
		return "a number"
	case *ast.BoolNode:
		return "true or false"
	case *ast.NullNode:
		return "nothing"
	}
	return fmt.Sprintf("%v", n.Type())
}
