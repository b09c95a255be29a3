package rules

import (
	"io/fs"
	"regexp"
	"strings"
	"testing"

	"ringside/actions/problem"
)

var (
	systemConstant  = regexp.MustCompile(`(?m)^\t(\w+) +System = "(.+)"`)
	symptomConstant = regexp.MustCompile(`(?m)^\t\w+ +Symptom = "(.+)"`)
	hostFindingKind = regexp.MustCompile(`(?m)^\tKind\w+ += "(.+)"`)
	symptomCall     = regexp.MustCompile(`problem\.(\w+)\.Symptom\((?:"([^"]+)"\))?`)
)

// Attention is ranked by harm, so a new system or symptom needs a place in actions/problem/harm.go.
func TestEverySymptomHasAHarm(t *testing.T) {
	t.Parallel()
	find := func(pattern *regexp.Regexp, file string) [][]string {
		text, err := fs.ReadFile(repository, file)
		if err != nil {
			t.Fatal(err)
		}
		return pattern.FindAllStringSubmatch(string(text), -1)
	}
	checked := 0
	check := func(file string, s problem.Symptom) {
		checked++
		if s.Harm() == 0 {
			t.Errorf("%s: %s has no harm; add it to actions/problem/harm.go", file, s)
		}
	}

	const constants, hostFindings = "actions/problem/symptoms.go", "backends/ssh/survey/findings.go"
	systems := map[string]problem.System{}
	for _, m := range find(systemConstant, constants) {
		systems[m[1]] = problem.System(m[2])
	}
	for _, m := range find(symptomConstant, constants) {
		check(constants, problem.Symptom(m[1]))
	}
	for _, m := range find(hostFindingKind, hostFindings) {
		check(hostFindings, problem.SSH.Symptom(m[1]))
	}

	err := fs.WalkDir(repository, ".", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
			return err
		}
		for _, m := range find(symptomCall, file) {
			system, name := systems[m[1]], m[2]
			switch {
			case name != "":
				check(file, system.Symptom(name))
			case system != problem.SSH: // its names are the kinds of findings
				check(file, system.Symptom("(a computed name; spell it out)"))
			}
		}
		return nil
	})
	if err != nil || checked < 100 {
		t.Errorf("checked %d symptoms, want over 100; error: %v", checked, err)
	}
}
