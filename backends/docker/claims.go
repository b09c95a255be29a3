package docker

import (
	"context"
	"maps"
	"slices"

	"github.com/moby/moby/client"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker/routes"
)

// VolumePlaces says where on the host each volume keeps its data.
type VolumePlaces map[string][]Outlet

// LocateVolumes also returns what Records does, from the same request.
func (e *Engine) LocateVolumes(ctx context.Context) (VolumePlaces, []Record, error) {
	cl, err := e.openForReading(ctx)
	if err != nil {
		return nil, nil, err
	}
	list, err := cl.VolumeList(ctx, client.VolumeListOptions{})
	if err != nil {
		return nil, nil, e.fail("list volumes", err)
	}

	places := VolumePlaces{}
	for _, v := range list.Items {
		places[v.Name] = device(v.Options)
		if v.Mountpoint != "" {
			places[v.Name] = append(places[v.Name], hostPath(v.Mountpoint)...)
		}
	}
	return places, e.keepRecords(list), nil
}

// WrittenThrough returns the data that a container can change through its mounts.
func (places VolumePlaces) WrittenThrough(mounts ...Storage) (written []Outlet) {
	for _, m := range mounts {
		switch {
		case !m.Written:
		case m.Volume == "":
			written = append(written, hostPath(m.OnHost)...)
		default:
			written = append(written, Outlet{NamedVolume, m.Volume})
		}
	}
	return places.DataBehind(written)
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

// ofTheSystem matches the paths that monitors and many other containers mount without keeping data there.
var ofTheSystem = lazyregexp.New(`^/(|etc|tmp|dev|var|var/(log|tmp|lib|lib/docker|lib/docker/(volumes|containers)))$|` +
	`^/(proc|sys|run|var/run|dev/(shm|dri|snd|net|bus|fuse|kvm)|(usr/)?lib/modules|usr/share/zoneinfo|tmp/\.X11-unix|` +
	`etc/(localtime|timezone|hosts|resolv\.conf|machine-id|passwd|group|ssl|pki))(/|$)`)

// DataBehind returns the outlets that hold data, and the places of the volumes among them.
func (places VolumePlaces) DataBehind(outlets []Outlet) (data []Outlet) {
	for _, o := range outlets {
		data = append(append(data, o), places[o.Name]...)
	}
	return slices.DeleteFunc(data, func(o Outlet) bool { return o.Kind == HostNetwork || ofTheSystem.MatchString(o.Name) })
}
