package docker

import (
	"context"
	"strings"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/client"
)

// FindMissingBind returns a path that a container mounts, and that the engine says its host lacks, or "".
//
// The API has no call for that. But the engine checks the mounts of a new container before it looks for the
// image, so a request with an image that cannot exist gets the answer, and creates nothing.
func (e *Engine) FindMissingBind(ctx context.Context, o *Original) string {
	var binds []mount.Mount
	for _, m := range o.in.Mounts {
		if m.Type == mount.TypeBind {
			binds = append(binds, mount.Mount{Type: m.Type, Source: m.Source, Target: m.Destination})
		}
	}
	cl, err := e.open()
	if err != nil || binds == nil {
		return ""
	}

	noImage := &container.Config{Image: "sha256:" + strings.Repeat("0", 64)}
	_, err = cl.ContainerCreate(ctx, client.ContainerCreateOptions{Config: noImage, HostConfig: &container.HostConfig{Mounts: binds}})
	if err == nil {
		return ""
	}
	_, path, _ := strings.Cut(err.Error(), "bind source path does not exist: ")
	return path
}
