package hosts

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// simpleCommand is a program and its arguments, as one part of a shell command.
type simpleCommand struct {
	words []string // without their quotes; an expansion stays as it was typed
	isFed bool     // a pipe or a redirection gives it its input
}

// listSimpleCommands returns the parts of a command, also those in substitutions.
func listSimpleCommands(command string) ([]simpleCommand, error) {
	script, err := syntax.NewParser().Parse(strings.NewReader(command), "")
	if err != nil { // Bash's parser takes "((cd /srv; true) && reboot)" for arithmetic
		script, err = syntax.NewParser(syntax.Variant(syntax.LangPOSIX)).Parse(strings.NewReader(command), "")
	}
	if err != nil {
		return nil, err
	}
	return collectCommands(command, script, false), nil
}

var inputOperators = []syntax.RedirOperator{syntax.RdrIn, syntax.RdrInOut, syntax.DplIn, syntax.Hdoc, syntax.DashHdoc, syntax.WordHdoc}

func collectCommands(command string, root syntax.Node, isFed bool) (found []simpleCommand) {
	fed := map[syntax.Node]bool{}
	syntax.Walk(root, func(node syntax.Node) bool {
		if fed[node] && !isFed {
			found = append(found, collectCommands(command, node, true)...)
			return false
		}

		switch n := node.(type) {
		case *syntax.Stmt:
			feeds := func(r *syntax.Redirect) bool { return slices.Contains(inputOperators, r.Op) }
			fed[n.Cmd] = n.Cmd != nil && slices.ContainsFunc(n.Redirs, feeds)
		case *syntax.BinaryCmd:
			fed[n.Y] = n.Op == syntax.Pipe || n.Op == syntax.PipeAll
		case *syntax.ProcSubst:
			for _, statement := range n.Stmts {
				fed[statement] = n.Op == syntax.CmdOut
			}
		case *syntax.CallExpr:
			call := simpleCommand{isFed: isFed}
			for _, word := range n.Args {
				call.words = append(call.words, unquote(command, word.Parts))
			}
			found = append(found, call)
		}
		return true
	})
	return found
}

func unquote(command string, parts []syntax.WordPart) string {
	var text strings.Builder
	for _, part := range parts {
		switch p := part.(type) {
		case *syntax.Lit:
			text.WriteString(p.Value)
		case *syntax.SglQuoted:
			text.WriteString(p.Value)
		case *syntax.DblQuoted:
			text.WriteString(unquote(command, p.Parts))
		default:
			text.WriteString(command[p.Pos().Offset():min(int(p.End().Offset()), len(command))])
		}
	}
	return text.String()
}
