package fleet

import (
	"math"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Target kinds used by clouds.
const (
	KindCloud    = "cloud"
	KindInstance = "instance" // Scope is its cloud
)

// Cloud is one source of virtual machines: an OpenStack project, an EC2 region or a KVM
// hypervisor. Exactly one of OpenStack, AWS and Libvirt is set.
type Cloud struct {
	Name        string        `key:"name" doc:"Name of the cloud in Ringside."`
	Site        string        `key:"site"`
	Environment string        `key:"environment"`
	OpenStack   string        `key:"openstack" doc:"OpenStack: the name of a cloud in clouds.yaml, or envvars for the OS_ variables."`
	AWS         string        `key:"aws" doc:"EC2: the name of a profile in ~/.aws."`
	Libvirt     string        `key:"libvirt" doc:"KVM: the hypervisor's URI on its own host, usually qemu:///system."`
	Region      string        `key:"region" doc:"OpenStack and EC2: the region, if different from the cloud's or profile's."`
	File        string        `key:"file" doc:"OpenStack and EC2: the clouds.yaml or AWS credentials file, if not the default."`
	Endpoint    string        `key:"endpoint" doc:"EC2: the URL of the API, if not Amazon's."`
	Host        string        `key:"host" doc:"KVM: the host to reach over SSH. Default: this machine."`
	Socket      string        `key:"socket" doc:"KVM: libvirt's socket. Default: that of virtqemud, or else of libvirtd."`
	Pool        string        `key:"pool" doc:"KVM: the storage pool that built images are uploaded to. Default: default."`
	OwnerTag    string        `key:"owner_tag" doc:"The tag that holds an instance's owner. Default: owner."`
	Every       time.Duration `key:"every" doc:"How often the instances are listed. Default: 1m."`
}

// Clouds is the section of the configuration file that declares clouds.
var Clouds = NewSection[Cloud]("clouds", "OpenStack projects, EC2 regions and KVM hypervisors.", `clouds:
  - {name: private, openstack: prod}
  - {name: aws-tokyo, aws: default, region: ap-northeast-1}
  - {name: kvm, libvirt: "qemu:///system"}`)

// Path returns the cloud's File as a path on this machine, or "" if it has none.
func (c Cloud) Path(f *Fleet) string {
	if c.File == "" || filepath.IsAbs(c.File) {
		return c.File
	}
	return (&decoder{problems: &problems{file: f.File}}).path(c.File)
}

// check enforces the rules that struct tags cannot express.
func (c Cloud) check(d *decoder, v *value) {
	kinds := slices.DeleteFunc([]string{"openstack", "aws", "libvirt"}, func(key string) bool { return v.str(key) == "" })
	if len(kinds) != 1 {
		d.add(v.at, "", `a cloud needs exactly one of "openstack", "aws" and "libvirt"`)
		return
	}
	for _, key := range map[string][]string{"openstack": {"endpoint", "host", "socket", "pool"}, "aws": {"host", "socket", "pool"}, "libvirt": {"region", "file", "endpoint"}}[kinds[0]] {
		if v.get(key) != nil {
			d.add(v.get(key).at, "", "%q does not apply to a cloud with %q", key, kinds[0])
		}
	}
	if u, err := url.Parse(c.Endpoint); c.Endpoint != "" && (err != nil || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Scheme != "https" && u.Scheme != "http") {
		d.add(v.get("endpoint").at, "such as https://ec2.example.com", "endpoint must be a plain URL")
	}
	if u, err := url.Parse(c.Libvirt); c.Libvirt != "" && (err != nil || u.Scheme == "" || u.Host != "" || strings.Contains(u.Scheme, "+")) {
		d.add(v.get("libvirt").at, `write "libvirt: qemu:///system", and name a remote machine with "host"`, "libvirt needs a local URI")
	}
	if h, _ := d.fleet.Host(c.Host); c.Host != "" && h.SSH == nil && d.fleet.HostsFrom == nil && !d.gaps {
		d.add(v.get("host").at, `declare it under "hosts:"`, "there is no host %q with an SSH address", c.Host)
	}
}

// Price is the hourly cost of a running instance.
type Price struct {
	Size    string `key:"size" need:"yes" doc:"A flavor, an instance type, a KVM size such as 2c-4g, or metal for a host. * matches any text."`
	Cloud   string `key:"cloud" doc:"The cloud that this price applies to. Default: all clouds."`
	PerHour string `key:"per_hour" need:"yes" doc:"An amount and a unit of your choice, such as 0.034 USD or 2 credits."`
}

// Prices is the section of the configuration file that declares prices.
var Prices = NewSection[Price]("prices", "Prices of running instances. The first matching entry applies.", `prices:
  - {size: t3.medium, per_hour: 0.0544 USD}
  - {size: "m1.*", per_hour: 2 credits}`)

// Amount returns the hourly price and its unit, which may be "".
func (p Price) Amount() (amount float64, unit string, ok bool) {
	number, unit, _ := strings.Cut(strings.TrimSpace(p.PerHour), " ")
	amount, err := strconv.ParseFloat(number, 64)
	return amount, strings.TrimSpace(unit), err == nil && amount >= 0 && !math.IsInf(amount, 0)
}

func (p Price) check(d *decoder, v *value) {
	if _, _, ok := p.Amount(); !ok && v.get("per_hour") != nil {
		d.add(v.get("per_hour").at, "such as 0.034 USD", "per_hour must be a number, a space and a unit")
	}
	if _, err := path.Match(p.Size, ""); err != nil {
		d.add(v.get("size").at, "", "%q is not a valid pattern", p.Size)
	}
	if p.Cloud != "" && !slices.ContainsFunc(Clouds.Of(d.fleet), func(c Cloud) bool { return c.Name == p.Cloud }) {
		d.add(v.get("cloud").at, `declare it under "clouds:"`, "there is no cloud %q", p.Cloud)
	}
}

// MachineImage is what an instance is created from.
type MachineImage struct {
	Ref    string `json:"ref"`              // as the cloud names it
	Build  string `json:"build,omitempty"`  // "" if no build of the fleet made it
	Run    string `json:"run,omitempty"`    // of that build
	File   string `json:"file,omitempty"`   // on this machine, if a KVM pool has to get it
	SHA256 string `json:"sha256,omitempty"` // of File
}

// Tags returns those that tell an instance's image, also where its build is not on record.
func (i MachineImage) Tags() map[string]string {
	tags := map[string]string{LabelImage: i.Ref}
	if i.Build != "" {
		tags[LabelBuild] = i.Build
		tags[LabelBuildRun] = i.Run
	}
	if i.SHA256 != "" {
		tags[LabelDigest] = "sha256:" + i.SHA256
	}
	return tags
}

// Cloud returns the cloud with the given name.
func (f *Fleet) Cloud(name string) (Cloud, bool) {
	for _, c := range Clouds.Of(f) {
		if c.Name == name {
			return c, true
		}
	}
	return Cloud{}, false
}
