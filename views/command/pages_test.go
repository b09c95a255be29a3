package command

import (
	"os"
	"strings"
	"testing"

	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/screen"
)

// New capabilities go into the pages that people already know.
func TestPagesAreFewAndAllInTheManual(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile("../../docs/guides/console.md")
	if err != nil {
		t.Fatal(err)
	}
	var systems screen.Systems
	for _, e := range newApp(cli.Options{}).Entries() {
		e.Sources = []watch.Source{nil} // as in a fleet that uses every system
		systems = append(systems, e.System)
	}
	var all []string
	for _, r := range rooms(systems, nil, func() {}) {
		pages, _ := r.Pages()
		for _, p := range pages {
			if all = append(all, p); !strings.Contains(string(manual), " | "+p+" | ") {
				t.Errorf("docs/guides/console.md does not list the page %s of %s", p, r.Title)
			}
		}
	}
	if len(all) > 21 {
		t.Errorf("%d pages: %v", len(all), all)
	}
}
