package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// eachSource calls f with the syntax of every file of the program, apart from the lab.
func eachSource(t *testing.T, f func(name string, file *ast.File)) {
	eachFile(t, ".go", func(name, text string) {
		name = filepath.ToSlash(name)
		if below(name, "backends/lab") || strings.HasSuffix(path.Dir(name), "test") || strings.Contains(name, "/testdata/") {
			return
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		f(name, file)
	})
}

func TestProblemsAreDefinedInActions(t *testing.T) {
	t.Parallel()
	eachSource(t, func(name string, file *ast.File) {
		if !below(name, "views") || name == "views/screen/plain/system.go" { // it derives them from the signs of a plain system
			return
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if lit, ok := n.(*ast.CompositeLit); ok && len(lit.Elts) > 0 && lit.Type != nil && types.ExprString(lit.Type) == "problem.Problem" {
				t.Errorf("%s defines a problem; do that in actions", name)
			}
			return true
		})
	})
}

// readsWords lists the files that may look for words in a message, and whose words they are.
var readsWords = map[string]string{
	"actions/store/ledger/released.go":       "those that earlier releases stored",
	"actions/store/team/database/tls.go":     "the PostgreSQL driver's",
	"actions/changes/units_effect.go":        "systemctl's",
	"actions/services/deploy/steps.go":       "the engine's",
	"actions/containers/proxies/programs.go": "nginx's",
	"actions/containers/proxies/examine.go":  "those of a proxy's test",
	"actions/containers/update_listeners.go": "the kernel's",
	"actions/problem/failed_parts.go":        "that of a stored problem, which has its parts nowhere else",
	"actions/services/inplace/reserve.go":    "the kernel's",
	"views/command/command.go":               "cobra's",
	"views/console/evidence.go":              "those of a program on a host",
	"views/console/find.go":                  "any: it is a search for people",
}

var (
	matchers = []string{"strings.Contains", "strings.HasPrefix", "strings.HasSuffix", "strings.Cut", "strings.CutPrefix", "strings.CutSuffix",
		"strings.Index", "strings.LastIndex", "strings.EqualFold", "fmt.Sscanf"}
	message = regexp.MustCompile(`\.(Text|Why|Says|Error|Title|Final|Reason)(\(\))?$|\.Output\[.*\]$|[sS]tep(s\[.*\])?\.Name$`)
	prose   = regexp.MustCompile(`[a-z]{2} | [a-z]{2}`)
	letters = regexp.MustCompile(`[a-zA-Z]{3}`)
)

// wordMatches returns the expressions that look for a phrase in any text, or for a word in a message.
func wordMatches(file *ast.File) (found []string) {
	literal := func(e ast.Expr) string {
		text, _ := strconv.Unquote(types.ExprString(e))
		return text
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			if !slices.Contains(matchers, types.ExprString(n.Fun)) {
				break
			}
			_, named := n.Args[1].(*ast.Ident)
			if pattern := literal(n.Args[1]); prose.MatchString(pattern) || message.MatchString(types.ExprString(n.Args[0])) && (named || letters.MatchString(pattern)) {
				found = append(found, types.ExprString(n))
			}
		case *ast.BinaryExpr:
			if (n.Op == token.EQL || n.Op == token.NEQ) && message.MatchString(types.ExprString(n.X)) && letters.MatchString(literal(n.Y)) {
				found = append(found, types.ExprString(n))
			}
		}
		return true
	})
	return found
}

// Backends are left out: the text that they read is that of other programs.
func TestNothingDecidesByOurWording(t *testing.T) {
	t.Parallel()
	eachSource(t, func(name string, file *ast.File) {
		if !below(name, "backends") && readsWords[name] == "" {
			for _, found := range wordMatches(file) {
				t.Errorf("%s: %s; use a key or a typed field", name, found)
			}
		}
	})
}

func TestWordMatches(t *testing.T) {
	for expression, want := range map[string]int{
		`strings.HasPrefix(text, "goes down:")`: 1, `strings.Contains(f.Text, run)`: 1, `step.Name == "switch"`: 1,
		`strings.CutPrefix(s.Output[i], prefix)`: 1, `fmt.Sscanf(o.Error, format, &n)`: 1, `strings.Contains(err.Error(), "locked")`: 1,
		`strings.Cut(p.Text, "; ")`: 0, `strings.HasPrefix(arg, "host:")`: 0, `s.Error != ""`: 0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "a.go", "package a; var _ = "+expression, 0)
		if err != nil || len(wordMatches(file)) != want {
			t.Errorf("%s: %v, %v; want %d", expression, wordMatches(file), err, want)
		}
	}
}
