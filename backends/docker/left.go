package docker

import (
	"context"
	"path"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/client"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
)

// Left describes a container's data outside named volumes and host files.
type Left struct {
	Written   int64             // bytes in its writable layer; -1 if unknown
	Changes   []Change          // files in that layer; unknown if nil and Written > 0
	Deleted   []string          // files of the image that it no longer has
	Mounts    []string          // mount points
	Anonymous map[string]string // anonymous volumes and their mount points
}

// Change is a file or directory that differs from the image.
type Change struct {
	Path  string
	Added bool // not in the image at all
}

// hexName matches the generated name of an anonymous volume.
var hexName = lazyregexp.New(`^[0-9a-f]{64}$`)

// Left returns the data written by the container with the given ID or name. This makes the
// engine walk all of the container's files.
func (e *Engine) Left(ctx context.Context, id string) (Left, error) {
	cl, err := e.open()
	if err != nil {
		return Left{}, err
	}
	if err := e.checkID(id); err != nil {
		return Left{}, err
	}
	in, err := cl.ContainerInspect(ctx, id, client.ContainerInspectOptions{Size: true})
	if err != nil {
		return Left{}, e.fail("read the size of container "+id, err)
	}
	out := Left{Written: -1, Anonymous: map[string]string{}}
	if n := in.Container.SizeRw; n != nil && *n >= 0 {
		out.Written = *n
	}
	for _, m := range in.Container.Mounts {
		target := sanitize.Line(m.Destination)
		out.Mounts = append(out.Mounts, target)
		if m.Type == mount.TypeVolume && hexName.MatchString(m.Name) {
			out.Anonymous[m.Name] = target
		}
	}
	if h := in.Container.HostConfig; h != nil { // the engine does not list these as mounts
		for target := range h.Tmpfs {
			out.Mounts = append(out.Mounts, path.Clean(sanitize.Line(target)))
		}
		out.Mounts = append(out.Mounts, "/sbin/docker-init", "/usr/sbin/docker-init")
	}

	// The list may be too long to read, but the size is still useful without it.
	if diff, err := cl.ContainerDiff(ctx, id, client.ContainerDiffOptions{}); err == nil {
		out.Changes = make([]Change, 0, len(diff.Changes))
		for _, c := range diff.Changes {
			if c.Kind == container.ChangeDelete {
				out.Deleted = append(out.Deleted, sanitize.Line(c.Path))
			} else {
				out.Changes = append(out.Changes, Change{sanitize.Line(c.Path), c.Kind == container.ChangeAdd})
			}
		}
	}
	return out, nil
}

// VolumeSizes returns the size in bytes of each volume, by name. Volumes of unknown size are
// omitted.
func (e *Engine) VolumeSizes(ctx context.Context) (map[string]int64, error) {
	cl, err := e.open()
	if err != nil {
		return nil, err
	}
	r, err := cl.DiskUsage(ctx, client.DiskUsageOptions{Volumes: true, Verbose: true})
	if err != nil {
		return nil, e.fail("read volume sizes", err)
	}
	out := make(map[string]int64, len(r.Volumes.Items))
	for _, v := range r.Volumes.Items {
		if v.UsageData != nil && v.UsageData.Size >= 0 {
			out[v.Name] = v.UsageData.Size
		}
	}
	return out, nil
}
