package carryover_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

// TestOneWayToRemove checks that containers are removed only through Remove. Service locks
// are exempt, since their marker containers never run.
func TestOneWayToRemove(t *testing.T) {
	calls := map[string]int{}
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if c, ok := n.(*ast.CallExpr); ok && len(c.Args) == 4 { // docker.Engine.Remove: ctx, id, force, volumes
				if s, ok := c.Fun.(*ast.SelectorExpr); ok && s.Sel.Name == "Remove" {
					calls[filepath.ToSlash(path)]++
				}
			}
			return true
		})
		return nil
	})
	if err != nil || calls["../../containers/carryover/log.go"] != 1 {
		t.Fatalf("%v: the test does not see Remove itself: %v", err, calls)
	}
	for path := range calls {
		if path != "../../containers/carryover/log.go" && path != "../../services/lock/lock.go" {
			t.Errorf("%s removes a container without saving its log: use carryover.Remove", path)
		}
	}
}
