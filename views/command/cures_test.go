package command

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/screen"
)

// answers are what a person types into a cure's form.
var answers = actions.Args{"memory": "2g", "owner": "mika"}

// followCure does what the console does for J, and waits for the run.
func (w *demoWorld) followCure(t *testing.T, cure screen.Act) {
	env := w.Env(w.Fleet, func() *watch.State { return w.whole }, "console")
	action, _ := w.Actions.Get(cure.Action)
	args := actions.Args{}
	for _, arg := range action.Args {
		if answer, isTyped := answers[arg.Name]; isTyped {
			args[arg.Name] = answer
		} else if arg.Suggest != nil && cure.Args == nil {
			args[arg.Name] = arg.Suggest(env, cure.Targets)
		}
	}
	maps.Copy(args, cure.Args)

	plan, err := w.Actions.Build(t.Context(), env, cure.Action, cure.Targets, args)
	if err != nil || plan.Blocked() {
		t.Fatalf("%s has no plan that can run: %v %+v", cure.Action, err, plan)
	}
	runner := w.NewRunner(env, nil)
	id, err := runner.Start(t.Context(), plan, actions.Approval{Confirmed: true, Reason: "test"})
	if err != nil {
		t.Fatal(err)
	}
	if run, err := runner.Wait(t.Context(), id); err != nil || run.Status != actions.Succeeded {
		t.Errorf("%s: %v %s", plan.Title, err, run.Error)
	}
}

func (w *demoWorld) problems() []impact.Problem {
	return screen.NewPainter(w.Fleet, w.Systems()).Paint(w.whole, screen.Ledger{}, time.Now()).Problems
}

func TestCuresEndTheirProblems(t *testing.T) {
	if testing.Short() {
		t.Skip("it reads the demo's fleet several times")
	}
	w := startDemoWorld(t, func(d *cli.Embedded) {
		d.Holds = nil
		d.Fleet.Clusters = nil         // its hung nodes would slow every check
		fleet.FlawedBases.Set(d.Fleet) // most of those images are built elsewhere
		fleet.Endpoints.Set(d.Fleet)
	})

	faults := w.lab.Faults()
	if err := faults[slices.IndexFunc(faults, func(f lab.Fault) bool { return f.ID == "hand/web" })].Toggle(); err != nil {
		t.Fatal(err)
	}
	w.read(t)

	cured, used := map[string]bool{}, map[string]bool{}
	for _, p := range impact.Causes(w.problems()) {
		if cure, isCure := w.Systems().NextStep(w.Fleet, p).Msg.(screen.Act); isCure {
			w.followCure(t, cure)
			cured[p.ID], used[cure.Action] = true, true
		}
	}
	for action := range strings.FieldsSeq("container.limits container.restart units.start units.restart instance.assign power.pin service.settle sync.run") {
		if !used[action] {
			t.Errorf("no problem led to %s", action)
		}
	}

	w.read(t)
	for _, p := range w.problems() {
		if cured[p.ID] {
			t.Errorf("after its cure, %s is still there: %s", p.ID, p.Text)
		}
	}
	e, _ := w.Engine("tokyo-2")
	if c, err := e.Get(t.Context(), "billing-report-1"); err != nil || c.State != docker.Running || c.MemLimit != 2<<30 {
		t.Errorf("the container that lacked memory is %+v: %v", c, err)
	}
}
