package command

import (
	"strings"
	"testing"

	"ringside/views/cli"
)

func TestHabits(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]string{
		"ps --host tokyo-1":                   "containers list --host tokyo-1",
		"--config ps -o json -y ps":           "--config ps -o json -y containers list",
		"--config=x logs --tail 20 api":       "--config=x containers logs --tail 20 api",
		"exec -it api -- sh":                  "containers exec -it api -- sh",
		"exec -it shop sh -c true":            "containers exec -it shop -- sh -c true",
		"exec shop --part db psql -l":         "services exec shop --part db -- psql -l",
		"containers exec --engine e api ls":   "containers exec --engine e api -- ls",
		"exec api rm x --dry-run":             "containers exec api rm",
		"get hosts":                           "hosts list",
		"describe service web":                "service show web",
		"rollout undo web":                    "rollback web",
		"hold sw017 --reason disk":            "hold add sw017 --reason disk",
		"host restart sw021":                  "power restart sw021",
		"ps -a --reason -a":                   "containers list --reason -a",
		"images prune -a --engine e":          "images prune --engine e",
		"run shop -- ls":                      "services exec shop -- ls",
		"restart shop --part worker":          "containers restart shop worker",
		"exec shop db -- psql":                "services exec shop db -- psql",
		"backup list shop":                    "services show --backups shop",
		"releases shop":                       "services history shop",
		"logs shop --part db":                 "services logs shop --part db",
		"exec shop --part=db -- ls":           "services exec shop --part=db -- ls",
		"exec web -- ls --part":               "containers exec web -- ls --part",
		"hosts run h --wave 2 -- ls":          "hosts run --parallel=2 h -- ls",
		"images pull redis --engine e":        "engines pull --image redis e",
		"apply --limit sw021 base":            "apply base sw021",
		"hosts copy a /b --hosts=sw021":       "hosts copy sw021 a /b",
		"hosts run --host a -- x --host b":    "hosts run a -- x --host b",
		"volume ls --filter dangling=true":    "volumes list --unused",
		"instances list --cloud a --no-owner": "instances list cloud:a owner:none",
		"sandbox extend eval 2d":              "sandbox extend eval --for=2d",
		"sandbox extend 2d --for 1d":          "",
		"power sel sw021 --limit 3":           "",
		"power off --host --all":              "",
		"rm -f=false api":                     "containers remove -f=false api",
		"hold release sw017":                  "",
		"hold remvoe sw017":                   "",
		"hold remote1":                        "hold add remote1",
		"hold ls":                             "",
		"get pods":                            "",
		"status shop":                         "services show shop",
		"status -o json":                      "",
		"backup shop":                         "services backup shop",
		"sel list sw021":                      "power sel sw021",
		"status":                              "",
		"--reason restart":                    "",
	} {
		root := newRoot()
		got := familiar(root, strings.Fields(typed))
		if want == "" {
			want = typed
		} else if c, rest, err := root.Find(got); err != nil || c.ParseFlags(rest) != nil && !strings.Contains(typed, "=false") {
			t.Errorf("%q does not parse", got)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %s", typed, got, want)
		}
	}
	for habit, ours := range habits {
		if c, rest, err := newRoot().Find(strings.Fields(ours)); err != nil || len(rest) > 0 && flagOf(c, rest[0]) == nil || c.HasSubCommands() {
			t.Errorf("%s leads to %s, which is no command", habit, ours)
		}
	}
}

func TestAnUnknownCommandIsNamedBeforeItsFlags(t *testing.T) {
	t.Parallel()
	b := newStore(t)
	for line, want := range map[string]string{
		"swift nonsense --disks": `swift has no command "nonsense"; it has check, containers,`,
		"swift status --disks":   "unknown flag: --disks\nSee ringside swift status --help",
	} {
		if r := b.line(t, line); r.code != cli.ExitUsage || !strings.Contains(r.err, want) {
			t.Errorf("%s: %+v", line, r)
		}
	}
}

func TestANounAloneIsListed(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]string{
		"images":         "images list",
		"-o json hosts":  "-o json hosts list",
		"--help hosts":   "--help hosts",
		"hosts --help":   "hosts --help",
		"hosts run":      "hosts run",
		"history":        "history",
		"--config hosts": "--config hosts",
	} {
		if got := strings.Join(listBareNoun(newRoot(), strings.Fields(typed)), " "); got != want {
			t.Errorf("%s: got %q, want %q", typed, got, want)
		}
	}
}
