package command

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/lab/labtest"
	"ringside/views/cli"
)

// farmFleet is what a child process needs of a farm.
type farmFleet struct {
	Services []fleet.Service
	Clouds   []fleet.Cloud
}

// TestFarmChild is the process that killAt starts.
func TestFarmChild(t *testing.T) {
	var f farmFleet
	if json.Unmarshal([]byte(os.Getenv("RINGSIDE_TEST_FARM")), &f) != nil {
		t.Skip("only for TestMachinesKilledAtEveryStep")
	}

	a := newApp(cli.Options{Args: strings.Fields(os.Getenv("RINGSIDE_TEST_LINE"))})
	a.Embedded = &cli.Embedded{Fleet: &fleet.Fleet{Services: f.Services}, Dir: filepath.Join(os.Getenv("XDG_STATE_HOME"), "ringside")}
	fleet.Clouds.Set(a.Embedded.Fleet, f.Clouds...)
	a.Stores.SharedLedger = mortal{a.Stores.Ledger(), os.Getenv("RINGSIDE_TEST_POINT")}
	os.Exit(execute(t, a))
}

func (f *farm) killAt(t *testing.T, line, point string) {
	t.Helper()
	text, _ := json.Marshal(farmFleet{f.fleet.Services, fleet.Clouds.Of(f.fleet)})
	cmd := exec.Command(os.Args[0], "-test.run=^TestFarmChild$")
	cmd.Env = append(os.Environ(), "RINGSIDE_TEST_FARM="+string(text), "RINGSIDE_TEST_LINE="+line+" --read-timeout 1m", "RINGSIDE_TEST_POINT="+point,
		"HOME="+f.env["HOME"], "XDG_STATE_HOME="+f.env["XDG_STATE_HOME"])
	if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != -1 {
		t.Fatalf("it was not killed:\n%s", out)
	}
}

// Promise (way back): After a kill, a deploy of machines leaves none that no problem names, and creates no second group.
func TestMachinesKilledAtEveryStep(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()

	// The deploy replaces green, so its steps include those of a retire.
	steps := []string{"take the machines of green out of haproxy", "delete", "create machine 1 of green", "give haproxy the addresses of green",
		"gate of green: 35 good test requests in a row", "switch haproxy to green", "watch green for 100 ms"}
	moments := []string{"before done: "}
	if os.Getenv("RINGSIDE_TEST_ALL") != "" {
		moments = []string{"after running: ", "before done: ", "after done: "}
	}

	for i, step := range steps {
		for j, moment := range moments {
			for k, then := range []string{"again", "resume", "rollback"} {
				kind := cloudKinds[(i+j+k)%len(cloudKinds)]
				t.Run(moment+step+", "+then+", "+kind, func(t *testing.T) {
					t.Parallel()
					killDeployOfMachines(t, kind, moment, step, then)
				})
			}
		}
	}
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
