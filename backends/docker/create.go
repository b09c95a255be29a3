package docker

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
	"github.com/moby/moby/client/pkg/versions"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"ringside/backends/base/imagename"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
)

// Spec describes a container to create. Package compose builds one from a Compose file.
type Spec struct {
	Config   container.Config                     `json:"Config"`
	Host     container.HostConfig                 `json:"Host"`
	Networks map[string]*network.EndpointSettings `json:"Networks"` // networks to attach to, by name

	Own   map[string]ProjectNetwork `json:"Own"`   // the project's own networks, which MakeNetworks creates
	Needs []Need                    `json:"Needs"` // containers that must exist first

	External []string `json:"External"` // volumes that must exist first; the engine would create them empty

	Proxied  bool     `json:"Proxied"`           // Create adds the proxies of Docker's config.json to its variables
	Platform string   `json:"Platform"`          // such as linux/arm64; "" is the engine's own
	Files    []File   `json:"Files"`             // for Put, before the container first starts
	Secrets  []string `json:"Secrets,omitempty"` // the paths of its Compose secrets
}

// ProjectNetwork describes how to create a missing network.
type ProjectNetwork struct {
	Driver   string            `json:"Driver"`
	Internal bool              `json:"Internal"`
	Options  map[string]string `json:"Options"`
	Labels   map[string]string `json:"Labels"`

	Attachable bool          `json:"Attachable"`
	IPv4       *bool         `json:"IPv4"`
	IPv6       *bool         `json:"IPv6"`
	IPAM       *network.IPAM `json:"IPAM"` // nil lets the engine choose the addresses
}

// Need is a dependency on another container in the same Compose project.
type Need struct {
	Project   string `json:"Project"`
	Service   string `json:"Service"`
	Condition string `json:"Condition"` // service_started, service_healthy, service_completed_successfully
	Image     string `json:"Image"`     // as written in the file, or ""
	Built     bool   `json:"Built"`     // the file says how to build it
}

// Clone returns a copy that SetLabel and Publish can modify independently.
func (s Spec) Clone() Spec {
	s.Config.Labels = maps.Clone(s.Config.Labels)
	s.Config.ExposedPorts = maps.Clone(s.Config.ExposedPorts)
	s.Host.PortBindings = maps.Clone(s.Host.PortBindings)
	return s
}

// SetLabel sets one label.
func (s *Spec) SetLabel(name, value string) {
	if s.Config.Labels == nil {
		s.Config.Labels = map[string]string{}
	}
	s.Config.Labels[name] = value
}

// Publish publishes a container TCP port on a host address.
func (s *Spec) Publish(ip string, host, inside int) error {
	port, ok := network.PortFrom(uint16(inside), network.TCP)
	address, err := netip.ParseAddr(ip)
	if err != nil || !ok || inside <= 0 || inside > 65535 {
		return fmt.Errorf("cannot publish port %d on %s:%d", inside, ip, host)
	}
	if s.Config.ExposedPorts == nil {
		s.Config.ExposedPorts = network.PortSet{}
	}
	if s.Host.PortBindings == nil {
		s.Host.PortBindings = network.PortMap{}
	}
	s.Config.ExposedPorts[port] = struct{}{}
	s.Host.PortBindings[port] = []network.PortBinding{{HostIP: address, HostPort: fmt.Sprint(host)}}
	return nil
}

// HostNetwork reports whether the container uses the host's network, in which case no ports
// need to be published.
func (s Spec) HostNetwork() bool { return s.Host.NetworkMode == network.NetworkHost }

// NetworkNames returns the sorted names of the required networks.
func (s Spec) NetworkNames() []string { return slices.Sorted(maps.Keys(s.Networks)) }

// Sum returns a fingerprint of the whole spec. The hash is keyed because the spec may
// contain secrets short enough to brute-force.
func (s Spec) Sum(key string) string {
	b, err := json.Marshal(struct {
		container.Config
		Host     container.HostConfig                 `json:"Host"`
		Networks map[string]*network.EndpointSettings `json:"Networks"`
		Platform string                               `json:"Platform,omitempty"`
		Files    []File                               `json:"Files,omitempty"`
	}{s.Config, s.Host, s.Networks, s.Platform, s.Files})
	if err != nil {
		panic("docker: spec: " + err.Error()) // the API's own types always marshal
	}
	sum := sha256.Sum256(append([]byte(key+"\x00"), b...))
	return hex.EncodeToString(sum[:16])
}

// Create creates a container without starting it and returns its ID. If the name is taken,
// the error satisfies IsConflict, so exactly one of several concurrent callers wins.
func (e *Engine) Create(ctx context.Context, name string, s Spec) (id string, warnings []string, err error) {
	cl, err := e.open()
	if err != nil {
		return "", nil, err
	}
	if err := e.checkID(name); err != nil {
		return "", nil, err
	}
	if missing, err := e.LacksVolumes(ctx, s.External...); err != nil || missing != nil {
		return "", nil, cmp.Or(err, fmt.Errorf("engine %s has no volume %s, which the Compose file marks as external: create or restore it first", e.spec.Name, sanitize.Line(strings.Join(missing, ", "))))
	}
	if s.Proxied {
		s.Config.Env = withProxies(os.Getenv, Address(e.spec), s.Config.Env)
	}
	for _, secret := range redact.InVariables(s.Config.Env) { // the engine may echo them in its errors
		secrets.Copied(secret, name+","+namesIn(&s.Config))
	}
	for label, files := range map[string][]string{LabelSecrets: s.Secrets, labelSettings: selectSettings(s.Files)} {
		if files != nil {
			s.Config.Labels = maps.Clone(s.Config.Labels)
			s.SetLabel(label, strings.Join(files, ":"))
		}
	}
	o := client.ContainerCreateOptions{Name: name, Config: &s.Config, HostConfig: &s.Host, Platform: parsePlatform(s.Platform)}
	if first := s.firstNetwork(); first != "" {
		o.NetworkingConfig = &network.NetworkingConfig{EndpointsConfig: map[string]*network.EndpointSettings{first: s.Networks[first]}}
		if ep := s.Networks[first]; ep != nil && len(ep.MacAddress) > 0 && versions.LessThan(cl.ClientVersion(), "1.44") {
			ctx = withMAC(ctx, ep.MacAddress.String())
		}
	}
	r, err := cl.ContainerCreate(ctx, o)
	if err != nil {
		return "", nil, e.fail("create container "+name, err)
	}
	return sanitize.Line(r.ID), sanitize.All(r.Warnings), nil
}

// firstNetwork returns the network to use when creating the container. Engines before API
// 1.44 accept only one; Attach adds the rest.
func (s Spec) firstNetwork() string {
	if mode := string(s.Host.NetworkMode); s.Networks[mode] != nil {
		return mode
	}
	if names := s.NetworkNames(); len(names) > 0 {
		return names[0]
	}
	return ""
}

// Attach connects a container to any of its networks that it has not yet joined.
func (e *Engine) Attach(ctx context.Context, c *Container, s Spec) error {
	cl, err := e.open()
	if err != nil {
		return err
	}
	for _, n := range s.NetworkNames() {
		if slices.Contains(c.Networks, n) {
			continue
		}
		if _, err := cl.NetworkConnect(ctx, n, client.NetworkConnectOptions{Container: c.ID, EndpointConfig: s.Networks[n]}); err != nil {
			return e.fail("attach container "+c.Name+" to network "+sanitize.Line(n), err)
		}
	}
	return nil
}

// Brief lists the containers that have all the given labels in one request, and inspects none.
func (e *Engine) Brief(ctx context.Context, labels ...string) ([]*Container, error) {
	cl, err := e.openForReading(ctx)
	if err != nil {
		return nil, err
	}
	o := client.ContainerListOptions{All: true}
	if len(labels) > 0 {
		o.Filters = make(client.Filters).Add("label", labels...)
	}
	list, err := cl.ContainerList(ctx, o)
	if err != nil {
		return nil, e.fail("list containers", err)
	}
	out := make([]*Container, len(list.Items))
	for i := range list.Items {
		out[i] = e.container(&list.Items[i], nil)
	}
	return out, nil
}

// ImageFacts describes an image on an engine.
type ImageFacts struct {
	ID      string
	Tags    []string
	Digests []string // "repository@sha256:…"
	Labels  map[string]string
	Size    int64 // bytes

	Env     []string
	Volumes []string  // the paths at which it declares anonymous volumes
	Tagged  time.Time // when it last got a name; zero if not reported

	platform ocispec.Platform
}

// ImageOf inspects an image on the engine.
func (e *Engine) ImageOf(ctx context.Context, ref string) (ImageFacts, error) {
	cl, err := e.open()
	if err != nil {
		return ImageFacts{}, err
	}
	name, err := imageName(ref)
	if err != nil {
		return ImageFacts{}, e.fail("find image", err)
	}
	img, err := cl.ImageInspect(ctx, name)
	if err != nil {
		return ImageFacts{}, e.fail("find image "+sanitize.Line(ref), err)
	}
	out := ImageFacts{ID: sanitize.Line(img.ID), Tags: imageNames(img.RepoTags), Digests: sanitize.All(img.RepoDigests), Size: img.Size, Tagged: img.Metadata.LastTagTime,
		platform: ocispec.Platform{OS: img.Os, Architecture: img.Architecture, Variant: img.Variant}}
	if img.Config != nil {
		out.Env = sanitize.All(img.Config.Env)
		out.Labels, out.Volumes = cleanMap(img.Config.Labels), slices.Sorted(maps.Keys(img.Config.Volumes))
	}
	return out, nil
}

// Resolve returns the digest that ref currently points to. It asks the registry through the
// engine, so the result is what that host would pull.
func (e *Engine) Resolve(ctx context.Context, ref string) (digest string, err error) {
	err = e.callRegistry(ctx, "resolve", ref, func(cl client.APIClient, auth string) error {
		r, err := cl.DistributionInspect(ctx, ref, client.DistributionInspectOptions{EncodedRegistryAuth: auth})
		digest = sanitize.Line(string(r.Descriptor.Digest))
		return err
	})
	if IsNotFound(err) && e.IsPodman() { // it lacks the call, not the image
		return "", e.fail("resolve "+sanitize.Line(ref), &reason{why: "it runs Podman, which cannot ask a registry, and on which Ringside refuses updates and deploys", lasting: true})
	}
	return digest, err
}

// IsUnknownImage reports whether a registry responded that the repository or tag does not
// exist. The wording varies by registry.
func IsUnknownImage(err error) bool {
	return err != nil && (IsNotFound(err) || says("manifest unknown")(err) || says("not found")(err) || says("repository", "does not exist")(err) || says("name unknown")(err))
}

// IsDenied reports whether a registry denied access, which many do for images that do not
// exist.
func IsDenied(err error) bool {
	return err != nil && (errdefs.IsUnauthorized(err) || errdefs.IsPermissionDenied(err) ||
		says(": denied: ")(err) || says("access to the resource is denied")(err) || says("unauthorized")(err) || says("no basic auth credentials")(err))
}

// LacksNetworks returns the names in the list that match no network on the engine.
func (e *Engine) LacksNetworks(ctx context.Context, names ...string) (missing []string, err error) {
	if len(names) == 0 {
		return nil, nil
	}
	cl, err := e.openForReading(ctx)
	if err != nil {
		return nil, err
	}
	list, err := cl.NetworkList(ctx, client.NetworkListOptions{})
	if err != nil {
		return nil, e.fail("list networks", err)
	}
	for _, n := range names {
		if !slices.ContainsFunc(list.Items, func(s network.Summary) bool { return s.Name == n }) {
			missing = append(missing, n)
		}
	}
	return missing, nil
}

// LacksVolumes returns the names in the list that match no volume on the engine.
func (e *Engine) LacksVolumes(ctx context.Context, names ...string) (missing []string, err error) {
	for _, name := range names {
		found, err := e.VolumeUsers(ctx, name)
		if err != nil {
			return nil, err
		}
		if len(found) == 0 {
			missing = append(missing, name)
		}
	}
	return missing, nil
}

// MakeNetworks creates any missing networks of the container's project.
func (e *Engine) MakeNetworks(ctx context.Context, s Spec) (made []string, err error) {
	cl, err := e.open()
	if err != nil {
		return nil, err
	}
	missing, err := e.LacksNetworks(ctx, slices.Sorted(maps.Keys(s.Own))...)
	for _, name := range missing {
		n := s.Own[name]
		r, err := cl.NetworkCreate(ctx, name, client.NetworkCreateOptions{Driver: n.Driver, Internal: n.Internal, Options: n.Options, Labels: n.Labels,
			Attachable: n.Attachable, EnableIPv4: n.IPv4, EnableIPv6: n.IPv6, IPAM: n.IPAM})
		if err != nil {
			return made, e.fail("create network "+sanitize.Line(name), err)
		}
		if made = append(made, name); e.twin(ctx, cl, name, r.ID) {
			_, err = cl.NetworkRemove(ctx, r.ID, client.NetworkRemoveOptions{})
		}
		if err != nil {
			return made, e.fail("remove duplicate network "+sanitize.Line(name), err)
		}
	}
	return made, err
}

// twin reports whether someone else concurrently created a network with the same name.
// Engines allow duplicate names; the older network wins.
func (e *Engine) twin(ctx context.Context, cl client.APIClient, name, id string) bool {
	list, err := cl.NetworkList(ctx, client.NetworkListOptions{})
	if err != nil {
		return false
	}
	same := slices.DeleteFunc(list.Items, func(n network.Summary) bool { return n.Name != name })
	slices.SortStableFunc(same, func(a, b network.Summary) int {
		return cmp.Or(a.Created.Compare(b.Created), strings.Compare(a.ID, b.ID))
	})
	return len(same) > 1 && same[0].ID != id
}

// IsConflict reports whether err means that a name is taken or that the object's state does
// not allow the operation.
func IsConflict(err error) bool { return errdefs.IsConflict(err) }

// ImportEmpty creates an empty image without using a registry. That is enough for a
// container that is never started.
func (e *Engine) ImportEmpty(ctx context.Context, ref string) error {
	cl, err := e.open()
	if err != nil {
		return err
	}
	empty := strings.NewReader(strings.Repeat("\x00", 1024)) // an empty tar archive (POSIX ustar: two zero blocks)
	name := imagename.Parse(ref)
	r, err := cl.ImageImport(ctx, client.ImageImportSource{Source: empty, SourceName: "-"}, name.Repository, client.ImageImportOptions{Tag: name.Tag})
	if err == nil {
		_, err = io.Copy(io.Discard, r) // EOF means the import has finished
		err = errors.Join(err, r.Close())
	}
	return e.fail("create image "+sanitize.Line(ref), err)
}
