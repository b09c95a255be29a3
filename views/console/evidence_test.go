package console

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/views/screen"
)

func TestFindSubjects(t *testing.T) {
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "h1"}, {Name: "h2"}}}
	for line, want := range map[string]string{
		"hosts run h[1-2] -- df":           "[h1 h2]",
		"units logs h[1-2]/nginx --follow": "[h1/nginx h2/nginx]",
		"hosts run h1 tag:db -- df":        "[]",
		"units logs h1 h2/nginx":           "[]",
		"hold add h1":                      "[]",
	} {
		if got := fmt.Sprint(findSubjects(f, strings.Fields(line))); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

// deniedShell prints what du says to a login without root.
type deniedShell struct{ Shell }

func (deniedShell) Recognise([]string) (Usage, bool) { return Usage{}, true }

func (deniedShell) Run(_ context.Context, words []string, out io.Writer, _ int) (screen.Request, int) {
	if slices.Contains(words, "--sudo") {
		fmt.Fprintln(out, "19M /data/docker")
	} else {
		fmt.Fprintln(out, "du: cannot read directory '/data/docker': Permission denied")
	}
	return screen.Request{}, 0
}

func TestADisksListingLeadsOn(t *testing.T) {
	t.Parallel()
	r := newRig(t, func(o *Options) {
		o.Shell = deniedShell{}
		o.Fleet.Hosts = []fleet.Host{{Name: "h1"}}
		o.Fleet.Engines[0].Host = "h1"
	})
	r.send(screen.Command{"hosts", "run", "h1", "--", "du /data"})
	r.sees("partial", "J again with sudo")
	r.press("J")
	r.sees("19M", "done", "J images")
	r.press("a")
	r.sees("Actions for h1")
}
