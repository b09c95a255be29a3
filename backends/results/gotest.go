package results

import (
	"bufio"
	"cmp"
	"encoding/json"
	"strings"
)

var goEnds = map[string]Status{"pass": Passed, "fail": Failed, "skip": Skipped}

// readGo reads "go test -json" output. A package is treated as a setup step: it counts only
// if it never finishes, or if it fails without any failing test.
func readGo(t *tally, in *bufio.Reader) error {
	n := 0
	err := t.lines(in, func(line []byte) bool {
		var e struct {
			Action, Package, ImportPath, Test, Output string
			Elapsed                                   float64
		}
		if n++; json.Unmarshal(line, &e) != nil || e.Action == "" {
			t.goMessage(n, string(line))
			return true
		}
		t.recognised = true
		built, _, _ := strings.Cut(e.ImportPath, " ")
		pkg := cmp.Or(e.Package, strings.TrimSuffix(built, "_test"), "tests")
		x := t.test(pkg)
		if x.Setup = true; x.Status == NotRun && e.Package != "" {
			x.Status = Lost
		}
		if e.Test != "" {
			x = t.test(pkg + " " + e.Test)
		}
		switch text := strings.TrimSpace(e.Output); {
		case e.Action == "run" && x.Status != Failed:
			x.Status = Lost
		case e.Action == "build-fail":
			x.Status = Failed
		case goEnds[e.Action] != "":
			x.Seconds = e.Elapsed
			t.end(x, goEnds[e.Action])
		case strings.HasPrefix(text, "panic: "):
			t.note(x, text+"\n")
			x.panicked = true
		case text != "" && !x.panicked && !strings.HasPrefix(text, "=== ") && !strings.HasPrefix(text, "--- ") && !strings.HasPrefix(text, "FAIL"):
			t.note(x, text+"\n")
		}
		return true
	})
	for key, i := range t.index {
		// A benchmark that passes has no result of its own.
		if pkg, name, _ := strings.Cut(key, " "); strings.HasPrefix(name, "Benchmark") && t.Tests[i].Status == Lost && t.Tests[t.index[pkg]].Status == Passed {
			t.end(&t.Tests[i], Passed)
		}
	}
	for key, i := range t.index {
		x := t.Tests[i]
		for end := range len(key) {
			if key[end] != ' ' && (key[end] != '/' || !strings.Contains(key[:end], " ")) {
				continue
			}
			// Count only leaf tests, but keep a parent that failed although its subtests did not.
			if p, ok := t.index[key[:end]]; ok && (x.Status.Bad() || !t.Tests[p].Status.Bad()) {
				t.Tests[p].parent = true
			}
		}
	}
	for i := range t.Tests {
		if x := &t.Tests[i]; x.Setup && x.Status == NotRun { // just a build warning
			x.Status = Skipped
		} else if x.Setup && x.Status == Lost && !x.parent {
			t.problem("the stream ends before the result of %s", x.ID)
			x.parent = true
		}
	}
	return err
}

// goMessage handles a line that is not an event. Most are harmless messages from the tool,
// but before Go 1.24 a package that failed to build was reported only in this way.
func (t *tally) goMessage(n int, line string) {
	switch words := strings.Fields(line); {
	case strings.HasPrefix(line, "{"), strings.Contains(line, `"Action":`):
		t.problem("line %d is truncated or damaged", n)
	case strings.HasPrefix(line, "FAIL\t") && len(words) > 1:
		x := t.test(words[1])
		x.Setup, x.Status = true, Failed
		t.note(x, strings.Join(words[2:], " ")+"\n")
	}
}
