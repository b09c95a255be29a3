package compat

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// schema is the part of JSON Schema that describes which keys and values are accepted.
type schema struct {
	Type                 any
	Enum                 []any
	Required             []string
	Properties           map[string]schema
	Items                *schema
	OneOf, AnyOf         []schema
	AdditionalProperties json.RawMessage
}

// observeSchema adds the configuration's keys, with their types and fixed values.
func observeSchema(t *testing.T, p program, s *surface) {
	var root schema
	if err := json.Unmarshal([]byte(p.run(t, t.TempDir(), "schema").out), &root); err != nil {
		t.Fatal(err)
	}
	root.describe("", s)
}

func (n schema) describe(path string, s *surface) {
	subject := strings.TrimSpace("config " + strings.TrimPrefix(path, "."))
	types, ok := n.Type.([]any)
	if !ok && n.Type != nil {
		types = []any{n.Type}
	}
	for _, kind := range types {
		s.add(subject, "type %v", kind)
	}
	for _, value := range n.Enum {
		s.add(subject, "value %v", value)
	}
	if n.Properties != nil {
		s.add(subject, "%s", strings.TrimSpace(requires+" "+strings.Join(slices.Sorted(slices.Values(n.Required)), " ")))
	}
	for key, child := range n.Properties {
		child.describe(path+"."+key, s)
	}
	if n.Items != nil {
		n.Items.describe(path+"[]", s)
	}
	if child := (schema{}); json.Unmarshal(n.AdditionalProperties, &child) == nil {
		child.describe(path+".NAME", s)
	}
	for _, other := range slices.Concat(n.OneOf, n.AnyOf) {
		other.describe(path, s)
	}
}

// keyIDs is the subject whose facts are the IDs that a configuration can bind.
const keyIDs = "key IDs"

var keyLine = regexp.MustCompile(`^  .{14} +([a-z_.]+) `)

// listKeys returns the key IDs in the help.
func listKeys(t *testing.T, p program) (ids []string) {
	for line := range strings.Lines(p.run(t, t.TempDir(), "help", "keys").out) {
		if m := keyLine.FindStringSubmatch(line); m != nil {
			ids = append(ids, m[1])
		} else if strings.HasPrefix(line, "  ") {
			t.Fatalf("no key ID in %q", line)
		}
	}
	return ids
}

// observeDefaultKeys adds the keys that each ID has without a configuration.
func observeDefaultKeys(t *testing.T, p program, s *surface) {
	for line := range strings.Lines(p.run(t, t.TempDir(), "help", "keys").out) {
		m := keyLine.FindStringSubmatchIndex(line)
		if m == nil {
			continue
		}

		keys, id := strings.TrimSpace(line[:m[2]]), line[m[2]:m[3]]
		for key := range strings.SplitSeq(keys, ", ") {
			if key != "" {
				s.add("default keys", "%s is on %s", id, key)
			}
		}
	}
}

// checkKeys adds the key IDs in want that a configuration can still bind to got. It halves a
// list that is refused.
func checkKeys(t *testing.T, p program, want, got *surface) {
	home := t.TempDir()
	var try func(ids []string)
	try = func(ids []string) {
		write(t, filepath.Join(home, "ringside.yaml"), fmt.Sprintf("hosts: [{name: h}]\nkeys: {%s: []}\n", strings.Join(ids, ": [], ")))
		var rows []map[string]any
		_ = json.Unmarshal([]byte(p.run(t, home, "check", "--output", "json").out), &rows)
		if slices.ContainsFunc(rows, func(r map[string]any) bool { return r["kind"] == "keys" && r["ok"] == true }) {
			for _, id := range ids {
				got.add(keyIDs, "%s", id)
			}
		} else if len(ids) > 1 {
			try(ids[:len(ids)/2])
			try(ids[len(ids)/2:])
		}
	}
	try(want.of(keyIDs))
}
