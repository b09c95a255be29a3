package fleet

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
)

// Machines describes the instances of a service that has no containers. Each colour has a group of them.
type Machines struct {
	Cloud          string
	Build, Image   string // exactly one is set
	Count          int
	Size           string
	Port           int
	Boot           time.Duration // how long a new one may take to answer
	Network        string
	UserData       string // a file
	SecurityGroups []string
	KeyPair        string
	DiskGB         int
}

const defaultBoot = 5 * time.Minute

// Locations returns where a service's replicas run: its engines, or its cloud.
func (s Service) Locations() []string {
	if s.Machines != nil {
		return []string{s.Machines.Cloud}
	}
	return s.Engines
}

// LocationsOf is Locations for one colour.
func (s Service) LocationsOf(c Colour) []string {
	if s.Machines != nil {
		return s.Locations()
	}
	return s.EnginesOf(c)
}

var machines = &shape{kind: kindObject, doc: "Instead of engines, image, compose and ports: the virtual machines of each colour. The proxy must be HAProxy.", one: []string{"build", "image"}, fields: []field{
	{name: "cloud", required: true, shape: word("The cloud that runs them.")},
	{name: "build", shape: word("The Packer build that makes their image.")},
	{name: "image", shape: &shape{kind: kindText, max: 255, doc: "Their image, if no build makes it: a name or an ID, or POOL/VOLUME on KVM."}},
	{name: "count", required: true, shape: &shape{kind: kindNumber, min: 1, max: 64, doc: "Machines in each colour."}},
	{name: "size", required: true, shape: &shape{kind: kindText, max: 255, doc: "A flavor, an instance type, or a KVM size such as 2c-4g."}},
	{name: "port", required: true, shape: &shape{kind: kindNumber, min: 1, max: 65535, doc: "The port at which each serves HTTP."}},
	{name: "boot", shape: span("Time limit for a new machine to get an address, and then for its first good response. Default: 5m.")},
	{name: "network", shape: &shape{kind: kindText, max: 255, doc: "Their network or subnet. Default: the cloud's."}},
	{name: "user_data", shape: fileAt("File with their user data.")},
	{name: "security_groups", shape: &shape{kind: kindTexts, min: 1, max: 255, doc: "OpenStack and EC2: their security groups, by name or ID."}},
	{name: "key_pair", shape: &shape{kind: kindText, max: 255, doc: "OpenStack and EC2: the key pair that may log in."}},
	{name: "disk_gb", shape: &shape{kind: kindNumber, min: 1, max: 1 << 16, doc: "OpenStack and EC2: the size of each root volume in GiB."}},
}}

// forContainers returns the shape of a required key that a service of machines does without.
func forContainers(s *shape) *shape {
	own := *s
	own.neededUnless = "machines"
	return &own
}

// containerKeys are those of a service that mean nothing for machines.
var containerKeys = []string{"engines", "colours", "image", "images", "compose", "shares", "release", "own_proxy", "routes", "names", "redirects",
	"middlewares", "restore_data", "roles", "ports", "assets", "keep_images", "log_limit_mb", "backups"}

// KVMSize matches the size of an instance on KVM. Its groups are the processors, the memory and its unit.
var KVMSize = lazyregexp.New(`^([1-9]\d{0,3})c-([1-9]\d{0,6})([mg])$`)

// machines decodes them. It reports the keys that do not go with them and hides those from the rest of the decoder,
// so that each gets one error.
func (d *decoder) machines(v *value, s *Service) *value {
	m := v.get("machines")
	if m == nil {
		return v
	}

	s.Machines = &Machines{
		Cloud:          m.str("cloud"),
		Build:          m.str("build"),
		Image:          m.str("image"),
		Count:          m.number("count"),
		Size:           m.str("size"),
		Port:           m.number("port"),
		Boot:           d.span(m, "boot", defaultBoot),
		Network:        m.str("network"),
		SecurityGroups: m.get("security_groups").texts(),
		KeyPair:        m.str("key_pair"),
		DiskGB:         m.number("disk_gb"),
	}
	if file := m.str("user_data"); file != "" {
		s.Machines.UserData = d.path(file)
	}
	if s.Machines.Boot <= 0 {
		d.add(m.get("boot").at, "", "boot must be longer than 0s")
	}
	if s.Machines.Network == "none" {
		d.add(m.get("network").at, "", "the proxy cannot reach machines without a network")
	}

	rest := *v
	rest.keys, rest.items = nil, nil
	for i, k := range v.keys {
		switch {
		case slices.Contains(containerKeys, k.name):
			d.add(k.at, "remove it", `%q is for containers, and cannot be used with "machines"`, k.name)
		case k.name == "strategy" && v.str("strategy") == InPlace:
			d.add(k.at, "remove it", `the strategy in-place cannot be used with "machines"`)
		case k.name == "stop_old" && v.true("stop_old"):
			d.add(k.at, "auto_retire deletes the old group once its hold is over", `"stop_old" cannot be used with "machines": a rollback would have to wait for a boot`)
		default:
			rest.keys = append(rest.keys, k)
			rest.items = append(rest.items, v.items[i])
		}
	}
	return &rest
}

// slots decodes what HAProxy needs for a service of machines, and refuses any other proxy for one.
func (d *decoder) slots(v *value, s *Service, p *Traffic, path func(*value) string) {
	h := v.get("haproxy")
	switch {
	case s.Machines == nil:
		for _, name := range []string{"state", "config"} {
			if h.get(name) != nil {
				d.add(h.get(name).at, "remove it", `%q is only for a service with "machines"`, name)
			}
		}
	case p.HAProxy == nil:
		d.add(v.at, "use haproxy", `%s cannot be the proxy of a service with "machines"`, p.Kind())
	case h.str("state") == "":
		d.add(h.at, "such as state: /var/lib/haproxy/servers", `with "machines", haproxy needs a value for "state"`)
	default:
		p.HAProxy.State = path(h.get("state"))
		if config := h.get("config"); config != nil {
			for _, item := range config.items {
				p.HAProxy.Config = append(p.HAProxy.Config, path(item))
			}
		}
	}
}

// placeMachines checks a service's machines against the clouds and builds, which are decoded after it.
func (d *decoder) placeMachines(v *value, s *Service) {
	m, own := s.Machines, v.get("machines")
	builds := Builds.Of(d.fleet)
	switch i := slices.IndexFunc(builds, func(b Build) bool { return b.Name == m.Build }); {
	case m.Build == "":
	case i < 0:
		d.add(own.get("build").at, `declare it under "builds:"`, "there is no build %q", m.Build)
	case builds[i].Packer == "":
		d.add(own.get("build").at, "", "the build %q makes no machine image, since it has no Packer template", m.Build)
	}

	c, isDeclared := d.fleet.Cloud(m.Cloud)
	if !isDeclared {
		if m.Cloud != "" {
			d.add(own.get("cloud").at, `declare it under "clouds:"`, "there is no cloud %q", m.Cloud)
		}
		return
	}
	if v.get("environment") == nil {
		s.Environment = cmp.Or(c.Environment, s.Environment)
	}
	if c.Libvirt == "" {
		return
	}

	for _, name := range []string{"security_groups", "key_pair", "disk_gb"} {
		if own.get(name) != nil {
			d.add(own.get(name).at, "remove it", "%q does not apply to KVM", name)
		}
	}
	if m.Size != "" && !KVMSize.MatchString(m.Size) {
		d.add(own.get("size").at, "such as 2c-4g or 1c-512m", "a size on KVM names processors and memory")
	}
	if m.Image != "" && !strings.Contains(m.Image, "/") {
		d.add(own.get("image").at, "such as default/web.qcow2", "an image on KVM is POOL/VOLUME")
	}
}
