package fleet

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

type sample struct {
	Name        string        `key:"name" doc:"Its name."`
	Site        string        `key:"site"`
	Environment string        `key:"environment"`
	Command     []string      `key:"command" need:"yes" doc:"What to run."`
	Many        int           `key:"many" doc:"How many."`
	Sure        bool          `key:"sure" doc:"Whether."`
	Every       time.Duration `key:"every" doc:"How often."`
	Where       Position
}

var samples = NewSection[sample]("samples", "Samples of a test.", "samples:\n  - {name: a, command: b}")

// A section's struct drives strict parsing, the schema and the starter file.
func TestSection(t *testing.T) {
	f, err := Parse("x.yaml", []byte(`environment: production
sites: {tokyo: {}}
samples:
  - {name: a, site: tokyo, command: "echo | true", many: 3, sure: true, every: 1m30s}
  - {name: b, environment: staging, command: [run, me]}
`))
	if err != nil {
		t.Fatal(err)
	}
	want := []sample{
		{"a", "tokyo", "production", []string{"sh", "-c", "echo | true"}, 3, true, 90 * time.Second, Position{Line: 4, Column: 5}},
		{"b", "", "staging", []string{"run", "me"}, 0, false, 0, Position{Line: 5, Column: 5}},
	}
	if got := samples.Of(f); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v", got)
	}
	again, err := Parse("x.yaml", Starter(f))
	if err != nil {
		t.Fatal(err)
	}
	for i, s := range samples.Of(again) {
		if s.Where = want[i].Where; !reflect.DeepEqual(s, want[i]) {
			t.Errorf("after the starter file: %+v", s)
		}
	}
	if s := string(Schema()); !strings.Contains(s, `"What to run."`) {
		t.Error("the schema does not describe it")
	}
	for text, wrong := range map[string]string{
		"{name: a, command: b}, {name: a, command: b}": `"a" is already defined`,
		"{name: a, comand: b}":                         `did you mean "command"?`,
		"{name: a}":                                    `needs a value for "command"`,
		"{command: b}":                                 `needs a value for "name"`,
		"{name: a, command: b, site: moon}":            "unknown site",
		"{name: a, command: b, every: often}":          "must be a duration such as",
	} {
		if _, err := Parse("x.yaml", []byte("samples: ["+text+"]")); err == nil || !strings.Contains(err.Error(), wrong) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
