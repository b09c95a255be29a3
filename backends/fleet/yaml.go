package fleet

import (
	"errors"
	"fmt"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"ringside/backends/base/lazyregexp"
)

// readYAML returns the file's single document, or nil if it is empty or invalid. size
// is that of the file, in bytes.
func (c *checker) readYAML(size int) (node ast.Node) {
	if !c.bounded(size) {
		return nil
	}
	defer func() {
		if recover() != nil { // third-party parser, untrusted input
			c.add(Position{File: c.included}, "", "invalid YAML")
			node = nil
		}
	}()
	if before, _, hasNUL := strings.Cut(c.src, "\x00"); hasNUL {
		at := Position{Line: 1 + strings.Count(before, "\n"), Column: 1, File: c.included}
		c.add(at, "from here on it may be UTF-16, as PowerShell's >> writes it; save the whole file as UTF-8", "the file is not text in UTF-8")
		return nil
	}

	src := strings.ReplaceAll(c.src, "\n\ufeff", "\n") // left by joining files
	tokens := joinColons(lexer.Tokenize(version.ReplaceAllString(src, "$1#")))
	if !c.plain(tokens) {
		return nil
	}
	file, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
	if err != nil {
		c.syntaxError(err)
		return nil
	}
	for _, d := range file.Docs {
		if d.Body != nil {
			return d.Body
		}
	}
	return nil
}

// joinColons mends values such as [host:5000]. In a list inside { }, the lexer takes their colon
// for that of a key, although no space follows it.
func joinColons(tokens token.Tokens) (out token.Tokens) {
	var open []token.Type
	for i := 0; i < len(tokens); i++ {
		t := tokens[i]
		switch t.Type {
		case token.SequenceStartType, token.MappingStartType:
			open = append(open, t.Type)
		case token.SequenceEndType, token.MappingEndType:
			open = open[:max(0, len(open)-1)]
		}
		inList := len(open) > 0 && open[len(open)-1] == token.SequenceStartType
		for inList && i+2 < len(tokens) && unquoted(t) && tokens[i+1].Type == token.MappingValueType && unquoted(tokens[i+2]) {
			after := tokens[i+2]
			if strings.TrimSpace(t.Origin[len(t.Origin)-1:]) == "" || strings.TrimSpace(after.Origin[:1]) == "" {
				break
			}
			t = token.String(t.Value+":"+after.Value, t.Origin+":"+after.Origin, t.Position)
			i += 2
		}
		t.Prev, t.Next = nil, nil
		out.Add(t)
	}
	return out
}

func unquoted(t *token.Token) bool { return t.Indicator == token.NotIndicator && t.Origin != "" }

// version matches the start of a %YAML directive, which is read as a comment.
var version = lazyregexp.New(`\A((?:[ \t]*(?:#.*)?\r?\n)*)%YAML `)

// syntaxError reports an error from the YAML parser.
func (c *checker) syntaxError(err error) {
	var e interface {
		GetToken() *token.Token
		GetMessage() string
	}
	if !errors.As(err, &e) || e.GetToken() == nil {
		c.add(Position{File: c.included}, "", "invalid YAML") // err's text would include the file's content
		return
	}
	at, msg := c.place(e.GetToken()), e.GetMessage()
	if strings.Contains(msg, "'\t'") {
		c.add(at, "indent with spaces", "YAML cannot be indented with tabs")
		return
	}
	hint := ""
	switch line := lineOf(c.src, at.Line); {
	case strings.HasPrefix(line, "```"):
		hint = "remove the ``` lines, which are Markdown"
	case longDash.MatchString(lineOf(c.src, at.Line-1) + line):
		hint = "a list entry starts with a hyphen (-), not with a longer dash or a bullet"
	case tightDash.MatchString(lineOf(c.src, at.Line-1) + line):
		hint = "a list entry needs a space after its dash"
	case tightColon.MatchString(line):
		hint = "a key needs a space after its colon"
	case strings.ContainsAny(line, curlyQuotes):
		hint = "this line has curly quotes; " + curlyHint
	case shellVariable.MatchString(line):
		hint = "Ringside expands ${NAME} only in commands and templates, and inside { } or [ ] it needs quotes"
	case rangeInFlow.MatchString(line):
		hint = `inside { }, a range needs quotes: {name: "sw[001-240]"}`
	case strings.Contains(msg, "not allowed in this context"):
		hint = "check the indentation of this line and the next: the keys of one entry start in one column. A value with \": \" in it needs quotes"
	}
	c.add(at, hint, "invalid YAML: %s", msg)
}

// tightDash matches a line such as "-name: a".
var tightDash = lazyregexp.New(`(?m)^ *-\pL[\w-]*:`)

// tightColon matches a line such as "keep_images:5".
var tightColon = lazyregexp.New(`^[ -]*[a-z_]+:[\w"']`)

// longDash matches a list entry whose hyphen a word processor has replaced.
var longDash = lazyregexp.New(`(?m)^ *[\x{2010}-\x{2015}\x{2212}•]\s`)

// rangeInFlow matches the most common mistake: {name: sw[001-240]}.
var rangeInFlow = lazyregexp.New(`\{[^"']*[\pL\pN-]\[\d`)

func lineOf(src string, n int) string {
	for l := range strings.Lines(src) {
		if n--; n == 0 {
			return l
		}
	}
	return ""
}

func (c *checker) place(t *token.Token) Position {
	if t == nil || t.Position == nil {
		return Position{File: c.included}
	}
	return Position{t.Position.Line, t.Position.Column, c.included}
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
