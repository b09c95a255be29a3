package docker

import (
	"context"

	"github.com/moby/moby/client"
)

// RotatesLog reports whether an engine may have dropped a container's oldest lines. Only json-file without
// max-size keeps all; if the engine does not answer, that is unknown.
func (e *Engine) RotatesLog(ctx context.Context, id string) bool {
	cl, err := e.open()
	if err != nil {
		return true
	}
	in, err := cl.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
	if err != nil || in.Container.HostConfig == nil {
		return true
	}
	log := in.Container.HostConfig.LogConfig
	return log.Type != "json-file" || log.Config["max-size"] != ""
}
