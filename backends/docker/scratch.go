package docker

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"

	"ringside/backends/base/retry"
)

const scratchPrefix = "ringside-scratch-"

// scratchLimit bounds the set-up of such a container. Its use may take hours, so the caller's deadline is no help.
const scratchLimit = 5 * time.Minute

// IsScratch reports whether WithScratch has made the container.
func (c *Container) IsScratch() bool { return strings.HasPrefix(c.Name, scratchPrefix) }

// WithScratch creates a container without a network, calls use, and removes it with its unnamed
// volumes. One of the same name that a killed process has left goes first.
func (e *Engine) WithScratch(ctx context.Context, name string, s Spec, use func(id string) error) error {
	preparing, cancel := context.WithTimeout(ctx, scratchLimit)
	defer cancel()
	if err := e.RemoveScratch(preparing, name); err != nil {
		return err
	}

	s.Config.Healthcheck = &container.HealthConfig{Test: []string{"NONE"}}
	s.Host.NetworkMode = network.NetworkNone
	s.HideFromCompose()
	id, _, err := e.Create(preparing, scratchPrefix+name, s)
	if err != nil {
		return err
	}

	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), openLimit)
		defer cancel()
		_ = e.Remove(ctx, id, true, true) // or the next call does
	}()
	return use(id)
}

// RemoveScratch removes the container that a killed WithScratch has left, if there is one. It returns
// once the name is free: a watchdog may be in the middle of the same removal.
func (e *Engine) RemoveScratch(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, scratchLimit)
	defer cancel()

	for {
		err := e.Remove(ctx, scratchPrefix+name, true, true)
		if IsNotFound(err) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := retry.Sleep(ctx, 100*time.Millisecond); err != nil {
			return fmt.Errorf("%s is still being removed: %w", scratchPrefix+name, err)
		}
	}
}

// StartScratch is Start for a container of WithScratch.
func (e *Engine) StartScratch(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(ctx, scratchLimit)
	defer cancel()
	return e.Start(ctx, id)
}

// Idle returns the spec of a container that does nothing, as root. It can start only if its image has sh.
func Idle(image string) Spec {
	return Spec{Config: container.Config{Image: image, Entrypoint: []string{"sh"}, User: "0", OpenStdin: true}}
}

// HasShell reports whether scripts can run in a container. A trimmed image may have sh, and nothing that it could call.
func (e *Engine) HasShell(ctx context.Context, id string) bool {
	cl, err := e.open()
	if err == nil {
		_, err = findShell(ctx, cl, id)
	}
	return err == nil && slices.ContainsFunc([]string{"/bin/rm", "/usr/bin/rm", "/bin/busybox"}, func(tool string) bool {
		_, err := cl.ContainerStatPath(ctx, id, client.ContainerStatPathOptions{Path: tool})
		return err == nil
	})
}

// LimitLog bounds the log of a container whose definition says nothing about it. 0 changes nothing.
func (s *Spec) LimitLog(megabytes int) {
	if log := &s.Host.LogConfig; megabytes > 0 && log.Type == "" && len(log.Config) == 0 {
		log.Type = "json-file"
		log.Config = map[string]string{"max-size": fmt.Sprint(megabytes/2, "m"), "max-file": "2"}
	}
}
