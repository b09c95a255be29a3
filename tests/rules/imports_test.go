package rules

import (
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// layer specifies which of our packages may be imported by the packages under a path. A
// package belongs to the first layer whose path contains it.
type layer struct {
	path string   // such as "views/kit"; includes subpackages
	may  []string // paths, including subpackages; "." is the layer itself
}

var layers = []layer{
	{"keymap", nil},
	{"views/kit", []string{".", "backends/base/logline"}},
	{"views/console", []string{".", "actions", "backends", "keymap", "views/kit", "views/screen"}},
	{"views/command", []string{".", "actions", "backends", "keymap", "views"}},
	{"views/demo", []string{".", "actions", "backends", "views/cli", "views/console", "views/screen"}},
	{"views/cli", []string{".", "actions", "backends", "views/kit", "views/screen", "views/console", "views/hosts", "views/runs"}},
	{"views/screen", []string{".", "actions", "backends", "keymap", "views/kit"}},
	{"views", []string{".", "actions", "backends", "keymap", "views/kit", "views/screen"}}, // systems, which never import each other
	{"actions/problem", []string{"actions", "backends/base", "backends/fleet", "backends/bmc/bmcstate"}},
	{"actions", []string{".", "backends"}},
	{"backends/base/poll", []string{"backends/base", "backends/fleet"}}, // it makes readings
	{"backends/base", []string{"."}},
	{"backends/fleet", []string{".", "backends/base"}},
	{"backends/watch", []string{".", "backends/base", "backends/fleet"}},
	{"backends/lab", []string{".", "backends/base", "backends/fleet"}},
	{"backends/build", []string{".", "backends/base", "backends/fleet", "backends/watch", "backends/docker"}},
	{"backends/sandbox", []string{".", "backends/base", "backends/fleet", "backends/watch", "backends/docker", "backends/cloud", "backends/build"}},
	{"backends/docker", []string{".", "backends/base", "backends/fleet", "backends/watch", "backends/ssh"}},
	{"backends/sitecheck", []string{"backends/base", "backends/fleet"}},
	{"backends/endpoint", []string{".", "backends/base", "backends/fleet", "backends/watch", "backends/sitecheck"}},
	{"backends/webserver", []string{".", "backends/base", "backends/fleet", "backends/watch", "backends/ssh", "backends/sitecheck"}},
	{"backends/logs", []string{"backends/base", "backends/fleet", "backends/ssh", "backends/docker", "backends/webserver"}},
	{"backends/traffic", []string{".", "backends/base", "backends/fleet", "backends/watch", "backends/ssh", "backends/sitecheck"}},
	{"backends/swift", []string{".", "backends/base", "backends/fleet", "backends/watch", "backends/ssh"}},
	{"backends", []string{".", "backends/base", "backends/fleet", "backends/watch"}},
	{"", []string{"backends/base/heap", "backends/lab", "views/cli", "views/command", "views/console", "views/demo"}}, // main.go
}

// actionsOrder is the order of the folders in actions, lowest first. None imports a later one.
// A maintenance works on all systems at once, so it needs all their clients.
var actionsOrder = []string{"problem", "reading", "planning", "store", "running", "monitoring", "each system", "clients", "maintenance"}

// rankInActions returns a package's place in that order.
func rankInActions(path string) int {
	if path == "actions" {
		return -1
	}

	folder := strings.Split(path, "/")[1]
	if !slices.Contains(actionsOrder, folder) {
		folder = "each system"
	}
	return slices.Index(actionsOrder, folder)
}

// breach returns the reason one package must not import another, or "" if it may.
func breach(from, to string) string {
	const module = "ringside"
	f, inside := ours(from, module)
	t, local := ours(to, module)
	if !inside || !local {
		return ""
	}
	if below(t, "backends/lab") && !below(f, "backends/lab") && f != "" {
		return "only main.go and tests import the lab"
	}
	if below(t, "views/demo") && f != "" {
		return "only main.go knows that there is a demo"
	}
	if f == "actions" && !below(t, "backends/base") && !below(t, "backends/fleet") && t != "backends/watch" {
		return "the core knows no system"
	}
	if below(f, "actions") && below(t, "actions") && rankInActions(t) > rankInActions(f) {
		return "imports within actions follow this order: " + strings.Join(actionsOrder, " ← ")
	}
	if t == "" {
		return "main is the top"
	}
	if strings.HasSuffix(t, "/cli") && t != "views/cli" && f != "views/command" {
		return "only views/command imports a system's commands"
	}
	if (t == "views/cli" || t == "views/cli/logs" || t == "views/runs") && strings.HasSuffix(f, "/cli") {
		return ""
	}
	for _, l := range layers {
		if !below(f, l.path) {
			continue
		}
		self := l.path
		if l.path == "views" || l.path == "backends" { // each subpackage is a separate layer
			self = strings.Join(strings.SplitN(f+"///", "/", 3)[:2], "/")
		}
		for _, m := range l.may {
			if m == "." && below(t, self) || m != "." && below(t, m) {
				return ""
			}
		}
		return "the layer " + l.path + " may import only " + strings.Join(l.may, ", ")
	}
	return "no layer holds it"
}

// ours returns path relative to the module.
func ours(path, module string) (string, bool) {
	if path == module {
		return "", true
	}
	return strings.CutPrefix(path, module+"/")
}

func below(path, dir string) bool {
	return dir == "" && path == "" || dir != "" && (path == dir || strings.HasPrefix(path, dir+"/"))
}

func TestBreach(t *testing.T) {
	for _, c := range []struct {
		from, to string
		allowed  bool
	}{
		{"views/kit", "fmt", true},
		{"views/kit", "ringside/keymap", false},
		{"views/kit", "ringside/backends/fleet", false},
		{"views/kit/kittest", "ringside/views/kit", true},
		{"keymap", "ringside/actions", false},
		{"views/home", "ringside/views/screen", true},
		{"views/home", "ringside/views/containers", false},
		{"views/containers", "ringside/backends/docker", true},
		{"views/runs", "ringside/views/console", false},
		{"views/screen", "ringside/views/home", false},
		{"views/console", "ringside/views/home", false},
		{"views/console", "ringside/views/screen", true},
		{"views/command", "ringside/views/home", true},
		{"views/swift/cli", "ringside/views/cli", true},
		{"views/swift/cli", "ringside/views/swift", true},
		{"views/swift/cli", "ringside/views/power/cli", false},
		{"views/swift", "ringside/views/cli", false},
		{"views/cli", "ringside/views/hosts/cli", false},
		{"views/command", "ringside/backends/lab", false},
		{"actions/containers", "ringside/backends/docker", true},
		{"actions/containers", "ringside/actions", true},
		{"actions/problem", "ringside/backends/bmc", false},
		{"actions/problem", "ringside/actions/planning/livestate", false},
		{"actions/monitoring/causes", "ringside/actions/services", false},
		{"actions/reading/deployed", "ringside/actions/planning/impact", false},
		{"actions/planning/impact", "ringside/actions/reading/deployed", true},
		{"actions/planning/guards", "ringside/actions/store/ledger", false},
		{"actions/store/team", "ringside/actions/running/runner", false},
		{"actions/running/health", "ringside/actions/monitoring/alerts", false},
		{"actions/power", "ringside/actions/clients", false},
		{"actions/clients", "ringside/actions/power", true},
		{"actions", "ringside/views/kit", false},
		{"actions", "ringside/backends/docker", false},
		{"actions", "ringside/backends/fleet", true},
		{"views/command", "ringside/views/demo", false},
		{"backends/docker", "ringside/backends/base/safe", true},
		{"backends/docker", "ringside/backends/watch", true},
		{"backends/watch", "ringside/backends/docker", false},
		{"backends/docker/wire", "ringside/backends/docker", true},
		{"backends/fleet", "ringside/backends/docker", false},
		{"backends/base/retry", "ringside/backends/fleet", false},
		{"actions/planning/impact", "ringside/backends/docker", true},
		{"backends/watch", "ringside/actions", false},
		{"backends/lab", "ringside/backends/docker", false},
		{"backends/lab", "ringside/backends/lab/bmc", true},
		{"backends/lab/bmc", "ringside/backends/bmc", false},
		{"", "ringside/backends/lab", true},
		{"", "ringside/actions", false},
	} {
		from := strings.TrimSuffix("ringside/"+c.from, "/")
		if why := breach(from, c.to); (why == "") != c.allowed {
			t.Errorf("%s imports %s: %q", from, c.to, why)
		}
	}
}

// TestImports checks that every package follows the layering rules. Tests may import
// anything.
func TestImports(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("go", "list", "-json=ImportPath,Imports", root+"...").Output()
	if err != nil {
		t.Fatal(err)
	}
	seen := 0
	var used []string
	for d := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p struct {
			ImportPath string
			Imports    []string
		}
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		seen++
		used = append(used, p.Imports...)
		if testOnly(p.ImportPath) {
			continue
		}
		for _, to := range p.Imports {
			if testOnly(to) {
				t.Errorf("%s imports %s, which is for tests", p.ImportPath, to)
			}
			if !strings.HasPrefix(p.ImportPath, "ringside/views") && (strings.Contains(to, "spf13/cobra") || strings.Contains(to, "bubbletea")) && p.ImportPath != "ringside/keymap" {
				t.Errorf("%s imports %s: plans must run without a terminal", p.ImportPath, to)
			}
			if why := breach(p.ImportPath, to); why != "" {
				t.Errorf("%s imports %s: %s", p.ImportPath, to, why)
			}
		}
	}
	if seen < 20 || !slices.Contains(used, "ringside/backends/lab") {
		t.Errorf("%d packages were looked at: the test does not see the program", seen)
	}
}

// testOnly reports whether a package exists only for tests, such as kittest or ptytest.
func testOnly(path string) bool {
	return strings.HasPrefix(path, "ringside/") && strings.HasSuffix(path, "test")
}
