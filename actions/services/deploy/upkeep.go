package deploy

import (
	"context"
	"slices"

	"ringside/actions/services"
	"ringside/actions/services/backup"
	"ringside/actions/services/data"
	"ringside/backends/fleet"
)

// upkeepPlan is what the configuration asks of every deploy but the first.
type upkeepPlan struct {
	keepImages     int
	assets         *assets
	backupDir      string // for the backup before the jobs
	expiredBackups []string
}

// checkUpkeep plans the removal of old images, the sharing of assets, and the backup before a migration.
func checkUpkeep(ctx context.Context, f *facts, roles rolePlan) (plan upkeepPlan, findings services.Findings, err error) {
	live := f.liveColour()
	if len(f.state.History.Releases) >= f.service.KeepImages {
		plan.keepImages = f.service.KeepImages
	}

	var serving []fleet.Target
	for _, at := range live.Engines {
		for _, c := range at.Web() {
			serving = append(serving, services.ContainerTarget(f.service, at.Engine, c.ID, c.Name))
		}
	}
	if f.service.Assets != "" && serving != nil {
		plan.assets = &assets{f.service.Assets, serving}
	}

	migrates := slices.ContainsFunc(roles.places, func(p place) bool { return p.Role.Kind == fleet.Job })
	hasData := !live.Empty() || f.state.History.Releases != nil
	if f.service.Backups.BeforeMigration && migrates && hasData {
		plan.backupDir, err = backup.NewDir(f.service, f.run, f.env.Now())
		if found, unread := data.Read(ctx, f.World, f.service); unread == nil { // otherwise its step fails, and stalls nobody
			plan.expiredBackups = backup.PlanBeforeMigration(ctx, &findings, f.World, found, plan.backupDir)
		}
	}
	return plan, findings, err
}
