package command

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/views/cli"
)

// jsonSection returns the part of docs/reference/json.md whose heading names a command.
func jsonSection(t *testing.T, command string) string {
	doc, err := os.ReadFile("../../docs/reference/json.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, section := range strings.Split(string(doc), "\n### ")[1:] {
		if title, text, _ := strings.Cut(section, "\n"); title == command || slices.Contains(strings.Split(title, ", "), command) {
			return text
		}
	}
	return ""
}

// readers has the arguments with which each command that runs no plan prints rows on the demo fleet.
var readers = map[string][]string{
	"ack": {"sw017 --dry-run"}, "ack add": {"sw017"}, "ack list": {""}, "ack remove": {"sw017"},
	"build images": {""}, "build list": {""}, "build show": {"storage-node"}, "changes list": {""}, "changes show": {"timeouts-test"}, "check": {""},
	"containers outdated": {"tokyo-1/shop-db-1"}, "projects list": {""}, "projects logs": {"tokyo-1/shop --tail 1"},
	"containers list": {""}, "containers show": {"tokyo-1/shop-api-1"}, "containers logs": {"tokyo-1/shop-api-1 --tail 3"},
	"cost": {""}, "cost instances": {"--by instance"}, "cost sandboxes": {"", "--each"}, "diff": {"web verification production"},
	"endpoints check": {"search.example"}, "endpoints list": {""}, "engines list": {""}, "graph": {"sw001 --since 1h", "--since 1h"}, "handover": {""}, "history": {""},
	"hold add": {"sw240 --reason why"}, "hold list": {""}, "hold remove": {"sw240"},
	"hosts check": {"sw021"}, "hosts list": {"sw001 sw017 sw021 sw089"}, "hosts show": {"sw021"}, "hosts run": {"sw001 sw017 -- uptime"}, "hosts inventory": nil,
	"images list": {""}, "volumes list": {""}, "install list": {""}, "install show": {"sw121"},
	"instances history": {"edge-1"}, "instances list": {"", "--metal"}, "instances logs": {"edge-1"}, "instances show": {"edge-1"}, "plugins list": {""},
	"serve test":   nil, // its own test has receivers
	"power forget": nil, // its own test has a part to forget
	"power parts":  {"sw001"}, "power firmware": {"sw001"},
	"power info": {"sw001"}, "power sel": {"sw133"}, "power sensors": {"sw001"}, "power status": {"sw004 sw017 sw133"}, "power watts": {"sw001", "sw001 --each"},
	"registry digest": {"tokyo/team/web:1.9.2 --details"}, "registry list": {""}, "registry tags": {"tokyo/team/web"},
	"runs cancel": nil, "runs list": nil, "runs show": nil, "services history": nil, "sync history": nil, "hosts waves": nil, // their own tests have runs
	"sandbox list": {""}, "sandbox show": {"eval-wang"}, "services list": {""}, "services logs": {"web --tail 3"}, "services show": {"web"}, "status": {""},
	"swift check": {""}, "swift containers": {"objects"}, "swift devices": {""}, "swift md5": {""}, "swift nodes": {""}, "swift settled": {""}, "swift status": {""},
	"swift diff": {"RINGS RINGS"}, "swift locate": {"a/b/c --rings RINGS"}, "swift rings": {"--rings RINGS"}, "swift safe": {"--rings RINGS"}, "swift what-if": {"--rings RINGS --down zone=1"},
	"sync status": {"", "--each"}, "team actions": {""}, "units list": {"sw021 sw089"}, "units logs": {"sw001/swiftd"}, "test read": {"TAP"}, "trace": {"--all", "tokyo-1/shop-api-1"}, "version": {""},
}

// withoutJSON lists the commands that the page names as printing something else.
var withoutJSON = []string{"changes script", "containers attach", "demo", "hosts fetch", "init", "install serve", "open", "power console", "runs approve", "runs decline", "schema", "serve", "sync import", "team init", "team join"}

// Every command has its keys in docs/reference/json.md, is named there as having none, or runs a plan.
func TestJSONDocCoversAllCommands(t *testing.T) {
	for _, c := range listed() {
		path := pathOf(c)
		_, reads := readers[path]
		switch {
		case reads && jsonSection(t, path) == "":
			t.Errorf("docs/reference/json.md has no section for %s", path)
		case slices.Contains(withoutJSON, path) && !strings.Contains(jsonSection(t, "Commands without rows"), "`"+path+"`"):
			t.Errorf("docs/reference/json.md does not say that %s has no rows", path)
		case !reads && !isGroup(c) && !slices.Contains(withoutJSON, path) && slices.Contains(readingVerbs, c.Name()):
			t.Errorf("add %s to readers or withoutJSON", path)
		}
	}
}

// TestJSONAndExitCodes runs every command on the demo fleet: those that read, and the examples of
// the others with --dry-run.
func TestJSONAndExitCodes(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("slow: set RINGSIDE_TEST_ALL=1")
	}
	t.Parallel()
	l, err := lab.Start(lab.Options{Speed: 1, Seed: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	dir, whole := t.TempDir(), l.Fleet()
	b := &bench{lab: l, env: map[string]string{"XDG_STATE_HOME": dir, "HOME": dir}, change: func(f *fleet.Fleet) { *f = *whole }}
	if _, b.builder, err = l.AddAll(whole); err != nil {
		t.Fatal(err)
	}
	ringDir, _ := rings(t)
	files := strings.NewReplacer("RINGS", ringDir, "TAP", filepath.Join(dir, "a.tap"))
	if err := os.WriteFile(files.Replace("TAP"), []byte("1..1\nok 1 - disk\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	run := func(args []string, flags ...string) result {
		return b.run(t, slices.Concat([]string{"-o", "json", "--read-timeout", "20s"}, flags, args)...)
	}
	for _, c := range listed() {
		path := pathOf(c)
		lines, reads := readers[path]
		for _, line := range lines {
			r := run(strings.Fields(path + " " + files.Replace(line)))
			codes := []int{cli.ExitDone, cli.ExitFailed}
			switch {
			case c.Name() == "check" && path != "check":
				codes = []int{cli.PluginOK, cli.PluginWarning, cli.PluginCritical, cli.PluginUnknown}
			case path == "swift settled":
				codes = append(codes, cli.ExitBlocked)
			case strings.Contains(line, "--dry-run"):
				codes = []int{cli.ExitPlanned}
			}
			if !slices.Contains(codes, r.code) || r.out == "" {
				t.Errorf("%s %s: exit %d: %.300s", path, line, r.code, r.err)
			}
			if path != "instances logs" { // a list of strings
				checkRows(t, path+" "+line, jsonSection(t, path), r.out)
			}
		}
		if reads || isGroup(c) || slices.Contains(withoutJSON, path) {
			continue
		}
		_, example, _ := strings.Cut(c.Example, "ringside ")
		example, _, _ = strings.Cut(example, "\n")
		r, section := run(words(example), "--dry-run"), jsonSection(t, "--dry-run")
		if path == "apply" {
			section += jsonSection(t, "changes show")
		}
		switch r.code {
		case cli.ExitUsage, cli.ExitFailed: // an example's target or file may be missing here
			t.Logf("%s: exit %d: %.200s", example, r.code, r.err)
			if r.err == "" {
				t.Errorf("%s: exit %d without a message", example, r.code)
			}
		case cli.ExitDone:
			checkRows(t, example, section+jsonSection(t, "Results of a plan"), r.out)
		case cli.ExitPlanned, cli.ExitBlocked:
			if checkRows(t, example, section, r.out); r.out == "" {
				t.Errorf("%s: exit %d without rows: %.200s", example, r.code, r.err)
			}
		default:
			t.Errorf("%s: exit %d: %s", example, r.code, r.err)
		}
	}
}

// checkRows checks that all rows have the same keys, that section has them, and that it marks
// those which hold objects.
func checkRows(t *testing.T, line, section, out string) {
	var rows []map[string]any
	if !strings.HasPrefix(out, "[") { // logs: one object on each line
		out = "[" + strings.ReplaceAll(strings.TrimSpace(out), "\n", ",") + "]"
	}
	if err := json.Unmarshal([]byte(out), &rows); err != nil {
		t.Errorf("%s: %v in %.200s", line, err, out)
	}
	first, wrong := map[any][]string{}, map[string]bool{}
	for _, row := range rows {
		keys, kind := slices.Sorted(maps.Keys(row)), any(nil)
		if strings.HasPrefix(line, "status") { // rows of all systems, with the keys of their own commands
			kind, section = row["kind"], ""
			if what, _ := kind.(string); statusRows[what] != "" {
				section = jsonSection(t, statusRows[what])
			}
			section += jsonSection(t, "status")
		}
		if first[kind] == nil {
			first[kind] = keys
		} else if !slices.Equal(first[kind], keys) {
			wrong[fmt.Sprint("(rows differ: ", first[kind], keys, ")")] = true
		}
		for key, v := range row {
			want := "`" + key + "`"
			if list, ok := v.([]any); ok && len(list) > 0 {
				v = list[0]
			}
			if _, nested := v.(map[string]any); nested {
				want += " (object"
			}
			if !strings.Contains(section, want) {
				wrong[want] = true
			}
			if v == "0001-01-01T00:00:00Z" {
				wrong["(zero time: "+key+")"] = true
			}
		}
	}
	if len(wrong) > 0 {
		t.Errorf("%s: docs/reference/json.md lacks %s", line, strings.Join(slices.Sorted(maps.Keys(wrong)), " "))
	}
}

// statusRows maps the kinds of rows in status to the command that prints the same rows.
var statusRows = map[string]string{"engine": "engines list", "change": "changes list", "install": "install list", "ring": "swift status", "sync": "sync status",
	"service": "services list", "endpoint": "endpoints list", "plugin": "plugins list", "sandbox": "sandbox list", "build": "build list", "problem": "hosts check"}

// With nothing configured, a list is empty or a usage error, as docs/reference/command-line.md says.
func TestExitCodesDocOnAnEmptyFleet(t *testing.T) {
	t.Parallel()
	doc, err := os.ReadFile("../../docs/reference/command-line.md")
	if err != nil {
		t.Fatal(err)
	}
	_, sentence, _ := strings.Cut(string(doc), "If their system is not configured, ")
	sentence, _, _ = strings.Cut(sentence, "exit with 0")
	for _, c := range listed() {
		if c.Name() != "list" {
			continue
		}
		var out, said strings.Builder
		a := newApp(cli.Options{Args: strings.Fields(pathOf(c) + " -o json"), Out: &out, Err: &said, Getenv: func(string) string { return "" }, Signals: make(chan os.Signal)})
		a.Embedded = &cli.Embedded{Fleet: &fleet.Fleet{}, Dir: t.TempDir()}
		want, rows := cli.ExitUsage, ""
		if strings.Contains(sentence, "`"+c.Parent().Name()+"`") {
			want, rows = cli.ExitDone, "[]\n"
		}
		if code := execute(t, a); code != want || out.String() != rows {
			t.Errorf("%s: exit %d, want %d: %s%s", pathOf(c), code, want, &out, &said)
		}
	}
}

// readingVerbs are the commands that change nothing.
var readingVerbs = strings.Fields(`list show status history logs check info sel sensors watts images script digest tags import
	outdated containers devices md5 nodes settled rings actions sandboxes schema version`)
