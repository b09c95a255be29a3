package compose

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
)

// at prefixes err with the position of a key, or of its closest parent in the file.
func (r *reader) at(err error, path ...string) error {
	if n := r.find(path...); n != nil {
		if t := n.GetToken(); t != nil && t.Position != nil {
			return fmt.Errorf("%s:%d:%d: %w", r.File, t.Position.Line, t.Position.Column, err)
		}
	}
	return fmt.Errorf("%s: %w", r.File, err)
}

// find returns the deepest key along path that exists in the file, or nil.
func (r *reader) find(path ...string) (found ast.Node) {
	defer func() {
		if recover() != nil { // third-party parser; the position is optional
			found = nil
		}
	}()
	file, err := parser.ParseBytes(r.text, 0)
	if err != nil || len(file.Docs) == 0 {
		return nil
	}
	at := file.Docs[0].Body
	for _, name := range path {
		if list, ok := at.(*ast.SequenceNode); ok {
			i, err := strconv.Atoi(name)
			if err != nil || i >= len(list.Values) {
				break
			}
			found, at = list.Values[i], list.Values[i]
			continue
		}
		v := child(at, name)
		if v == nil {
			break
		}
		found, at = v.Key, v.Value
	}
	return found
}

// part returns the source text of the value at path.
func (r *reader) part(path ...string) string {
	file, err := parser.ParseBytes(r.text, 0)
	if err != nil || len(file.Docs) == 0 {
		return string(r.text)
	}
	at := file.Docs[0].Body
	for _, name := range path {
		v := child(at, name)
		if v == nil {
			return string(r.text)
		}
		at = v.Value
	}
	return at.String()
}

func child(n ast.Node, name string) *ast.MappingValueNode {
	for {
		switch a := n.(type) {
		case *ast.AnchorNode:
			n = a.Value
			continue
		case *ast.MappingNode:
			for _, v := range a.Values {
				if strings.Trim(v.Key.String(), `"'`) == name {
					return v
				}
			}
		case *ast.MappingValueNode:
			if strings.Trim(a.Key.String(), `"'`) == name {
				return a
			}
		}
		return nil
	}
}
