package docker

import (
	"context"
	"fmt"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"

	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
)

// act runs one operation on a container.
func (e *Engine) act(id, verb string, do func(client.APIClient) error) error {
	cl, err := e.open()
	if err != nil {
		return err
	}
	if err := e.checkID(id); err != nil {
		return err
	}
	return e.fail(verb+" container "+id, do(cl))
}

// Start starts a container. Starting a running container is not an error.
func (e *Engine) Start(ctx context.Context, id string) error {
	return e.act(id, "start", func(cl client.APIClient) error {
		_, err := cl.ContainerStart(ctx, id, client.ContainerStartOptions{})
		return err
	})
}

// Stop sends a container its stop signal, then SIGKILL after timeout (nil means the
// container's or engine's default). It returns when the container has stopped or the engine
// stops responding.
func (e *Engine) Stop(ctx context.Context, id string, timeout *time.Duration) error {
	return e.act(id, "stop", func(cl client.APIClient) error {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		safe.Go("liveness check for "+e.Name(), func() { e.expectLife(ctx, cl, "stop container "+id, cancel) })
		_, err := cl.ContainerStop(ctx, id, client.ContainerStopOptions{Timeout: seconds(timeout)})
		return cause(ctx, err)
	})
}

// Restart stops a container, as Stop does, and starts it again.
func (e *Engine) Restart(ctx context.Context, id string, timeout *time.Duration) error {
	return e.act(id, "restart", func(cl client.APIClient) error {
		_, err := cl.ContainerRestart(ctx, id, client.ContainerRestartOptions{Timeout: seconds(timeout)})
		return err
	})
}

// seconds rounds up, so that 500 ms does not mean "kill immediately".
func seconds(d *time.Duration) *int {
	if d == nil {
		return nil
	}
	n := int((*d + time.Second - 1) / time.Second)
	return &n
}

// Kill sends a signal ("" is SIGKILL).
func (e *Engine) Kill(ctx context.Context, id, signal string) error {
	return e.act(id, "kill", func(cl client.APIClient) error {
		_, err := cl.ContainerKill(ctx, id, client.ContainerKillOptions{Signal: signal})
		return err
	})
}

// Pause freezes a container. It asks up to five times: on a busy host with cgroup v1, runc may fail
// to catch all processes at once, and then leaves the container running.
func (e *Engine) Pause(ctx context.Context, id string) error {
	return e.act(id, "pause", func(cl client.APIClient) error {
		backoff := retry.Backoff{Min: 50 * time.Millisecond}
		for try := 1; ; try++ {
			_, err := cl.ContainerPause(ctx, id, client.ContainerPauseOptions{})
			missedProcesses := err != nil && says("unable to freeze")(err)
			if try == 5 || !missedProcesses || !backoff.Wait(ctx) {
				return err
			}
		}
	})
}

// Unpause resumes a paused container.
func (e *Engine) Unpause(ctx context.Context, id string) error {
	return e.act(id, "unpause", func(cl client.APIClient) error {
		_, err := cl.ContainerUnpause(ctx, id, client.ContainerUnpauseOptions{})
		return err
	})
}

// Remove removes a container. If force is set, it kills the container first; if volumes is
// set, it also removes its anonymous volumes. A removal that is already in progress, for
// example after a crash, is not an error, so the container may still exist briefly after
// Remove returns.
func (e *Engine) Remove(ctx context.Context, id string, force, volumes bool) error {
	return e.act(id, "remove", func(cl client.APIClient) error {
		_, err := cl.ContainerRemove(ctx, id, client.ContainerRemoveOptions{Force: force, RemoveVolumes: volumes})
		if errdefs.IsConflict(err) && says("is already in progress")(err) {
			return nil
		}
		return err
	})
}

// Rename renames a container.
func (e *Engine) Rename(ctx context.Context, id, name string) error {
	if err := e.checkID(name); err != nil {
		return err
	}
	return e.act(id, "rename", func(cl client.APIClient) error {
		_, err := cl.ContainerRename(ctx, id, client.ContainerRenameOptions{NewName: name})
		return err
	})
}

// Update changes a container's limits. The engine treats 0 as "unchanged" and cannot remove
// a limit, so 0 is replaced by the host's total, with a warning. Changing the memory limit
// preserves the amount of swap.
func (e *Engine) Update(ctx context.Context, id string, c LimitChange) (warnings []string, err error) {
	err = e.act(id, "change limits of", func(cl client.APIClient) error {
		in, err := cl.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
		if err != nil {
			return err
		}
		var now, r container.Resources
		if in.Container.HostConfig != nil {
			now = in.Container.HostConfig.Resources
		}
		if c.Memory != nil && *c.Memory > 0 {
			r.Memory, r.MemorySwap = *c.Memory, swapLimit(now, *c.Memory)
		}
		if c.NanoCPUs != nil && *c.NanoCPUs > 0 {
			r.NanoCPUs = *c.NanoCPUs
		}
		liftCPU := c.NanoCPUs != nil && *c.NanoCPUs == 0 && nanoCPUs(now) > 0
		liftMemory := c.Memory != nil && *c.Memory == 0 && now.Memory > 0
		if liftCPU || liftMemory {
			host, err := cl.Info(ctx, client.InfoOptions{})
			if err != nil {
				return err
			}
			if liftCPU {
				r.NanoCPUs = int64(host.Info.NCPU) * 1e9
				warnings = append(warnings, fmt.Sprintf("the engine cannot remove a CPU limit, so it was set to the host's total of %d cores", host.Info.NCPU))
			}
			if liftMemory {
				// The engine ignores a swap limit of -1 here, but a large limit is effectively
				// unlimited.
				r.Memory = host.Info.MemTotal
				r.MemorySwap = swapLimit(container.Resources{MemorySwap: min(now.MemorySwap, 0)}, r.Memory)
				warnings = append(warnings, fmt.Sprintf("the engine cannot remove a memory limit, so it was set to the host's total of %d MiB", host.Info.MemTotal>>20))
			}
		}
		if r.Memory == 0 && r.NanoCPUs == 0 {
			return nil // nothing would change
		}
		out, err := cl.ContainerUpdate(ctx, id, client.ContainerUpdateOptions{Resources: &r})
		isExiting := err != nil && says("cannot update a stopped container")(err) // it works once the engine has noticed the exit
		if isExiting && retry.Rest(ctx, 500*time.Millisecond, nil) {
			out, err = cl.ContainerUpdate(ctx, id, client.ContainerUpdateOptions{Resources: &r})
		}
		warnings = append(warnings, sanitize.All(out.Warnings)...)
		return err
	})
	return warnings, err
}

// swapLimit returns the swap limit for a new memory limit. The swap limit covers memory
// plus swap, so it can never be less than memory; -1 means unlimited.
func swapLimit(now container.Resources, memory int64) int64 {
	switch {
	case now.MemorySwap < 0:
		return -1
	case now.MemorySwap > 0 && now.Memory > 0:
		return memory + max(0, now.MemorySwap-now.Memory)
	}
	return 2 * memory // the engine's own default
}

// Image returns the ID of an image on the engine and its repository digests.
func (e *Engine) Image(ctx context.Context, ref string) (id string, digests []string, err error) {
	cl, err := e.open()
	if err != nil {
		return "", nil, err
	}
	name, err := imageName(ref)
	if err != nil {
		return "", nil, e.fail("find image", err)
	}
	img, err := cl.ImageInspect(ctx, name)
	if err != nil {
		return "", nil, e.fail("find image "+sanitize.Line(ref), err)
	}
	return sanitize.Line(img.ID), sanitize.All(img.RepoDigests), nil
}
