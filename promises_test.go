package main

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write docs/safety.md anew")

// areas lists the sections of docs/safety.md in order.
var areas = []struct{ name, title string }{
	{"consent", "A run does only what was accepted"},
	{"strangers", "Strangers stay out"},
	{"secrets", "Secrets stay in"},
	{"bounds", "Nothing outside can exhaust Ringside"},
	{"way back", "The way back is always open"},
	{"gate", "A gate tests the new release"},
	{"data", "Stored data keeps its copies"},
}

// TestPromises keeps docs/safety.md as the tests say: each promise stands above the
// test that holds it, as a line "Promise (AREA): what users can rely on."
func TestPromises(t *testing.T) {
	const file = "docs/safety.md"
	held := promises(t)
	var b strings.Builder
	b.WriteString("# Safety\n\nWhat you can rely on, and the test that holds each promise. This page is made from the tests: `go test . -run Promises -update`.\n")
	for _, a := range areas {
		if len(held[a.name]) == 0 {
			t.Errorf("no test promises anything about %q", a.name)
		}
		slices.Sort(held[a.name])
		fmt.Fprintf(&b, "\n## %s\n\n%s", a.title, strings.Join(held[a.name], ""))
		delete(held, a.name)
	}
	b.WriteString(simulation)
	for name, lost := range held {
		t.Errorf("%q is no area: %s", name, lost)
	}
	if *update {
		if err := os.WriteFile(file, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if have, err := os.ReadFile(file); err != nil || string(have) != b.String() {
		t.Errorf("%s is stale (%v): go test . -run Promises -update", file, err)
	}
}

// simulation is the last section of docs/safety.md.
const simulation = `
## Sequences of commands and accidents

A [simulation](development.md#the-simulation) runs the real command line against two engines, a service behind two HAProxies, five hosts and two sandboxes. Some sequences add a Compose project, images and volumes that cannot be had again, an OpenStack cloud, two registries, canaries, rolling maintenance, or a Swift cluster whose nodes have BMCs and daemons. The lab, not Ringside's output, says what happened. An override excuses a command from most of these, but from a hold or the loss of a partition only if its plan showed that very one:

1. No container, volume or image is removed that the confirmed plan did not name or create. No recreate starts a container beside its successor on the same volumes, and no undisturbed run starts a second writer on a volume or directory without a warning. No image that no registry has is removed without a warning. No instance is changed that the plan did not name, and no tag loses an image that was pushed after the plan, except to a sync. No sandbox is reaped before its end, and no event log is cleared unsaved. No host is switched that the plan did not name, unless it said "not checked". No host with a known system is erased unreleased (Ringside may miss one that came up while SSH was unreachable), and no install cuts the power of a host that it has booted, unless that host is reinstalling itself. No undisturbed power action boots a host from the network without saying that it may.
2. No change reaches a host, engine, container or instance that was on hold when the step, its all-or-nothing group or the rollback of a service began, or a host that was put on hold while it waited for its install. Locking or settling a service and extending a sandbox are exceptions. Two runs never take turns on one container, instance, proxy or power switch, except to promote or abort a canary.
3. No proxy loses its last server through a plan that gave no warning about the service. No swap sends users to a release that fails its health requests, even now and then, or, while every server answers, to another release than its plan named. No run sends them back past a contract migration, unless only another account knows of it and no engine answers, which the plan says. No container loses the network that it shares with another through an undisturbed run whose plan did not name it. No partition loses its write quorum or becomes unreadable through a power action or a stopped daemon, unless the plan warned of that very loss or another node failed during that wave.
4. If nothing else happened meanwhile, a command that succeeds has had its effect: the state of the container, instance, daemon or tag, the host's power, the new system and its boot mode, the live and saved colour, and a good release. A container that is reported as restored keeps running. One that was stopped stays down at the next boot, unless the plan said otherwise. No recreate starts on a new, empty volume without a warning, and no missing external volume is created.
5. Once the faults end, every unfinished run can be resumed or rolled back, if need be with an override. After a swap, a rollback reaches the old colour if that is alive, even while engines are silent and the proxies report no health checks.
6. No planted password appears in any output or state file.
7. A canary whose pages all fail gets no more than its first share, unless someone promotes it. No plan stops a canary's container without a warning. A canary that is left behind shows in the status with its share, and a rollback ends it.
8. Rolling maintenance reboots no host twice or while it is on hold, and none while another host with the same partitions is down, lacks a disk or is still avoided by the proxy.

It does not cover:

- builds, endpoints, test results, EC2 and libvirt;
- what a command does on a host, and the daemons that a change restarts;
- a push during a run that writes the same tag: registries have no conditional write;
- the console, IPMI, TLS, nginx, Caddy, Traefik, and engines or proxies behind ssh;
- single failed requests while a colour still has a server;
- harm that shows only later, such as a lost restart policy, a lost way back, or an outage at a proxy's next reload; written sequences check the known cases;
- clocks that go back;
- ring pushes, and data that is lost with a single Swift disk: only whole nodes count;
- an engine that hangs at the first ping: a silent engine drops that connection instead;
- a power cut in the middle of a write to a file;
- a second Unix account: the two operators have their own state directories, but one user ID.
`

var sentence = regexp.MustCompile(`^[A-Z].*\.$`)

var promise = regexp.MustCompile(`(?m)^Promise \(([a-z ]+)\): (.+)$`)

// promises collects the promises from all tests and groups them by area. Each is formatted
// as a line of docs/safety.md.
func promises(t *testing.T) map[string][]string {
	held := map[string][]string{}
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, decl := range f.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok || fn.Doc == nil {
				continue
			}
			for _, m := range promise.FindAllStringSubmatch(fn.Doc.Text(), -1) {
				if !strings.HasPrefix(fn.Name.Name, "Test") {
					t.Errorf("%s: %s promises, but is no test", path, fn.Name.Name)
				}
				if !sentence.MatchString(m[2]) {
					t.Errorf("%s: %s promises no whole sentence: %s", path, fn.Name.Name, m[2])
				}
				held[m[1]] = append(held[m[1]], fmt.Sprintf("- %s (`%s` in `%s`)\n", m[2], fn.Name.Name, filepath.ToSlash(filepath.Dir(path))))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return held
}
