package command

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/views/cli"
)

func TestHandoverAndHistoryNameUnwatchedHosts(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.change = func(f *fleet.Fleet) {
		f.Hosts = append(f.Hosts, fleet.Host{Name: "forgotten", SSH: &fleet.SSH{Address: "127.0.0.1", Port: 1, Config: fleet.NoSSHConfig}})
	}
	for _, command := range []string{"status", "handover", "history"} {
		if got := b.onTerminal(t, command); !strings.Contains(got, "watch: true: forgotten") {
			t.Errorf("%s does not name the host:\n%s", command, got)
		}
	}
}

func TestHandoverAndHistoryHaveTheRunningRunsOfOtherAccounts(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("accounts share their runs only on Linux")
	}
	t.Parallel()
	theirs := followFiles(t)
	env := theirs.latest().options.Env
	run := actions.RunRecord{ID: actions.NewID(time.Now()), Kind: "hosts.run", Title: "a long upgrade", Status: actions.Running, Created: time.Now(), Actor: env.Actor,
		Targets: []fleet.Target{env.Fleet.Hosts[0].Target()}}
	if err := env.Ledger.Begin(t.Context(), run); err != nil {
		t.Fatal(err)
	}

	ours := map[string]string{"XDG_STATE_HOME": t.TempDir(), "RINGSIDE_SHARED": theirs.dir, "RINGSIDE_CONFIG": env.Fleet.File}
	for _, line := range []string{"history", "handover --since 1ms"} {
		var out bytes.Buffer
		a := newApp(cli.Options{Args: strings.Fields(line + " --read-timeout 1m"), Out: &out, Err: io.Discard, Getenv: func(name string) string { return ours[name] }, Signals: make(chan os.Signal)})
		a.IsTerminal = func(any) bool { return true }
		if execute(t, a); !strings.Contains(out.String(), "upgrade") || !strings.Contains(out.String(), "running") {
			t.Errorf("%s lacks the running run:\n%s", line, &out)
		}
	}
}

func TestAFailedRunPrintsTheWaysOn(t *testing.T) {
	done := actions.StepRecord{Status: actions.Succeeded, Acted: true}
	final := actions.StepRecord{Status: actions.Succeeded, Acted: true, Final: "it is gone"}
	for _, c := range []struct {
		step actions.StepRecord
		back bool
		want string
	}{{done, false, "[runs resume r1 runs rollback r1]"}, {final, false, "[runs resume r1]"}, {done, true, "[runs rollback r1]"}} {
		err := cli.RunVerdict(actions.RunRecord{ID: "r1", Status: actions.Failed, Back: c.back, Steps: []actions.StepRecord{c.step}})
		if got := fmt.Sprint(regexp.MustCompile(`runs \w+ r1`).FindAllString(err.Error(), -1)); got != c.want {
			t.Errorf("got %s, want %s: %v", got, c.want, err)
		}
	}
}
