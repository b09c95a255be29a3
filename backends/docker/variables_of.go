package docker

import (
	"context"

	"github.com/moby/moby/client"
)

// VariablesOf returns a container's variables, with their secrets, in one request.
func (e *Engine) VariablesOf(ctx context.Context, id string) ([]string, error) {
	cl, err := e.openForReading(ctx)
	if err != nil {
		return nil, err
	}
	in, err := cl.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
	if err != nil || in.Container.Config == nil {
		return nil, e.fail("read container "+id, err)
	}
	return in.Container.Config.Env, nil
}
