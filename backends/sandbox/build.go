package sandbox

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/moby/api/types/mount"

	"ringside/backends/docker"
	"ringside/backends/docker/compose"
)

// Build creates every part with the sandbox's labels, so that the parts can be found again
// if this process dies at any point. It never adopts an object just because its name
// matches.
func (e engine) Build(ctx context.Context, r Recipe, s *Sandbox, log Log) error {
	for order, m := range r.members {
		name := s.Name + "-" + m.Service + "-1"
		spec, err := e.prepare(ctx, m, s, log)
		if err != nil {
			return err
		}
		var needs []string
		for _, n := range m.Needs {
			needs = append(needs, n.Service+":"+n.Condition+":false")
		}
		spec.Config.Image, spec.Config.Labels = m.Image, s.stamp(name, spec.Config.Labels)
		maps.Copy(spec.Config.Labels, map[string]string{labelOrder: strconv.Itoa(order), labelSerial: "", labelNeeds: strings.Join(needs, ","),
			"com.docker.compose.project": s.Name, "com.docker.compose.service": m.Service})
		if _, _, err := e.Create(ctx, name, spec); err != nil && !docker.IsConflict(err) {
			return err
		}
		c, err := e.Get(ctx, name)
		for pause := patience(); docker.IsNotFound(err) && pause.Wait(ctx); { // another process is still creating it
			c, err = e.Get(ctx, name)
		}
		if err != nil {
			return err
		}
		if belongs(c.Name, c.Labels) != s.ID {
			return taken(Container, name)
		}
		if err := e.Attach(ctx, c, spec); err != nil {
			return err
		}
	}
	return nil
}

func taken(kind, name string) error {
	return fmt.Errorf("%s %s exists and does not belong to this sandbox; drop the sandbox and choose another name", kind, name)
}

// stamp returns a part's labels: those from the template, and those that tie it to the
// sandbox.
func (l *Lease) stamp(name string, own map[string]string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, own)
	out[Label], out[labelID], out[labelOwner], out[labelJob], out[labelPart] = l.Name, l.ID, l.Owner, l.Job, name
	return out
}

// prepare sets up the image, networks and volumes of a service, and returns its container.
func (e engine) prepare(ctx context.Context, m compose.Member, s *Sandbox, log Log) (docker.Spec, error) {
	spec := m.Clone()
	wanted, err := e.ImageVolumes(ctx, m.Image)
	if docker.IsNotFound(err) {
		log("pulling %s", m.Image)
		if _, err = e.Pull(ctx, m.Image, func(docker.PullProgress) {}); err == nil {
			wanted, err = e.ImageVolumes(ctx, m.Image)
		}
	}
	if err != nil {
		return spec, err
	}
	if err := e.makeNetworks(ctx, spec, s); err != nil {
		return spec, err
	}
	spec.Host.Mounts = withImageVolumes(spec, wanted)
	for i := range spec.Host.Mounts {
		v := &spec.Host.Mounts[i]
		if v.Type != mount.TypeVolume || v.Source != "" && !slices.Contains(m.Volumes, v.Source) {
			continue // it does not belong to the sandbox
		}
		// Name anonymous volumes so that they can still be found once their container is gone.
		v.Source = cmp.Or(v.Source, fmt.Sprintf("%s_%s_%.4x", s.Name, m.Service, sha256.Sum256([]byte(v.Target))))
		options := *cmp.Or(v.VolumeOptions, &mount.VolumeOptions{})
		options.Labels, v.VolumeOptions = s.stamp(v.Source, options.Labels), &options
		labels, err := e.MakeVolume(ctx, *v)
		if err != nil {
			return spec, err
		}
		if belongs(v.Source, labels) != s.ID {
			return spec, taken(Volume, v.Source)
		}
	}
	return spec, nil
}

func (e engine) makeNetworks(ctx context.Context, spec docker.Spec, s *Sandbox) error {
	if len(spec.Own) == 0 {
		return nil
	}
	spec.Own = maps.Clone(spec.Own)
	for name, n := range spec.Own {
		n.Labels = s.stamp(name, n.Labels)
		spec.Own[name] = n
	}
	if _, err := e.MakeNetworks(ctx, spec); err != nil && !docker.IsConflict(err) {
		if strings.Contains(err.Error(), "address pool") {
			return fmt.Errorf("%w; the engine has no addresses left for a network: drop a sandbox, or enlarge default-address-pools in its daemon.json", err)
		}
		return err
	}
	h, err := e.Holdings(ctx, Label)
	if err != nil {
		return err
	}
	for name := range spec.Own {
		if !slices.ContainsFunc(h.Networks, func(n docker.Resource) bool { return n.Name == name && belongs(name, n.Labels) == s.ID }) {
			return taken(Network, name)
		}
	}
	return nil
}

// withImageVolumes returns a container's mounts, plus a mount for each volume path declared
// by the image that would otherwise get an anonymous volume.
func withImageVolumes(spec docker.Spec, wanted []string) []mount.Mount {
	mounts, covered := slices.Clone(spec.Host.Mounts), map[string]bool{}
	for _, m := range mounts {
		covered[path.Clean(m.Target)] = true
	}
	for _, bind := range spec.Host.Binds {
		covered[path.Clean(strings.Split(bind, ":")[1])] = true
	}
	for target := range spec.Host.Tmpfs {
		covered[path.Clean(target)] = true
	}
	for _, target := range wanted {
		if target = path.Join("/", target); !covered[target] {
			mounts, covered[target] = append(mounts, mount.Mount{Type: mount.TypeVolume, Target: target}), true
		}
	}
	return mounts
}
