package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/docker/dump"
)

// toolsToLoad returns the programs that loader.load calls on the server.
func toolsToLoad(to data.Source) []string {
	switch {
	case to.IsServer():
		return dump.ToolsToLoad(to.Kind)
	case to.IsFile:
		return []string{"mkdir", "cat"}
	}
	return []string{"rm"}
}

// checkTools runs while the service is up. A load that lacks a program may have dropped its database already.
func (r *restorer) checkTools(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, measureLimit)
	defer cancel()

	for _, l := range r.Loads {
		if r.wasLoaded(l) {
			continue
		}
		if err := r.checkToolsFor(ctx, l.To); err != nil {
			return fmt.Errorf("cannot restore %s: %w", l.To, err)
		}
	}
	return nil
}

func (r *restorer) checkToolsFor(ctx context.Context, to data.Source) error {
	e, err := services.FindEngine(r.world, to.Engine)
	if err != nil {
		return err
	}

	tools := toolsToLoad(to)
	if to.IsServer() {
		if r.Safety != "" {
			tools = slices.Concat(tools, dump.ToolsToSave(to.Kind))
		}
		err = dump.CheckTools(ctx, e, to.Container, tools...)
	} else {
		err = r.withVolume(ctx, e, to, readOnly, func(id string) error {
			if err := e.StartScratch(ctx, id); err != nil {
				return err
			}
			return dump.CheckTools(ctx, e, id, tools...)
		})
	}

	switch {
	case !errors.Is(err, dump.ErrNoTool):
		return err
	case to.IsServer():
		return actions.Stale(fmt.Errorf("%w; give %s an image with these programs, and restore again", err, to.Part))
	}
	return actions.Stale(fmt.Errorf("%w; run on %s: docker create busybox; then restore again", err, to.Engine))
}
