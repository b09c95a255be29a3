package webserver

import (
	"slices"
	"strings"
	"text/template/parse"

	"ringside/backends/base/lazyregexp"
)

// unknownValue stands for what an action prints. It is valid in a key, and in a string.
const unknownValue = "x-template-x"

// templateDepth is how many levels of conditions are tried both ways. An "else if" is one level deeper.
const templateDepth = 4

// expandTemplate returns the texts that a Go template may give, whose values are unknown here.
func expandTemplate(text string) (texts []string) {
	tree, defined := parse.New("file"), map[string]*parse.Tree{}
	tree.Mode = parse.SkipFuncCheck
	if _, err := tree.Parse(text, "", "", defined); err != nil || !strings.Contains(text, "{{") {
		return []string{text}
	}

	for takesElse := range 1 << templateDepth {
		e := expansion{defined: defined}
		e.write(tree.Root, takesElse)
		if text := emptyUnknownValues(e.String()); !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return texts
}

// expansion is one way through a template.
type expansion struct {
	strings.Builder
	defined map[string]*parse.Tree
	calls   int
}

// write takes a bit for each level of conditions, the outermost in the lowest.
func (e *expansion) write(list *parse.ListNode, takesElse int) {
	const mostCalls = 200 // a template may call itself
	if list == nil {
		return
	}
	for _, node := range list.Nodes {
		switch n := node.(type) {
		case *parse.TextNode:
			e.Write(n.Text)
		case *parse.IfNode:
			e.writeBranch(n.BranchNode, takesElse)
		case *parse.WithNode:
			e.writeBranch(n.BranchNode, takesElse)
		case *parse.RangeNode:
			e.writeBranch(n.BranchNode, takesElse)
		case *parse.TemplateNode:
			if e.calls++; e.defined[n.Name] != nil && e.calls <= mostCalls {
				e.write(e.defined[n.Name].Root, takesElse)
			}
		case *parse.ActionNode:
			if prints := len(n.Pipe.Decl) == 0; prints {
				e.WriteString(unknownValue)
			}
		}
	}
}

func (e *expansion) writeBranch(b parse.BranchNode, takesElse int) {
	if takesElse&1 == 0 {
		e.write(b.List, takesElse>>1)
	} else {
		e.write(b.ElseList, takesElse>>1)
	}
}

var (
	unknownLine = lazyregexp.New(`(?m)^[ \t]*` + unknownValue + `,?\s*$`)
	// unknownItem matches one of a list: `["web", {{ quote $name }}]`.
	unknownItem = lazyregexp.New(`(= *\[|, *)` + unknownValue + `( *[,\]])`)
	// unknownBareValue matches a value that is no string, and so may be of any type: `priority = {{ add 1 2 }}000`.
	unknownBareValue = lazyregexp.New(`(?m)^([^#=:\n]+(?:=|: )[ \t]*)[^"'` + "`" + `\n]*` + unknownValue + `.*$`)
)

func emptyUnknownValues(text string) string {
	text = unknownLine.ReplaceAllString(text, "")
	for range 2 { // two neighbours share a comma
		text = unknownItem.ReplaceAllString(text, `$1"`+unknownValue+`"$2`)
	}
	return unknownBareValue.ReplaceAllString(text, `$1""`)
}
