package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"ringside/backends/base/databases"
	"ringside/backends/base/imagename"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
	"ringside/backends/docker/dockerfile"
	"ringside/backends/fleet"
)

// Outline says which parts "docker compose up" would start, and how they relate.
type Outline struct {
	Project string
	Parts   []Part // each comes after its dependencies
	Notes   []Note

	Hosts       []string   // the names by which its parts reach each other
	EnvFiles    []string   // full paths of its files of variables
	Variables   [][]string // of each part
	SecretFiles []string   // full paths
	Written     string     // the text of its files
}

// Part is one service of an Outline.
type Part struct {
	Name, Image string
	Built       bool
	Base        string // the image that it runs, or that its build ends on
	Command     string
	Scale       int
	Restarts    bool // the engine starts it after a reboot
	Awaited     bool // another part waits for it to complete

	NeverRestarts bool // its file says so

	Twins, Needs []string // the parts with the same image; those in depends_on

	Ports     []int // TCP ports in the container, the likeliest for HTTP first
	Published []HostPort

	OpenPorts []OpenPort

	Calls       []string // the parts that its variables name as a host
	Writes      bool     // it mounts a volume or a directory for its data
	Relatives   []Relative
	HostNetwork bool
	Routed      int // the port in its labels for Traefik, or 0

	Labels map[string]string // also those under deploy:, where a file for Swarm has them

	Upstreams map[string]int // of a proxy: the HTTP ports that its files name, by host

	HealthTest string
	HealthTime time.Duration // how long it may take to turn healthy
}

// HostPort is a fixed TCP port on the engine's host.
type HostPort struct {
	Number int
	Local  bool // only the host itself can reach it
	Target int  // in the container
}

// Find returns the Compose file in a directory, or "" if there is none.
func Find(dir string) string { return first(dir, usualNames) }

// ReadOutline reads a file as Read does, but rejects nothing that Compose accepts.
func ReadOutline(ctx context.Context, file string, vars map[string]string) (Outline, error) {
	return ReadOutlineOf(ctx, fleet.Compose{File: file}, vars)
}

// ReadOutlineOf is ReadOutline for a service that is configured.
func ReadOutlineOf(ctx context.Context, settings fleet.Compose, vars map[string]string) (Outline, error) {
	r, err := open(Source{File: settings.File, Settings: settings, Vars: vars}, false)
	if err != nil {
		return Outline{}, err
	}
	p, err := r.load(ctx, r.env, true)
	if err != nil {
		return Outline{}, r.failed(err)
	}
	p = r.enabled(p)

	if resolved, _ := r.resolve(copyProject(p)); resolved != nil { // a deploy reports a missing env_file
		p = resolved
	}

	written := r.unresolved(ctx)
	out := Outline{Project: p.Name, Notes: r.notes}
	out.addVariables(r, p)
	for _, name := range ordered(p, p.ServiceNames(), func(_ string, d types.ServiceDependency) bool { return d.Required }) {
		one := *r
		one.Service = name
		part := outlinePart(p, p.Services[name])
		part.readRelations(&conversion{reader: &one, project: p, written: written, s: p.Services[name], out: &Member{}})
		out.Parts = append(out.Parts, part)
	}
	return out, nil
}

func outlinePart(p *types.Project, s types.ServiceConfig) Part {
	part := Part{Name: s.Name, Image: s.Image, Built: isBuilt(s), Scale: s.GetScale(),
		Command: strings.Join(slices.Concat(s.Entrypoint, s.Command), " "), Needs: slices.Sorted(maps.Keys(s.DependsOn))}
	part.Restarts = s.Restart == types.RestartPolicyAlways || s.Restart == types.RestartPolicyUnlessStopped
	part.NeverRestarts = s.Restart == types.RestartPolicyNo
	if s.Deploy != nil && s.Deploy.RestartPolicy != nil {
		part.Restarts = s.Deploy.RestartPolicy.Condition == "any"
		part.NeverRestarts = s.Deploy.RestartPolicy.Condition == "none"
	}

	for _, name := range p.ServiceNames() {
		other := p.Services[name]
		if name != s.Name && shareImage(s, other) && sameBuildArgs(s.Build, other.Build) {
			part.Twins = append(part.Twins, name)
		}
		if other.DependsOn[s.Name].Condition == types.ServiceConditionCompletedSuccessfully {
			part.Awaited = true
		}
	}

	file := readDockerfile(s.Build)
	part.Base = cmp.Or(file.WrittenBase(), s.Image)
	part.readPorts(s, file)
	part.OpenPorts = findOpenPorts(s)
	part.readHealth(s.HealthCheck, file)

	part.Labels = map[string]string{}
	if s.Deploy != nil {
		maps.Copy(part.Labels, s.Deploy.Labels)
	}
	maps.Copy(part.Labels, s.Labels)
	return part
}

// ListLabels returns the labels of each part.
func (o Outline) ListLabels() map[string]map[string]string {
	labels := map[string]map[string]string{}
	for _, part := range o.Parts {
		labels[part.Name] = part.Labels
	}
	return labels
}

// notData matches the mounts through which a container reaches its host, or keeps what it can do without.
var notData = lazyregexp.New(`^(/var)?/(dev|proc|sys|run|tmp|log|cache)(/|$)|^/etc/(localtime|timezone)$|\.(sock|conf|ini|ya?ml|toml|pem|crt|key)$`)

func (part *Part) readRelations(c *conversion) {
	if IsProxyImage(part.Base) {
		part.Upstreams = c.findUpstreams()
	}
	c.siblings()
	part.Calls = c.out.Addresses
	part.HostNetwork = c.s.NetworkMode == "host"

	for i, v := range c.s.Volumes {
		if v.ReadOnly || v.Type == types.VolumeTypeTmpfs || isSetup(v.Target) {
			continue
		}
		part.Writes = part.Writes || !notData.MatchString(v.Target)

		source := c.local(i, v)
		if info, err := os.Stat(source); source != "" && (err != nil || info.IsDir()) {
			dir := c.describeRelative(source, v.Target)
			_, dir.InHome = c.cutHome(i)
			part.Relatives = append(part.Relatives, dir)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(c.s.Labels)) {
		if strings.HasSuffix(strings.ToLower(name), ".loadbalancer.server.port") {
			part.Routed, _ = strconv.Atoi(c.s.Labels[name])
		}
	}
}

func sameBuildArgs(a, b *types.BuildConfig) bool {
	if a == nil || b == nil {
		return true
	}
	return maps.Equal(a.Args.ToMapping(), b.Args.ToMapping()) && maps.Equal(a.AdditionalContexts, b.AdditionalContexts)
}

// readDockerfile returns an empty file if there is no build.
func readDockerfile(b *types.BuildConfig) *dockerfile.File {
	if b == nil {
		return &dockerfile.File{}
	}

	flags := []string{"--file=" + findDockerfile(b), "--target=" + b.Target}
	for _, argument := range b.Args.ToMapping().Values() {
		flags = append(flags, "--build-arg="+argument)
	}
	return dockerfile.Read(docker.Build{Context: b.Context, Flags: flags, Dockerfile: b.DockerfileInline})
}

func (part *Part) readPorts(s types.ServiceConfig, file *dockerfile.File) {
	var listed []string
	for _, p := range s.Ports {
		if !strings.EqualFold(p.Protocol, "tcp") {
			continue
		}
		listed = append(listed, fmt.Sprint(p.Target))
		if n, _ := strconv.Atoi(p.Published); n > 0 {
			part.Published = append(part.Published, HostPort{n, p.HostIP != "0.0.0.0" && p.HostIP != "" && fleet.IsLocalhost(p.HostIP), int(p.Target)})
		}
	}
	if listed == nil {
		listed = s.Expose
	}
	if len(listed) == 0 {
		listed = file.Ports()
	}

	for _, text := range listed {
		if n, err := strconv.Atoi(strings.TrimSuffix(text, "/tcp")); err == nil && !slices.Contains(part.Ports, n) {
			part.Ports = append(part.Ports, n)
		}
	}
	likely := slices.Concat(webPorts, part.Ports)
	slices.SortFunc(part.Ports, func(a, b int) int { return slices.Index(likely, a) - slices.Index(likely, b) })
}

// IsWebPort reports whether containers usually speak plain HTTP on a port.
func IsWebPort(port int) bool { return slices.Contains(webPorts, port) }

func (part *Part) readHealth(h *types.HealthCheckConfig, file *dockerfile.File) {
	if h == nil {
		part.HealthTest = file.HealthCheck()
		return
	}
	if h.Disable {
		return
	}

	interval := 30 * time.Second // the engine's default
	if h.Interval != nil {
		interval = time.Duration(*h.Interval)
	}
	part.HealthTest, part.HealthTime = strings.Join(h.Test, " "), 2*interval
	if h.StartPeriod != nil {
		part.HealthTime += time.Duration(*h.StartPeriod)
	}
}

// ReadBuild returns the build section of one service, as a command line.
func ReadBuild(ctx context.Context, settings fleet.Compose, vars map[string]string) (*docker.Build, error) {
	service := settings.Service
	r, err := open(Source{File: settings.File, Service: service, Settings: settings, Vars: vars}, false)
	if err != nil {
		return nil, err
	}
	p, err := r.load(ctx, r.env, true)
	if err != nil {
		return nil, r.failed(err)
	}
	s := p.Services[service]
	if s.Build == nil {
		return nil, r.at(fmt.Errorf("service %s has no build section", service), "services", service)
	}

	c := &conversion{reader: r, project: p, s: s, out: &Member{}}
	c.out.Platform = s.Platform
	build := c.build(s.Build)
	if whole, err := ReadOutlineOf(ctx, settings, vars); err == nil { // p has only what this service uses
		build.SecretFiles = append(build.SecretFiles, whole.SecretFiles...)
		build.EnvFiles = append(build.EnvFiles, whole.EnvFiles...)
	}
	return build, errors.Join(c.errs...)
}

// StandIns returns values for Ringside's variables, for reading a file before there is a release.
func StandIns(service, tag string) map[string]string {
	return map[string]string{"RINGSIDE_SERVICE": service, "RINGSIDE_TAG": tag, "RINGSIDE_COLOUR": string(fleet.Blue), "RINGSIDE_IP": "127.0.0.1", "RINGSIDE_PORT": "19001"}
}

var proxyImage = lazyregexp.New(`(^|/)(nginx(-unprivileged|-proxy)?|openresty|caddy(-docker-proxy)?|traefik|haproxy|httpd|swag)([:@]|$)`)

// IsProxyImage reports whether an image is a well-known server that passes requests on.
func IsProxyImage(image string) bool { return proxyImage.MatchString(image) }

// SharesVersion reports whether two images are released together: they have one maker and one tag, or the
// same exact version.
func SharesVersion(a, b string) bool {
	split := func(image string) (maker, name, tag string) {
		parsed := imagename.Parse(image)
		return path.Base(path.Dir(parsed.Repository)), parsed.Base(), cmp.Or(parsed.Tag, "latest")
	}
	makerA, nameA, tagA := split(a)
	makerB, nameB, tagB := split(b)

	sameMaker := makerA == makerB && makerA != "." && makerA != "library"
	areRelated := sameMaker || strings.HasPrefix(nameB, nameA+"-") || strings.Count(tagA, ".") > 1
	return a != "" && b != "" && nameA != nameB && tagA == tagB && areRelated && !databases.IsImage(b)
}
