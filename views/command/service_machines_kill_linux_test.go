package command

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/fleet"
	labcloud "ringside/backends/lab/cloud"
	"ringside/backends/lab/labtest"
	"ringside/views/cli"
)

// farmFleet is what a child process needs of a farm.
type farmFleet struct {
	Services []fleet.Service
	Clouds   []fleet.Cloud
	Builds   []fleet.Build
}

// TestFarmChild is the process that killAt starts.
func TestFarmChild(t *testing.T) {
	var f farmFleet
	if json.Unmarshal([]byte(os.Getenv("RINGSIDE_TEST_FARM")), &f) != nil {
		t.Skip("only for TestMachinesKilledAtEveryStep")
	}

	a := newApp(cli.Options{Args: strings.Fields(os.Getenv("RINGSIDE_TEST_LINE"))})
	a.Embedded = &cli.Embedded{Fleet: &fleet.Fleet{Services: f.Services}, Builder: instantPacker(), Dir: filepath.Join(os.Getenv("XDG_STATE_HOME"), "ringside")}
	fleet.Clouds.Set(a.Embedded.Fleet, f.Clouds...)
	fleet.Builds.Set(a.Embedded.Fleet, f.Builds...)
	a.Stores.SharedLedger = mortal{a.Stores.Ledger(), os.Getenv("RINGSIDE_TEST_POINT")}
	os.Exit(execute(t, a))
}

func (f *farm) killAt(t *testing.T, line, point string) {
	t.Helper()
	text, _ := json.Marshal(farmFleet{f.fleet.Services, fleet.Clouds.Of(f.fleet), fleet.Builds.Of(f.fleet)})
	cmd := exec.Command(os.Args[0], "-test.run=^TestFarmChild$")
	cmd.Env = append(os.Environ(), "RINGSIDE_TEST_FARM="+string(text), "RINGSIDE_TEST_LINE="+line+" --read-timeout 1m", "RINGSIDE_TEST_POINT="+point,
		"HOME="+f.env["HOME"], "XDG_STATE_HOME="+f.env["XDG_STATE_HOME"])
	if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != -1 {
		t.Fatalf("it was not killed:\n%s", out)
	}
}

// Promise (way back): After a kill, a deploy, build or retire of machines leaves none that no problem names, and creates no second group.
func TestMachinesKilledAtEveryStep(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()

	const emptying, creating, switching = "take the machines of green out of haproxy", "create machine 1 of green", "switch haproxy to green"
	sweeps := []struct {
		command string
		kill    func(t *testing.T, kind, moment, step, then string)
		steps   []string
	}{
		// The deploy replaces green.
		{"deploy", killDeployOfMachines, []string{emptying, "delete", creating, "give haproxy the addresses of green",
			"gate of green: 35 good test requests in a row", switching, "watch green for 100 ms"}},
		{"retire", killRetireOfMachines, []string{emptying, "delete"}},
		{"build", killBuildOfMachines, []string{"build web with packer", "upload the image to c", creating, switching}},
	}

	isWhole := os.Getenv("RINGSIDE_TEST_ALL") != ""
	moments := []string{"before done: "}
	if isWhole {
		moments = []string{"after running: ", "before done: ", "after done: "}
	}

	for _, sweep := range sweeps {
		for i, step := range sweep.steps {
			for j, moment := range moments {
				for k, then := range []string{"again", "resume", "rollback"} {
					if isSampled := sweep.command != "build" || k == i%3; !isSampled && !isWhole {
						continue
					}
					kind := cloudKinds[(i+j+k)%len(cloudKinds)]
					if sweep.command == "build" {
						kind = labcloud.KVM // the simulated Packer makes only files
					}
					t.Run(sweep.command+", "+moment+step+", "+then+", "+kind, func(t *testing.T) {
						t.Parallel()
						sweep.kill(t, kind, moment, step, then)
					})
				}
			}
		}
	}
}

func killRetireOfMachines(t *testing.T, kind, moment, step, then string) {
	f := newLiveFarm(t, kind)
	f.says(t, 0, "deploy web @live --swap"+consent)
	isUntouched := step != "delete" && moment == "after running: "
	if step == "delete" {
		step += " c/" + f.machines(fleet.Green)[0].Name
	}

	f.killAt(t, "retire web"+consent, moment+step)
	run := f.lastRun(t)
	problems := f.problems(t) // first, since a deletion that was under way ends when the cloud is read
	left := f.machines(fleet.Green)
	if len(left) > 0 && !isUntouched && !strings.Contains(problems, "partly retired") {
		t.Errorf("no problem names %+v: %q", left, problems)
	}
	f.want(t, fleet.Blue, 2, len(left))

	switch then {
	case "again":
		f.says(t, 0, "retire web"+consent)
	case "resume":
		f.says(t, 0, "runs resume "+run+consent)
	case "rollback":
		// A deleted machine cannot come back. A group that is still whole can have users again.
		f.line(t, "runs rollback "+run+consent+" --read-timeout 1m")
		if len(f.machines(fleet.Green)) == 2 {
			f.says(t, 0, "rollback web"+consent)
			f.want(t, fleet.Green, 2, 2)
			return
		}
		f.says(t, 0, "retire web"+consent)
	}
	f.want(t, fleet.Blue, 2, 0)
	f.wantProblem(t)
}

func killBuildOfMachines(t *testing.T, kind, moment, step, then string) {
	f := newLiveFarm(t, kind)
	f.says(t, 0, "deploy web @live --swap"+consent)
	f.says(t, 0, "retire web"+consent)
	f.useBuild(t)

	const build = "build web --swap"
	f.killAt(t, build+consent, moment+step)
	run := f.lastRun(t)

	got := f.ask()
	if !strings.HasPrefix(got, "web-") {
		t.Fatalf("users get %q", got)
	}
	isInUse := strings.HasPrefix(got, "web-green")
	if len(f.machines(fleet.Green)) > 0 && !isInUse {
		f.wantProblem(t, "green")
	}

	switch then {
	case "again": // another build is another release, which replaces whatever is idle
		if isInUse {
			f.says(t, cli.ExitBlocked, build+replacing, "blue may be the last good release")
			f.says(t, 0, "runs resume "+run+consent)
		} else {
			f.says(t, 0, build+replacing)
		}
	case "resume":
		f.says(t, 0, "runs resume "+run+consent)
	case "rollback":
		f.line(t, "runs rollback "+run+consent+" --read-timeout 1m")
		f.want(t, fleet.Blue, 2, len(f.machines(fleet.Green)))
		f.says(t, 0, "retire web"+consent)
		f.want(t, fleet.Blue, 2, 0)
		return
	}
	f.want(t, fleet.Green, 2, 2)
	f.wantProblem(t)
}

func killDeployOfMachines(t *testing.T, kind, moment, step, then string) {
	f := newLiveFarm(t, kind)
	f.says(t, 0, "deploy web @live --swap"+consent)
	old := f.machines(fleet.Green)
	if step == "delete" {
		step += " c/" + old[0].Name
	}

	f.service().Machines.Count = 3 // which makes it another release
	const deploy = "deploy web --swap" + replacing
	f.killAt(t, deploy, moment+step)
	run := f.lastRun(t)

	if got := f.ask(); !strings.HasPrefix(got, "web-") {
		t.Fatalf("users get %q", got)
	}
	now := f.machines(fleet.Green)
	isUntouched := len(now) == len(old) && now[0].ID == old[0].ID && strings.HasPrefix(step, "take") && moment == "after running: "
	isInUse := f.Proxy.Live("web.example") == "be_web_green"
	if problems := f.problems(t); len(now) > 0 && !isUntouched && !isInUse && !strings.Contains(problems, "green") {
		t.Errorf("no problem names %+v: %q", now, problems)
	}

	switch then {
	case "again":
		f.says(t, 0, deploy)
	case "resume":
		f.says(t, 0, "runs resume "+run+replacing)
	case "rollback":
		// A deleted machine cannot come back, and one that may have had users stays.
		f.line(t, "runs rollback "+run+replacing+" --read-timeout 1m")
		f.want(t, fleet.Blue, 2, len(f.machines(fleet.Green)))
		f.says(t, 0, "retire web"+consent)
		f.want(t, fleet.Blue, 2, 0)
		return
	}

	f.want(t, fleet.Green, 2, 3)
	f.wantProblem(t)
	if all := f.Cloud.Servers(); len(all) != 1+2+2+3 {
		t.Errorf("more machines were created than three groups have: %+v", all)
	}
}
