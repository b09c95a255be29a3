package command

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/views/cli"
	"ringside/views/kit"
)

// unplannedInDemo lists the actions for which a fresh demo has no dry run, and what they need.
var unplannedInDemo = map[string]string{
	"a command of the user's":   "hosts.custom container.custom service.custom",
	"an earlier run":            "container.rollback install.retry install.skip install.aside service.settle service.promote service.abort",
	"a preview":                 "changes.preview changes.apply",
	"Swift's builder":           "rings.add rings.drain rings.remove",
	"a service with data":       "service.backup service.restore service.replace",
	"a target in another state": "power.pin power.media instance.start sandbox.wake sandbox.reap",
}

func TestEveryPlanOpensWithItsSummary(t *testing.T) {
	labtest.Slow(t)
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
	lines, err := os.ReadFile("testdata/demo-plans.txt")
	if err != nil {
		t.Fatal(err)
	}

	covered := strings.Fields(strings.Join(slices.Collect(maps.Values(unplannedInDemo)), " "))
	for line := range strings.Lines(string(lines)) {
		r := b.run(t, slices.Insert(strings.Fields(line), 2, "--dry-run", "-o", "json")...)
		if !strings.Contains(r.out, `"summary":"`) {
			t.Errorf("no plan for %s%+v", line, r)
			continue
		}
		first := decode(t, r.out)[0]
		covered = append(covered, first["kind"].(string))

		// At 80x24, the console's dialog has this much room above the longest confirmation.
		const width, height = 72, 11
		opening := first["summary"].(string)
		if first["level"] == "block" || first["level"] == "warn" {
			opening += fmt.Sprintf("\n\n%s: %s", first["target"], first["text"])
		}
		rows := 0
		for paragraph := range strings.SplitSeq(opening, "\n") {
			rows += max(1, len(kit.Wrap(paragraph, width)))
		}
		if first["summary"] == "" || rows > height {
			t.Errorf("%swant a summary and the first objection in %d rows, got %d:\n%s", line, height, rows, opening)
		}
	}

	for _, action := range newApp(cli.Options{}).Actions.All("") {
		hasLine := strings.Contains(string(lines), advice.Action(action.ID).Command+" ")
		if !slices.Contains(covered, action.ID) && !hasLine {
			t.Errorf("testdata/demo-plans.txt has no plan of %s", action.ID)
		}
	}
}

func TestADeployHasOneSummaryEverywhere(t *testing.T) {
	t.Parallel()
	b := newServices(t)
	const want = "Users move from 1 to 2. No downtime."
	dryRun := strings.Fields("deploy web 2 --swap --dry-run")

	if got := b.onTerminal(t, dryRun...); !strings.Contains(got, want) || len(strings.Fields(got)) > 60 {
		t.Errorf("want %q among at most 60 words, got:\n%s", want, got)
	}
	if r := b.run(t, dryRun...); !strings.Contains(r.err, want) || !strings.Contains(r.out, "create") {
		t.Errorf("want the summary and every step in a pipe, got %+v", r)
	}

	b.run(t, strings.Fields("deploy web 2 --swap --yes --reason test")...)
	if r := b.run(t, "runs", "show", "last"); !strings.Contains(r.out, want) {
		t.Errorf("want the summary in the record, got %+v", r)
	}
}

func benchOf(t *testing.T, o lab.Options) *bench {
	l, err := lab.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return &bench{lab: l, env: map[string]string{"XDG_STATE_HOME": t.TempDir()}}
}

func TestAnUpdateHasALineForEachApplication(t *testing.T) {
	t.Parallel()
	var apps []lab.ContainerSpec
	for i := range 13 {
		apps = append(apps, lab.ContainerSpec{Name: fmt.Sprint("app", i), Image: fmt.Sprintf("team/app%d:latest", i), Policy: "always"})
	}
	b := benchOf(t, lab.Options{Seed: 1, Engines: []lab.EngineOptions{engine("dev", "development", apps...)}})
	for _, app := range apps {
		b.lab.Push(app.Image)
	}

	got := b.onTerminal(t, "containers", "recreate", "--all", "--dry-run")
	if strings.Count(got, "\n") > 25 || strings.Count(got, ": latest, ") != 13 || !strings.Contains(got, "one at a time") {
		t.Errorf("want all 13 in at most 25 lines, got:\n%s", got)
	}
	t.Log(got)
}

func TestAFailedDeployOpensWithItsReason(t *testing.T) {
	t.Parallel()
	b := newServices(t)
	b.change = func(f *fleet.Fleet) {
		f.Services[0].Gate.Command = []string{"sh", "-c", "echo KeyError $((1+1)); exit 3"}
	}

	got := b.onTerminal(t, strings.Fields("deploy web 2 --swap --yes --reason test")...)
	order := regexp.MustCompile(`(?s)✗ web 2 failed its test[^\n]*\n  Users of web are still on 1\.\n\n─ last lines [^\n]*\n  ([^\n]+).*whole log: ringside ([^\n]*)`)
	found := order.FindStringSubmatch(got)
	if found == nil || strings.Count(got, found[1]) != 1 {
		t.Fatalf("want what failed, the users, and the last lines once; got:\n%s", got)
	}

	r := b.run(t, strings.Fields(found[2])...)
	if _, log, _ := strings.Cut(r.out, "Log of "); !strings.Contains(log, found[1]) {
		t.Errorf("want %q in the saved log, got %+v", found[1], r)
	}
}
