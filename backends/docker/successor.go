package docker

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	dockerspec "github.com/moby/docker-image-spec/specs-go/v1"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
)

// Successor returns the spec for a container like the given one, but created from a
// different image. It has the same settings, ports, networks and volumes, including
// anonymous volumes. Settings that the container inherited from its old image come from the
// new image instead.
func (e *Engine) Successor(ctx context.Context, id, image string) (Spec, error) {
	in, c, err := e.inspect(ctx, id)
	if err != nil {
		return Spec{}, err
	}
	old := &in.Container
	if old.Config == nil || old.HostConfig == nil {
		return Spec{}, e.fail("read container "+c.Name, &reason{why: "the engine did not report its configuration"})
	}
	cl, err := e.open()
	if err != nil {
		return Spec{}, err
	}
	from, err := imageName(c.ImageID)
	if err != nil {
		return Spec{}, e.fail("read the image of "+c.Name, err)
	}
	img, err := cl.ImageInspect(ctx, from)
	if err != nil {
		return Spec{}, e.fail("read the image of "+c.Name, err)
	}
	s := Spec{Config: *old.Config, Host: *old.HostConfig}
	if img.Config != nil {
		disinherit(&s.Config, img.Config)
	}
	s.Config.Image = image
	mode := s.Host.NetworkMode
	if strings.HasPrefix(old.ID, s.Config.Hostname) && len(s.Config.Hostname) == 12 || mode.IsContainer() || mode == network.NetworkHost {
		s.Config.Hostname = "" // the engine generated the old host name
	}
	for port := range s.Host.PortBindings { // a port must be exposed to be published
		if s.Config.ExposedPorts == nil {
			s.Config.ExposedPorts = network.PortSet{}
		}
		s.Config.ExposedPorts[port] = struct{}{}
	}
	keepVolumes(&s, old.Mounts)
	if old.NetworkSettings != nil && !mode.IsContainer() {
		s.Networks = map[string]*network.EndpointSettings{}
		for name, ep := range old.NetworkSettings.Networks {
			if s.Networks[name] = (&network.EndpointSettings{}); ep != nil {
				s.Networks[name] = &network.EndpointSettings{IPAMConfig: ep.IPAMConfig, Links: ep.Links, DriverOpts: ep.DriverOpts, GwPriority: ep.GwPriority,
					Aliases: slices.DeleteFunc(ep.Aliases, func(a string) bool { return len(a) == 12 && strings.HasPrefix(old.ID, a) })}
			}
		}
	}
	if mode == "default" && s.Networks[network.NetworkBridge] != nil {
		s.Host.NetworkMode = network.NetworkBridge // so that Create attaches this network first
	}
	return s, nil
}

// disinherit removes the settings that a container's configuration inherited from its
// image.
func disinherit(c *container.Config, img *dockerspec.DockerOCIImageConfig) {
	c.Env = slices.DeleteFunc(c.Env, func(v string) bool { return slices.Contains(img.Env, v) })
	maps.DeleteFunc(c.Labels, func(k, v string) bool { was, ok := img.Labels[k]; return ok && was == v })
	maps.DeleteFunc(c.Volumes, func(path string, _ struct{}) bool { _, ok := img.Volumes[path]; return ok })
	maps.DeleteFunc(c.ExposedPorts, func(p network.Port, _ struct{}) bool { _, ok := img.ExposedPorts[p.String()]; return ok })
	// A container with its own entrypoint does not inherit the image's command.
	if slices.Equal(c.Entrypoint, img.Entrypoint) {
		if c.Entrypoint = nil; slices.Equal(c.Cmd, img.Cmd) {
			c.Cmd = nil
		}
	} else if len(c.Entrypoint) == 0 {
		c.Entrypoint = []string{""} // the entrypoint was cleared on purpose
	}
	for own, inherited := range map[*string]string{&c.User: img.User, &c.WorkingDir: img.WorkingDir, &c.StopSignal: img.StopSignal} {
		if *own == inherited {
			*own = ""
		}
	}
	if reflect.DeepEqual(c.Healthcheck, img.Healthcheck) {
		c.Healthcheck = nil
	}
}

// keepVolumes mounts the anonymous volumes of a container by name. Otherwise its successor
// would get empty ones.
func keepVolumes(s *Spec, mounts []container.MountPoint) {
	for _, m := range mounts {
		named := func(bind string) bool { return strings.HasPrefix(bind, m.Name+":") }
		if m.Type != mount.TypeVolume || m.Name == "" || slices.ContainsFunc(s.Host.Binds, named) {
			continue
		}
		if i := slices.IndexFunc(s.Host.Mounts, func(o mount.Mount) bool { return strings.TrimSuffix(o.Target, "/") == m.Destination }); i >= 0 {
			s.Host.Mounts[i].Source = m.Name
			continue
		}
		s.Host.Binds = slices.DeleteFunc(s.Host.Binds, func(bind string) bool { return bind == m.Destination })
		delete(s.Config.Volumes, m.Destination)
		s.Host.Mounts = append(s.Host.Mounts, mount.Mount{Type: mount.TypeVolume, Source: m.Name, Target: m.Destination, ReadOnly: !m.RW})
	}
}

// NoRestart is the restart policy of a container that never starts by itself.
const NoRestart = "no"

// StartsAtBoot reports whether the engine would start c at its next boot, although c has
// stopped. Only "unless-stopped" remembers a manual stop.
func (c *Container) StartsAtBoot() bool {
	return c.State == Restarting || c.State == Exited && (c.Policy == "always" || strings.HasPrefix(c.Policy, "on-failure") && c.ExitCode != 0)
}

// Policy returns the restart policy of s, in the same format as Container.Policy.
func (s Spec) Policy() string { return policy(s.Host.RestartPolicy) }

// SetPolicy changes a container's restart policy. policy has the same format as
// Container.Policy.
func (e *Engine) SetPolicy(ctx context.Context, id, policy string) error {
	name, count, _ := strings.Cut(policy, ":")
	retries, _ := strconv.Atoi(count)
	return e.act(id, "change the restart policy of", func(cl *client.Client) error {
		_, err := cl.ContainerUpdate(ctx, id, client.ContainerUpdateOptions{RestartPolicy: &container.RestartPolicy{Name: container.RestartPolicyMode(name), MaximumRetryCount: retries}})
		return err
	})
}
