package sandbox

import (
	"context"
	"crypto/sha256"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/mount"

	"ringside/backends/docker"
	"ringside/backends/docker/compose"
)

// copier returns the name of the container through which files get into the sandbox's volumes.
// It is never started.
func (l *Lease) copier() string { return l.Name + "-copy-" + l.ID }

// copyIn copies files of this machine into volumes, and returns each member's mounts of them.
// A path inside another one is not copied twice, so services share what they share in Compose.
//
// Build removes the copier only after it has created the containers. Whoever creates it again
// finds those containers, and does not overwrite what they may have written.
func (e engine) copyIn(ctx context.Context, members []compose.Member, s *Sandbox, log Log) ([][]mount.Mount, error) {
	var all []compose.Copy
	for _, m := range members {
		all = append(all, m.Copies...)
	}
	slices.SortFunc(all, func(a, b compose.Copy) int { return strings.Compare(a.Source, b.Source) }) // parents first
	var empty []string
	for _, c := range all {
		if c.Missing {
			empty = append(empty, c.Source)
		}
	}

	type spot struct {
		volume docker.Resource
		name   string // in the volume
	}
	var copier docker.Spec
	spots, roots := map[string]spot{}, []string{}
	for _, c := range slices.CompactFunc(all, func(a, b compose.Copy) bool { return a.Source == b.Source }) {
		var at spot
		for _, root := range roots {
			if rel, err := filepath.Rel(root, c.Source); err == nil && filepath.IsLocal(rel) {
				at = spot{spots[root].volume, filepath.ToSlash(rel)}
			}
		}
		inner := at.name != ""
		if !inner {
			v := mount.Mount{Type: mount.TypeVolume, Source: fmt.Sprintf("%s_copy_%.4x", s.Name, sha256.Sum256([]byte(c.Source)))}
			v.Target = "/" + v.Source
			made, err := e.makeVolume(ctx, &v, s)
			if err != nil {
				return nil, err
			}
			if at = (spot{made, "."}); c.File {
				at.name = filepath.Base(c.Source)
			}
			roots, copier.Host.Mounts = append(roots, c.Source), append(copier.Host.Mounts, v)
		}
		spots[c.Source] = at
		if target := path.Join("/", at.volume.Name, at.name); c.Missing {
			copier.Files = append(copier.Files, docker.File{Target: target, Directory: true})
		} else if !inner || slices.ContainsFunc(empty, func(dir string) bool { return strings.HasPrefix(c.Source, dir+string(filepath.Separator)) }) {
			copier.Files = append(copier.Files, docker.File{Target: target, Source: c.Source, Except: empty})
		}
	}
	out := make([][]mount.Mount, len(members))
	for i, m := range members {
		for _, c := range m.Copies {
			out[i] = append(out[i], e.Within(spots[c.Source].volume, spots[c.Source].name, c.Target, c.ReadOnly))
		}
	}
	if len(roots) == 0 {
		return out, nil
	}
	copier.Config.Image, copier.Config.Cmd, copier.Config.Labels, copier.Host.NetworkMode = markerImage, []string{"copy"}, s.stamp(s.copier(), nil), "none"
	c, err := e.claim(ctx, s.copier(), copier, s)
	if err != nil {
		return nil, err
	}
	filled := func() (bool, error) {
		c, err := e.Get(ctx, members[0].Name)
		if docker.IsNotFound(err) {
			return false, nil
		}
		return err == nil && belongs(c.Name, c.Labels) == s.ID, err
	}
	if done, err := filled(); done || err != nil {
		return out, err
	}
	log("copying %s", strings.Join(roots, ", "))
	if err = e.Put(ctx, c.ID, copier.Files); err != nil {
		if done, _ := filled(); done { // another process finished first, and removed the copier
			return out, nil
		}
	}
	return out, err
}
