package command

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/backends/traffic"
	"ringside/views/cli"
	"ringside/views/screen"
)

// newReleasedService has release 2 live on green, with a worker, and release 1 idle on blue.
func newReleasedService(t *testing.T, keepsOld bool) *bench {
	b := startBench(t, lab.Options{Seed: 1, Releases: map[string]lab.Release{"team/web:1": {}, "team/web:2": {}},
		Engines: []lab.EngineOptions{{Name: "prod", Environment: "production", PullTakes: time.Millisecond, Containers: []lab.ContainerSpec{
			{Name: "web-blue", Image: "team/web:1", Labels: map[string]string{fleet.LabelService: "web", fleet.LabelColour: "blue", fleet.LabelImage: "team/web:1"}}}}},
		Services: []lab.ServiceOptions{{Name: "web", Engines: []string{"prod"}, Image: "team/web", Health: 30 * time.Millisecond,
			Roles: []fleet.Role{{Name: "mailer", Kind: fleet.Worker}},
			Gate:  fleet.Gate{Times: 1, Within: time.Minute}, Verify: time.Millisecond, Drain: time.Millisecond, KeepsOld: keepsOld}}})
	b.says(t, cli.ExitDone, "deploy web 2 --swap --yes --reason test")
	return b
}

// containerNamed returns the name of the only container that starts with prefix.
func (b *bench) containerNamed(t *testing.T, prefix string) string {
	rows := b.objects(t, "containers list --all --filter name:"+prefix+"*", cli.ExitDone)
	if len(rows) != 1 {
		t.Fatalf("got %v, want one container named %s…", rows, prefix)
	}
	return rows[0]["name"].(string)
}

func TestCuresOfServices(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	const force = " --yes --reason test --override test"
	type mishap func(*testing.T, *bench)
	do := func(verb, container string) mishap {
		return func(t *testing.T, b *bench) {
			b.says(t, cli.ExitDone, "containers "+verb+" "+b.containerNamed(t, container)+force)
		}
	}
	retire := func(t *testing.T, b *bench) { b.says(t, cli.ExitDone, "retire web"+force) }
	removeLive := func(t *testing.T, b *bench) { b.lab.Engine("prod").Remove(b.containerNamed(t, "web-green")) }
	outstayHold := func(t *testing.T, b *bench) {
		b.change = func(f *fleet.Fleet) { f.Services[0].Hold = time.Millisecond }
		b.says(t, cli.ExitDone, "deploy web 1 --swap"+force)
	}
	editProxy := func(t *testing.T, b *bench) {
		if err := os.WriteFile(b.lab.Proxies("web")[0].MapFile(), []byte("web.example be_web_blue\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	splitUsers := func(t *testing.T, b *bench) {
		patientFleet(b.patient).examine(t, func(a *cli.App, _ *screen.Snapshot) {
			if err := a.Proxies("web")[0].Raise(t.Context(), traffic.Share{To: fleet.Blue, Percent: 5}, true); err != nil {
				t.Fatal(err)
			}
		})
	}

	for name, c := range map[string]struct {
		mishaps       []mishap
		problem, cure string
		version       string // live afterwards
	}{
		"stopped, with a spare": {[]mishap{do("stop", "web-green")}, "up", "service.swap", "1"},
		"stopped":               {[]mishap{retire, do("stop", "web-green")}, "up", "container.restart", "2"},
		"paused":                {[]mishap{retire, do("pause", "web-green")}, "up", "container.unpause", "2"},
		"removed":               {[]mishap{retire, removeLive}, "up", "service.deploy", "2"},
		"worker stopped":        {[]mishap{do("stop", "web-mailer")}, "role-down", "service.settle", "2"},
		"proxy edited":          {[]mishap{editProxy}, "half", "service.settle", "2"},
		"canary left":           {[]mishap{splitUsers}, "canary", "service.rollback", "2"},
		"idle too long":         {[]mishap{outstayHold}, "overdue", "service.retire", "1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			needsRunningSpare := c.cure == "service.swap" || c.cure == "service.retire"
			b := newReleasedService(t, needsRunningSpare)
			for _, happen := range c.mishaps {
				happen(t, b)
			}

			followCure(t, b.patient, "service/"+c.problem+"/", c.cure)
			row := b.objects(t, "services list", cli.ExitDone)[0]
			routed := b.lab.Proxies("web")[0].Live("web.example")
			if row["version"] != c.version || routed != fmt.Sprint("be_web_", row["live"]) {
				t.Errorf("users reach %s of %v, want version %s", routed, row, c.version)
			}
			if left := of("problem", b.objects(t, "status", cli.ExitDone)); len(left) > 0 {
				t.Errorf("the cure leaves %v", left)
			}
		})
	}
}

func TestCureOfAFlawedBase(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := twoServices(t)
	for _, ref := range []string{"team/web:1", "team/api:1"} {
		b.lab.Engine("e").AddImage(lab.ImageSpec{Ref: ref, Base: "debian:12.1"})
	}
	addBuilds := b.change
	b.change = func(f *fleet.Fleet) {
		addBuilds(f)
		fleet.FlawedBases.Set(f, fleet.Base{Name: "CVE-1", Image: "debian:12.1"})
	}

	followCure(t, b.patient, "images/base/", "build.rebuild", "service.retire", "service.retire")
	for _, row := range b.objects(t, "services list", cli.ExitDone) {
		if row["live"] != "green" || row["health"] != "healthy" {
			t.Errorf("got %v, want a healthy new release", row)
		}
	}
}

func TestCureOfAnEngineLeftBehind(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := startBench(t, lab.Options{Releases: map[string]lab.Release{"team/web:1": {}, "team/web:2": {}},
		Engines: []lab.EngineOptions{{Name: "a", PullTakes: time.Millisecond}, {Name: "b", PullTakes: time.Millisecond}},
		Services: []lab.ServiceOptions{{Name: "web", Engines: []string{"a", "b"}, Image: "team/web", Health: 30 * time.Millisecond,
			Gate: fleet.Gate{Times: 1, Within: time.Minute}, Verify: time.Millisecond, Drain: time.Millisecond}}})
	b.says(t, cli.ExitDone, "deploy web 1 --swap --yes --reason test")
	b.lab.Engine("b").Stop()
	b.says(t, cli.ExitDone, "deploy web 2 --swap --without b --yes --reason test")
	b.lab.Engine("b").Start()

	followCure(t, b.patient, "service/behind/", "service.deploy")
	b.says(t, cli.ExitDone, "containers list --engine b --filter state:running -o json", `"tag":"2"`)
}

func TestCureOfAnAbandonedRun(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newServices(t)
	arrived, release := b.lab.Engine("prod").Hold("POST /containers/*/start")

	patientFleet(b.patient).examine(t, func(a *cli.App, snap *screen.Snapshot) {
		deploy := advice.Action("service.deploy", a.Fleet.Services[0].Target()).With("image", "2").WithFlag("swap")
		r, id := startAsConsole(t, a, snap, screen.ActOn(deploy))
		<-arrived

		noTime, cancel := context.WithCancel(t.Context())
		cancel()
		_ = r.Interrupt(noTime) // it reports the step that is held
		release()
		if run, err := r.Wait(t.Context(), id); run.Status != actions.Interrupted {
			t.Fatalf("the run is %s, want it interrupted: %v", run.Status, err)
		}
	})

	followCure(t, b.patient, "runs/abandoned/", "runs resume")
	if got := b.lab.Proxies("web")[0].Live("web.example"); got != "be_web_green" {
		t.Errorf("users reach %s, want green", got)
	}
}
