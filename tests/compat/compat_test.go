// Package compat finds the changes since the last release that can break a script, so that the
// changelog names each.
//
// recordFile holds the facts that the release's own binary showed: commands, flags,
// configuration keys, console keys, metrics, alerts, the input of hooks, and the exit codes and
// JSON of testdata/scenarios.txt. The test builds the program and looks for the same facts,
// from the outside.
package compat

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringside/backends/lab/labtest"
)

const recordFile = "testdata/releases/0.9.txt"

func TestMain(m *testing.M) { os.Exit(labtest.Run(m)) }

func TestScriptsKeepWorking(t *testing.T) {
	labtest.Slow(t)
	want := parseSurface(read(t, recordFile))
	p := build(t)
	got := &surface{}

	ok := t.Run("observe", func(t *testing.T) {
		checkCommands(t, p, want, got)
		observeSchema(t, p, got)
		checkKeys(t, p, want, got)
		observeDefaultKeys(t, p, got)
		observeServe(t, p, want, got)
		observeHooks(t, p, got)
		observeScenarios(t, p, want.has, got)
	})
	if !ok {
		return
	}
	for _, problem := range compare(want, readExceptions(t), got) {
		t.Error(problem)
	}
}

// compare returns the facts that are lost without an exception, and the stale exceptions.
func compare(released *surface, exceptions []exception, got *surface) (problems []string) {
	used := make([]bool, len(exceptions))
	lost := &surface{}
	for _, f := range released.all() {
		if got.holds(f) {
			continue
		}
		excused := false
		for i, e := range exceptions {
			if e.covers(f) {
				used[i], excused = true, true
			}
		}
		if !excused {
			lost.add(f.subject, "%s", f.text)
		}
	}

	for _, s := range lost.subjects() {
		problems = append(problems, fmt.Sprintf("[%s] is no longer true:\n\t%s\n%s", s, strings.Join(lost.of(s), "\n\t"), got.notes[s]))
	}
	for i, e := range exceptions {
		if !used[i] {
			problems = append(problems, "this exception is no longer needed; remove it: "+e.line)
		}
	}
	return problems
}

func TestCompare(t *testing.T) {
	then := parseSurface("[list]\nexit 0\nkey id is a string\n[config hosts]\nrequires at most: name site\n")
	for name, c := range map[string]struct {
		now, exceptions string
		problems        int
	}{
		"additions":     {"[list]\nexit 0\nkey id is a string\nkey age\n[config hosts]\nrequires at most: name\n[new]\nexit 0", "", 0},
		"another type":  {"[list]\nexit 0\nkey id is a number\n[config hosts]\nrequires at most: name site", "", 1},
		"a new duty":    {"[list]\nexit 0\nkey id is a string\n[config hosts]\nrequires at most: name rack", "", 1},
		"excused":       {"[list]\nexit 3\nkey id is a string\n[config hosts]\nrequires at most:", "# why\n[l*] exit 0", 0},
		"other subject": {"[list]\nexit 3\nkey id is a string\n[config hosts]\nrequires at most:", "# why\n[show] exit 0", 2},
		"stale":         {then.String(), "# why\n[list] exit 0", 1},
	} {
		exceptions, err := parseExceptions(c.exceptions)
		if got := compare(then, exceptions, parseSurface(c.now)); err != nil || len(got) != c.problems {
			t.Errorf("%s: %v, %q", name, err, got)
		}
	}
	if _, err := parseExceptions("# why\n[a] exit 0\n\n[b] exit 0"); err == nil {
		t.Error("an exception without a reason was accepted")
	}
}

// An exception excuses the lost facts that match its pattern.
type exception struct {
	line    string
	pattern *regexp.Regexp
}

func (e exception) covers(f fact) bool {
	return e.pattern.MatchString("[" + f.subject + "] " + f.text)
}

func parseExceptions(text string) (out []exception, err error) {
	reason := false
	for line := range strings.SplitSeq(text, "\n") {
		switch {
		case line == "" || line[0] == '#':
			reason = line != ""
		case !reason:
			return nil, fmt.Errorf("no comment gives the reason for %s", line)
		default:
			out = append(out, exception{line, regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(line), `\*`, ".*") + "$")})
		}
	}
	return out, nil
}

func readExceptions(t *testing.T) []exception {
	out, err := parseExceptions(read(t, "testdata/exceptions.txt"))
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func read(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(b), "\r\n", "\n")
}

// build compiles the program.
func build(t *testing.T) program {
	// go test caches a result until a file that the test has looked at changes.
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && path != "../.." && (d.Name()[0] == '.' || slices.Contains([]string{"../../build", "../../dist"}, filepath.ToSlash(path))) {
			return fs.SkipDir
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	path, err := labtest.BuildProgram(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return program(path)
}
