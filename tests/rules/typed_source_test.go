package rules

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// typedSource is the syntax of some of our packages, with the type of every expression.
type typedSource struct {
	fset     *token.FileSet
	info     *types.Info
	files    []*ast.File
	packages map[string]*types.Package
	compiled types.Importer // for libraries
}

// listedPackage is a package as "go list" prints it.
type listedPackage struct {
	ImportPath string   `json:"ImportPath"`
	Dir        string   `json:"Dir"`
	GoFiles    []string `json:"GoFiles"`
	Export     string   `json:"Export"`
}

// readTypedSource type-checks the packages that match a pattern, and those of ours that they import.
func readTypedSource(t *testing.T, pattern string) *typedSource {
	var own []listedPackage // each after those that it imports
	var libraries []string
	for _, p := range listPackages(t, "-json=ImportPath,Dir,GoFiles", "-deps", pattern) {
		if _, isOurs := ours(p.ImportPath, "ringside"); isOurs {
			own = append(own, p)
		} else {
			libraries = append(libraries, p.ImportPath)
		}
	}

	exports := map[string]string{}
	for _, p := range listPackages(t, append([]string{"-json=ImportPath,Export", "-export"}, libraries...)...) {
		exports[p.ImportPath] = p.Export
	}

	source := &typedSource{
		fset:     token.NewFileSet(),
		packages: map[string]*types.Package{},
		info: &types.Info{
			Types:     map[ast.Expr]types.TypeAndValue{},
			Defs:      map[*ast.Ident]types.Object{},
			Uses:      map[*ast.Ident]types.Object{},
			Instances: map[*ast.Ident]types.Instance{},
		},
	}
	source.compiled = importer.ForCompiler(source.fset, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})

	for _, p := range own {
		if err := source.check(p); err != nil {
			t.Fatal(err)
		}
	}
	return source
}

func listPackages(t *testing.T, args ...string) (listed []listedPackage) {
	out, err := exec.Command("go", append([]string{"list"}, args...)...).Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}

	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p listedPackage
		if err := d.Decode(&p); err != nil {
			t.Fatal(err)
		}
		listed = append(listed, p)
	}
	return listed
}

func (s *typedSource) check(p listedPackage) error {
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(s.fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files = append(files, file)
	}

	checked, err := (&types.Config{Importer: s}).Check(p.ImportPath, s.fset, files, s.info)
	s.packages[p.ImportPath] = checked
	s.files = append(s.files, files...)
	return err
}

// Import implements types.Importer.
func (s *typedSource) Import(path string) (*types.Package, error) {
	if p := s.packages[path]; p != nil {
		return p, nil
	}
	return s.compiled.Import(path)
}

// objectOf returns what a name such as x, pkg.X, x.Field or F[T] refers to, or nil.
func (s *typedSource) objectOf(e ast.Expr) types.Object {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return s.info.ObjectOf(e)
	case *ast.SelectorExpr:
		return s.info.ObjectOf(e.Sel)
	case *ast.IndexExpr:
		return s.objectOf(e.X)
	case *ast.IndexListExpr:
		return s.objectOf(e.X)
	}
	return nil
}
