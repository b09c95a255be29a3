package command

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/views/cli"
	"ringside/views/console"
)

// pages returns the README, all of docs/ and the pages for contributors, by path.
func pages(t *testing.T) map[string]string {
	files, _ := filepath.Glob("../../docs/*/*.md")
	files = append(files, "../../.github/CONTRIBUTING.md", "../../.github/SECURITY.md")
	all := map[string]string{}
	for _, f := range append(files, "../../docs/README.md", "../../README.md", "../../CHANGELOG.md") {
		text, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		all[f] = string(text)
	}
	return all
}

var (
	shellBlock = regexp.MustCompile("(?s)```(?:sh|bash)\n(.*?)```") // TestTranscripts runs the console blocks
	inlineCode = regexp.MustCompile("`ringside ([^`\n]+)`")
	program    = regexp.MustCompile(`^(?:ringside|\./ringside|go run \.)(?: |$)`)
	shellWord  = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|[^\s'"])+`)
	quoted     = regexp.MustCompile(`'([^']*)'|"([^"]*)"`)
	link       = regexp.MustCompile(`\]\(([^):#\s]+)(?:#[^)]*)?\)`)
)

// words splits a shell line, up to a comment, pipe or redirection.
func words(line string) (out []string) {
	for _, w := range shellWord.FindAllString(line, -1) {
		if strings.ContainsAny(w[:1], "#|>&") {
			break
		}
		out = append(out, quoted.ReplaceAllString(w, "$1$2"))
	}
	return out
}

// runElsewhere lists the pages whose commands are tested separately, on real systems.
var runElsewhere = []string{
	"your-fleet.md",          // init_test.go and .ci/week
	"backups.md",             // application_linux_test.go
	"leave-it-running.md",    // unattended_linux_test.go
	"install.md",             // .ci/downloads
	"first-deploy.md",        // first_site_linux_test.go
	"domains.md",             // domains_linux_test.go
	"secrets.md",             // secrets_guide_linux_test.go
	"ci.md",                  // ci_guide_linux_test.go
	"deploy-with-haproxy.md", // first_unix_test.go
}

// imaginary is the fictional system in docs/development/adding-a-system.md.
const imaginary = "queues"

// toolCommand matches the commands in the docs that are not Ringside's: tests, CI scripts,
// and the commands that CI runs. Only scripts/pictures is run by hand.
var toolCommand = regexp.MustCompile(`^((\w+=1 )?go test .*|go (build|install) \.|export PATH=\S+|make check|\.ci/run|scripts/(release|pictures))$`)

// examples returns the arguments of the Ringside commands in a page's shell blocks.
func examples(t *testing.T, path, text string) (out [][]string) {
	for _, block := range shellBlock.FindAllStringSubmatch(text, -1) {
		for line := range strings.Lines(block[1]) {
			line = strings.TrimSpace(line)
			if name := program.FindString(line); name != "" {
				out = append(out, words(line[len(name):]))
			} else if other := strings.Join(words(line), " "); other != "" && !toolCommand.MatchString(other) && !slices.Contains(runElsewhere, filepath.Base(path)) {
				t.Errorf("%s: no test runs %q", path, other)
			}
		}
	}
	return out
}

// lookUp finds the command named by args, skipping over "demo".
func lookUp(root *cobra.Command, args []string) (*cobra.Command, []string, error) {
	c, rest, err := root.Find(args)
	if err == nil && c.Name() == "demo" {
		if len(rest) == 0 || strings.HasPrefix(rest[0], "-") || strings.HasPrefix(rest[0], "[") {
			return c, nil, nil
		}
		return root.Find(rest)
	}
	return c, rest, err
}

// isGroup reports whether a command takes only the names of its commands.
func isGroup(c *cobra.Command) bool { return c.HasSubCommands() && c.Use == c.Name() }

func newRoot() *cobra.Command {
	root := tree(newApp(cli.Options{Extra: withDemo}))
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	return root
}

// TestDocsParse checks every link, every command in a shell block, and the command and flag
// names in the prose.
func TestDocsParse(t *testing.T) {
	t.Parallel()
	root, seen := newRoot(), 0
	for path, text := range pages(t) {
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			if _, err := os.Stat(filepath.Join(filepath.Dir(path), m[1])); err != nil {
				t.Errorf("%s: broken link: %v", path, err)
			}
		}
		for _, args := range examples(t, path, text) {
			seen++
			c, rest, err := lookUp(newRoot(), args) // parsing is stateful, so don't use the shared root
			if err == nil {
				err = c.ParseFlags(rest)
			}
			if err == nil {
				err = c.ValidateArgs(c.Flags().Args())
			}
			if err != nil || isGroup(c) && c.Flags().NArg() > 0 {
				t.Errorf("%s: ringside %s: %v", path, strings.Join(args, " "), err)
			}
		}
		for _, m := range inlineCode.FindAllStringSubmatch(text, -1) {
			if unknown := unknownWord(root, words(strings.ReplaceAll(m[1], `\|`, "|"))); unknown != "" && unknown != imaginary {
				t.Errorf("%s: %s: unknown %q", path, m[0], unknown)
			}
		}
	}
	if seen < 40 {
		t.Errorf("found only %d commands", seen)
	}
}

// unknownWord returns the first command or flag in args that does not exist. It expands
// "a|b" and ignores placeholders in capitals.
func unknownWord(root *cobra.Command, args []string) string {
	if i := slices.IndexFunc(args, func(w string) bool { return strings.Contains(w, "|") }); i >= 0 {
		var unknown string
		for w := range strings.SplitSeq(args[i], "|") {
			unknown = cmp.Or(unknown, unknownWord(root, slices.Concat(args[:i], []string{w}, args[i+1:])))
		}
		return unknown
	}
	if len(args) == 0 || args[0] != strings.ToLower(args[0]) {
		return ""
	}
	c, rest, err := lookUp(root, args)
	if err != nil {
		return args[0]
	}
	c.InitDefaultHelpFlag()
	for i, w := range rest {
		name, isFlag := strings.CutPrefix(strings.Split(w, "=")[0], "--")
		if isFlag && name != "" && c.Flag(name) == nil || i == 0 && !isFlag && isGroup(c) && w == strings.ToLower(w) {
			return w
		}
	}
	return ""
}

// TestDocsRun runs the commands in shell blocks on the demo fleet, with --dry-run. The
// demo has faults, so a command may fail or be blocked, but Ringside must understand it
// and find its targets.
func TestDocsRun(t *testing.T) {
	if !labtest.Exhaustive() {
		t.Skip("takes minutes: set RINGSIDE_TEST_SWEEPS=1, or run .ci/run words")
	}
	t.Parallel()
	l, err := lab.Start(lab.Options{Speed: 1, Seed: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	ringDir, _ := rings(t)
	paths := map[string]string{"/etc/swift": ringDir, "./new": ringDir, "swiftd.conf": filepath.Join(ringDir, "swift.conf"), "saved": filepath.Join(t.TempDir(), "saved")}
	for path, text := range pages(t) { // one at a time, since the BMCs allow few sessions
		if slices.Contains(runElsewhere, filepath.Base(path)) {
			continue
		}
		dir := t.TempDir()
		b := &bench{lab: l, env: map[string]string{"XDG_STATE_HOME": dir, "HOME": dir, "TERM": "dumb"}}
		if filepath.Base(path) == "changes.md" {
			b.change = func(f *fleet.Fleet) { _, _ = l.AddChanges(f) } // the examples need these changes
		}
		if filepath.Base(path) == "instances.md" {
			b.change = func(f *fleet.Fleet) { _ = l.AddClouds(f) }
		}
		if filepath.Base(path) == "installs.md" {
			b.change = func(f *fleet.Fleet) { _ = l.AddInstalls(f) }
		}
		if filepath.Base(path) == "builds.md" {
			b.change = func(f *fleet.Fleet) { b.builder, _ = l.AddBuilds(f) }
		}
		if filepath.Base(path) == "endpoints.md" {
			b.change = func(f *fleet.Fleet) { _ = l.AddEndpoints(f) }
		}
		if filepath.Base(path) == "images.md" {
			b.change = l.AddStock
		}
		if filepath.Base(path) == "sandboxes.md" {
			b.change = func(f *fleet.Fleet) { _ = l.AddSandboxes(f) }
		}
		for _, args := range examples(t, path, text) {
			line := strings.Join(args, " ")
			c, _, err := lookUp(newRoot(), args)
			if err != nil || c.Name() == "demo" { // the demo console needs a terminal; see views/console
				continue
			}
			if len(args) > 0 && args[0] == "demo" {
				args = args[1:]
			}
			for i, w := range args {
				args[i] = cmp.Or(paths[w], w)
			}
			if c.Flags().Lookup("rings") != nil && !slices.Contains(args, "--rings") && !strings.HasPrefix(line, "demo ") {
				args = append(args, "--rings", ringDir)
			}
			if i := slices.Index(args, "--wait"); i >= 0 && c.Name() == "settled" { // the demo's rings never settle
				args[i+1] = "1s"
			}
			if c.Name() == "init" {
				args = append(args, filepath.Join(dir, "ringside.yaml"))
			} else if !strings.HasPrefix(line, "hold ") { // a later example releases the hold
				args = slices.Insert(args, min(len(args), strings.Count(c.CommandPath(), " ")), "--dry-run")
			}
			if strings.HasPrefix(line, "containers ") { // a slow engine must not look like an unknown name
				args = append(args, "--read-timeout", "1m")
			}
			r := b.run(t, args...)
			// A usage error prints no output; "swift check" also exits with 2, for CRITICAL.
			if r.code == cli.ExitCrash || r.code == cli.ExitUsage && r.out == "" && !strings.Contains(r.err, console.ErrNoTerminal.Error()) {
				t.Errorf("%s: ringside %s: exit %d: %s", path, line, r.code, r.err)
			}
			if slices.Contains(args, "--yes") && !slices.Contains(args, "--accept") && c.Name() != "init" {
				t.Errorf("%s: ringside %s passes every warning; add --accept none", path, line)
			}
			t.Logf("exit %d: ringside %s: %.100s", r.code, line, r.err)
		}
	}
}
