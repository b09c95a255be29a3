package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/views/cli"
)

func TestOwnCommands(t *testing.T) {
	t.Parallel()
	b, calls := newBench(t), filepath.Join(t.TempDir(), "calls")
	b.change = func(f *fleet.Fleet) {
		f.Hosts = []fleet.Host{{Name: "h1", Rack: "r1; id", Environment: "development"}}
		fleet.Commands.Set(f,
			fleet.Command{Name: "note", For: "container", Command: []string{"sh", "-c", `PASSWORD=hunter2222; echo "$RINGSIDE_ENGINE/$RINGSIDE_NAME $PASSWORD" | tee -a ` + calls}},
			fleet.Command{Name: "rack", For: "host", ReadOnly: true, Command: []string{"sh", "-c", `echo "<$RINGSIDE_RACK>"`}},
			fleet.Command{Name: "inline", For: "host", ReadOnly: true, Command: []string{"echo", "{rack}"}},
			fleet.Command{Name: "curl", For: "host", ReadOnly: true, Command: []string{"echo", "{name}:%{http_code}"}},
			fleet.Command{Name: "hang", For: "host", Timeout: 1, Command: []string{"sleep", "60"}})
	}
	want := func(code int, line, text string) string {
		t.Helper()
		r := b.run(t, strings.Fields(line)...)
		if r.code != code || !strings.Contains(r.out+r.err, text) {
			t.Errorf("%s: got %+v, want exit %d and %q", line, r, code, text)
		}
		return r.out
	}

	want(cli.ExitDone, "do rack h1 --read-only", "<r1; id>")
	want(cli.ExitDone, "do curl h1", "h1:%{http_code}")
	want(cli.ExitFailed, "do inline h1", "could misread")
	want(cli.ExitFailed, "do hang h1 --yes --reason x", "stopped after")
	want(cli.ExitUsage, "do note dev/db", "needs confirmation")
	want(cli.ExitBlocked, "do note dev/db --yes --read-only", "read-only")
	want(cli.ExitDone, "hold add dev/web --reason x", "")
	want(cli.ExitBlocked, "do note dev/web --yes", "on hold")
	want(cli.ExitDone, "do note dev/db --yes --reason x", "")

	if got, _ := os.ReadFile(calls); string(got) != "dev/db hunter2222\n" {
		t.Errorf("it was called with %q, want once for dev/db", got)
	}
	run := decode(t, want(cli.ExitDone, "runs list -o json", "note for dev/db"))[0]["id"].(string)
	if record := want(cli.ExitDone, "runs show -o json "+run, `"dev/db `); strings.Contains(record, "hunter2222") {
		t.Errorf("the record has the password: %s", record)
	}
}

func TestPlacesInOtherLetterCase(t *testing.T) {
	f := (&fleet.Fleet{}).With([]fleet.Host{{Name: "a", Site: "Tokyo", Rack: "r13"}, {Name: "b", Site: "tokyo", Rack: "R13"}})
	if len(f.Notices) != 2 {
		t.Errorf("got the notices %q, want one for the site and one for the rack", f.Notices)
	}
	exclusion, _ := f.Exclusion("rack:r13")
	if left, _, err := cli.FindHosts(f, []string{exclusion}); err != nil || len(left) > 0 {
		t.Errorf("--except leaves %v (%v), want neither", left, err)
	}
}
