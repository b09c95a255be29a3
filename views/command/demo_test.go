package command

import (
	"bytes"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/monitoring/causes"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/screen"
)

// startDemoFleet returns a bench on one of the demo's fleets.
func startDemoFleet(t *testing.T, o lab.Options) *bench {
	o.Seed, o.Speed = 1, 1
	b := startBench(t, o)
	whole := b.lab.Fleet()

	var err error
	if o.Small {
		b.builder, err = b.lab.AddSmallSite(whole)
	} else {
		_, b.builder, err = b.lab.AddAll(whole)
	}
	if err != nil {
		t.Fatal(err)
	}

	b.change = func(f *fleet.Fleet) { *f = *whole }
	return b
}

func TestEveryNextStepOfTheDemoLeadsSomewhere(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	for name, o := range map[string]lab.Options{"small": {Small: true}, "large": {}} {
		t.Run(name, func(t *testing.T) {
			b := startDemoFleet(t, o)
			patientFleet(b.patient).examine(t, func(a *cli.App, snap *screen.Snapshot) {
				problems := causes.ListRoots(snap.Problems)
				if len(problems) == 0 {
					t.Fatal("the fleet has no problems")
				}
				for _, p := range problems {
					if why := b.tryNextStep(t, a, snap, a.Systems().NextStep(a.Fleet, p)); why != "" {
						t.Errorf("%s: %s", p.ID, why)
					}
				}
			})
		})
	}
}

// tryNextStep returns why a step is a dead end, or "". It changes nothing.
func (b *bench) tryNextStep(t *testing.T, a *cli.App, snap *screen.Snapshot, next screen.NextStep) string {
	switch msg := next.Msg.(type) {
	case screen.Act:
		env := a.Env(a.Fleet, func() *watch.State { return snap.State }, "console")
		plan, err := a.Actions.Build(t.Context(), env, msg.Action, msg.Targets, fillForm(a, env, msg))
		if err != nil {
			return err.Error()
		}
		if i := slices.IndexFunc(plan.Findings, func(f actions.Finding) bool { return f.Firm }); i >= 0 {
			return plan.Title + " cannot run: " + plan.Findings[i].Line()
		}
	case screen.Command:
		var out bytes.Buffer
		code := execute(t, b.patient(&out, slices.Concat([]string{"--read-only"}, msg)...))
		if code == cli.ExitUsage || strings.Contains(out.String(), "not found; the demo knows") {
			return out.String()
		}
	case screen.Go:
		if msg.Screen == "" {
			return "it opens no page"
		}
	case nil:
		return "it has no next step"
	}
	return ""
}

func TestTheGuidesCommandsRunOnTheSmallSite(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := startDemoFleet(t, lab.Options{Small: true, Healthy: true})
	for _, line := range []string{"services backup shop", "deploy shop --swap --start-missing", "rollback shop", "services restore shop latest", "services replace shop db"} {
		if r := b.run(t, strings.Fields(line+" --yes --reason test")...); r.code != cli.ExitDone {
			t.Fatalf("%s: got exit code %d, want 0:\n%s%s", line, r.code, r.out, r.err)
		}
	}
}

func TestTheSmallSiteBuildsItsNextCommit(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("it needs git")
	}
	t.Parallel()
	b := startDemoFleet(t, lab.Options{Small: true, Healthy: true})
	r := b.run(t, "deploy", "shop", "--swap", "--dry-run")
	for _, want := range []string{"commit 73c317b becomes 2cd6b65, which adds 1 commit", "build shop with docker", "run the job migrate"} {
		if !strings.Contains(r.out, want) || strings.Contains(r.out, "warn") {
			t.Errorf("want %q and no warning, got:\n%s%s", want, r.out, r.err)
		}
	}
}

func TestAServicesNameMeansItsLiveRelease(t *testing.T) {
	t.Parallel()
	b := startDemoFleet(t, lab.Options{Small: true, Healthy: true})
	for line, want := range map[string]string{
		"restart shop --dry-run":                "restart app1/shop-worker-blue",
		"services restart shop --dry-run":       "restart app1/shop-blue",
		"stop shop --dry-run":                   "stop app1/shop-worker-blue",
		"exec shop --dry-run -- ls":             "run in app1/shop-blue",
		"restart shop worker --dry-run":         "restart app1/shop-worker-blue",
		"stop shop --part web --dry-run":        "stop app1/shop-blue",
		"logs shop worker --tail 50":            "shop-worker-blue",
		"exec shop worker --dry-run -- ls":      "shop-worker-blue",
		"deploy shop:20251009-110547 --dry-run": "2cd6b65",
		"inspect shop":                          "be_shop_blue",
	} {
		if r := b.run(t, strings.Fields(line)...); !strings.Contains(r.out, want) || strings.Contains(r.out, "shop-db") {
			t.Errorf("%s: want %q and no database, got:\n%s%s", line, want, r.out, r.err)
		}
	}
}

func TestAServicesStatusNamesItsStoppedDatabase(t *testing.T) {
	t.Parallel()
	b := startDemoFleet(t, lab.Options{Small: true, Healthy: true})
	if got := b.onTerminal(t, "status", "shop"); !strings.Contains(got, "is live, and healthy") {
		t.Fatalf("got\n%s\nwant a healthy service", got)
	}

	if r := b.run(t, "ps", "shop"); !strings.Contains(r.out, "shop-db-1") {
		t.Errorf("got\n%s\nwant its database among its containers", r.out)
	}

	b.expectLine(t, cli.ExitDone, "stop shop db --yes --reason test --override test")
	if got := b.onTerminal(t, "status", "shop"); strings.Contains(got, "is live, and healthy") || !strings.Contains(got, "db") {
		t.Errorf("got\n%s\nwant its stopped database", got)
	}
}

func TestDeployTakesTheNameThatScreensShow(t *testing.T) {
	t.Parallel()
	b := startDemoFleet(t, lab.Options{Small: true, Healthy: true})
	for _, line := range []string{"deploy shop 73c317b --swap --dry-run", "deploy shop --image 73c317b --swap --dry-run"} {
		if r := b.run(t, strings.Fields(line)...); !strings.Contains(r.out+r.err, "Users move from 73c317b to 73c317b (") || strings.Contains(r.out, "build shop") {
			t.Errorf("%s: want that release again, without a build, got:\n%s%s", line, r.out, r.err)
		}
	}
	if r := b.run(t, "deploy", "shop", "73c317b (0101-000000)", "--dry-run"); !strings.Contains(r.err, "found no release of shop") {
		t.Errorf("want an unknown name to be refused, got:\n%s%s", r.out, r.err)
	}
}

func TestAServicesContainersHaveOneNameAndOneState(t *testing.T) {
	t.Parallel()
	b := startDemoFleet(t, lab.Options{Small: true, Healthy: true})
	whole := b.change
	b.change = func(f *fleet.Fleet) {
		whole(f)
		f.Services = f.Services[:1]
	}

	if got := b.onTerminal(t, "ps"); !strings.Contains(got, "shop worker (blue)") || strings.Contains(got, "shop-worker") {
		t.Errorf("got\n%s\nwant no generated name", got)
	}
	if r := b.run(t, "ps", "shop worker (blue)", "-o", "json"); !strings.Contains(r.out, `"name":"shop-worker-blue-`) {
		t.Errorf("got\n%s%s\nwant the real name", r.out, r.err)
	}
	if r := b.run(t, "stop", "shop", "--dry-run"); strings.Contains(r.out+r.err, "swap to the idle") {
		t.Errorf("got\n%s%s\nwant no advice to swap", r.out, r.err)
	}

	b.expectLine(t, cli.ExitDone, "services logs --tail 1")

	for line, want := range map[string]string{
		"restart shop":             `"confirm":"shop"`,
		"restart shop-worker-blue": `"confirm":"shop worker"`,
		"deploy --swap":            `"confirm":"shop"`,
	} {
		if r := b.run(t, strings.Fields(line+" --dry-run -o json")...); !strings.Contains(r.out, want) || strings.Contains(r.out, "state/") {
			t.Errorf("%s: got\n%s%s\nwant %s, and no warning of its state", line, r.out, r.err, want)
		}
	}

	b.expectLine(t, cli.ExitDone, "deploy shop --swap --start-missing --yes --reason test")
	for line, want := range map[string]string{"start shop-worker-blue": "state/not-live", "start shop-migrate-green": "state/job"} {
		if r := b.run(t, strings.Fields(line+" --dry-run -o json")...); !strings.Contains(r.out, want) {
			t.Errorf("%s: got\n%s%s\nwant %s", line, r.out, r.err, want)
		}
	}
}

func TestASwiftRequestOfTheDemoIsFoundByItsID(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := startDemoFleet(t, lab.Options{Healthy: true})
	listed := b.run(t, "search", "proxy-server[", "objects", "--since", "20m", "--until", "5m")
	id := regexp.MustCompile(`tx[0-9a-f]{21}-[0-9a-f]{10}`).FindString(listed.out)
	if id == "" {
		t.Fatalf("got %+v, want a line with a transaction ID", listed)
	}

	r := b.run(t, "search", id, "objects")
	story := regexp.MustCompile(`(?s)The client got 201 for PUT /v1/AUTH_shop/photos/.*Disks: \S+ 201, \S+ 201, \S+ 201\.`)
	if !story.MatchString(r.err) {
		t.Errorf("got %+v, want %s", r, story)
	}
}
