package docker

import (
	"context"
	"encoding/json"
	"maps"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	dockerspec "github.com/moby/docker-image-spec/specs-go/v1"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
	"github.com/moby/moby/client/pkg/versions"

	"ringside/backends/base/imagename"
	"ringside/backends/base/sanitize"
)

// Original is a container that is about to be replaced.
type Original struct {
	in       *container.InspectResponse
	image    *dockerspec.DockerOCIImageConfig // nil if the engine no longer has it
	mac      network.HardwareAddr             // given for its first network; reported up to API 1.51
	api      string
	hostname string // of the engine's host, if the container uses its network

	lenderGone bool // a container named in --volumes-from no longer exists
}

// Original reads the configuration of a container and of its image.
func (e *Engine) Original(ctx context.Context, id string) (*Original, error) {
	in, c, err := e.inspect(ctx, id)
	if err != nil {
		return nil, err
	}
	o := &Original{in: &in.Container}
	if o.in.Config == nil || o.in.HostConfig == nil {
		return nil, e.fail("read container "+c.Name, &reason{why: "the engine did not report its configuration"})
	}
	if o.image, err = e.imageConfig(ctx, c.ImageID); err != nil && !IsNotFound(err) {
		return nil, err
	}
	cl, err := e.open()
	if err != nil {
		return nil, err
	}
	for _, from := range o.in.HostConfig.VolumesFrom {
		ref, _, _ := strings.Cut(from, ":")
		if _, err := e.Get(ctx, strings.TrimPrefix(ref, "/")); IsNotFound(err) {
			o.lenderGone = true
		} else if err != nil {
			return nil, err
		}
	}
	var legacy struct {
		Config struct{ MacAddress network.HardwareAddr }
	}
	_ = json.Unmarshal(in.Raw, &legacy) // an address that cannot be parsed cannot be in use
	if o.mac, o.api = legacy.Config.MacAddress, cl.ClientVersion(); o.in.HostConfig.NetworkMode == network.NetworkHost {
		f, err := e.readEngine(ctx, cl)
		if err != nil {
			return nil, err
		}
		o.hostname = f.Hostname
	}
	return o, nil
}

// ImageGone reports whether the engine no longer has the container's image. A successor then
// keeps every setting, because the inherited ones cannot be told apart.
func (o *Original) ImageGone() bool { return o.image == nil }

// Pin returns the digest in the name of the container's image, or "".
func (o *Original) Pin() string {
	return sanitize.Line(imagename.Parse(o.in.Config.Image).Digest)
}

// Has reports whether the container has a variable.
func (o *Original) Has(variable string) bool {
	_, ok := variables(o.in.Config.Env)[variable]
	return ok
}

// own returns the container's configuration without what it inherited, except for the
// variables in keep.
func (o *Original) own(keep []string) container.Config {
	c := *o.in.Config
	c.Env, c.Labels, c.Volumes, c.ExposedPorts = slices.Clone(c.Env), maps.Clone(c.Labels), maps.Clone(c.Volumes), maps.Clone(c.ExposedPorts)
	if o.image != nil {
		img := *o.image
		img.Env = slices.DeleteFunc(slices.Clone(img.Env), func(kv string) bool {
			name, _, _ := strings.Cut(kv, "=")
			return slices.Contains(keep, name)
		})
		disinherit(&c, &img)
	}
	return c
}

// Successor returns the spec for a container like o, but created from a different image. It
// has the same settings, ports, networks and volumes, including anonymous volumes. Settings
// that o inherited from its image come from the new image instead, except for the variables
// in keep. Even a host name that the engine chose stays, since RabbitMQ and others file their data under it,
// unless the container has the engine's socket.
func (o *Original) Successor(image string, keep []string) Spec {
	old := o.in
	s := Spec{Config: o.own(keep), Host: *old.HostConfig}
	s.Config.Image, s.Host.Binds, s.Host.Mounts = image, slices.Clone(s.Host.Binds), slices.Clone(s.Host.Mounts)
	mode := s.Host.NetworkMode
	if mode.IsContainer() || s.Host.UTSMode.IsHost() || s.Config.Hostname == o.hostname {
		s.Config.Hostname = "" // it belongs to the network's owner, or to the host
	}
	if o.mountsEngineSocket() && o.hasEngineChosenName() {
		s.Config.Hostname = "" // its program may find its own container by that name
	}
	if mode.IsContainer() {
		s.Config.ExposedPorts, s.Config.Domainname = nil, "" // they belong to the network's owner
	}
	for port := range s.Host.PortBindings { // a port must be exposed to be published
		if s.Config.ExposedPorts == nil {
			s.Config.ExposedPorts = network.PortSet{}
		}
		s.Config.ExposedPorts[port] = struct{}{}
	}
	keepVolumes(&s, old.Mounts)
	if o.lenderGone {
		s.Host.VolumesFrom = nil
		keepBinds(&s, old.Mounts)
	}
	if old.NetworkSettings != nil && !mode.IsContainer() {
		s.Networks = map[string]*network.EndpointSettings{}
		for name, ep := range old.NetworkSettings.Networks {
			if s.Networks[name] = (&network.EndpointSettings{}); ep != nil {
				s.Networks[name] = &network.EndpointSettings{IPAMConfig: ep.IPAMConfig, Links: ep.Links, DriverOpts: ep.DriverOpts, GwPriority: ep.GwPriority,
					Aliases: slices.DeleteFunc(slices.Clone(ep.Aliases), func(a string) bool { return len(a) == 12 && strings.HasPrefix(old.ID, a) })}
			}
		}
	}
	if mode == "default" && s.Networks[network.NetworkBridge] != nil {
		s.Host.NetworkMode = network.NetworkBridge // so that Create attaches this network first
	}
	for name, ep := range s.Networks {
		ep.MacAddress = o.fixedMAC(name, name == s.firstNetwork())
	}
	return s
}

func (o *Original) mountsEngineSocket() bool {
	c := Container{Storage: storageIn(o.in.Mounts)}
	hasItsDirectory := func(m Storage) bool { return m.OnHost == "/run" || m.OnHost == "/var/run" }
	return c.mountedSocket() != "" || slices.ContainsFunc(c.Storage, hasItsDirectory)
}

// hasEngineChosenName reports whether the host name is the short ID of the container, or of a predecessor.
func (o *Original) hasEngineChosenName() bool {
	labels := o.in.Config.Labels
	ids := append(strings.Fields(labels[LabelReplaces]), o.in.ID, labels[LabelCopyOf])
	return slices.ContainsFunc(ids, o.Settings().IsNamedAfter)
}

// IsNamedAfter reports whether the host name is the one that an engine gives to the container with that ID.
func (s Spec) IsNamedAfter(id string) bool {
	return len(s.Config.Hostname) == 12 && strings.HasPrefix(id, s.Config.Hostname)
}

// fixedMAC returns the address that the container must keep on a network, or nil. Where the
// engine does not say whether an address was given, it is kept, unless it was derived from the
// IP address and would follow that to another container.
func (o *Original) fixedMAC(name string, first bool) network.HardwareAddr {
	ep := o.in.NetworkSettings.Networks[name]
	switch {
	case first && versions.LessThan(o.api, "1.52"):
		return o.mac
	case ep == nil || versions.LessThan(o.api, "1.44") || slices.Equal(ep.MacAddress, append([]byte{0x02, 0x42}, ep.IPAddress.AsSlice()...)):
		return nil
	}
	return ep.MacAddress
}

// disinherit removes the settings that a container's configuration inherited from its
// image.
func disinherit(c *container.Config, img *dockerspec.DockerOCIImageConfig) {
	c.Env = slices.DeleteFunc(c.Env, func(v string) bool { return slices.Contains(img.Env, v) })
	maps.DeleteFunc(c.Labels, func(k, v string) bool {
		was, ok := img.Labels[k]
		return ok && was == v && !strings.HasPrefix(k, composePrefix) // Compose sets those on both
	})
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
	c.Healthcheck = ownCheck(c.Healthcheck, img.Healthcheck)
}

// ownCheck returns what a health check did not inherit. The engine merges it field by field.
func ownCheck(check, inherited *container.HealthConfig) *container.HealthConfig {
	if check == nil || inherited == nil {
		return check
	}
	if reflect.DeepEqual(check, inherited) {
		return nil
	}
	h := *check
	if slices.Equal(h.Test, inherited.Test) {
		h.Test = nil
	}
	for own, was := range map[*time.Duration]time.Duration{&h.Interval: inherited.Interval, &h.Timeout: inherited.Timeout,
		&h.StartPeriod: inherited.StartPeriod, &h.StartInterval: inherited.StartInterval} {
		if *own == was {
			*own = 0
		}
	}
	if h.Retries == inherited.Retries {
		h.Retries = 0
	}
	return &h
}

// keepBinds mounts the host paths that a container got through --volumes-from.
func keepBinds(s *Spec, mounts []container.MountPoint) {
	for _, m := range mounts {
		bound := func(bind string) bool {
			return slices.ContainsFunc(strings.Split(bind, ":")[1:], func(target string) bool { return path.Clean(target) == m.Destination })
		}
		mounted := func(o mount.Mount) bool { return path.Clean(o.Target) == m.Destination }
		if m.Type == mount.TypeBind && !slices.ContainsFunc(s.Host.Binds, bound) && !slices.ContainsFunc(s.Host.Mounts, mounted) {
			s.Host.Mounts = append(s.Host.Mounts, mount.Mount{Type: mount.TypeBind, Source: m.Source, Target: m.Destination, ReadOnly: !m.RW,
				BindOptions: &mount.BindOptions{Propagation: m.Propagation}})
		}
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
	return e.act(id, "change the restart policy of", func(cl client.APIClient) error {
		_, err := cl.ContainerUpdate(ctx, id, client.ContainerUpdateOptions{RestartPolicy: &container.RestartPolicy{Name: container.RestartPolicyMode(name), MaximumRetryCount: retries}})
		return err
	})
}
