package command

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/views/cli"
)

// These tests cover the commands for what the console does with a key.

func TestAck(t *testing.T) {
	t.Parallel()
	sick := spec("db")
	sick.State = "dead"
	l, err := lab.Start(lab.Options{Seed: 1, Engines: []lab.EngineOptions{engine("dev", "development", sick, spec("web"))}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	b := &bench{lab: l, env: map[string]string{"XDG_STATE_HOME": t.TempDir()}}
	acked := func() bool { return strings.Contains(b.run(t, "status", "-o", "json").out, `: ticket 7"`) }
	for line, code := range map[string]int{"ack web": cli.ExitUsage, "ack db --dry-run": cli.ExitPlanned, "ack db --read-only": cli.ExitBlocked, "ack remove db": cli.ExitUsage} {
		if r := b.run(t, append(strings.Fields(line), "--reason", "ticket 7")...); r.code != code || acked() {
			t.Errorf("%s: %+v", line, r)
		}
	}
	if r := b.run(t, "ack", "db", "--for", "1d 12h", "--reason", "ticket 7"); r.code != cli.ExitDone || !acked() {
		t.Fatalf("%+v", r)
	}
	rows := decode(t, b.run(t, "acks", "list", "-o", "json").out)
	documented(t, "ack list", rows)
	since, _ := time.Parse(time.RFC3339, rows[0]["since"].(string))
	until, _ := time.Parse(time.RFC3339, rows[0]["until"].(string))
	if until.Sub(since) != 36*time.Hour {
		t.Errorf("%v", rows)
	}
	if r := b.run(t, "ack", "remove", "dev/db"); !strings.HasPrefix(r.out, "removed the acknowledgement of 1 problem") || acked() {
		t.Errorf("%+v", r)
	}
}

func TestRunsCancel(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	stopping, release := b.lab.Engine("dev").Hold("POST /containers/*/stop")
	defer release()
	done := make(chan result, 1)
	go func() {
		var out, errOut bytes.Buffer
		code := execute(t, b.app(&out, &errOut, "", "containers", "stop", "dev/db", "--yes"))
		done <- result{code, out.String(), errOut.String()}
	}()
	<-stopping
	id := decode(t, b.run(t, "runs", "list", "-o", "json").out)[0]["id"].(string)
	for flag, code := range map[string]int{"--dry-run": cli.ExitPlanned, "--read-only": cli.ExitBlocked} {
		if r := b.run(t, "runs", "cancel", id, flag, "-o", "json"); r.code != code {
			t.Errorf("%s: %+v", flag, r)
		}
	}
	if r := b.run(t, "runs", "cancel", id, "--read-timeout", "1m", "-o", "json"); r.code != cli.ExitDone || !strings.Contains(r.out, `"status":"cancelled"`) {
		t.Errorf("%+v", r)
	}
	if r := <-done; r.code != cli.ExitCancelled {
		t.Errorf("the run's own command: %+v", r)
	}
	if r := b.run(t, "runs", "cancel", id); r.code != cli.ExitDone || !strings.Contains(r.err, "nothing to do") {
		t.Errorf("again: %+v", r)
	}
}

func TestContainersExec(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	if r := b.run(t, "containers", "exec", "dev/db", "--yes", "--", "echo", "hello"); r.code != cli.ExitDone || r.out != "hello\n" {
		t.Errorf("%+v", r)
	}
	if r := b.run(t, "runs", "list"); !strings.Contains(r.out, "run in dev/db: echo hello") {
		t.Errorf("it was not recorded: %+v", r)
	}
	b.run(t, "hold", "add", "dev/web", "--reason", "why")
	for line, code := range map[string]int{
		"prod/api --yes -- true": cli.ExitUsage, "dev/db --yes": cli.ExitUsage, "dev/db --yes true": cli.ExitDone, "dev/db --yes true --dry-run": cli.ExitUsage,
		"dev/web --yes -- true": cli.ExitBlocked, "dev/db --read-only -- true": cli.ExitBlocked, "dev/db --dry-run -- true": cli.ExitPlanned,
	} {
		if r := b.run(t, strings.Fields("containers exec "+line)...); r.code != code {
			t.Errorf("%s: %+v", line, r)
		}
	}
}

// "build images" lists machine images, unless a build has that name.
func TestBuildNamedLikeACommand(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	if r := b.run(t, "build", "images", "-o", "json"); r.code != cli.ExitDone || r.out != "[]\n" {
		t.Errorf("%+v", r)
	}
	b.change = func(f *fleet.Fleet) { fleet.Builds.Set(f, fleet.Build{Name: "images", Packer: "none.pkr.hcl"}) }
	if r := b.run(t, "build", "images", "--read-only"); r.code != cli.ExitBlocked {
		t.Errorf("%+v", r)
	}
	if r := b.run(t, "builds", "images", "--read-only"); r.code != cli.ExitDone {
		t.Errorf("%+v", r)
	}
}
