package webserver

import (
	"strings"
	"text/template/parse"

	"ringside/backends/base/lazyregexp"
)

// expandTemplate returns what a Go template may give, whose values are unknown here: the text with the first
// branch of each condition, and the text with the other.
func expandTemplate(text string) []string {
	tree := parse.New("file")
	tree.Mode = parse.SkipFuncCheck
	if _, err := tree.Parse(text, "", "", map[string]*parse.Tree{}); err != nil || !strings.Contains(text, "{{") {
		return []string{text}
	}

	var first, other strings.Builder
	writeNodes(&first, tree.Root, func(b parse.BranchNode) *parse.ListNode { return b.List })
	writeNodes(&other, tree.Root, func(b parse.BranchNode) *parse.ListNode { return b.ElseList })
	return []string{emptyUnknownValues(first.String()), emptyUnknownValues(other.String())}
}

// unknownValue stands for what an action prints. It is valid in a key, and in a string.
const unknownValue = "x-template-x"

var (
	unknownLine = lazyregexp.New(`(?m)^[ \t]*` + unknownValue + `\s*$`)
	// unknownBareValue matches a value that is no string, and so may be of any type: `priority = {{ add 1 2 }}000`.
	unknownBareValue = lazyregexp.New(`(?m)^([^#=:\n]+(?:=|: )[ \t]*)[^"'` + "`" + `\n]*` + unknownValue + `.*$`)
)

func emptyUnknownValues(text string) string {
	return unknownBareValue.ReplaceAllString(unknownLine.ReplaceAllString(text, ""), `$1""`)
}

func writeNodes(out *strings.Builder, list *parse.ListNode, choose func(parse.BranchNode) *parse.ListNode) {
	if list == nil {
		return
	}
	for _, node := range list.Nodes {
		switch n := node.(type) {
		case *parse.TextNode:
			out.Write(n.Text)
		case *parse.IfNode:
			writeNodes(out, choose(n.BranchNode), choose)
		case *parse.WithNode:
			writeNodes(out, choose(n.BranchNode), choose)
		case *parse.RangeNode:
			writeNodes(out, choose(n.BranchNode), choose)
		case *parse.ActionNode:
			if prints := len(n.Pipe.Decl) == 0; prints {
				out.WriteString(unknownValue)
			}
		}
	}
}
