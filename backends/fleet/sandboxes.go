package fleet

import (
	"errors"
	"time"

	"ringside/backends/base/human"
)

// Target kinds for sandboxes. A sandbox's Scope is the engine or cloud that hosts it.
const (
	KindSandbox  = "sandbox"
	KindTemplate = "template"
)

// Template defines a sandbox's components and how it expires.
type Template struct {
	Name    string   `key:"name" doc:"Name of the template."`
	Compose string   `key:"compose" doc:"Compose file with the sandbox's services, or its directory."`
	Engines []string `key:"engines" doc:"Engines that may run it. Default: all non-production engines."`

	Cloud    string `key:"cloud" doc:"Instead of \"compose\": the cloud that runs the sandbox as a single instance."`
	Image    string `key:"image" use:"command" doc:"For \"cloud\": the instance's image, or build:NAME for the newest one of a build."`
	Size     string `key:"size" doc:"For \"cloud\": its flavor or instance type."`
	Network  string `key:"network" doc:"For \"cloud\": its network or subnet."`
	UserData string `key:"user_data" doc:"For \"cloud\": file with its user data."`
	Memory   string `key:"memory" doc:"For \"cloud\": the memory that counts towards the owner's limit, such as 4GB."`

	Port           int      `key:"port" doc:"For \"cloud\": a TCP port of the instance. --wait-healthy waits until it accepts connections from this machine."`
	SecurityGroups []string `key:"security_groups" doc:"For OpenStack and EC2: its security groups, by name or ID. Default: the cloud's default group."`
	KeyPair        string   `key:"key_pair" doc:"For OpenStack and EC2: the key pair that may log in."`
	DiskGB         int      `key:"disk_gb" doc:"For OpenStack and EC2: the size of its root volume in GiB, which is deleted with it."`

	Keep  string `key:"keep" use:"duration" doc:"How long a sandbox is kept if --keep is not given, such as 8h or 3d. Default: 1d."`
	Warn  string `key:"warn" use:"duration" doc:"How far in advance to warn the owner that a sandbox will end. Default: 1d."`
	Grace string `key:"grace" use:"duration" doc:"How long it stays stopped before it is deleted. Default: 1d."`
	Price int    `key:"price" doc:"Cost per hour while it is awake."`
}

// HasLaunchOptions reports whether the template sets what only OpenStack and EC2 know.
func (t Template) HasLaunchOptions() bool {
	return t.SecurityGroups != nil || t.KeyPair != "" || t.DiskGB != 0
}

// Owner holds a sandbox owner's limits and contact details.
type Owner struct {
	Name      string `key:"name" doc:"Name of the owner. The entry named \"default\" applies to everyone; an owner's own entry overrides it key by key."`
	Sandboxes int    `key:"sandboxes" doc:"How many sandboxes they may have."`
	Memory    string `key:"memory" doc:"How much memory their sandboxes may use while awake, such as 8GB."`
	Longest   string `key:"longest" use:"duration" doc:"Maximum time from now until a sandbox ends, such as 14d."`
	Notify    string `key:"notify" use:"command" doc:"Shell command that sends $RINGSIDE_MESSAGE to $RINGSIDE_OWNER."`
}

// The sections of the configuration file that declare sandboxes.
var (
	Templates = NewSection[Template]("sandboxes", "Templates for sandboxes: environments with an owner and an end time.", `sandboxes:
  - {name: eval, compose: eval.yaml, keep: 3d, price: 2}`)
	Owners = NewSection[Owner]("owners", "Limits for sandbox owners, and how to notify them.", `owners:
  - {name: default, sandboxes: 4, memory: 8GB, longest: 14d}`)
)

// ParseLifetime parses a duration that is not negative.
func ParseLifetime(text string) (time.Duration, error) {
	d, err := human.ParseSpan(text)
	if d < 0 {
		return 0, errors.New("must not be negative")
	}
	return d, err
}

// check enforces the rules that struct tags cannot express.
func (t Template) check(d *decoder, v *value) {
	switch {
	case (t.Compose == "") == (t.Cloud == ""):
		d.add(v.at, "", `a template needs either "compose" or "cloud"`)
	case t.Cloud != "" && (t.Image == "" || t.Size == "" || t.Engines != nil):
		d.add(v.at, "", `"cloud" needs "image" and "size", and cannot be used with "engines"`)
	case t.Compose != "" && t.Image+t.Size+t.Network+t.UserData+t.Memory != "":
		d.add(v.at, "set them in the Compose file", `"image", "size", "network", "user_data" and "memory" are only for "cloud"`)
	case t.Compose != "" && t.Port != 0:
		d.add(v.get("port").at, "give the service a healthcheck in the Compose file", `"port" is only for "cloud"`)
	case t.Port > 65535:
		d.add(v.get("port").at, "", "port must be at most 65535")
	case t.Compose != "" && t.HasLaunchOptions():
		d.add(v.at, "", `"security_groups", "key_pair" and "disk_gb" are only for "cloud"`)
	}
	for _, name := range t.Engines {
		if _, ok := d.fleet.Engine(name); !ok && !d.gaps {
			d.add(v.get("engines").at, `declare it under "engines:"`, "there is no engine %q", name)
		}
	}
	checkMemory(d, v)
}

func (Owner) check(d *decoder, v *value) { checkMemory(d, v) }

// checkMemory validates an entry's memory size.
func checkMemory(d *decoder, v *value) {
	if _, err := ParseBytes(v.str("memory"), false); err != nil && v.str("memory") != "" {
		d.add(v.get("memory").at, "", "memory: %v", err)
	}
}
