package rules

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write docs/development/safety.md anew")

// areas lists the sections of docs/development/safety.md in order.
var areas = []struct{ name, title string }{
	{"consent", "A run does only what was accepted"},
	{"strangers", "Only the right people and targets"},
	{"secrets", "Secrets stay in"},
	{"bounds", "Nothing outside can exhaust Ringside"},
	{"way back", "You can always roll back"},
	{"gate", "A gate tests the new release"},
	{"data", "Stored data keeps its copies"},
}

// TestPromises keeps docs/development/safety.md as the tests say: each promise stands above the
// test that holds it, as a line "Promise (AREA): what users can rely on."
func TestPromises(t *testing.T) {
	const file = "docs/development/safety.md"
	held := promises(t)
	var b strings.Builder
	b.WriteString("# Safety\n\nTo see what a command would break, or to look around without changing anything:\n\n" +
		"```sh\nringside power off sw003 --dry-run\nringside status --read-only\n```\n\n" +
		"[Plans](../guides/plans.md) explains the checks. This page is generated from the tests, and lists each promise with the test that checks it.\n")
	for _, a := range areas {
		if len(held[a.name]) == 0 {
			t.Errorf("no test promises anything about %q", a.name)
		}
		slices.Sort(held[a.name])
		fmt.Fprintf(&b, "\n## %s\n\n%s", a.title, strings.Join(held[a.name], ""))
		delete(held, a.name)
	}
	b.WriteString(simulation)
	for name, lost := range held {
		t.Errorf("%q is no area: %s", name, lost)
	}
	if *update {
		if err := os.WriteFile(root+file, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if have, err := os.ReadFile(root + file); err != nil || string(have) != b.String() {
		t.Errorf("%s is stale (%v): go test ./tests/rules -run Promises -update", file, err)
	}
}

// simulation is the last section of docs/development/safety.md.
const simulation = `
## Sequences of commands and accidents

A [simulation](development.md#the-simulation) plays random commands, crashes and outages against a simulated fleet. It checks that nothing is destroyed that a plan did not name, that holds and locks work, and that every unfinished run can be resumed or rolled back.

It does not cover the console, builds, endpoints, IPMI, TLS, EC2, libvirt, or proxies other than HAProxy. The full lists are in the source, in tests/simulation/README.md.
`

var sentence = regexp.MustCompile(`^[A-Z].*\.$`)

var promise = regexp.MustCompile(`(?m)^Promise \(([a-z ]+)\): (.+)$`)

// promises collects the promises from all tests and groups them by area. Each is formatted
// as a line of docs/development/safety.md.
func promises(t *testing.T) map[string][]string {
	held := map[string][]string{}
	err := fs.WalkDir(repository, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		f, err := parser.ParseFile(token.NewFileSet(), root+path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, decl := range f.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok || fn.Doc == nil {
				continue
			}
			for _, m := range promise.FindAllStringSubmatch(fn.Doc.Text(), -1) {
				if !strings.HasPrefix(fn.Name.Name, "Test") {
					t.Errorf("%s: %s promises, but is no test", path, fn.Name.Name)
				}
				if !sentence.MatchString(m[2]) {
					t.Errorf("%s: %s promises no whole sentence: %s", path, fn.Name.Name, m[2])
				}
				held[m[1]] = append(held[m[1]], fmt.Sprintf("- %s (`%s`)\n", m[2], fn.Name.Name))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return held
}
