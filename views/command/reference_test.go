package command

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// TestConfigurationKeysDoc checks that docs/reference/configuration-keys.md matches the schema.
func TestConfigurationKeysDoc(t *testing.T) {
	const file = "../../docs/reference/configuration-keys.md"
	var root schemaNode
	if err := json.Unmarshal(fleet.Schema(), &root); err != nil {
		t.Fatal(err)
	}
	b := keysPage{described: map[string]string{}}
	b.WriteString("# Configuration keys\n\nEvery key of `ringside.yaml`, generated from `ringside schema`. [configuration.md](configuration.md) explains the file and has an example. " +
		"`[]` is an entry of a list, and `NAME` is a name that you choose. A required key is needed only if the key around it is there.\n")
	for _, name := range slices.Sorted(maps.Keys(root.Properties)) {
		fmt.Fprintf(&b, "\n## %s\n\n| Key | Value | Meaning |\n|---|---|---|\n", name)
		root.Properties[name].rows(&b, name, false)
	}
	if *update {
		if err := os.WriteFile(file, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if have, err := os.ReadFile(file); err != nil || string(have) != b.String() {
		t.Errorf("docs/reference/configuration-keys.md is stale (%v): go test ./views/command -run KeysDoc -update", err)
	}
}

// keysPage is the page while it is written.
type keysPage struct {
	strings.Builder
	described map[string]string // the first key that has each description
}

// describeOnce returns a description the first time, and then a reference to that key, if that is shorter.
func (p *keysPage) describeOnce(path, description string) string {
	first, isRepeated := p.described[description]
	if !isRepeated {
		p.described[description] = path
		return description
	}
	if reference := "As for `" + first + "`."; len(reference) < len(description) {
		return reference
	}
	return description
}

// schemaNode is the part of a JSON Schema that the reference shows.
type schemaNode struct {
	Description, Pattern string
	Type                 any
	Enum                 []any
	Minimum, Maximum     int
	Required             []string
	Properties           map[string]schemaNode
	Items                *schemaNode
	OneOf, AnyOf         []schemaNode
	AdditionalProperties json.RawMessage
}

// rows writes the row of a key, and those of the keys under it.
func (n schemaNode) rows(b *keysPage, path string, required bool) {
	value, under, inner := n.value()
	doc := n.Description
	if under != "" && inner.Properties == nil && len(inner.Description) > 30 && inner.Description != doc {
		doc += " " + inner.Description
	}
	var one []string
	for _, o := range inner.OneOf {
		one = append(one, o.Required...)
	}
	if one != nil {
		doc += " Set one of `" + strings.Join(one, "`, `") + "`."
	}
	doc = b.describeOnce(path, doc)
	if required {
		value += ", required"
	}
	fmt.Fprintf(b, "| `%s` | %s | %s |\n", path, value, strings.NewReplacer("|", `\|`, "*", `\*`, "<", `\<`).Replace(doc))
	for _, key := range slices.Sorted(maps.Keys(inner.Properties)) {
		inner.Properties[key].rows(b, path+under+"."+key, slices.Contains(inner.Required, key))
	}
}

// value describes what a key takes. inner has the keys under it, and under is the path to them.
func (n schemaNode) value() (text, under string, inner schemaNode) {
	for _, form := range slices.Concat(n.AnyOf, n.OneOf) {
		switch {
		case form.Items != nil:
			text, under, inner = form.Items.value()
			return "list: " + text, "[]" + under, inner
		case form.Properties != nil && n.OneOf != nil && n.OneOf[0].Properties == nil:
			if n.OneOf[0].Type == "integer" {
				return "number or mapping", "", form
			}
			return "text or mapping", "", form
		}
	}
	var named schemaNode
	types := fmt.Sprint(n.Type)
	switch {
	case json.Unmarshal(n.AdditionalProperties, &named) == nil:
		text, under, inner = named.value()
		return "by name: " + text, ".NAME" + under, inner
	case n.Properties != nil:
		text = "mapping"
	case n.Enum != nil:
		text = "`" + strings.ReplaceAll(strings.Trim(fmt.Sprint(n.Enum), "[]"), " ", "`, `") + "`"
	case n.Pattern == human.SpanPattern:
		text = "duration"
	case strings.Contains(types, "integer") && n.Maximum < 1<<31-1:
		text = fmt.Sprintf("%d to %d", n.Minimum, n.Maximum)
	case strings.Contains(types, "integer"):
		text = "number"
	case strings.HasPrefix(types, "[boolean"):
		text = "yes or no"
	}
	return cmp.Or(text, "text"), "", n
}
