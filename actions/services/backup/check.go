package backup

import (
	"context"
	"errors"
	"fmt"

	"ringside/actions/services"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/restic"
)

// CheckRepository tests that restic can open a service's repository. It changes nothing.
func CheckRepository(ctx context.Context, f *fleet.Fleet, s fleet.Service) error {
	repository, err := restic.Open(ctx, f, s.Backups.Offsite)
	if err == nil {
		err = repository.Check(ctx)
	}
	if errors.Is(err, restic.ErrNoRepository) {
		create := advice.Action(BackupID, s.Target()).WithFlag(argInit)
		return advice.Errorf("%w. If the repository is new, create it with the first backup: %s", err, create)
	}
	return err
}

// FindEngineHere returns the name of the service's engine that runs on this machine, or "".
func FindEngineHere(ctx context.Context, w services.World, s fleet.Service) (_ string, unread error) {
	for _, name := range s.Engines {
		e, isConfigured := w.Engine(name)
		if !isConfigured {
			continue
		}

		isHere, err := e.IsOnThisMachine(ctx)
		if isHere {
			return name, nil
		} else if err != nil {
			unread = fmt.Errorf("cannot tell whether %s is this machine: %w", name, err)
		}
	}
	return "", unread
}
