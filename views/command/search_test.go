package command

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/ssh/sshtest"
	"ringside/views/cli"
)

func TestSearchMergesFilesAndTheTimeline(t *testing.T) {
	t.Parallel()
	b, farm := newBench(t), sshtest.Start(t, "web1", "web2")
	b.change = func(f *fleet.Fleet) { f.Hosts = farm.Hosts }
	for _, host := range []string{"web1", "web2"} {
		farm.Script(host, "journalctl", "exit 1")
		farm.Script(host, "stat", `for f; do shift; case $f in /var/log/*) ;; *) set -- "$@" "$f"; esac; done; [ $# = 3 ] || exec /usr/bin/stat "$@"`)
	}
	ago := func(minutes time.Duration) string { return time.Now().Add(-minutes * time.Minute).Format(time.RFC3339) }
	farm.Write("web1", "app.log", ago(90)+" quince old\n"+ago(9)+" quince first password=hunter2x9\n"+ago(5)+" quince third \x1b[2J\n")
	farm.Write("web2", "app.log", ago(7)+" quince second\n"+`{"time":"`+ago(3)+`","level":"error","msg":"quince fourth"}`+"\n")
	b.expectLine(t, cli.ExitDone, "hold add web1 --reason quince")

	files := " web1 --file " + farm.Path("web1", "app.log") + " --file " + farm.Path("web2", "*.log")
	r := b.run(t, strings.Fields("search quince --read-only"+files)...)
	var got []string
	for line := range strings.Lines(r.out) {
		_, message, _ := strings.Cut(strings.TrimSpace(line), " | ")
		got = append(got, message)
	}
	want := "quince first password=********; quince second; quince third; ERROR quince fourth; hold web1"
	if !strings.HasPrefix(strings.Join(got, "; "), want) {
		t.Errorf("got %q and %s, want %s", got, r.err, want)
	}

	var row map[string]any
	r = b.run(t, strings.Fields("search first --reveal -o json"+files)...)
	if err := json.Unmarshal([]byte(r.out), &row); err != nil || row["host"] != "web1" || !strings.HasSuffix(row["text"].(string), "hunter2x9") {
		t.Errorf("got %s and %v, want one object with the line as it is", r.out, err)
	}

	farm.SetDown("web2", true)
	b.expectLine(t, cli.ExitFailed, "search quince web2", "no match in 1 log", "incomplete: web2")
}

func TestSearchOfContainers(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.expectLine(t, cli.ExitDone, "search no-such-text dev/web", "no match in 2 logs, last hour")
	b.expectLine(t, cli.ExitFailed, "search -E . dev/web --limit 10000 --read-timeout 1ns", "incomplete")
	b.expectLine(t, cli.ExitUsage, "search x nobody", "nothing has that name")
	b.expectLine(t, cli.ExitUsage, "search -E (x", "missing closing )")
	b.expectLine(t, cli.ExitUsage, "search x --file app.log", "no absolute path")
}
