package compose

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
)

// at prefixes err with the position of a key, or of its closest parent. Of several files, the
// last one that has the key wins, as it does for the value.
func (r *reader) at(err error, path ...string) error {
	where, deepest := r.File, 0
	for _, f := range r.files {
		n, depth := find(f.Content, path...)
		if n == nil || depth < deepest || depth == deepest && depth < len(path) {
			continue
		}
		if t := n.GetToken(); t != nil && t.Position != nil {
			where, deepest = fmt.Sprintf("%s:%d:%d", f.Filename, t.Position.Line, t.Position.Column), depth
		}
	}
	return fmt.Errorf("%s: %w", where, err)
}

// mention returns the file and line that first refer to a variable.
func (r *reader) mention(name string) string {
	reference := regexp.MustCompile(`(?m)^[^#\n]*\$\{?` + regexp.QuoteMeta(name) + `\b`)
	for _, f := range r.files {
		if at := reference.FindIndex(f.Content); at != nil {
			return fmt.Sprintf("%s:%d", f.Filename, 1+bytes.Count(f.Content[:at[1]], []byte("\n")))
		}
	}
	return r.File
}

// find returns the deepest key along path that exists in a file, or nil.
func find(text []byte, path ...string) (found ast.Node, depth int) {
	defer func() {
		if recover() != nil { // third-party parser; the position is optional
			found = nil
		}
	}()
	file, err := parser.ParseBytes(text, 0)
	if err != nil || len(file.Docs) == 0 {
		return nil, 0
	}
	at := file.Docs[0].Body
	for _, name := range path {
		if list, ok := at.(*ast.SequenceNode); ok {
			i, err := strconv.Atoi(name)
			if err != nil || i >= len(list.Values) {
				break
			}
			found, at, depth = list.Values[i], list.Values[i], depth+1
			continue
		}
		v := child(at, name)
		if v == nil {
			break
		}
		found, at, depth = v.Key, v.Value, depth+1
	}
	return found, depth
}

// part returns the source text of the values at path, in all files.
func (r *reader) part(path ...string) (text string) {
	for i, f := range r.files {
		if _, depth := find(f.Content, path...); i == 0 || depth == len(path) {
			text += partOf(f.Content, path) + "\n"
		}
	}
	return text
}

func partOf(text []byte, path []string) string {
	file, err := parser.ParseBytes(text, 0)
	if err != nil || len(file.Docs) == 0 {
		return string(text)
	}
	at := file.Docs[0].Body
	for _, name := range path {
		v := child(at, name)
		if v == nil {
			return string(text)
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
