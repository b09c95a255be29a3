package command

import (
	"strings"
	"testing"
)

func TestHabits(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]string{
		"ps --host tokyo-1":             "containers list --host tokyo-1",
		"--config ps -o json -y ps":     "--config ps -o json -y containers list",
		"--config=x logs --tail 20 api": "--config=x containers logs --tail 20 api",
		"exec -it api -- sh":            "containers exec -it api -- sh",
		"get hosts":                     "hosts list",
		"describe service web":          "service show web",
		"rollout undo web":              "rollback web",
		"hold sw017 --reason disk":      "hold add sw017 --reason disk",
		"hold relese sw017":             "",
		"hold ls":                       "",
		"get pods":                      "",
		"status":                        "",
		"--reason restart":              "",
	} {
		root := newRoot()
		got := familiar(root, strings.Fields(typed))
		if want == "" {
			want = typed
		} else if c, rest, err := root.Find(got); err != nil || c.ParseFlags(rest) != nil {
			t.Errorf("%q does not parse", got)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %s", typed, got, want)
		}
	}
	for habit, ours := range habits {
		if c, rest, err := newRoot().Find(strings.Fields(ours)); err != nil || len(rest) > 0 || c.HasSubCommands() {
			t.Errorf("%s leads to %s, which is no command", habit, ours)
		}
	}
}
