package rules

import (
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const dependenciesPage = "docs/development/development.md"

var (
	requireBlock = regexp.MustCompile(`(?ms)^require \(.*?^\)`)
	requirement  = regexp.MustCompile(`(?m)^(?:\t|require )(\S+) v\S+(.*)$`)
	quotedModule = regexp.MustCompile("`([^`]+)`")
)

func readRepositoryFile(t *testing.T, name string) string {
	text, err := fs.ReadFile(repository, name)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "\r\n", "\n")
}

func listDirectModules(goMod string) (modules []string) {
	for _, match := range requirement.FindAllStringSubmatch(goMod, -1) {
		if !strings.Contains(match[2], "// indirect") {
			modules = append(modules, match[1])
		}
	}
	return modules
}

// readDependencyTable returns what the page says that each module is used for.
func readDependencyTable(t *testing.T) map[string]string {
	_, table, _ := strings.Cut(readRepositoryFile(t, dependenciesPage), "\n| Module |")
	table, _, _ = strings.Cut(table, "\n\n")

	uses := map[string]string{}
	for row := range strings.Lines(table) {
		cells := strings.Split(row, "|")
		for _, match := range quotedModule.FindAllStringSubmatch(cells[1], -1) {
			uses[match[1]] = strings.TrimSpace(cells[2])
		}
	}
	return uses
}

func TestTableOfDependenciesAgreesWithGoMod(t *testing.T) {
	uses := readDependencyTable(t)
	for _, module := range listDirectModules(readRepositoryFile(t, "go.mod")) {
		if uses[module] == "" {
			t.Errorf("go.mod requires %s; add it to the table in %s", module, dependenciesPage)
		}
		delete(uses, module)
	}

	for module := range uses {
		t.Errorf("%s lists %s, which go.mod does not require directly", dependenciesPage, module)
	}
}

func TestModulesForTestsOnlyAreNotInTheProgram(t *testing.T) {
	t.Parallel()
	list := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", root)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	linked := strings.Fields(string(out))

	for module, use := range readDependencyTable(t) {
		isLinked := slices.Contains(linked, module)
		isForTests := strings.HasPrefix(use, "tests only")
		if isLinked == isForTests && !strings.HasPrefix(use, "Windows only") {
			t.Errorf("%s is in the program: %t, but %s says %q", module, isLinked, dependenciesPage, use)
		}
	}
}

// "go mod tidy" leaves a module in its block when it becomes direct.
func TestGoModKeepsDirectModulesApart(t *testing.T) {
	for _, block := range requireBlock.FindAllString(readRepositoryFile(t, "go.mod"), -1) {
		if direct := listDirectModules(block); direct != nil && strings.Contains(block, "// indirect") {
			t.Errorf("go.mod has indirect modules in one block with %q; keep them apart", direct)
		}
	}
}
