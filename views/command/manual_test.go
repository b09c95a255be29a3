package command

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringside/backends/fleet"
	"ringside/keymap"
)

var (
	codeBlock   = regexp.MustCompile("(?s)```([a-z]*)\n(.*?)```")
	codeSpan    = regexp.MustCompile("`([^`\n]+)`")
	headingLine = regexp.MustCompile(`(?m)^#+ (.*)$`)
	anchorLink  = regexp.MustCompile(`\]\(([^):#]*)#([^)]+)\)`)
	notInAnchor = regexp.MustCompile(`[^\w -]`)
	flagSpan    = regexp.MustCompile(`^--([a-z][a-z-]*)`)
	settingSpan = regexp.MustCompile(`^([a-z_]+):(?: |$)`)
	keySpan     = regexp.MustCompile(`^(?:[A-Za-z1-9<=+@]|ctrl\+[a-z])$`)
)

// notForOperators lists the pages that are generated, describe the source, or name old spellings.
var notForOperators = strings.Fields(`keys.md commands.md configuration-keys.md safety.md
	development.md architecture.md adding-a-system.md performance.md thresholds.md inner-workings.md upgrading.md CHANGELOG.md`)

// eachSpan calls visit for all inline code in the operators' pages.
func eachSpan(t *testing.T, visit func(page, span string)) {
	for path, text := range pages(t) {
		page := filepath.Base(path)
		if slices.Contains(notForOperators, page) {
			continue
		}

		if before, rest, found := strings.Cut(text, "\n## Spelling\n"); found { // lists the hidden aliases
			_, after, _ := strings.Cut(rest, "\n## ")
			text = before + after
		}
		for _, m := range codeSpan.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
			visit(page, m[1])
		}
	}
}

func TestDocsIndexAndReadme(t *testing.T) {
	t.Parallel()
	all := pages(t)
	for path := range all {
		page, inManual := strings.CutPrefix(filepath.ToSlash(path), "../../docs/")
		if inManual && page != "README.md" && !strings.Contains(all["../../docs/README.md"], "("+page+")") {
			t.Errorf("docs/README.md does not list %s", page)
		}
	}

	tableRow := regexp.MustCompile(`(?m)^\|.*$`)
	for page, most := range map[string]int{"README.md": 900, "CHANGELOG.md": 400} {
		if n := len(strings.Fields(tableRow.ReplaceAllString(all["../../"+page], ""))); n > most {
			t.Errorf("%s has %d words outside tables, want at most %d", page, n, most)
		}
	}
}

func TestDocsLinkToHeadings(t *testing.T) {
	t.Parallel()
	all, anchors := pages(t), map[string]bool{}
	for path, text := range all {
		for _, m := range headingLine.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
			title := notInAnchor.ReplaceAllString(strings.ToLower(m[1]), "")
			anchors[path+"#"+strings.ReplaceAll(title, " ", "-")] = true
		}
	}

	for path, text := range all {
		for _, m := range anchorLink.FindAllStringSubmatch(text, -1) {
			target := path
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(path), m[1])
			}
			if !anchors[target+"#"+m[2]] {
				t.Errorf("%s: no heading for %s#%s", path, m[1], m[2])
			}
		}
	}
}

// TestDocsNameListedCommands also covers commands without "ringside" in front, and lone flags.
// The manual teaches only what the help lists.
func TestDocsNameListedCommands(t *testing.T) {
	t.Parallel()
	root, flags := newRoot(), map[string]bool{"help": true, "snapshot": true} // the second is GoReleaser's
	walk(root, func(c *cobra.Command) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) { flags[f.Name] = flags[f.Name] || !f.Hidden })
	})

	eachSpan(t, func(page, span string) {
		if m := flagSpan.FindStringSubmatch(span); m != nil && !flags[m[1]] {
			t.Errorf("%s: no help lists %s; put another program's name in front of its flag", page, m[0])
		}

		args := words(strings.ReplaceAll(strings.TrimPrefix(span, "ringside "), `\|`, "|"))
		if len(args) < 2 {
			return
		}
		noun, _, err := root.Find(args[:1])
		if err != nil || noun == root || noun.Hidden {
			return
		}

		if unknown := unknownWord(root, args); unknown != "" {
			t.Errorf("%s: `%s`: unknown %q", page, span, unknown)
		}
		if c, _, _ := root.Find(args[:2]); c != noun && c.Name() != args[1] {
			t.Errorf("%s: `%s` is an alias of %s", page, span, pathOf(c))
		}
	})
}

// scopesOfPage says which screens a page describes. Pages that are not listed may name any key.
var scopesOfPage = map[string][]keymap.Scope{
	"builds.md":      {keymap.Builds},
	"canary.md":      {keymap.Services},
	"changes.md":     {keymap.Changes},
	"containers.md":  {keymap.Containers},
	"endpoints.md":   {keymap.Endpoints},
	"history.md":     {keymap.History},
	"hosts.md":       {keymap.Power, keymap.HostSSH, keymap.HostOutput},
	"images.md":      {keymap.Images, keymap.Trace, keymap.Containers},
	"installs.md":    {keymap.Installs},
	"instances.md":   {keymap.Instances},
	"maintenance.md": {keymap.HostSSH},
	"power.md":       {keymap.Power},
	"projects.md":    {keymap.Containers},
	"registries.md":  {keymap.Registries, keymap.Tags},
	"sandboxes.md":   {keymap.Sandboxes},
	"services.md":    {keymap.Services},
	"swift.md":       {keymap.Swift, keymap.SwiftNodes, keymap.SwiftDisks},
	"team.md":        {keymap.Runs, keymap.Request},
}

// fixedKeys belong to plans, text fields and shells, and are not in the key table.
var fixedKeys = strings.Fields("ctrl+a ctrl+g ctrl+o ctrl+t ctrl+y ctrl+u ctrl+d")

func TestDocsNameBoundKeys(t *testing.T) {
	t.Parallel()
	eachSpan(t, func(page, span string) {
		if !keySpan.MatchString(span) || slices.Contains(fixedKeys, span) {
			return
		}

		scopes := scopesOfPage[page]
		bound := slices.ContainsFunc(keymap.Table, func(b keymap.Binding) bool {
			applies := scopes == nil || b.Scope == keymap.Global || slices.Contains(scopes, b.Scope)
			return applies && slices.Contains(b.Keys, span)
		})
		if !bound {
			t.Errorf("%s: the key %s is not bound in %q", page, span, scopes)
		}
	})
}

// foreignSettings are the keys of Compose and Ansible that the prose names.
var foreignSettings = strings.Fields("restart healthcheck network_mode required expose depends_on env_file check_mode serial")

func TestDocsNameConfigurationKeys(t *testing.T) {
	t.Parallel()
	schema := fleet.Schema()
	eachSpan(t, func(page, span string) {
		m := settingSpan.FindStringSubmatch(span)
		if m != nil && !slices.Contains(foreignSettings, m[1]) && !strings.Contains(string(schema), `"`+m[1]+`":`) {
			t.Errorf("%s: `%s` is not in the schema or in foreignSettings", page, span)
		}
	})

	var root schemaNode
	if err := json.Unmarshal(schema, &root); err != nil {
		t.Fatal(err)
	}
	_, _, service := root.Properties["services"].value()
	checked := 0
	for path, text := range pages(t) {
		text, _, _ = strings.Cut(text, "\n## Setting up the proxy\n") // fragments, which traffictest runs
		for _, m := range codeBlock.FindAllStringSubmatch(text, -1) {
			var example map[string]any
			if m[1] != "yaml" || yaml.Unmarshal([]byte(m[2]), &example) != nil {
				continue
			}
			if _, isCompose := example["services"].(map[string]any); isCompose {
				continue
			}

			// An example is a part of the file or of a service. Any other is another program's.
			for key, value := range example {
				node, ours := root.Properties[key]
				if !ours || example["ports"] != nil {
					node, ours = service.Properties[key]
				}
				if ours {
					checked++
					node.checkKeys(t, path+": "+key, value)
				}
			}
		}
	}
	if checked < 40 {
		t.Errorf("checked only %d sections of examples", checked)
	}
}

// checkKeys reports the keys in value that the schema does not have.
func (n schemaNode) checkKeys(t *testing.T, path string, value any) {
	_, under, inner := n.value()
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			n.checkKeys(t, path, item)
		}
	case map[string]any:
		for key, item := range value {
			node, known := inner.Properties[key]
			if strings.HasPrefix(under, ".NAME") {
				node, known = inner, true
			}
			if !known {
				t.Errorf("%s.%s is not in the schema", path, key)
				continue
			}
			node.checkKeys(t, path+"."+key, item)
		}
	}
}
