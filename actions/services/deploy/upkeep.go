package deploy

import (
	"cmp"
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/backup"
	"ringside/actions/services/data"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// planUpkeep adds what the configuration asks of every deploy but the first.
func (l *look) planUpkeep(ctx context.Context) (err error) {
	live := l.st.Colour(l.st.Live)
	if len(l.st.History.Releases) >= l.s.KeepImages {
		l.p.KeepImages = l.s.KeepImages
	}

	var serving []fleet.Target
	for _, at := range live.Engines {
		for _, c := range at.Web() {
			serving = append(serving, services.ContainerTarget(l.s, at.Engine, c.ID, c.Name))
		}
	}
	if l.s.Assets != "" && serving != nil {
		l.p.Assets = &assets{l.s.Assets, serving}
	}

	migrates := slices.ContainsFunc(l.p.Roles, func(p place) bool { return p.Role.Kind == fleet.Job })
	hasData := !live.Empty() || l.st.History.Releases != nil
	if l.s.Backups.BeforeMigration && migrates && hasData {
		l.p.Backup, err = backup.NewDir(l.s, l.p.Run, l.env.Now())
		if found, unread := data.Read(ctx, l.World, l.s); unread == nil { // otherwise its step fails, and stalls nobody
			l.p.Expired = backup.PlanBeforeMigration(ctx, &l.Findings, l.env, l.World, found, l.p.Backup)
		}
	}
	return err
}

// endCrashLoops stops the web containers of a failed release that keep crashing. They stay for their
// logs, and a resume starts them again.
func (o on) endCrashLoops(ctx context.Context, pr actions.Progress) {
	for _, x := range o.web() {
		c, _ := x.mine(ctx) // the step fails anyway
		isCrashing := c != nil && (c.Restarts > 0 || c.State == docker.Restarting)
		if !isCrashing || o.unused(ctx) != nil {
			continue
		}

		if err := cmp.Or(o.SetPolicy(ctx, c.ID, docker.NoRestart), o.Stop(ctx, c.ID, nil)); err != nil {
			pr.Log("%s keeps restarting: %v", c.Name, err)
		}
	}
}
