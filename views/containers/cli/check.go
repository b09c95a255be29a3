package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/ssh/survey"
	"ringside/views/cli"
	"ringside/views/screen"
)

// checkEngine fails only if the engine does not answer. What its server lacks is a caveat.
func checkEngine(ctx context.Context, a *cli.App, e *docker.Engine) (string, error) {
	shell := e.SSHHost()
	if h := a.Survey.Host(e.Spec().Host); shell == nil && h != nil && h.Watched {
		shell = h.Host
	}

	var ready survey.Readiness
	var gaps []survey.Gap
	var wg safe.Group
	if shell != nil {
		wg.Go("read "+e.Name(), func() {
			ready, _ = survey.ReadReadiness(ctx, shell) // its gaps then say what is not checked
			gaps = ready.Gaps()
		})
	}
	version, api, err := e.Ping(ctx)
	wg.Wait()

	kind := cmp.Or(ready.Engine, "Docker")
	if e.IsPodman() != ready.IsPodman() { // the reading is of another engine, or there is none
		kind, gaps = "Docker", nil
		if e.IsPodman() {
			kind, gaps = "Podman", survey.Readiness{Engine: "Podman"}.Gaps()
		}
	}

	detail := fmt.Sprintf("%s %s, API %s, %s", kind, version, api, address(e.Spec()))
	if ready.SELinux {
		detail += ", SELinux"
	}
	for _, gap := range gaps {
		detail += "; " + gap.Text
	}
	lacksSomething := slices.ContainsFunc(gaps, func(gap survey.Gap) bool { return gap.Key != survey.GapBootUnknown })
	return detail, cmp.Or(err, screen.CaveatIf(lacksSomething))
}
