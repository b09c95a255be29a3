package docker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/network"

	"ringside/backends/base/imagename"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker/routes"
	"ringside/backends/fleet"
)

// Labels that Docker Compose sets.
const (
	composeProject = "com.docker.compose.project"
	composeService = "com.docker.compose.service"
)

// container converts one entry of the engine's list. It sanitises the entry's labels in
// place and retains them.
func (e *Engine) container(s *container.Summary, digests map[string][]string) *Container {
	c := &Container{
		Engine: e.spec.Name, Site: e.spec.Site, Environment: e.spec.Environment,
		ID:      sanitize.Line(s.ID),
		Name:    ownName(s.Names),
		ImageID: sanitize.Line(s.ImageID),
		Command: redact.Command(sanitize.Line(s.Command)),
		Labels:  cleanMap(s.Labels),
		State:   State(sanitize.Line(string(s.State))),
		Status:  sanitize.Line(s.Status),
		Created: time.Unix(s.Created, 0),
		Ports:   ports(s.Ports),
		Mounts:  len(s.Mounts),
		Storage: storageIn(s.Mounts),
		Joins:   Joins{Network: joined(s.HostConfig.NetworkMode)},
	}
	c.Image, c.Tag = nameImage(sanitize.Line(s.Image), s.ImageID)
	c.Pinned = strings.Contains(s.Image, "@")
	c.Digest = c.findDigest(digests)
	c.Project, c.Service = c.Labels[composeProject], c.Labels[composeService]
	c.Health = healthFromStatus(c.Status)
	if s.Health != nil { // API 1.52 and later
		c.Health = health(s.Health.Status)
	}
	if c.State != Running {
		c.Health = "" // the last health status of a stopped container is meaningless
	}
	if s.NetworkSettings != nil {
		c.Networks = networkNames(s.NetworkSettings.Networks)
		c.Addresses = make([]string, len(c.Networks))
		for i, name := range c.Networks {
			if ep := s.NetworkSettings.Networks[name]; ep != nil {
				c.Addresses[i] = cmp.Or(address(ep.IPAddress), address(ep.GlobalIPv6Address))
			}
		}
	}
	return c
}

// ownName returns the container's own name. Its other names are link aliases of the form
// "/other/alias".
func ownName(names []string) string {
	for _, n := range names {
		if n = strings.TrimPrefix(n, "/"); !strings.Contains(n, "/") {
			return sanitize.Line(n)
		}
	}
	return ""
}

// nameImage splits a name. A bare one has the tag "latest", as it does for Docker. id is
// that of the image, since any beginning of it may stand in for a name.
func nameImage(ref, id string) (repository, tag string) {
	name := imagename.Parse(ref)
	isID := strings.HasPrefix(ref, "sha256:") || strings.HasPrefix(strings.TrimPrefix(id, "sha256:"), ref) && len(ref) > 3
	if name.Repository == ref && ref != "" && !isID {
		name.Tag = "latest"
	}
	return name.Repository, name.Tag
}

// isImageID reports whether a list entry shows the image's ID instead of its name. That
// happens once the name points to a different image.
func isImageID(image, id string) bool {
	return strings.HasPrefix(image, "sha256:") ||
		len(image) >= 12 && strings.HasPrefix(strings.TrimPrefix(id, "sha256:"), image)
}

// findDigest returns the digest of the container's image, given the repository digests by image ID.
func (c *Container) findDigest(digests map[string][]string) string {
	return cmp.Or(c.Labels[fleet.LabelDigest], digestOf(c.Image, digests[c.ImageID]))
}

// digestOf returns the digest for repository from a list of "repository@sha256:…" entries,
// falling back to the first.
func digestOf(repository string, repoDigests []string) string {
	first := ""
	for _, rd := range repoDigests {
		repo, digest, ok := strings.Cut(rd, "@")
		switch {
		case !ok || repo == "<none>":
			continue
		case repo == repository:
			return sanitize.Line(digest)
		case first == "":
			first = digest
		}
	}
	return sanitize.Line(first)
}

var statusHealth = []struct {
	text string
	h    Health
}{{"(healthy)", Healthy}, {"(unhealthy)", Unhealthy}, {"(health: starting)", Starting}}

// healthFromStatus parses "Up 3 hours (healthy)". Before Docker 29, this is the only place
// where the list reports health.
func healthFromStatus(status string) Health {
	for _, row := range statusHealth {
		if strings.Contains(status, row.text) {
			return row.h
		}
	}
	return ""
}

func health(s container.HealthStatus) Health {
	if s == container.NoHealthcheck {
		return ""
	}
	return Health(sanitize.Line(string(s)))
}

func ports(in []container.PortSummary) []Port {
	if len(in) == 0 {
		return nil
	}
	out := make([]Port, 0, len(in))
	for _, p := range in {
		out = append(out, Port{IP: p.IP, Public: p.PublicPort, Private: p.PrivatePort, Protocol: sanitize.Line(p.Type)})
	}
	slices.SortStableFunc(out, func(a, b Port) int {
		return cmp.Or(cmp.Compare(a.Private, b.Private), strings.Compare(a.Protocol, b.Protocol),
			cmp.Compare(a.Public, b.Public), a.IP.Compare(b.IP))
	})
	return out
}

func networkNames(in map[string]*network.EndpointSettings) []string {
	if len(in) == 0 {
		return nil
	}
	out := slices.Sorted(maps.Keys(in))
	for i, n := range out {
		out[i] = sanitize.Line(n)
	}
	return out
}

func cleanMap(m map[string]string) map[string]string {
	for k, v := range m {
		ck, cv := sanitize.Line(k), sanitize.Line(v)
		if ck != k {
			delete(m, k)
		} else if cv == v {
			continue
		}
		m[ck] = cv
	}
	return m
}

// known holds the container fields that are available only from an inspect request.
type known struct {
	state              State
	health             Health
	started, finished  time.Time
	exitCode           int
	startError         string
	oom                bool
	restarts, recycled int
	policy             string
	fleeting, tty      bool
	pinned             bool
	nanoCPUs, memory   int64
	grace, startPeriod time.Duration
	pid, ipc           string
	links              []string
	hostPorts          []uint16
	routes             []routes.Route
	mentions           routes.Mentions
	image, tag         string // as given when the container was created
}

func knownOf(in *container.InspectResponse) known {
	k := known{restarts: in.RestartCount}
	if s := in.State; s != nil {
		k.state = State(sanitize.Line(string(s.Status)))
		k.started, k.finished = stamp(s.StartedAt), stamp(s.FinishedAt)
		k.exitCode, k.oom = s.ExitCode, s.OOMKilled
		k.startError = redact.Free(sanitize.Line(fmt.Sprintf("%.500s", s.Error)))
		if s.Health != nil && k.state == Running {
			k.health = health(s.Health.Status)
		}
	}
	if h := in.HostConfig; h != nil {
		k.policy, k.fleeting = policy(h.RestartPolicy), h.AutoRemove
		k.nanoCPUs, k.memory = nanoCPUs(h.Resources), h.Memory
		k.pid, k.ipc = joined(h.PidMode), joined(h.IpcMode)
		for _, link := range h.Links {
			k.links = append(k.links, linked(link))
		}
		for _, bindings := range h.PortBindings {
			for _, b := range bindings {
				if port, err := strconv.ParseUint(b.HostPort, 10, 16); err == nil {
					k.hostPorts = append(k.hostPorts, uint16(port))
				}
			}
		}
		slices.SortStableFunc(k.hostPorts, func(a, b uint16) int { return int(a) - int(b) })
	}
	if c := in.Config; c != nil {
		k.tty = c.Tty
		k.mentions = routes.MentionsIn(c.Env, slices.Concat(c.Entrypoint, c.Cmd))
		if n := in.NetworkSettings; n != nil {
			k.routes = routes.Of(routes.Settings{Env: c.Env, Networks: n.Networks})
		}
		k.pinned = strings.Contains(c.Image, "@")
		if c.Healthcheck != nil {
			k.startPeriod = c.Healthcheck.StartPeriod
		}
		if c.StopTimeout != nil {
			k.grace = time.Duration(*c.StopTimeout) * time.Second
		}
		k.image, k.tag = nameImage(sanitize.Line(c.Image), in.Image)
	}
	return k
}

// put copies the fields into c.
func (k *known) put(c *Container) {
	c.Known, c.Links, c.Pinned = true, k.links, k.pinned
	c.Routes, c.Mentions = k.routes, k.mentions
	c.Started, c.Finished, c.ExitCode, c.OOM = k.started, k.finished, k.exitCode, k.oom
	c.StartError = k.startError
	c.Fleeting, c.Grace, c.Joins.PID, c.Joins.IPC = k.fleeting, k.grace, k.pid, k.ipc
	c.Restarts, c.Policy, c.TTY, c.NanoCPUs, c.MemLimit = k.restarts, k.policy, k.tty, k.nanoCPUs, k.memory
	c.Recycled = k.recycled
	if c.Health == "" && c.State == k.state { // Podman's list does not have it
		c.Health = k.health
	}
	c.HostPorts = k.hostPorts
	c.StartPeriod = k.startPeriod
	if k.image != "" && isImageID(c.Image, c.ImageID) {
		c.Image, c.Tag = k.image, k.tag
	}
}

// stamp parses an engine timestamp; "0001-01-01T00:00:00Z" means never.
func stamp(s string) time.Time {
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil || t.Year() <= 1 {
		return time.Time{}
	}
	return t
}

func policy(p container.RestartPolicy) string {
	switch {
	case p.Name == "":
		return "no"
	case p.MaximumRetryCount > 0:
		return sanitize.Line(string(p.Name)) + ":" + strconv.Itoa(p.MaximumRetryCount)
	}
	return sanitize.Line(string(p.Name))
}

// nanoCPUs returns the CPU limit, whether set as cores or as quota and period.
func nanoCPUs(r container.Resources) int64 {
	if r.NanoCPUs == 0 && r.CPUQuota > 0 {
		period := r.CPUPeriod
		if period <= 0 {
			period = 100_000 // µs, the kernel's default
		}
		return r.CPUQuota * 1e9 / period
	}
	return r.NanoCPUs
}

func sortContainers(list []*Container) {
	slices.SortFunc(list, func(a, b *Container) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.ID, b.ID))
	})
}
