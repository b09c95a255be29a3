package installs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/install"
)

// checkMachine records a stuck host's power and SSH server. Neither may delay the verdict for long.
func (j *job) checkMachine(ctx context.Context) {
	const limit = 3 * time.Second
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	check := install.Check{At: j.env.Now(), Power: "unknown"}
	var wg safe.Group
	wg.Go("knock at "+j.Name, func() { check.SSH = knock(ctx, j.shell, limit) })
	if f, err := j.bmc.Status(ctx); err == nil {
		check.Power = fmt.Sprint(f.Power)
	}
	wg.Wait()
	j.record.Check = check
}

// explain is for a stage that has run out of time.
func (j *job) explain(ctx context.Context, logs *install.Evidence, login *login) stuck {
	r := &j.record
	events, unread := logs.During(r)
	j.checkMachine(ctx)

	s := stuck{missing: install.Missing[r.Stage]}
	if r.Stage == install.SSH {
		s.cause = cmp.Or(j.profile.ExplainSilence(r, events), login.describeTrouble(ctx))
		return s
	}

	blind := logs.Blind(r)
	if unread != nil {
		blind = errors.New("cannot read the boot logs: " + fleet.Reason(unread))
	}
	s.cause = j.profile.Explain(r, events, blind)
	if r.Stage == install.Installed && j.profile.Report == "" {
		s.cause += "; " + login.describeTrouble(ctx)
	}

	r.Used = r.Used || j.profile.ShowsSystem(r, events)
	if logs.ShowsNothingFetched(r) {
		r.QuietUntil = j.env.Now()
	}
	return s
}
