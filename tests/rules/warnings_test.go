package rules

import (
	"fmt"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringside/actions"
)

const warningsIntro = `# Warnings

These are the keys that ~--accept~ takes. A script lists the warnings that it expects, and any other warning stops its plan. [Plans](../guides/plans.md) explains how. The keys are generated from the source, and never change.

The same key can be a note or a block in another plan. For example, a check that fails is a warning in most plans, but it blocks a plan that destroys data. A rollback, or an update of several containers, can also show a block as a warning, under the block's key.

| Class | Means | ~--yes~ without ~--accept~ |
|---|---|---|
| risk | downtime, a doubt, or a deletion that you asked for | passes it, unless you set ~strict_warnings~ |
| leak | something private is opened | stops, except in a rollback |
| loss | data is lost, left behind or overwritten, or all alerts end, although you did not ask for that | stops, except for the files of a container that you remove |

A key that ends in ~/silent~ is not listed, and is a risk. It means that the check of that name gave no answer.
`

// warningAreas are the sections of the page, with the folders under actions/ whose warnings they list.
// The first takes all other folders.
var warningAreas = []struct{ title, folders string }{
	{"Any plan", ""},
	{"Deploys and swaps", "services"},
	{"Containers and images", "containers images"},
	{"Builds and registries", "builds registries"},
	{"Hosts, daemons and changes", "hosts changes"},
	{"Power and maintenance", "power maintenance planning/peers"},
	{"What a host or container takes down with it", "planning/impact"},
	{"Swift rings and disks", "swift"},
	{"Installs", "installs"},
	{"Instances and sandboxes", "instances sandboxes"},
}

// The scan of the source cannot tell the level of these keys.
var (
	neverWarn      = []string{"slot", "slot/known", "tags/held"}
	becomeWarnings = []string{"hold/unread"}
)

var warningRow = regexp.MustCompile("(?m)^\\| `([^`]+)` \\| (\\w*) ?\\| (.*) \\|$")

// TestWarningsDoc checks docs/reference/warnings.md against the source. The keys and their
// areas come from the source; the classes and the meanings are written in the page.
func TestWarningsDoc(t *testing.T) {
	t.Parallel()
	const file = root + "docs/reference/warnings.md"
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	meanings := map[string]string{}
	for _, row := range warningRow.FindAllStringSubmatch(string(page), -1) {
		key, class := row[1], actions.Harm(row[2])
		meanings[key] = row[3]
		if want := actions.HarmOf(key); class != want {
			t.Errorf("docs/reference/warnings.md gives %s the class %q, but the program treats it as %q; see actions/harm.go", key, class, want)
		}
	}

	areaOf := map[string]string{}
	for key, found := range findingKeys(t) {
		mayWarn := found.mayWarn && !slices.Contains(neverWarn, key) || slices.Contains(becomeWarnings, key)
		isCopy := strings.Trim(key, unknown+"/") == "" // of a finding that is made elsewhere
		if !mayWarn || isCopy || strings.HasSuffix(key, "/silent") {
			continue
		}

		for _, listed := range keysMatching(key, meanings) {
			if meanings[listed] == "" {
				t.Errorf("%s: docs/reference/warnings.md has no row with a class and a meaning for %s", found.at, listed)
			}
			if areaOf[listed] == "" || listed == key {
				areaOf[listed] = findArea(found.at.Filename)
			}
		}
	}
	for key := range meanings {
		if areaOf[key] == "" {
			t.Errorf("docs/reference/warnings.md lists %s, but no warning has that key", key)
		}
	}

	want := warningsPage(areaOf, meanings)
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want {
		t.Error("docs/reference/warnings.md is stale: go test ./tests/rules -run WarningsDoc -update")
	}
}

// keysMatching returns the listed keys that fit a key from the source, which may have an unknown
// part. If there is none, it returns the key itself.
func keysMatching(key string, listed map[string]string) (matching []string) {
	for candidate := range listed {
		if fits, _ := path.Match(key, candidate); fits {
			matching = append(matching, candidate)
		}
	}
	if matching == nil {
		return []string{key}
	}
	return matching
}

func findArea(file string) string {
	holdsFile := func(folder string) bool { return below(file, root+"actions/"+folder) }
	for _, area := range warningAreas {
		if slices.ContainsFunc(strings.Fields(area.folders), holdsFile) {
			return area.title
		}
	}
	return warningAreas[0].title
}

func warningsPage(areaOf, meanings map[string]string) string {
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(warningsIntro, "~", "`"))
	for _, area := range warningAreas {
		fmt.Fprintf(&b, "\n## %s\n\n| Key | Class | Meaning |\n|---|---|---|\n", area.title)
		for _, key := range slices.Sorted(maps.Keys(areaOf)) {
			if areaOf[key] == area.title {
				fmt.Fprintf(&b, "| `%s` | %s | %s |\n", key, actions.HarmOf(key), meanings[key])
			}
		}
	}
	return b.String()
}
