package webserver

import (
	"strings"
	"text/template/parse"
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
	return []string{first.String(), other.String()}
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
			before := out.String()
			if isWholeValue := strings.HasSuffix(strings.TrimRight(before, " "), "=") || strings.HasSuffix(before, ": "); isWholeValue {
				out.WriteString("0")
			}
		}
	}
}
