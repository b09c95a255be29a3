package command

import (
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/views/cli"
)

// newServices returns a bench with one service on a production engine.
func newServices(t *testing.T) *bench { return newServicesBehind(t, 1) }

func newServicesBehind(t *testing.T, proxies int) *bench {
	t.Helper()
	l, err := lab.Start(lab.Options{Seed: 1, Releases: map[string]lab.Release{"team/web:2": {}, "team/web:ill": {Ill: true}},
		Engines: []lab.EngineOptions{{Name: "prod", Site: "tokyo", Environment: "production", PullTakes: 24 * time.Millisecond, Containers: []lab.ContainerSpec{
			{Name: "web-blue", Image: "team/web:1", Labels: map[string]string{fleet.LabelService: "web", fleet.LabelColour: "blue", fleet.LabelImage: "team/web:1"}}}}},
		Services: []lab.ServiceOptions{{Name: "web", Engines: []string{"prod"}, Image: "team/web", Proxies: proxies, Health: 30 * time.Millisecond,
			Gate: fleet.Gate{Times: 2, Within: time.Minute}, Verify: 200 * time.Millisecond, Drain: 100 * time.Millisecond}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	dir := t.TempDir()
	return &bench{lab: l, env: map[string]string{"XDG_STATE_HOME": dir, "HOME": dir}}
}

// A pipeline can deploy, swap, roll back and retire using only exit codes.
func TestReleases(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newServices(t)
	one := func(args ...string) map[string]any {
		t.Helper()
		rows := decode(t, b.run(t, append(args, "-o", "json")...).out)
		if len(rows) == 0 {
			t.Fatal("no rows")
		}
		return rows[0]
	}
	for _, c := range []struct {
		args string
		code int
		want string // on stderr
	}{
		{"services list", cli.ExitDone, ""},
		{"services show nope", cli.ExitUsage, `unknown service "nope"; the fleet has web`},
		{"deploy web", cli.ExitUsage, "deploy needs --image"},
		{"deploy", cli.ExitUsage, "deploy needs --image"},
		{"deploy web team/web:2@x", cli.ExitUsage, "a digest must be sha256:"},
		{"deploy web team/other:2", cli.ExitUsage, "service web is deployed from team/web, not from team/other"},
		{"swap --yes --reason x", cli.ExitBlocked, "nothing to swap to"}, // the only service needs no name
		{"swap web --yes --reason x", cli.ExitBlocked, "nothing to swap to; nothing was changed: users are on blue, and green is empty"},
		{"rollback web --yes --reason x", cli.ExitBlocked, "nothing to roll back to; nothing was changed: users are on blue, and green is empty"},
		{"deploy web 2", cli.ExitUsage, "needs confirmation (production)"},
		{"deploy web 2 --yes", cli.ExitUsage, "needs --reason WHY with --yes"},
		{"deploy web 2 --dry-run", cli.ExitPlanned, ""},
		{"deploy web missing --yes --reason x", cli.ExitFailed, "no engine can pull team/web:missing"},
		{"deploy web ill --yes --reason x", cli.ExitFailed, "it is unhealthy"},
		{"deploy web 2 --yes --reason release", cli.ExitDone, "gate of green: 35 good test requests in a row"},
		{"swap web --read-only", cli.ExitBlocked, "read-only"},
		{"containers stop web-blue --yes --reason x", cli.ExitBlocked, "live blue 1 goes down and has no other copy"},
		{"swap web --yes --reason release", cli.ExitDone, "watch green for 200 ms"},
		{"rollback web --yes --reason broken", cli.ExitDone, "switch haproxy to blue"},
		{"retire web --yes --reason done", cli.ExitDone, "remove prod/web-green-"},
		{"retire web --yes --reason done", cli.ExitDone, "the idle colour of web is empty"},
		{"services settle web --yes --reason x", cli.ExitDone, "all saved configs of web match the live colour"},
		{"deploy web 2 --swap --yes --reason release", cli.ExitDone, "keep blue for 30 min, so you can roll back"},
		{"services history web", cli.ExitDone, ""},
	} {
		if b.change = nil; strings.Contains(c.args, " ill ") { // only this gate times out
			b.change = func(f *fleet.Fleet) { f.Services[0].Gate.Within = 10 * time.Second }
		}
		r := b.run(t, strings.Fields(c.args)...)
		if r.code != c.code || !strings.Contains(r.err, c.want) {
			t.Errorf("%s: code %d, want %d with %q\n%s%s", c.args, r.code, c.code, c.want, r.out, r.err)
		}
	}
	row := one("services", "list")
	if row["live"] != "green" || row["version"] != "2" || row["other_state"] != "held" || row["settled"] != true || row["health"] != "healthy" || row["held_until"] == nil {
		t.Errorf("%+v", row)
	}
	event := one("services", "history", "--limit", "1")
	if event["what"] != "deploy and swap" || event["from"] != "blue" || event["to"] != "green" || event["version"] != "2" || event["was"] != "1" || event["reason"] != "release" || event["status"] != "done" {
		t.Errorf("%+v", event)
	}
	for title, args := range map[string][]string{"services list": {"services", "list"}, "services show": {"services", "show", "web"}, "services history": {"services", "history"}} {
		documented(t, title, decode(t, b.run(t, append(args, "-o", "json")...).out))
	}
	if got := of("service", decode(t, b.run(t, "status", "-o", "json").out))[0]; got["service"] != "web" || got["live"] != "green" || got["requests_per_second"] == nil {
		t.Errorf("status: %+v", got)
	}
	r := b.run(t, "services", "show", "web")
	for _, want := range []string{"● green live", "○ blue", "web-blue", "haproxy", "be_web_green"} {
		if !strings.Contains(r.out, want) {
			t.Errorf("no %q in\n%s", want, r.out)
		}
	}
	if r := b.run(t, "check"); r.code != cli.ExitDone || !strings.Contains(r.out, "green is live, 1 proxy") {
		t.Errorf("check: %+v", r)
	}
	b.lab.Proxies("web")[0].Stop()
	if r := b.run(t, "services", "list"); r.code != cli.ExitFailed || !strings.Contains(r.out, "? unknown") || !strings.Contains(r.err, "haproxy does not answer") {
		t.Errorf("with a dead proxy: %+v", r)
	}
	if r := b.run(t, "status"); r.code != cli.ExitFailed || !strings.Contains(r.out, "proxy haproxy does not answer") || !strings.Contains(r.out, "? unknown") {
		t.Errorf("status with a dead proxy: %+v", r)
	}
	if r := b.run(t, "check"); r.code != cli.ExitFailed || !strings.Contains(r.out, "web/haproxy does not answer") {
		t.Errorf("check with a dead proxy: %+v", r)
	}
}

func TestIncompleteRollbackIsNoSuccess(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newServicesBehind(t, 2)
	if r := b.line(t, "deploy web 2 --swap --yes --reason x"); r.code != cli.ExitDone {
		t.Fatalf("deploy: %+v", r)
	}
	b.lab.Proxies("web")[1].Stop()
	r := b.line(t, "rollback web --yes --reason x")
	if r.code != cli.ExitFailed || !strings.Contains(r.err, "the switch to blue is incomplete on haproxy-2") || b.lab.Proxies("web")[0].Live("web.example") != "be_web_blue" {
		t.Errorf("rollback: %+v", r)
	}
}

// --wait waits for any other run on the service.
func TestWaits(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newServices(t)
	b.lab.Engine("prod").AddImage(lab.ImageSpec{Ref: docker.LockImage}) // its import is the same call, with a short deadline
	pulling, release := b.lab.Engine("prod").Hold("POST /images/create")
	first := make(chan result, 1)
	go func() { first <- b.run(t, "deploy", "web", "2", "--yes", "--reason", "x") }()
	select {
	case <-pulling:
	case r := <-first:
		t.Fatalf("the first ended before its pull: %+v", r)
	}
	if r := b.run(t, "deploy", "web", "2", "--yes", "--reason", "x"); r.code != cli.ExitBlocked {
		t.Errorf("without --wait: %+v", r)
	}
	var out, errOut stream
	a := b.app(nil, nil, "", "deploy", "web", "2", "--yes", "--reason", "x", "--wait", "60s")
	a.Out, a.Err = &out, &errOut
	second := make(chan int, 1)
	go func() { second <- execute(t, a) }()
	errOut.wait(t, "waiting for web: ")
	release()
	if code := <-second; code != cli.ExitDone {
		t.Errorf("with --wait: exit %d %s%s", code, out.String(), errOut.String())
	}
	if r := <-first; r.code != cli.ExitDone {
		t.Errorf("the first: %+v", r)
	}
}

// If the fleet has no services, the output explains how to add one.
func TestNoServices(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	if r := b.run(t, "services", "list"); r.code != cli.ExitUsage || !strings.Contains(r.err, "no services configured") {
		t.Errorf("%+v", r)
	}
}

// A script that asks for JSON gets it, even if the dry run is blocked before it has a plan.
func TestBlockedDryRunPrintsJSON(t *testing.T) {
	t.Parallel()
	b := newServices(t)
	for line, kind := range map[string]string{
		"swap web": "service.swap", "rollback web": "service.rollback", "deploy web 2 --read-only": "service.deploy",
		"containers stop prod/web-blue": "container.stop", // blocked by a guard, so it prints its plan, once
	} {
		r := b.run(t, append(strings.Fields(line), "--dry-run", "-o", "json")...)
		blocks := slices.ContainsFunc(decode(t, r.out), func(row map[string]any) bool {
			return row["type"] == "finding" && row["level"] == "block" && row["kind"] == kind && row["text"] != ""
		})
		if r.code != cli.ExitBlocked || !blocks {
			t.Errorf("%s: exit %d: %s", line, r.code, r.out)
		}
	}
}
