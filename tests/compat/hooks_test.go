package compat

import (
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

// observeHooks adds the JSON that each hook reads during a deploy, a swap and a rollback.
func observeHooks(t *testing.T, p program, s *surface) {
	t.Run("hooks", func(t *testing.T) {
		t.Parallel()
		home := t.TempDir()
		hooks := strings.Fields("before_deploy after_deploy before_swap after_swap before_rollback after_rollback")
		startLab(t, home, false, func(f *fleet.Fleet) {
			f.Services[0].Hooks = map[fleet.Hook][]string{}
			for _, hook := range hooks {
				f.Services[0].Hooks[fleet.Hook(hook)] = []string{"tee", filepath.Join(home, hook)}
			}
		})

		for _, line := range []string{"deploy web 2", "swap web", "rollback web"} {
			if r := p.run(t, home, strings.Fields(line+" --yes --reason why --read-timeout 1m")...); r.code != 0 {
				t.Fatalf("%s: %+v, want exit code 0", line, r)
			}
		}

		for _, hook := range hooks {
			d := describer{s: s, subject: "hook " + hook, fixed: strings.Fields("hook service environment engines colour image version")}
			for _, input := range rows(read(t, filepath.Join(home, hook)), d.subject, s) {
				d.object("", input)
				for _, key := range []string{"from", "to"} {
					side, _ := input[key].(map[string]any)
					d.object(key+".", side)
				}
			}
		}
	})
}
