package docker

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/api/types/volume"
	"github.com/moby/moby/client"

	"ringside/backends/base/sanitize"
)

// Holdings lists an engine's containers, along with the networks and volumes that have a
// given label. Each is listed with the containers that depend on it.
type Holdings struct {
	Clock      time.Time // the engine's clock; zero if not reported
	Memory     int64     // the host's memory, in bytes
	Containers []*Container
	Networks   []Resource
	Volumes    []Resource
	Images     []Resource              // one for each tag in Built
	Users      map[string][]*Container // by the ID of a container or resource
	Outlets    map[string][]Outlet     // by container ID
	Partial    bool                    // Volumes may be incomplete
}

// Resource is a network, a volume or an image. The ID of a volume or image is "volume/" or
// "image/" followed by its name.
type Resource struct {
	ID, Name string
	Labels   map[string]string

	Path    string               // of a volume, on the engine's host
	Subnets []network.IPAMConfig // of a network
}

// Holdings reads the engine in five requests, without inspecting anything. It lists the
// containers last, so that the usage data is as recent as possible.
func (e *Engine) Holdings(ctx context.Context, label string) (*Holdings, error) {
	cl, err := e.open()
	if err != nil {
		return nil, err
	}
	info, err := cl.Info(ctx, client.InfoOptions{})
	if err != nil {
		return nil, e.fail("read engine info", err)
	}
	labelled := make(client.Filters).Add("label", label)
	networks, err := cl.NetworkList(ctx, client.NetworkListOptions{Filters: labelled})
	if err != nil {
		return nil, e.fail("list networks", err)
	}
	volumes, err := cl.VolumeList(ctx, client.VolumeListOptions{Filters: labelled})
	if err != nil {
		return nil, e.fail("list volumes", err)
	}
	images, err := listImages(ctx, cl, client.ImageListOptions{Filters: make(client.Filters).Add("reference", Built)})
	if err != nil {
		return nil, e.fail("list images", err)
	}
	list, err := cl.ContainerList(ctx, client.ContainerListOptions{All: true})
	if err != nil {
		return nil, e.fail("list containers", err)
	}
	h := &Holdings{Memory: info.Info.MemTotal, Users: map[string][]*Container{}, Outlets: map[string][]Outlet{}, Partial: len(volumes.Warnings) > 0}
	h.Clock, _ = time.Parse(time.RFC3339Nano, info.Info.SystemTime)
	for i := range list.Items {
		h.Containers = append(h.Containers, e.container(&list.Items[i], nil))
	}
	users := func(id string, uses func(*container.Summary, *Container) bool) {
		for i, c := range h.Containers {
			if uses(&list.Items[i], c) {
				h.Users[id] = append(h.Users[id], c)
			}
		}
	}
	for _, n := range networks.Items {
		r := Resource{ID: sanitize.Line(n.ID), Name: sanitize.Line(n.Name), Labels: cleanMap(n.Labels), Subnets: n.IPAM.Config}
		h.Networks = append(h.Networks, r)
		users(r.ID, func(_ *container.Summary, c *Container) bool {
			return slices.ContainsFunc(c.Networks, func(ref string) bool { return refersTo(ref, r.ID, r.Name) })
		})
	}
	for _, img := range images.Items {
		for _, tag := range imageNames(img.RepoTags) {
			if !strings.HasPrefix(tag, Built+":") {
				continue
			}
			r := Resource{ID: "image/" + tag, Name: tag}
			h.Images = append(h.Images, r)
			users(r.ID, func(s *container.Summary, _ *Container) bool { // equal builds are one image with several tags
				return s.Image == tag || s.ImageID == img.ID && len(img.RepoTags) == 1 && !strings.HasPrefix(s.Image, Built+":")
			})
		}
	}
	devices := map[string][]Outlet{}
	for _, v := range volumes.Items {
		devices[v.Name] = device(v.Options)
		r := volumeResource(v)
		h.Volumes = append(h.Volumes, r)
		users(r.ID, func(s *container.Summary, _ *Container) bool {
			return slices.ContainsFunc(s.Mounts, func(m container.MountPoint) bool {
				// The engine does not protect a volume whose directory is mounted by path.
				return m.Type == mount.TypeVolume && m.Name == v.Name || v.Mountpoint != "" && strings.HasPrefix(m.Source+"/", v.Mountpoint+"/")
			})
		})
	}
	for i, guest := range h.Containers {
		h.Outlets[guest.ID] = outletsOf(&list.Items[i], devices)
		if ref, ok := strings.CutPrefix(list.Items[i].HostConfig.NetworkMode, "container:"); ok {
			for _, c := range h.Containers {
				if refersTo(ref, c.ID, c.Name) {
					h.Users[c.ID] = append(h.Users[c.ID], guest)
				}
			}
		}
	}
	return h, nil
}

func volumeResource(v volume.Volume) Resource {
	return Resource{ID: "volume/" + sanitize.Line(v.Name), Name: sanitize.Line(v.Name), Labels: cleanMap(v.Labels), Path: sanitize.Line(v.Mountpoint)}
}

// refersTo reports whether ref is an object's name, ID or short ID.
func refersTo(ref, id, name string) bool {
	return ref == name || len(ref) >= 12 && strings.HasPrefix(id, ref)
}

// RemoveNetwork removes a network. The engine refuses if a running container is attached to
// it.
func (e *Engine) RemoveNetwork(ctx context.Context, id string) error {
	cl, err := e.open()
	if err != nil {
		return err
	}
	if err := e.checkID(id); err != nil {
		return err
	}
	_, err = cl.NetworkRemove(ctx, id, client.NetworkRemoveOptions{})
	return e.fail("remove network "+id, err)
}

// MakeVolume creates the volume for a mount and returns it. If a volume with that
// name exists, the engine leaves it unchanged, so the labels are the only way to identify
// its owner.
func (e *Engine) MakeVolume(ctx context.Context, m mount.Mount) (Resource, error) {
	cl, err := e.open()
	if err != nil {
		return Resource{}, err
	}
	o := client.VolumeCreateOptions{Name: m.Source, Labels: m.VolumeOptions.Labels}
	if d := m.VolumeOptions.DriverConfig; d != nil {
		o.Driver, o.DriverOpts = d.Name, d.Options
	}
	r, err := cl.VolumeCreate(ctx, o)
	return volumeResource(r.Volume), e.fail("create volume "+sanitize.Line(m.Source), err)
}
