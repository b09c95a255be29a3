package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/changes"
	"ringside/backends/fleet/advice"
	"ringside/backends/lab/labtest"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/screen"
)

// typeIn runs words as the console does after ":".
func (w *demoWorld) typeIn(t *testing.T, words []string) (plan any, out string, code int) {
	file, err := os.Create(t.TempDir() + "/out") // commands print from several goroutines
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	request, code := newShell(w.App).Run(t.Context(), words, file, 76)
	text, _ := os.ReadFile(file.Name())
	return request.Plan, string(text), code
}

// stepsOf builds the plan that the console would show, and returns its steps.
func (w *demoWorld) stepsOf(t *testing.T, act screen.Act) (steps []string, err error) {
	p, err := w.Actions.Build(t.Context(), w.Env(w.Fleet, func() *watch.State { return w.whole }, "console"), act.Action, act.Targets, act.Args)
	for i := 0; err == nil && i < len(p.Steps); i++ {
		steps = append(steps, unrepeatable.ReplaceAllString(p.Steps[i].Name, ""))
	}
	return steps, err
}

// unrepeatable matches what differs between any two plans: run IDs, times and random names.
var unrepeatable = regexp.MustCompile(`\b1[0-9a-z]{12}\b|\d{8}-\d+|\d\d:\d\d(:\d\d)?|\b[A-Z2-7]{26}\b`)

func TestConsoleSpeaksTheCommandLine(t *testing.T) {
	labtest.Slow(t)
	if testing.Short() {
		t.Skip("it reads the demo's fleet for every action")
	}
	t.Parallel()
	w := newDemoWorld(t)
	t.Run("every action", w.checkEveryActionIsReachable)
	t.Run("every problem", w.checkEveryProblemHasANextStep)
	t.Run("completion", w.checkCompletion)
	t.Run("examples", w.checkExamplesGiveTheSamePlan)
	t.Run("reboots that are due", w.checkRebootDue)
	t.Run("reload", w.checkEveryPageKeepsItsPlace)
	t.Run("refusals", w.checkRefusals)
}

// The command that a plan shows leads to the same order, and in a shell to the same steps.
// TestMonotony sees to it that every action
// has a wish.
func (w *demoWorld) checkEveryActionIsReachable(t *testing.T) {
	shell := newShell(w.App)
	sample := labtest.OneIn(5)
	for _, wish := range wishes {
		if sample.Skips() {
			continue
		}
		order, err := w.orderOf(strings.ReplaceAll(wish, "HOST", "sw004"))
		if err != nil {
			t.Fatal(err)
		}

		words := shell.Spell(order)
		plan, out, code := w.typeIn(t, words)
		got, _ := plan.(screen.Act)
		if order.Action == changes.PreviewID && code == cli.ExitPlanned { // it has no plan to confirm
			continue
		}
		if got.Action != order.Action {
			t.Errorf("%.200q leads to %q, want %s; exit %d: %.300s", words, got.Action, order.Action, code, out)
		} else if again := shell.Spell(actions.Order(got)); !hasAll(again, words) {
			t.Errorf("%q leads to the plan of %q", words, again)
		}

		shown, err := w.stepsOf(t, screen.Act(order))
		inShell, _ := w.stepsOf(t, got)
		if os.Getenv("RINGSIDE_TEST_ALL") != "" && order.Action != changes.ApplyID { // whose --dry-run is a preview
			inShell = w.stepsInShell(t, words) // it reads the fleet again
		}
		if !slices.Equal(inShell, shown) {
			t.Errorf("%.200q has the steps %q in a shell, but %q in the console (%v)", words, inShell, shown, err)
		}
	}
}

func hasAll(words, wanted []string) bool {
	return !slices.ContainsFunc(wanted, func(word string) bool { return !slices.Contains(words, word) })
}

func (w *demoWorld) checkEveryProblemHasANextStep(t *testing.T) {
	snap := screen.NewPainter(w.Fleet, w.Systems()).Paint(w.whole, screen.Ledger{}, w.now)
	if len(snap.Problems) < 10 {
		t.Fatalf("the demo has only %d problems", len(snap.Problems))
	}

	for _, p := range snap.Problems {
		switch next := w.Systems().NextStep(w.Fleet, p).Msg.(type) {
		case screen.Act:
			action, _ := w.Actions.Get(next.Action)
			asksFirst := slices.ContainsFunc(action.Args, func(arg actions.Arg) bool { return arg.Required || arg.Suggest != nil })
			if _, err := w.stepsOf(t, next); err != nil && !asksFirst {
				t.Errorf("%s: its cure has no plan: %v", p.ID, err)
			}
		case screen.Command:
			if _, known := newShell(w.App).Recognise(next); !known {
				t.Errorf("%s: %q is no command", p.ID, next)
			}
		case screen.Go, screen.Logs:
		default:
			t.Errorf("%s has no next step", p.ID)
		}
	}
}

func (w *demoWorld) checkCompletion(t *testing.T) {
	for line, want := range map[string]string{"pow": "power", "power cy": "cycle", "reboot sw017": "sw017", "power on --pa": "--pause", "power on --site tok": "tokyo", "do ti": "ticket"} {
		words := strings.Fields(line)
		if got := newShell(w.App).Complete(t.Context(), words[:len(words)-1], words[len(words)-1]); len(got) != 1 || got[0].Value != want {
			t.Errorf("%q: got %v, want %s", line, got, want)
		}
	}
}

func (w *demoWorld) checkExamplesGiveTheSamePlan(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("takes minutes; set RINGSIDE_TEST_ALL=1")
	}

	var changing []string
	for _, action := range w.Actions.All("") {
		changing = append(changing, advice.Action(action.ID).Command)
	}
	compared := 0
	walk(newRoot(), func(c *cobra.Command) {
		for line := range strings.Lines(c.Example) {
			typed := slices.DeleteFunc(words(line)[1:], func(word string) bool { return word == "--dry-run" })
			if usage, _ := newShell(w.App).Recognise(typed); slices.Contains(changing, pathOf(c)) && !usage.Terminal && !slices.Contains(typed, "--watch") {
				compared += w.compareWithShell(t, typed)
			}
		}
	})
	if t.Logf("%d examples have a plan", compared); compared < 50 {
		t.Error("want at least 50")
	}
}

// stepsInShell returns the steps that a process of its own plans for the words.
func (w *demoWorld) stepsInShell(t *testing.T, typed []string) (steps []string) {
	var out bytes.Buffer
	alone := newApp(cli.Options{Args: append([]string{"--dry-run", "-o", "json", "--read-timeout", "1m"}, typed...), Out: &out, Err: io.Discard, Getenv: w.Getenv, Signals: make(chan os.Signal)})
	alone.Embedded = w.Embedded
	execute(t, alone)

	var rows []struct{ Type, Text string }
	_ = json.Unmarshal(out.Bytes(), &rows) // an example may name what the demo lacks
	for _, row := range rows {
		if row.Type == "step" {
			steps = append(steps, unrepeatable.ReplaceAllString(row.Text, ""))
		}
	}
	return steps
}

// compareWithShell returns 1 if the words have a plan in a shell.
func (w *demoWorld) compareWithShell(t *testing.T, typed []string) int {
	want := w.stepsInShell(t, typed)
	if want == nil {
		return 0
	}

	plan, said, _ := w.typeIn(t, typed)
	act, _ := plan.(screen.Act)
	if got, err := w.stepsOf(t, act); !slices.Equal(got, want) {
		t.Errorf("%q: got %q (%v %s), want %q", typed, got, err, said, want)
	}
	return 1
}

func (w *demoWorld) checkRebootDue(t *testing.T) {
	plan, out, _ := w.typeIn(t, strings.Fields("hosts maintain sw[199-202] --reboot-due --read-timeout 1m"))
	if got, _ := plan.(screen.Act); fmt.Sprint(got.Targets) != "[sw201 sw202]" {
		t.Errorf("got %v, want the two hosts with a newer kernel: %s", got.Targets, out)
	}
}

func (w *demoWorld) checkRefusals(t *testing.T) {
	w.Flags.ReadOnly = true
	for line, want := range map[string]int{
		"hold add sw001 --reason x --read-only=false": cli.ExitBlocked, "sandbox up eval -o env": cli.ExitBlocked, "do ticket sw001 --yes": cli.ExitBlocked,
		"serve": cli.ExitUsage, "--ascii": cli.ExitUsage, "runs list --config other.yaml": cli.ExitUsage, "runs list": cli.ExitDone,
	} {
		if plan, out, code := w.typeIn(t, strings.Fields(line)); code != want || plan != nil {
			t.Errorf("%s: got exit %d and the plan %v, want %d: %s", line, code, plan, want, out)
		}
	}
}
