package docker

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/volume"
	"github.com/moby/moby/client"
	"github.com/moby/moby/client/pkg/versions"

	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// LabelSandbox is set on everything that belongs to a sandbox, and holds the sandbox's
// name.
const LabelSandbox = "ringside.sandbox"

// Volumes is an immutable snapshot of one engine's volumes, reported by the source
// "volumes/NAME".
type Volumes struct {
	Engine fleet.Engine
	List   []*VolumeUsage // sorted by name
	Gap    string         // why List may be incomplete, such as a driver that does not answer
}

// VolumeUsage is a volume, its size and its users.
type VolumeUsage struct {
	Name, Driver string
	Anonymous    bool // the engine chose its name
	External     bool // its data is not in the engine's own storage
	Labels       map[string]string
	Created      time.Time
	Size         int64        // bytes; -1 if unknown
	Users        []*Container // the containers that mount it by name or by path, in any state
	Mounters     []*Container // the Users that mount it by name, for which the engine keeps it
	Listed       []*Container // Ringside's marker containers that list it in a label or belong to the same sandbox

	path string // its directory on the host
}

// Project returns the Compose project that has made the volume, or "".
func (v *VolumeUsage) Project() string { return v.Labels[composeProject] }

// Volumes reads the engine's volumes. The engine walks all of their files to measure them.
func (e *Engine) Volumes(ctx context.Context) (*Volumes, error) {
	sizes, err := e.VolumeSizes(ctx)
	if err != nil {
		return nil, err
	}
	out, err := e.volumes(ctx, "")
	if err != nil {
		return nil, err
	}
	for _, v := range out.List {
		if n, ok := sizes[v.Name]; ok && !v.External {
			v.Size = n
		}
	}
	return out, nil
}

// VolumeUsers reads the named volume without its size. The result is empty only if the volume
// does not exist.
func (e *Engine) VolumeUsers(ctx context.Context, name string) ([]*VolumeUsage, error) {
	f, err := e.volumes(ctx, name)
	if err != nil {
		return nil, err
	}
	if len(f.List) == 0 && f.Gap != "" && !e.VolumeGone(ctx, name) {
		return nil, e.fail("find volume "+sanitize.Line(name), &reason{why: "the list of volumes is incomplete: " + f.Gap, hint: "check the volume's driver"})
	}
	return f.List, nil
}

// VolumeGone reports whether the engine says that it has no such volume.
func (e *Engine) VolumeGone(ctx context.Context, name string) bool {
	cl, err := e.open()
	if err != nil || e.checkID(name) != nil {
		return false
	}
	_, err = cl.VolumeInspect(ctx, name, client.VolumeInspectOptions{})
	return IsNotFound(err)
}

// anonymous reports whether the engine chose a volume's name. Since API 1.42 it labels those
// volumes, and its own prune keeps all others.
func anonymous(v volume.Volume, api string) bool {
	_, labelled := v.Labels["com.docker.volume.anonymous"]
	return hexName.MatchString(v.Name) && (labelled || versions.LessThan(api, "1.42") && len(v.Labels) == 0)
}

// volumes reads the named volume, or all volumes if name is "", without sizes.
func (e *Engine) volumes(ctx context.Context, name string) (*Volumes, error) {
	cl, err := e.open()
	if err != nil {
		return nil, err
	}
	var o client.VolumeListOptions
	if name != "" {
		o.Filters = make(client.Filters).Add("name", name) // matches substrings too
	}
	list, err := cl.VolumeList(ctx, o)
	if err != nil {
		return nil, e.fail("list volumes", err)
	}
	var out []*VolumeUsage
	f, byName := &Volumes{Engine: e.spec, Gap: said(strings.Join(list.Warnings, "; "))}, map[string]*VolumeUsage{}
	for _, v := range list.Items {
		if name == "" || v.Name == name {
			byName[v.Name] = &VolumeUsage{Name: sanitize.Line(v.Name), Driver: sanitize.Line(v.Driver), Anonymous: anonymous(v, cl.ClientVersion()),
				External: v.Driver != "local" || v.Options["device"] != "", Labels: cleanMap(v.Labels), Created: stamp(v.CreatedAt), Size: -1, path: strings.TrimSuffix(v.Mountpoint, "/_data")}
			out = append(out, byName[v.Name])
		}
	}
	if len(out) == 0 {
		return f, nil
	}
	containers, err := cl.ContainerList(ctx, client.ContainerListOptions{All: true})
	if err != nil {
		return nil, e.fail("list containers", err)
	}
	for i := range containers.Items {
		c := e.container(&containers.Items[i], nil)
		for _, m := range containers.Items[i].Mounts {
			v := byName[m.Name]
			if m.Type != mount.TypeVolume {
				v = volumeAt(out, m.Source)
			}
			if v != nil && !slices.Contains(v.Users, c) {
				v.Users = append(v.Users, c)
			}
			if v != nil && m.Type == mount.TypeVolume {
				v.Mounters = append(v.Mounters, c)
			}
		}
		words := markerWords(c)
		if sandbox := c.Labels[LabelSandbox]; sandbox != "" && c.State == Created {
			for _, v := range out {
				if v.Labels[LabelSandbox] == sandbox {
					words = append(words, v.Name)
				}
			}
		}
		for _, word := range words {
			if v := byName[word]; v != nil && !slices.Contains(v.Listed, c) {
				v.Listed = append(v.Listed, c)
			}
		}
	}
	slices.SortFunc(out, func(a, b *VolumeUsage) int { return strings.Compare(a.Name, b.Name) })
	f.List = out
	return f, nil
}

// volumeAt returns the volume that contains a path on the host, or nil. The engine does not
// protect a volume that is mounted by path.
func volumeAt(volumes []*VolumeUsage, path string) *VolumeUsage {
	for _, v := range volumes {
		if rest, ok := strings.CutPrefix(path, v.path); ok && v.path != "" && (rest == "" || rest[0] == '/') {
			return v
		}
	}
	return nil
}

// markerWords returns the names in Ringside's labels on a container that was never started.
func markerWords(c *Container) (out []string) {
	between := func(r rune) bool { return strings.ContainsRune(` ,;:="[]{}`, r) }
	for label, value := range c.Labels {
		if c.State == Created && strings.HasPrefix(label, "ringside.") {
			out = append(out, strings.FieldsFunc(value, between)...)
		}
	}
	return out
}

// RemoveVolume removes a volume and its data. If a container mounts it, the error satisfies
// IsConflict.
func (e *Engine) RemoveVolume(ctx context.Context, name string) error {
	cl, err := e.open()
	if err != nil {
		return err
	}
	if err := e.checkID(name); err != nil {
		return err
	}
	defer e.stock.changed()
	_, err = cl.VolumeRemove(ctx, name, client.VolumeRemoveOptions{})
	return e.fail("remove volume "+name, err)
}
