//go:build linux

package terminal

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/labtest"
)

// racked starts a lab of servers and creates a configuration that lists them.
func racked(t *testing.T, specs []bmc.Spec, change ...func(*fleet.Fleet)) (*lab.Lab, string) {
	t.Helper()
	return rackedAt(t, 20, specs, change...)
}

// rackedAt is like racked, but the servers run speed times as fast as real ones.
func rackedAt(t *testing.T, speed float64, specs []bmc.Spec, change ...func(*fleet.Fleet)) (*lab.Lab, string) {
	t.Helper()
	l, err := lab.Start(lab.Options{Hosts: specs, Engines: []lab.EngineOptions{}, Seed: 1, Speed: speed})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	f := l.Fleet()
	for _, h := range f.Hosts {
		h.BMC.Timeout = 5 * time.Second // allow for a busy machine
	}
	for _, c := range change {
		c(f)
	}
	return l, write(t, t.TempDir(), string(fleet.Starter(f)))
}

// ringside prepares a command that runs the binary.
func ringside(t *testing.T, file string, home []string, args ...string) *exec.Cmd {
	t.Helper()
	c := exec.CommandContext(t.Context(), binary(t), append([]string{"--config", file}, args...)...)
	c.Env = append(os.Environ(), home...)
	return c
}

// until waits for a condition.
func until(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(60 * time.Second); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("never: " + what)
		}
	}
}

// switched returns the number of power commands that a BMC has received.
func switched(l *lab.Lab, host string) int { return l.BMC(host).Counters().Commands["Chassis Control"] }

// A run can be resumed if its process is killed while changing the power state of hosts. A
// command whose effect cannot be verified is never repeated, and no host is missed.
func TestPowerRunIsKilled(t *testing.T) {
	t.Parallel()
	const n = 6
	for _, act := range []string{"off", "cycle"} {
		for _, at := range []int{1, 4, n} { // kill after this many hosts have received the command
			t.Run(fmt.Sprint(act, " ", at), func(t *testing.T) {
				t.Parallel()
				l, file := rackedAt(t, 5, bmc.Many(n)) // the last hosts are still switching when the process is killed
				last := l.BMC(fmt.Sprintf("sw%03d", n))
				last.Set(bmc.Stuck, true) // so that the run cannot end before it is killed
				home := state(t)
				c := ringside(t, file, home, "power", act, "sw001-sw006", "--wave", "2", "--pause", "0s", "--timeout", "60s", "--yes", "--reason", "test")
				if err := c.Start(); err != nil {
					t.Fatal(err)
				}
				asked := func() (hosts int) {
					for i := range n {
						hosts += min(1, switched(l, fmt.Sprintf("sw%03d", i+1)))
					}
					return hosts
				}
				until(t, "hosts are asked", func() bool { return asked() >= at })
				c.Process.Kill()
				c.Wait()
				last.Set(bmc.Stuck, false)
				var runs []map[string]any
				out, err := ringside(t, file, home, "runs", "list", "--unfinished", "--output", "json").Output()
				if err != nil || json.Unmarshal(out, &runs) != nil || len(runs) != 1 {
					t.Fatalf("unfinished runs: %v %s", err, out)
				}
				out, err = ringside(t, file, home, "runs", "resume", runs[0]["id"].(string), "--yes", "--reason", "go on").CombinedOutput()
				unsure := strings.Contains(string(out), "not repeated")
				if (err != nil) != unsure || unsure && (act != "cycle" || !strings.Contains(string(out), "cannot confirm that")) {
					t.Errorf("resumed: %v\n%s", err, out)
				}
				for i := range n {
					host := fmt.Sprintf("sw%03d", i+1)
					times, power := switched(l, host), l.BMC(host).Power()
					// If a shutdown had not yet visibly taken effect when the process died, it is
					// requested again.
					if act == "off" && (power != "Off" || times > 2) {
						t.Errorf("%s is %s and was asked %d times\n%s", host, power, times, out)
					}
					// A cycle is a cut and a power-on. Only the cut does harm if it is repeated.
					if cuts := l.BMC(host).Counters().Cuts; act == "cycle" && (cuts > 1 || power == "Off") {
						t.Errorf("%s is %s after %d cuts, want it on after at most one\n%s", host, power, cuts, out)
					}
				}
			})
		}
	}
}

// Sessions are closed on exit, even when a signal causes the exit.
func TestBMCSessionsAreClosed(t *testing.T) {
	t.Parallel()
	specs := bmc.Many(4)
	specs[3].Protocol = bmc.Redfish
	specs[2].Faults = []bmc.Fault{bmc.NeverSoftOff}
	l, file := racked(t, specs)
	home := state(t)
	closed := func(when string) {
		t.Helper()
		for _, s := range specs {
			until(t, when+": "+s.Name+" had sessions and has none open", func() bool {
				c := l.BMC(s.Name).Counters()
				return c.Open == 0 && c.Opened > 0
			})
		}
	}
	if out, err := ringside(t, file, home, "power", "status").CombinedOutput(); err != nil {
		t.Fatalf("%v %s", err, out)
	}
	closed("after a command")
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGHUP, syscall.SIGINT} {
		c := ringside(t, file, home, "power", "off", "--all", "--timeout", "10m", "--yes", "--reason", "x")
		labtest.WithoutTerminal(c)
		before := switched(l, "sw003")
		if err := c.Start(); err != nil {
			t.Fatal(err)
		}
		until(t, "sw003 is asked", func() bool { return switched(l, "sw003") > before })
		c.Process.Signal(signal)
		c.Wait()
		closed(fmt.Sprint("after ", signal))
	}
	reads := func(host string) int {
		c := l.BMC(host).Counters().Commands
		return c["Get Chassis Status"] + c["GET /redfish/v1/Systems/{system}"]
	}
	before := map[string]int{}
	for _, s := range specs {
		before[s.Name] = reads(s.Name)
	}
	s := open(t, file, home)
	s.See("Attention")
	for _, b := range specs { // wait until each session is fully open
		until(t, "the console reads "+b.Name, func() bool { return reads(b.Name) > before[b.Name] })
	}
	s.See("unfinished run", "esc later") // the interrupted run is offered, and the dialog now accepts keys
	s.Press("esc")
	s.Unsee("unfinished run")
	s.Press("q")
	s.Exit(60 * time.Second)
	closed("after the console")
}

// TestBMCSecretsGoNowhere looks for BMC passwords in the output, in every file written and
// in the arguments of every process started. It covers each way of obtaining the password,
// as well as failures.
func TestBMCSecretsGoNowhere(t *testing.T) {
	t.Parallel()
	specs := bmc.Many(5)
	specs[3].Protocol, specs[4].Protocol = bmc.Redfish, bmc.Both
	var kept string
	l, file := racked(t, specs, func(f *fleet.Fleet) {
		kept = f.Credentials[bmc.Credential].Password.File
		f.Credentials["by-env"] = fleet.Credential{Username: bmc.Username, Password: fleet.Secret{Env: "BMC_PLANTED"}}
		f.Credentials["by-command"] = fleet.Credential{Username: bmc.Username, Password: fleet.Secret{Command: []string{"cat", kept}}}
		f.Hosts[1].BMC.Credential, f.Hosts[3].BMC.Credential = "by-env", "by-command"
		f.Hosts[1].BMC.Timeout = 3 * time.Second // it falls silent below
	})
	raw, err := os.ReadFile(kept)
	if err != nil {
		t.Fatal(err)
	}
	mark := strings.TrimSpace(string(raw))
	home := append(state(t), "BMC_PLANTED="+mark, "DEBUG_BMCLIB=true", "BMCLIB_LOG_LEVEL=trace")
	dir := strings.TrimPrefix(home[0], "XDG_STATE_HOME=")
	clean := func(where, text string) {
		t.Helper()
		if i := strings.Index(text, mark); i >= 0 {
			t.Errorf("%s has the password: %q", where, text[max(0, i-60):min(len(text), i+40)])
		}
	}
	defer watchArguments(t, mark)()
	command := func(says, args string) {
		t.Helper()
		out, _ := ringside(t, file, home, append([]string{"--log", filepath.Join(dir, "command.log")}, strings.Fields(args)...)...).CombinedOutput()
		clean(args, string(out))
		if !strings.Contains(string(out), says) {
			t.Errorf("%s does not say %q: %s", args, says, out)
		}
	}
	command("5 hosts", "check")
	command("sw[001-005]", "power status --health --read-timeout 1m") // hosts whose health is unread would get a row of their own
	command("sw004", "power info --all --output json")
	command("RPM", "power sensors --all")
	command("sw005", "power sel --all")
	command("done", "power off --all --yes --reason test")
	command("done", "power on --all --yes --reason test")
	l.BMC("sw001").Set(bmc.WrongPassword, true)
	l.BMC("sw004").Set(bmc.WrongPassword, true)
	l.BMC("sw002").Set(bmc.Silent, true)
	command("password", "power status --each --read-timeout 15s")
	command("password", "power off sw001 sw004 --yes --reason test")

	s := open(t, file, home, "--log", filepath.Join(dir, "console.log"))
	s.See("Attention")
	s.Press("2")
	s.See("sw003")
	s.Press("enter")
	s.See("sw001")
	clean("the console", s.Raw())
	s.Press("ctrl+c")
	s.Exit(60 * time.Second)

	files := 0
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		clean(path, string(text))
		files++
		return err
	})
	if err != nil || files < 3 {
		t.Errorf("%d files were looked at, want both logs and the ledger: %v", files, err)
	}
}
