package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

// unbounded maps calls that read or write without a limit to their replacements. The files
// listed with a call are exempt; each has its own reason.
var unbounded = map[string]struct {
	instead string
	may     []string
}{
	"io.ReadAll":         {"bound.All, bound.Start or bound.Body", nil},
	"os.ReadFile":        {"bound.File", nil},
	"json.NewDecoder":    {"bound.All and json.Unmarshal", nil},
	"yaml.NewDecoder":    {"bound.All first", nil},
	"http.Get":           {"a client with a bound.Transport", nil},
	"http.DefaultClient": {"a client with a bound.Transport", nil},
	"http.Transport{}":   {"bound.NewTransport(&http.Transport{…}, rule)", nil},
	".CombinedOutput":    {"a bound.Output", nil},
	".Output":            {"a bound.Output", nil},

	"exec.Command":        {"proc.Command", nil},
	"exec.CommandContext": {"proc.Command", []string{"backends/base/proc/proc.go"}},
	"os.StartProcess":     {"proc.Command", nil},
	"syscall.SysProcAttr": {"proc.OwnSession or proc.OwnGroup", []string{"backends/base/proc/group_unix.go", "backends/base/proc/group_windows.go"}},

	"bound.Check": {"ownfile.Check, which refuses a stranger's file as well", []string{"backends/base/ownfile/open.go"}},

	"ownfile.Create":  {"App.WriteNew, which heeds --read-only", []string{"views/cli/app.go"}},
	"ownfile.Replace": {"records.Save for state, or App.WriteNew, which heeds --read-only", []string{"backends/base/records/records.go"}},
	"ownfile.Append": {"records.Save, unless the file only ever grows", []string{
		"actions/store/ledger/ledger.go", "actions/store/ledger/backup.go", "actions/store/series/store.go", // SQLite writes these
		"backends/build/source.go", "backends/install/serve/serve.go", "backends/sandbox/bill.go", "views/cli/app.go", // copied sources, logs and bills
	}},
	"os.CreateTemp": {"records.Save", []string{
		"backends/base/ownfile/write.go", "backends/traffic/replace.go",
		"actions/store/accounts/board_linux.go", "actions/store/accounts/notes_linux.go", // other accounts read these, and the kernel locks them
	}},
	"os.WriteFile": {"App.WriteNew, which heeds --read-only", nil},
	"os.Create":    {"App.WriteNew, which heeds --read-only", nil},
	"os.OpenFile": {"App.WriteNew, which heeds --read-only", []string{
		"backends/base/ownfile/open.go", // the --log file
		"backends/bmc/lock_unix.go",     // only locks a record
		"views/screen/save.go",          // a log saved from the console
		"backends/base/ownfile/write.go",
		"actions/services/backup/folder.go", // in a step of a plan
		"backends/traffic/replace.go",       // a proxy's file, in a step of a plan
	}},
}

// TestBounds checks that only package bound reads input of untrusted length, that only
// package proc starts programs, and that commands write files in only one place.
func TestBounds(t *testing.T) {
	t.Parallel()
	seen := 0
	err := fs.WalkDir(repository, ".", func(path string, d fs.DirEntry, err error) error {
		path = filepath.ToSlash(path)
		switch {
		case err != nil:
			return err
		case d.IsDir() && (path == "backends/lab" || path == "backends/base/bound" || path != "." && (d.Name() == "testdata" || d.Name()[0] == '.' || strings.HasSuffix(d.Name(), "test"))):
			return filepath.SkipDir
		case d.IsDir() || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), root+path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		seen++
		for _, use := range usesOf(file) {
			rule, forbidden := unbounded[use]
			for _, may := range rule.may {
				forbidden = forbidden && may != path
			}
			if forbidden {
				t.Errorf("%s uses %s; use %s", path, use, rule.instead)
			}
		}
		return nil
	})
	if err != nil || seen < 100 {
		t.Errorf("%d files were looked at: %v", seen, err)
	}
}

func TestUsesOf(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "a.go", `package a
var a = &http.Client{Transport: &http.Transport{}}
var b = bound.NewTransport(&http.Transport{}, nil)
var c = json.NewDecoder(bytes.NewReader(nil))
func f() { io.ReadAll(nil); exec.Command("a").Output() }`, 0)
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(usesOf(file), " "); got != "http.Client http.Transport bound.NewTransport http.Transport bytes.NewReader io.ReadAll .Output exec.Command http.Transport{}" {
		t.Error(got)
	}
}

// usesOf lists the identifiers that a file uses from other packages, and the methods that
// it calls without arguments. It adds "http.Transport{}" if the file creates more
// transports than it passes to package bound. Decoders that read from memory or from a
// limited reader are omitted.
func usesOf(file *ast.File) (uses []string) {
	name := func(n ast.Node) string {
		if s, ok := n.(*ast.SelectorExpr); ok {
			if x, ok := s.X.(*ast.Ident); ok {
				return x.Name + "." + s.Sel.Name
			}
		}
		return ""
	}
	inner, bare := map[ast.Node]bool{}, 0
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			s, _ := n.Fun.(*ast.SelectorExpr)
			if s == nil {
				break
			}
			switch {
			case name(s) == "bound.NewTransport":
				bare--
			case strings.HasSuffix(name(s), ".NewDecoder"):
				if c, ok := n.Args[0].(*ast.CallExpr); ok && (name(c.Fun) == "bytes.NewReader" || name(c.Fun) == "io.LimitReader") {
					inner[s] = true
				}
			case name(s) == "" && len(n.Args) == 0:
				uses = append(uses, "."+s.Sel.Name)
			}
		case *ast.CompositeLit:
			if name(n.Type) == "http.Transport" {
				bare++
			}
		case *ast.SelectorExpr:
			if name(n) != "" && !inner[n] {
				uses = append(uses, name(n))
			}
		}
		return true
	})
	if bare > 0 {
		uses = append(uses, "http.Transport{}")
	}
	return uses
}
