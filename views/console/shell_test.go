package console

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/kit"
	"ringside/views/screen"
)

// fakeShell knows "halt", which makes a plan, and "say" and "do", which print their words.
type fakeShell struct{ Shell }

func (fakeShell) Program() string                { return "ringside" }
func (fakeShell) Spell(o actions.Order) []string { return []string{"halt", o.Targets[0].String()} }

func (fakeShell) Recognise(words []string) (Usage, bool) {
	return Usage{}, len(words) > 0 && slices.Contains([]string{"halt", "say", "do"}, words[0])
}

func (fakeShell) Complete(context.Context, []string, string) []actions.Choice {
	return []actions.Choice{{Value: "--wait"}, {Value: "--wave"}}
}

func (fakeShell) Run(_ context.Context, words []string, out io.Writer, _ int) (screen.Request, int) {
	if words[0] == "halt" {
		return screen.Request{Plan: screen.Act{Action: "container.stop", Targets: []fleet.Target{container(words[1], "development")}}, Reason: "given"}, 0
	}
	fmt.Fprintf(out, "\x1b[2J%q", words)
	return screen.Request{}, 3
}

func withShell(o *Options) { o.Shell = fakeShell{} }

func TestSplitWords(t *testing.T) {
	for line, want := range map[string][]string{
		`a  'b c' "d e" f\ g ''`:       {"a", "b c", "d e", "f g", ""},
		`'$x; \n' "a\nb\"" h[1-2] a#b`: {`$x; \n`, `a\nb"`, "h[1-2]", "a#b"},
		`a; b`:                         nil, `a | b`: nil, `a >f`: nil, `"$HOME"`: nil, "`id`": nil, `a #b`: nil, `'a`: nil, `a\`: nil,
	} {
		got, err := splitWords(line)
		if (err != nil) != (want == nil) || (err == nil && !slices.Equal(got, want)) {
			t.Errorf("%s: got %q, %v; want %q", line, got, err, want)
		}
	}
}

func TestTypedChangeOpensItsPlan(t *testing.T) {
	t.Parallel()
	r := newRig(t, withShell)
	r.write(":ringside halt db")
	r.press("enter")
	r.press("ctrl+a")
	r.sees("$ ringside halt tokyo-1/db")
	if len(r.dialogs.list) != 1 || r.runner.started != nil {
		t.Fatalf("got %d dialogs and the runs %v, want only a plan", len(r.dialogs.list), r.runner.started)
	}

	if r.press("enter"); len(r.runner.started) != 1 || r.runner.started[0].Reason != "given" {
		t.Errorf("started %+v, want one run with the typed reason", r.runner.started)
	}
}

func TestTypedQueryIsCompletedShownAndRecalled(t *testing.T) {
	t.Parallel()
	r := newRig(t, withShell)
	r.write(":say -")
	r.press("tab", "tab", "enter", "enter")
	r.sees(`["say" "--wave"]`)
	r.sees("exit code 3")
	if r.press("esc"); len(r.dialogs.list)+len(r.typed.outputs) > 0 {
		t.Fatal("esc did not end the command")
	}

	r.press(":", "up", "enter")
	r.sees(`["say" "--wave"]`)
}

func TestAlteredCommandIsRefused(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"halt db\nhalt web", "halt db; say", "halt " + strings.Repeat("x", 1000)} {
		r := newRig(t, withShell)
		r.press(":")
		r.send(tea.PasteMsg{Content: text})
		r.press("enter")
		if _, stillOpen := r.dialogs.top().Overlay.(*palette); !stillOpen {
			t.Errorf("%.20q was run", text)
		}
	}
}

func TestHistoryOutlastsTheConsoleWithoutSecrets(t *testing.T) {
	file := filepath.Join(t.TempDir(), "prompts.json")
	start := func() *prompts {
		p := &prompts{file: file, lines: map[string][]string{}}
		p.merge()
		return p
	}

	one, other := start(), start()
	for _, line := range []string{"df", "uptime", "df", " private", "mysql -phunter2222", "PGPASSWORD=hunter2222 psql", "curl https://a:hunter2222@db.example",
		"hosts run h1 -- mysql -phunter2222", "hosts run h1 -- 'curl -u a:hunter2222 db.example'", "sandbox up eval --set DB_PASSWORD=hunter2222"} {
		one.Add("$", line)
	}
	one.merge()
	other.Add("$", "free")
	other.merge()

	if got, want := start().Lines("$"), []string{"uptime", "df", "free"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOwnCommandOnItsKeyAndInTheMenu(t *testing.T) {
	t.Parallel()
	own := fleet.Command{Name: "top", Title: "Busiest threads", For: fleet.KindContainer, Key: "X", ReadOnly: true}
	r := newRig(t, withShell, func(o *Options) { fleet.Commands.Set(o.Fleet, own) })
	for _, keys := range [][]string{{"X"}, {"a", "X"}} {
		r.press(keys...)
		r.sees(`["do" "top" "tokyo-1/web"]`)
		r.press("esc")
	}

	own.Key = "j"
	fleet.Commands.Set(r.o.Fleet, own)
	if _, faults := ReadKeys(r.o.Fleet); len(faults) != 1 {
		t.Errorf("got %v, want the cursor's key to be refused", faults)
	}
}

func TestEveryColourCanBeSet(t *testing.T) {
	for _, name := range fleet.ColourNames {
		theme := kit.NewTheme(true, false)
		if theme.SetColours(map[string]string{name: "#010203/17"}); !strings.Contains(fmt.Sprint(*theme), "38;2;1;2;3;48;5;17") {
			t.Errorf("%s changes no style", name)
		}
	}
}

func TestUnwatchedHostsAreNotAllOK(t *testing.T) {
	t.Parallel()
	r := newRig(t, func(o *Options) {
		o.Fleet.Hosts = []fleet.Host{{Name: "web1", SSH: &fleet.SSH{}}, {Name: "web2", SSH: &fleet.SSH{Watch: true}}}
		o.Systems[0].Sources = []watch.Source{engineSource{name: "tokyo-1"}}
	})
	fill(r.o.Store, 1)
	r.tick()
	r.sees("1 host not monitored")
}
