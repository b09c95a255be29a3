package command

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/changes"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh/sshtest"
	"ringside/views/cli"
)

// inspectSources calls visit with each node of the program's files under the given folders.
func inspectSources(t *testing.T, folders []string, visit func(at token.Position, n ast.Node) bool) {
	files, top := token.NewFileSet(), os.DirFS("../..")
	for _, folder := range folders {
		err := fs.WalkDir(top, folder, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
				return err
			}
			file, err := parser.ParseFile(files, "../../"+name, nil, parser.SkipObjectResolution)
			if err == nil {
				ast.Inspect(file, func(n ast.Node) bool { return n != nil && visit(files.Position(n.Pos()), n) })
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// mentionsCommands lists the files whose strings name a command without recommending it as data.
var mentionsCommands = map[string]string{
	"actions/monitoring/alerts/alerts.go":   "says that serve is running",
	"actions/store/team/database/schema.go": "PostgreSQL stores this text, and raises it for every release",
}

func TestActionsRecommendCommandsOnlyAsAdvice(t *testing.T) {
	t.Parallel()
	next := []string{"%", "--", `"$`} // the command may be filled in
	for _, c := range newRoot().Commands() {
		for _, name := range append([]string{c.Name()}, c.Aliases...) {
			next = append(next, name+`\b`)
		}
	}
	command := regexp.MustCompile(`ringside (` + strings.Join(next, "|") + `)`)

	excused := map[string]bool{}
	inspectSources(t, []string{"actions"}, func(at token.Position, n ast.Node) bool {
		text, ok := n.(*ast.BasicLit)
		switch file := strings.TrimPrefix(at.Filename, "../../"); {
		case !ok || !command.MatchString(text.Value):
		case mentionsCommands[file] != "":
			excused[file] = true
		default:
			t.Errorf("%s: %s; make the command with advice.Action or advice.Command", at, text.Value)
		}
		return true
	})
	if len(excused) != len(mentionsCommands) {
		t.Errorf("found commands in %v, want them in all of %v", excused, mentionsCommands)
	}
}

// adviceIn evaluates an expression that makes advice, with "1" for each value that is not a
// literal. It returns nil for any other expression, and for advice whose command is a variable.
func adviceIn(n ast.Node) *advice.Advice {
	call, ok := n.(*ast.CallExpr)
	if !ok || len(call.Args) == 0 {
		return nil
	}
	method, ok := call.Fun.(*ast.SelectorExpr)
	if _, literal := call.Args[0].(*ast.BasicLit); !ok || !literal {
		return nil
	}

	var args []string
	for _, arg := range call.Args {
		text, err := strconv.Unquote(types.ExprString(arg))
		if err != nil {
			text = "1"
		}
		args = append(args, text)
	}

	switch base := adviceIn(method.X); {
	case types.ExprString(method) == "advice.Command":
		return advice.Command(args[0], args[1:]...)
	case types.ExprString(method) == "advice.Action":
		return advice.Action(args[0], slices.Repeat([]fleet.Target{{Name: "1"}}, len(args)-1)...)
	case base == nil:
	case method.Sel.Name == "With":
		return base.With(args[0], args[1])
	case method.Sel.Name == "WithFlag":
		return base.WithFlag(args[0])
	case method.Sel.Name == "Needing":
		return base.Needing(args[0])
	}
	return nil
}

// parseAdvice passes the command line of advice through the parser.
func parseAdvice(a *advice.Advice) error {
	c, rest, err := newRoot().Find(words(a.String())[1:])
	if err != nil {
		return err
	}
	if pathOf(c) != a.Command || isGroup(c) {
		return fmt.Errorf("it leads to %q", c.CommandPath())
	}
	if err := c.ParseFlags(rest); err != nil {
		return err
	}
	return c.ValidateArgs(c.Flags().Args())
}

// fitsAction returns an error unless the console can make a plan of the advice.
func fitsAction(registry *actions.Registry, a *advice.Advice) error {
	action, ok := registry.Get(a.Action)
	if !ok || len(a.Targets) == 0 {
		return errors.New("it needs a known action and a target")
	}
	for _, arg := range action.Args {
		missing := arg.Required && a.Args[arg.Name] == ""
		if missing != slices.Contains(a.Needs, arg.Name) {
			return fmt.Errorf("it must need %s exactly if that is required and not given", arg.Name)
		}
	}
	return nil
}

func TestAllAdviceParses(t *testing.T) {
	t.Parallel()
	registry := newApp(cli.Options{}).Actions
	seen := map[string]bool{}
	inspectSources(t, []string{"backends", "actions", "views"}, func(at token.Position, n ast.Node) bool {
		a := adviceIn(n)
		if a == nil || seen[a.String()] {
			return a == nil
		}
		seen[a.String()] = true

		err := parseAdvice(a)
		if err == nil && a.Action != "" {
			err = fitsAction(registry, a)
		}
		if err != nil {
			t.Errorf("%s: %s: %v", at, a, err)
		}
		return false
	})
	if len(seen) < 25 {
		t.Errorf("found only %d kinds of advice: the test does not see the program", len(seen))
	}
}

// The follow-up of a run may be any action.
func TestEveryActionCanBeAdvised(t *testing.T) {
	t.Parallel()
	root := newRoot()
	for _, action := range newApp(cli.Options{}).Actions.All("") {
		if action.ID == changes.PreviewID { // no command of its own: it is "apply --dry-run"
			continue
		}
		command := advice.Action(action.ID).Command
		if c, _, err := root.Find(strings.Fields(command)); err != nil || pathOf(c) != command {
			t.Errorf("%s is spelled %q, which leads to %q (%v)", action.ID, command, c.CommandPath(), err)
		}
	}
}

func TestASwitchInAFollowUpTakesNoValue(t *testing.T) {
	t.Parallel()
	registry := newApp(cli.Options{}).Actions
	for _, action := range registry.All("") {
		for _, arg := range action.Args {
			if !arg.Flag || action.ID == changes.PreviewID {
				continue
			}

			line := registry.Advise(actions.Next{Action: action.ID, Args: actions.Args{arg.Name: "true"}})
			c, rest, _ := newRoot().Find(line.Argv())
			if err := c.ParseFlags(rest); err != nil || c.Flags().NArg() > 0 || !c.Flags().Changed(arg.Name) {
				t.Errorf("%s: got the operands %q and the error %v, want only --%s set", line, c.Flags().Args(), err, arg.Name)
			}
		}
	}
}

// Views and backends also spell commands in plain text.
func TestCommandsInMessagesHaveTheirFlags(t *testing.T) {
	t.Parallel()
	command := regexp.MustCompile(`(?:ringside|: %s)((?: [\w%./:=@\[\]-]+)+)`)
	root, count := newRoot(), 0

	inspectSources(t, []string{"backends", "views"}, func(at token.Position, n ast.Node) bool {
		text, ok := n.(*ast.BasicLit)
		if !ok {
			return true
		}
		for _, found := range command.FindAllStringSubmatch(text.Value, -1) {
			c, rest, err := root.Find(strings.Fields(found[1]))
			if isProse := err != nil || c == root; isProse || c.Name() == "demo" {
				continue
			}

			count++
			for _, word := range rest {
				if word == "--" {
					break
				}
				name, isFlag := strings.CutPrefix(strings.TrimRight(word, ".:"), "--")
				name, _, _ = strings.Cut(name, "=")
				if isFlag && name != "help" && !strings.Contains(name, "%") && c.Flag(name) == nil {
					t.Errorf("%s: %q: %s has no --%s", at, found[0], c.CommandPath(), name)
				}
			}
		}
		return true
	})
	if count < 25 {
		t.Errorf("found only %d commands: the test does not see the program", count)
	}
}

// advisedIn returns the command lines that the rows of JSON output recommend.
func advisedIn(t *testing.T, out string) (lines []string) {
	t.Helper()
	var rows []struct{ Advice []struct{ Argv []string } }
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&rows); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	for _, row := range rows {
		for _, a := range row.Advice {
			lines = append(lines, strings.Join(a.Argv, " "))
		}
	}
	return lines
}

// followAdvice waits until status recommends a command, runs it, and checks that this was the cure.
func followAdvice(t *testing.T, run func(line string) result, want string) {
	t.Helper()
	var status result
	defer func() { t.Logf("the last status: %+v", status) }()
	advised := func() bool {
		status = run("status -o json")
		return slices.Contains(advisedIn(t, status.out), want)
	}

	sshtest.Until(t, "the advice "+want, advised)
	if r := run(want + " --yes --reason advised"); r.code != cli.ExitDone {
		t.Fatalf("%s: %+v", want, r)
	}
	if advised() {
		t.Errorf("status still recommends %s", want)
	}
}

func TestAdviceCuresAService(t *testing.T) {
	t.Parallel()
	b := newServicesBehind(t, 2)
	run := func(line string) result { return b.line(t, line) }
	b.change = func(f *fleet.Fleet) { f.Services[0].Hold = time.Millisecond }
	if r := run("deploy web 2 --swap --yes --reason x"); r.code != cli.ExitDone {
		t.Fatalf("deploy: %+v", r)
	}

	proxy := b.lab.Proxies("web")[1]
	proxy.Refuse("Permission denied")
	if r := run("rollback web --yes --reason x"); r.code != cli.ExitFailed {
		t.Fatalf("a rollback without one proxy: %+v", r)
	}
	proxy.Refuse("")
	followAdvice(t, run, "services settle web")
	followAdvice(t, run, "retire web")
}

func TestAdviceCuresDaemons(t *testing.T) {
	b := newDaemonBench(t)
	run := func(line string) result { return b.run(strings.Fields(line)...) }
	t.Cleanup(func() { run("units stop h[1-2]/d --yes --reason x") })
	followAdvice(t, run, "units start h[1-2]/d")

	b.want(0, "units stop h1/d --yes --reason x")
	b.want(0, "hold add h1/d --reason repair")
	b.want(0, "units start h1/d --override test --yes --reason x")
	followAdvice(t, run, "units stop h1/d")
}

func TestAdviceUnblocksAPlan(t *testing.T) {
	t.Parallel()
	b := newServices(t)
	follow := func(blocked, want string) {
		t.Helper()
		r := b.line(t, blocked+" --dry-run -o json")
		if r.code != cli.ExitBlocked || !slices.Contains(advisedIn(t, r.out), want) {
			t.Fatalf("%s: got %+v, want it blocked with the advice %s", blocked, r, want)
		}
		if r := b.line(t, strings.Replace(want, "IMAGE", "2", 1)+" --yes --reason advised"); r.code != cli.ExitDone {
			t.Fatalf("%s: %+v", want, r)
		}
		if r := b.line(t, blocked+" --dry-run"); r.code != cli.ExitPlanned {
			t.Fatalf("%s after %s: %+v", blocked, want, r)
		}
	}

	follow("swap web", "deploy web --image IMAGE") // an error: there is no plan yet

	if err := os.WriteFile(b.lab.Proxies("web")[0].MapFile(), []byte("web.example be_web_green\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	follow("swap web", "services settle web")
}

func TestAFailedStepReportsItsAdvice(t *testing.T) {
	t.Parallel()
	b := newServices(t)
	if r := b.line(t, "deploy web 2 --swap --yes --reason x"); r.code != cli.ExitDone {
		t.Fatalf("deploy: %+v", r)
	}

	b.lab.Proxies("web")[0].Refuse("Permission denied")
	r := b.line(t, "rollback web --yes --reason x -o json")
	if want := "services settle web"; !slices.Contains(advisedIn(t, r.out), want) {
		t.Errorf("got %+v, want the advice %s", r, want)
	}
}
