package command

import (
	"fmt"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/labtest"
	"ringside/views/cli"
)

// The demo's sandboxes are written by hand, so this also checks them against the real
// labels.
func TestSandboxesOfTheDemo(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	var dev lab.EngineOptions
	for _, e := range lab.Demo() {
		if e.Name == "shanghai-dev" {
			dev = e
		}
	}
	l, err := lab.Start(lab.Options{Engines: []lab.EngineOptions{dev}, Hosts: []bmc.Spec{}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	dir, demo := t.TempDir(), l.Fleet()
	if err := l.AddSandboxes(demo); err != nil {
		t.Fatal(err)
	}
	b := &bench{lab: l, env: map[string]string{"XDG_STATE_HOME": dir, "HOME": dir}, change: func(f *fleet.Fleet) { *f = *demo }}
	for _, c := range []struct {
		args string
		code int
		says string
	}{
		{"sandbox list --read-timeout 1m", cli.ExitDone, "ended 19h ago"},
		{"sandbox show eval-wang --read-timeout 1m", cli.ExitDone, "eval-wang_db 8.1 GB"},
		{"sandbox show eval-tanaka -o env", cli.ExitDone, "SANDBOX_API_PORT_8080=9000\n"},
		{"sandbox list -o env", cli.ExitUsage, "table, json, yaml"},
		{"status --read-timeout 1m", cli.ExitDone, "sandbox has ended and uses 9.0 GB"},
		{"check --read-timeout 1m", cli.ExitDone, "db (postgres:16.4)"},
		{"sandbox reap --yes", cli.ExitDone, ""},
		{"containers stop eval-tanaka-db-1 --dry-run --read-timeout 1m", cli.ExitPlanned, "belongs to tanaka's sandbox eval-tanaka"},
		{"sandbox up eval --set DB_PASSWORD=hunter2222", cli.ExitUsage, "looks like a secret"},
		{"sandbox up eval --keep 15d -y", cli.ExitBlocked, "for at most 14 days"},
		{"sandbox up ci --job=", cli.ExitUsage, "check that its variable is set"},
		{"sandbox up nothing", cli.ExitUsage, "the fleet has eval, ci"},
		{"sandbox up ci --owner mika", cli.ExitUsage, "needs confirmation"},
		{"sandbox up ci --owner mika -y", cli.ExitDone, "db:5432 at 127.0.0.1:"},
		{"sandbox wake --job 404", cli.ExitUsage, `job "404" has no sandbox`},
		{"sandbox drop --job 404", cli.ExitDone, "job 404 has no sandbox"},
		{"sandbox drop eval-tanaka -y", cli.ExitUsage, "belongs to tanaka"},
		{"sandbox wake eval-wang -y", cli.ExitBlocked, "extend it first"},
		{"sandbox done eval-wang -y", cli.ExitDone, ""},
		{"hold add sandbox:eval-wang --reason audit", cli.ExitDone, "sandbox reap on another machine ignores this hold"},
		{"sandbox reap --yes", cli.ExitDone, "left alone"},
		{"hold remove shanghai-dev/eval-wang", cli.ExitDone, ""},
		{"sandbox reap", cli.ExitPlanned, "deletes 3 containers"},
		{"sandbox show eval-wang", cli.ExitDone, "by the next reap"},
		{"sandbox reap --yes", cli.ExitDone, "deleted volume eval-wang_db"},
		{"sandbox show eval-wang", cli.ExitUsage, "no sandbox named"},
		{"cost sandboxes -o json", cli.ExitDone, `"owner":"tanaka","sandboxes":1,"sandboxes_limit":4`},
	} {
		if r := b.run(t, strings.Fields(c.args)...); r.code != c.code || !strings.Contains(r.out+r.err, c.says) || strings.Contains(fmt.Sprint(r), "hunter2222") {
			t.Errorf("%s: exit %d:\n%s%s", c.args, r.code, r.out, r.err)
		}
	}
	l.Engine("shanghai-dev").Stop()
	for _, args := range []string{"sandbox reap --yes", "sandbox list", "sandbox drop --job 404", "sandbox show eval-tanaka"} {
		if r := b.run(t, strings.Fields(args)...); r.code != cli.ExitFailed || !strings.Contains(r.err, "shanghai-dev") || strings.Contains(r.err, "has no sandbox") {
			t.Errorf("%s without the engine: %+v", args, r)
		}
	}
}
