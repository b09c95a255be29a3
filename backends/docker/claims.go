package docker

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/moby/moby/client"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker/routes"
)

// Claims is what a container uses that a second one must not: it would damage the data, or take
// some of the requests.
type Claims struct {
	Writes []Outlet
	Routes []routes.Route
}

// Claimant is a container with its claims.
type Claimant struct {
	*Container
	Claims
}

// Claimants is all containers of an engine, whoever made them.
type Claimants struct {
	All     []*Claimant
	volumes map[string][]Outlet // where each keeps its data
}

// Claimants reads the engine in two requests. Routes that only Inspect finds are still missing.
func (e *Engine) Claimants(ctx context.Context) (*Claimants, error) {
	cl, err := e.open()
	if err != nil {
		return nil, err
	}
	volumes, err := cl.VolumeList(ctx, client.VolumeListOptions{})
	if err != nil {
		return nil, e.fail("list volumes", err)
	}
	list, err := cl.ContainerList(ctx, client.ContainerListOptions{All: true})
	if err != nil {
		return nil, e.fail("list containers", err)
	}

	found := &Claimants{volumes: map[string][]Outlet{}}
	for _, v := range volumes.Items {
		found.volumes[v.Name] = device(v.Options)
		if v.Mountpoint != "" {
			found.volumes[v.Name] = append(found.volumes[v.Name], hostPath(v.Mountpoint)...)
		}
	}
	for i := range list.Items {
		c := &list.Items[i]
		claims := Claims{onlyData(outletsOf(c, found.volumes)), routes.Of(routes.Settings{Labels: c.Labels})}
		found.All = append(found.All, &Claimant{e.container(c, nil), claims})
	}
	return found, nil
}

// Inspect adds the routes that are in a container's variables and aliases.
func (c *Claimant) Inspect(ctx context.Context, e *Engine) error {
	cl, err := e.open()
	if err != nil {
		return err
	}
	answer, err := cl.ContainerInspect(ctx, c.ID, client.ContainerInspectOptions{})
	if err = e.fail("inspect "+c.Name, err); err != nil && !IsNotFound(err) {
		return err
	}

	if in := answer.Container; in.Config != nil && in.NetworkSettings != nil {
		c.Routes = routes.Of(routes.Settings{Name: c.Name, Labels: in.Config.Labels, Env: in.Config.Env, Networks: in.NetworkSettings.Networks})
	}
	return nil
}

// Routing returns the settings by which proxies and neighbours find the container. They share their
// memory with s.
func (s Spec) Routing() routes.Settings {
	outer := maps.Clone(s.Networks)
	for name := range s.Own {
		delete(outer, name)
	}
	return routes.Settings{Labels: s.Config.Labels, Env: s.Config.Env, Networks: outer}
}

// ClaimsOf returns what a container that is yet to be created would claim.
func (all *Claimants) ClaimsOf(s Spec) Claims {
	var writes []Outlet
	for _, o := range s.Outlets() {
		writes = append(append(writes, o), all.volumes[o.Name]...)
	}
	for _, from := range s.Host.VolumesFrom {
		name, mode, _ := strings.Cut(from, ":")
		for _, c := range all.All {
			if mode != "ro" && refersTo(name, c.ID, c.Name) {
				writes = append(writes, c.Writes...)
			}
		}
	}
	return Claims{onlyData(writes), routes.Of(s.Routing())}
}

// ofTheSystem matches the paths that monitors and many other containers mount without keeping data there.
var ofTheSystem = lazyregexp.New(`^/(|etc|tmp|dev|var|var/(log|tmp|lib|lib/docker|lib/docker/(volumes|containers)))$|` +
	`^/(proc|sys|run|var/run|dev/(shm|dri|snd|net|bus|fuse|kvm)|(usr/)?lib/modules|usr/share/zoneinfo|tmp/\.X11-unix|` +
	`etc/(localtime|timezone|hosts|resolv\.conf|machine-id|passwd|group|ssl|pki))(/|$)`)

func onlyData(outlets []Outlet) []Outlet {
	return slices.DeleteFunc(outlets, func(o Outlet) bool { return o.Kind == HostNetwork || ofTheSystem.MatchString(o.Name) })
}
