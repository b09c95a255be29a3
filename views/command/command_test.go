package command

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"ringside/backends/build"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/views/cli"
	"ringside/views/demo"
)

// bench is a lab and a state directory that several command lines share.
type bench struct {
	lab    *lab.Lab
	env    map[string]string
	change func(*fleet.Fleet) // modifies the lab's fleet; may be nil

	builder build.Simulation // simulates Packer; the change function may set it
}

func engine(name, env string, containers ...lab.ContainerSpec) lab.EngineOptions {
	return lab.EngineOptions{Name: name, Site: "tokyo", Environment: env, Containers: containers}
}

func spec(name string) lab.ContainerSpec {
	return lab.ContainerSpec{Name: name, Image: "team/" + name + ":1.10", Up: time.Hour, Age: 2 * time.Hour,
		Logs: "go", LogRate: 5, Env: []string{"API_TOKEN=tok_live_1", "MODE=fast"}}
}

func newBench(t *testing.T) *bench {
	t.Helper()
	var many []lab.ContainerSpec
	for i := range 12 {
		many = append(many, spec(fmt.Sprintf("n%02d", i)))
	}
	return newBenchOf(t,
		engine("dev", "development", spec("web"), spec("db")),
		engine("test", "verification", spec("web"), spec("ショップ🛒")),
		engine("prod", "production", spec("api")),
		engine("many", "development", append(many,
			lab.ContainerSpec{Name: "shop-db-1", Project: "shop", Service: "db"},
			lab.ContainerSpec{Name: "shop-app-1", Project: "shop", Service: "app", Labels: map[string]string{"com.docker.compose.depends_on": "db:service_started:false"}})...),
	)
}

func newBenchOf(t *testing.T, engines ...lab.EngineOptions) *bench {
	t.Helper()
	l, err := lab.Start(lab.Options{Seed: 1, Engines: engines})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	dir := t.TempDir()
	return &bench{lab: l, env: map[string]string{"XDG_STATE_HOME": dir, "HOME": dir}}
}

// withDemo adds the demo's command, as package main does, but cannot start it.
var withDemo = demo.Start(func(demo.Choice) (*demo.World, error) { return nil, errors.New("no demo") }).Command

// result is the outcome of a command line.
type result struct {
	code     int
	out, err string
}

// app prepares a command line that uses the lab and the bench's ledger.
func (b *bench) app(out, errOut *bytes.Buffer, in string, args ...string) *cli.App {
	a := newApp(cli.Options{Args: args, In: strings.NewReader(in), Out: out, Err: errOut, Version: "test", Extra: withDemo,
		Getenv: func(name string) string { return b.env[name] }, Signals: make(chan os.Signal)})
	f := b.lab.Fleet()
	if b.change != nil {
		b.change(f)
	}
	a.Embedded = &cli.Embedded{Fleet: f, Builder: b.builder, Command: "ringside demo", Dir: filepath.Join(b.env["XDG_STATE_HOME"], "ringside")}
	return a
}

func (b *bench) run(t *testing.T, args ...string) result {
	t.Helper()
	return b.typed(t, "", args...)
}

// typed runs a command line with the given terminal input, or with no terminal if the input
// is empty.
func (b *bench) typed(t *testing.T, in string, args ...string) result {
	t.Helper()
	var out, errOut bytes.Buffer
	a := b.app(&out, &errOut, in, args...)
	a.IsTerminal = func(stream any) bool { return in != "" && stream != a.Out }
	return result{execute(t, a), out.String(), errOut.String()}
}

func execute(t *testing.T, a *cli.App) int {
	err := miscounted(tree(a).ExecuteContextC(t.Context()))
	if e := a.Close(); err == nil {
		err = e
	}
	return a.Report(err)
}

// state returns a container's state on its engine, read by a separate command.
func (b *bench) state(t *testing.T, name string) string {
	t.Helper()
	r := b.run(t, "containers", "list", name, "-o", "json")
	rows := decode(t, r.out)
	if len(rows) != 1 {
		t.Fatalf("%s: %+v", name, r)
	}
	return rows[0]["state"].(string)
}

// of returns the rows of one kind.
func of(kind string, rows []map[string]any) (out []map[string]any) {
	for _, r := range rows {
		if r["kind"] == kind {
			out = append(out, r)
		}
	}
	return out
}

func decode(t *testing.T, text string) []map[string]any {
	t.Helper()
	var rows []map[string]any
	if err := json.Unmarshal([]byte(text), &rows); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return rows
}

func TestExitCodes(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	for _, c := range []struct {
		args string
		code int
		says string // on stderr
	}{
		{"containers list", cli.ExitDone, ""},
		{"status", cli.ExitDone, ""},
		{"check", cli.ExitDone, ""},
		{"version", cli.ExitDone, ""},
		{"help exit-codes", cli.ExitDone, ""},
		{"containers stop dev/web --dry-run", cli.ExitPlanned, "stays down"},
		{"engines pull dev --image team/web:2 --dry-run", cli.ExitPlanned, "causes no downtime"},
		{"nonsense", cli.ExitUsage, "unknown command"},
		{"containers stpo", cli.ExitUsage, `did you mean "stop"`},
		{"open", cli.ExitUsage, "Usage: ringside open SUBJECT"},
		{"runs show a b", cli.ExitUsage, "Usage: ringside runs show RUN"},
		{"--nonsense", cli.ExitUsage, "unknown flag"},
		{"containers list -o xml", cli.ExitUsage, "table, json, yaml"},
		{"containers list --filter colour:red", cli.ExitUsage, "unknown field \"colour\""},
		{"containers list --engine mars", cli.ExitUsage, "dev, test, prod, many"},
		{"containers stop", cli.ExitUsage, "which containers"},
		{"containers stop web --all", cli.ExitUsage, "not both"},
		{"containers stop web --yes", cli.ExitUsage, "dev/web, test/web"},
		{"containers stop nobody --yes", cli.ExitUsage, "no container \"nobody\""},
		{"containers stop we --yes", cli.ExitUsage, "did you mean dev/web"},
		{"containers stop --filter name:nobody --yes", cli.ExitUsage, "no container matches"},
		{"containers stop db --timeout soon --yes", cli.ExitUsage, "--timeout"},
		{"containers limits db --yes", cli.ExitUsage, "specify cpus, memory, or both"},
		{"containers rename db --yes", cli.ExitUsage, "--name"},
		{"containers rename db web x --yes", cli.ExitUsage, "one container"},
		{"containers stop db", cli.ExitUsage, "--yes"},
		{"containers stop api --yes", cli.ExitUsage, "--reason"},
		{"containers stop api", cli.ExitUsage, "--yes --reason"},
		{"containers start db --yes", cli.ExitDone, "nothing to do"},
		{"containers stop db --yes --read-only", cli.ExitBlocked, "read-only"},
		{"hold add db --reason x --read-only", cli.ExitBlocked, "read-only"},
		{"hold add db", cli.ExitUsage, "--reason"},
		{"hold remove db", cli.ExitUsage, "no hold"},
		{"runs show nothing", cli.ExitUsage, "nothing"},
		{"logs", cli.ExitUsage, "which containers?"},
		{"containers logs db --since noon", cli.ExitUsage, "is not a time"},
	} {
		r := b.run(t, strings.Fields(c.args)...)
		if r.code != c.code || !strings.Contains(r.err, c.says) || c.says == "" && r.err != "" {
			t.Errorf("%s: exit %d, want %d; it says %q, want %q", c.args, r.code, c.code, r.err, c.says)
		}
	}
	for _, name := range []string{"dev/web", "db", "api"} {
		if s := b.state(t, name); s != "running" {
			t.Errorf("%s is %s: something was changed", name, s)
		}
	}
}

// A removed container's log is saved in the run. Text output includes it on request; JSON
// always does.
func TestSavedLogs(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.lab.Engine("dev").Log("db", "stderr", "could not write: no space left")
	r := b.run(t, "containers", "remove", "db", "--force", "--yes", "--reason", "full disk", "-o", "json")
	if r.code != cli.ExitDone {
		t.Fatalf("%+v", r)
	}
	id := decode(t, r.out)[0]["run"].(string)
	for _, tt := range []struct {
		args []string
		want bool
	}{{nil, false}, {[]string{"--logs"}, true}, {[]string{"-o", "json"}, true}} {
		r = b.run(t, append([]string{"runs", "show", id}, tt.args...)...)
		if r.code != cli.ExitDone || strings.Contains(r.out, "no space left") != tt.want {
			t.Errorf("%v: want the log %t: %+v", tt.args, tt.want, r)
		}
	}
}

func TestStop(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	r := b.run(t, "containers", "stop", "db", "test/ショップ🛒", "--yes", "--reason", "two environments", "-o", "json")
	rows := decode(t, r.out)
	if r.code != cli.ExitDone || len(rows) != 2 || rows[1]["target"] != "test/ショップ🛒" || rows[0]["status"] != "done" || b.state(t, "db") != "exited" {
		t.Errorf("%+v", r)
	}
	id := rows[0]["run"].(string)
	if r = b.run(t, "runs", "list"); !strings.Contains(r.out, id) || !strings.Contains(r.out, "● done") {
		t.Errorf("the run is not listed: %s", r.out)
	}
	if r = b.run(t, "runs", "show", id); !strings.Contains(r.out, "stop dev/db") || strings.Contains(r.out, "\x1b") {
		t.Errorf("show: %+v", r)
	}
	if rows = decode(t, b.run(t, "runs", "show", id, "-o", "json").out); len(rows) != 2 || rows[0]["status"] != "done" {
		t.Errorf("steps: %v", rows)
	}
	if r = b.run(t, "runs", "rollback", id, "--dry-run"); r.code != cli.ExitPlanned || !strings.Contains(r.out, "undo: stop dev/db") {
		t.Errorf("rollback --dry-run: %+v", r)
	}
	b.change = func(f *fleet.Fleet) { f.Engines = f.Engines[1:] }
	if r = b.run(t, "runs", "rollback", id, "--yes", "--reason", "back"); !strings.Contains(r.err, "engine dev of container db is not in the fleet any more") {
		t.Errorf("rollback on an engine that left: %+v", r)
	}
	b.change = nil
	if r = b.run(t, "runs", "rollback", id, "--yes", "--reason", "back"); r.code != cli.ExitDone || b.state(t, "db") != "running" {
		t.Errorf("rollback: %+v", r)
	}
	// A container that is already stopped is skipped, and the output says so.
	b.run(t, "containers", "stop", "db", "--yes")
	r = b.run(t, "containers", "stop", "db", "dev/web", "--yes", "-o", "json")
	rows = decode(t, r.out)
	if r.code != cli.ExitDone || len(rows) != 2 || rows[0]["status"] != "done" || rows[1]["status"] != "skipped" {
		t.Errorf("%+v", r)
	}
}

func TestConfirm(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	for _, c := range []struct {
		typed, args string
		code        int
		says        string
	}{
		{"no\n", "containers restart dev/web", cli.ExitCancelled, "press enter"},
		{"\n", "containers restart dev/web", cli.ExitDone, "press enter"},
		{"\n", "containers restart test/web", cli.ExitCancelled, "[y/N]"},
		{"Y\n", "containers restart test/web", cli.ExitDone, "[y/N]"},
		{"y\n", "containers restart api", cli.ExitCancelled, "type api"},
		{"api\n", "containers restart api", cli.ExitDone, "type api"},
		{"\x04", "containers restart api", cli.ExitCancelled, "nothing was started"},
	} {
		if r := b.typed(t, c.typed, strings.Fields(c.args)...); r.code != c.code || !strings.Contains(r.err, c.says) {
			t.Errorf("%q to %s: %+v", c.typed, c.args, r)
		}
	}
	if r := b.run(t, "containers", "restart", "api", "--yes", "--reason", "night shift"); r.code != cli.ExitDone {
		t.Errorf("%+v", r)
	}
	if rows := decode(t, b.run(t, "runs", "list", "-o", "json", "--filter", "night").out); len(rows) != 1 || rows[0]["reason"] != "night shift" {
		t.Errorf("the reason was not recorded: %v", rows)
	}
}

func TestHold(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	if r := b.run(t, "hold", "add", "db", "--reason", "disk swap", "--for", "2h"); r.code != cli.ExitDone {
		t.Fatalf("%+v", r)
	}
	if r := b.run(t, "containers", "stop", "db", "--yes", "--reason", "x"); r.code != cli.ExitBlocked || !strings.Contains(r.err, "disk swap") || b.state(t, "db") != "running" {
		t.Errorf("a hold did not block: %+v", r)
	}
	if r := b.run(t, "containers", "stop", "db", "--dry-run"); r.code != cli.ExitBlocked || !strings.Contains(r.out, "block") {
		t.Errorf("dry run: %+v", r)
	}
	if r := b.run(t, "containers", "stop", "db", "--yes", "--reason", "x", "--override", "owner agreed"); r.code != cli.ExitDone {
		t.Errorf("override: %+v", r)
	}
	if rows := decode(t, b.run(t, "hold", "list", "-o", "json").out); len(rows) != 1 || rows[0]["why"] != "disk swap" || rows[0]["until"] == nil {
		t.Errorf("%v", rows)
	}
	if r := b.run(t, "hold", "remove", "dev/db"); r.code != cli.ExitDone || strings.TrimSpace(b.run(t, "hold", "list", "-o", "json").out) != "[]" {
		t.Errorf("release: %+v", r)
	}
	if r := b.run(t, "hold", "add", "dev", "--reason", "moving"); r.code != cli.ExitDone || b.run(t, "containers", "start", "db", "--yes").code != cli.ExitBlocked {
		t.Errorf("a hold on an engine: %+v", r)
	}
}

// An engine can have several addresses. A hold applies regardless of which one the
// configuration uses.
func TestHoldByAnotherAddress(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	dir := t.TempDir()
	socket := filepath.Join(dir, "link.sock")
	dev, _ := b.lab.Fleet().Engine("dev")
	if err := os.Symlink(strings.TrimPrefix(dev.Address, "unix://"), socket); err != nil {
		t.Fatal(err)
	}
	b.env["RINGSIDE_SHARED"] = dir
	run := func(engine, address string, args ...string) result {
		file := filepath.Join(dir, engine+".yaml")
		if err := os.WriteFile(file, []byte("environment: development\nengines: [{name: "+engine+", address: \""+address+"\"}]\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		var out, errOut bytes.Buffer
		a := b.app(&out, &errOut, "", append([]string{"--config", file}, args...)...)
		a.Embedded = nil
		return result{execute(t, a), out.String(), errOut.String()}
	}
	if r := run("dev", dev.Address, "hold", "add", "dev", "--reason", "new disks"); r.code != cli.ExitDone {
		t.Fatalf("%+v", r)
	}
	if r := run("mine", "unix://"+socket, "containers", "restart", "mine/db", "--dry-run"); r.code != cli.ExitBlocked || !strings.Contains(r.out, "new disks") {
		t.Errorf("by another address: %+v", r)
	}
	if r := run("mine", dev.Address, "hold", "remove", "mine"); r.code != cli.ExitDone || strings.TrimSpace(run("dev", dev.Address, "hold", "list", "-o", "json").out) != "[]" {
		t.Errorf("released by another name: %+v", r)
	}
}

// TestGuardsSee checks that a guard gets the data it needs: a container's dependents.
func TestGuardsSee(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	r := b.run(t, "containers", "stop", "shop-db-1", "--dry-run")
	if r.code != cli.ExitPlanned || !strings.Contains(r.out, "warn") || !strings.Contains(r.out, "db is needed by app in project shop") {
		t.Errorf("the dependent is not told: %+v", r)
	}
}

func TestSilentEngine(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newBench(t)
	b.lab.Engine("test").Hang(true)
	b.run(t, "hold", "list") // creates the ledger
	// The other engines must answer within the same timeout, so the timeout is long and all
	// the commands run concurrently.
	var list, status, check, act, show result
	var all sync.WaitGroup
	for r, args := range map[*result]string{&list: "containers list -o json", &status: "status -o json", &check: "check",
		&act: "containers stop db --yes", &show: "containers show test/web"} {
		all.Go(func() { *r = b.line(t, args+" --read-timeout 15s") })
	}
	all.Wait()
	if list.code != cli.ExitFailed || len(decode(t, list.out)) != 17 || strings.Count(list.err, "ringside: ") != 1 || !strings.Contains(list.err, "engine test") {
		t.Errorf("partial result: %+v", list)
	}
	if status.code != cli.ExitFailed || decode(t, status.out)[1]["reachable"] != false {
		t.Errorf("status: %+v", status)
	}
	if check.code != cli.ExitFailed || !strings.Contains(check.out, "✗ failed  engine  test") {
		t.Errorf("check: %+v", check)
	}
	// A name without an engine may refer to a container on the silent engine.
	if act.code != cli.ExitFailed || !strings.Contains(act.err, "nothing was started") {
		t.Errorf("act: %+v", act)
	}
	if show.code != cli.ExitFailed || strings.Contains(show.err, "there is no") {
		t.Errorf("show: %+v", show)
	}
	if r := b.run(t, "containers", "stop", "dev/db", "--yes"); r.code != cli.ExitDone {
		t.Errorf("act on ENGINE/NAME: %+v", r)
	}
}

func TestPartialFailure(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	defer b.lab.Engine("dev").Refuse("POST /containers/*/restart", 500, "no space left", -1)()
	r := b.run(t, "containers", "restart", "db", "test/web", "--yes", "--reason", "x", "-o", "json")
	rows := decode(t, r.out)
	got := map[any]any{}
	for _, x := range rows {
		got[x["target"]] = x["status"]
	}
	if r.code != cli.ExitFailed || got["dev/db"] != "failed" || !strings.Contains(r.out, "no space left") || len(got) != 2 {
		t.Errorf("%+v", r)
	}
}

// TestHeld stops the same container from two command lines: one succeeds, and the other
// reports who holds the lock.
func TestHeld(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	stopping, release := b.lab.Engine("many").Hold("POST /containers/*/stop")
	first := make(chan result)
	go func() { first <- b.run(t, "containers", "stop", "many/n00", "--yes") }()
	<-stopping
	if r := b.run(t, "containers", "stop", "many/n00", "--yes"); r.code != cli.ExitBlocked || !strings.Contains(r.err, "(command, pid ") {
		t.Errorf("the second: %+v", r)
	}
	release()
	if r := <-first; r.code != cli.ExitDone {
		t.Errorf("the first: %+v", r)
	}
}

// TestSignals interrupts a run while eight of its steps are running concurrently, and then
// resumes it.
func TestSignals(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		signal              os.Signal
		heard, status, says string
	}{{os.Interrupt, "cancelling run", "cancelled", "rollback"}, {syscall.SIGTERM, "will start no new steps", "interrupted", "resume"}} {
		t.Run(c.status, func(t *testing.T) {
			t.Parallel()
			b := newBench(t)
			signals := make(chan os.Signal)
			stopping, release := b.lab.Engine("many").Hold("POST /containers/*/stop")
			var out, errOut stream
			a := b.app(nil, nil, "", "containers", "stop", "--filter", "name:n", "--engine", "many", "--yes", "--reason", "test")
			a.Out, a.Err, a.Shutdown.Signals = &out, &errOut, signals
			done := make(chan int)
			go func() { done <- execute(t, a) }()
			<-stopping
			signals <- c.signal
			errOut.wait(t, c.heard)
			release()
			code := <-done
			rows := decode(t, b.run(t, "runs", "list", "-o", "json").out)
			if code != cli.ExitCancelled || len(rows) != 1 || rows[0]["status"] != c.status || !strings.Contains(errOut.String(), c.says) {
				t.Errorf("%v: exit %d, %v, %s", c.signal, code, rows, errOut.String())
			}
			if stops := b.lab.Engine("many").Calls()["POST /containers/{id}/stop"]; stops > 8 {
				t.Errorf("%v: %d stops: new steps were started", c.signal, stops)
			}
			if r := b.run(t, "runs", "resume", rows[0]["id"].(string), "--yes", "--reason", "go on"); r.code != cli.ExitDone || b.state(t, "n11") != "exited" {
				t.Errorf("resume: %+v", r)
			}
		})
	}
}
