// Package fleet holds the inventory, from the configuration file or from discovery, and the
// few types that every layer shares (Target, Reading). Its only I/O is reading that file, the
// files that it includes and the secrets it refers to.
package fleet

import (
	"strings"
	"time"
)

// Fleet is everything Ringside watches. It is immutable once loaded.
type Fleet struct {
	File        string // path it was read from; "" if discovered
	Environment string // default environment of every target; "" if unknown
	Sites       []Site
	Hosts       []Host
	Engines     []Engine
	Services    []Service
	Clusters    []Cluster
	Registries  []Registry
	Syncs       []Sync
	HostsFrom   []HostsFrom // nil if all hosts are listed in the file
	Units       []Unit
	Team        *Team // nil if nothing is shared with other machines
	Credentials map[string]Credential
	Keys        map[string][]string // user key overrides, by binding ID
	NoProbes    bool                `json:",omitempty"` // runs do not ask ports and sites
	Theme       string              // "", "auto", "dark", "light"
	Colours     map[string]string   // by one of ColourNames
	Notices     []string            // non-fatal warnings

	// ReadOnlyCommands lists commands that may run on hosts without a plan, in addition to
	// the built-in ones.
	ReadOnlyCommands []string

	// StrictWarnings makes --yes stop at every warning that --accept does not name.
	StrictWarnings bool

	// Receivers and Heartbeat are whom "ringside serve" keeps informed. Both may be nil.
	Receivers []Receiver   `json:"-"`
	Heartbeat *Destination `json:"-"`

	// Listen is the address of "ringside serve", or "" for DefaultListen.
	Listen string `json:"-"`

	sightings Sightings // see WithSightings

	includes []string       // patterns of the included files
	sections map[string]any // sections added by systems; maps each name to a []T
}

// Site is a location, such as tokyo or shanghai.
type Site struct {
	Name string
	Note string
}

// Host is a physical or virtual server. Its name ties together its BMC, Docker engine, disks
// and SSH address.
type Host struct {
	Name        string   `json:"Name"`
	Site        string   `json:"Site"`
	Environment string   `json:"Environment"`
	Rack        string   `json:"Rack"`
	Role        string   `json:"Role"` // the role expected in its marker; "" accepts any role
	Tags        []string `json:"Tags"`
	BMC         *BMC     `json:"BMC"`
	SSH         *SSH     `json:"SSH"`
	IPs         []string `json:"IPs"`             // extra addresses, as they appear in rings
	Drain       bool     `json:"Drain,omitempty"` // runs may drain the servers of its HAProxy
	Where       Position `json:"Where"`
	From        Origins  `json:"From,omitzero"`

	DrainWait time.Duration `json:"DrainWait,omitempty"` // for the open requests of a drained server; 0 for the default
}

// Origins says where an inventory found a host's values: "group staging". They are empty for
// values from the configuration file.
type Origins struct {
	Name        string `json:"Name"`
	Environment string `json:"Environment"`
	Role        string `json:"Role"`
}

// BMC holds the connection settings for a host's management controller.
type BMC struct {
	Address    string        `json:"Address"`
	Port       int           `json:"Port"` // 0 means 623 for IPMI and 443 for Redfish (80 if Plain is set)
	Credential string        `json:"Credential"`
	Driver     string        `json:"Driver"`  // auto, ipmi, redfish; "" is auto
	Timeout    time.Duration `json:"Timeout"` // per request; 0 means the protocol's default

	// IPMI only.
	CipherSuite int    `json:"CipherSuite"` // 3 or 17; 0 means the best one the BMC supports
	Privilege   string `json:"Privilege"`   // user, operator, administrator; "" is administrator
	KG          string `json:"KG"`          // name of the credential holding the K_G key, or ""

	// Redfish only.
	TLS    *TLS   `json:"TLS"`    // CA, ServerName, Fingerprints and SkipVerify; nil means the system's CAs
	Plain  bool   `json:"Plain"`  // no TLS; must be set explicitly
	System string `json:"System"` // system ID, if the BMC manages several
}

// SSH holds a host's SSH connection settings.
type SSH struct {
	Address string `json:"Address"`
	Port    int    `json:"Port"`
	User    string `json:"User"`

	Config     string `json:"Config"`     // ssh_config file; "" for the user's own, NoSSHConfig for none
	Identity   string `json:"Identity"`   // private key file; "" defers to ssh_config
	KnownHosts string `json:"KnownHosts"` // known_hosts file; "" defers to ssh_config
	Watch      bool   `json:"Watch"`      // poll the host in the background and report its problems
	Sudo       bool   `json:"Sudo"`       // use sudo for facts, units, commands and copies

	Extra string `json:"Extra,omitempty"` // more options from an inventory, a line for each: "ProxyJump=bastion"
}

// Engine is one Docker Engine. Exactly one of Context and Address is set.
type Engine struct {
	Name        string
	Site        string
	Environment string
	Host        string        // name of the Host it runs on; "" if unknown
	Context     string        // name of a Docker context
	Address     string        // unix:///path, tcp://host:port, ssh://user@host, npipe:////./pipe/x
	Socket      string        // ssh only: remote socket path, default /var/run/docker.sock
	Sudo        bool          `json:"-"` // ssh only: its host allows sudo, in case the user may not open the socket
	Login       *HostLogin    `json:"-"` // set if Address comes from its host
	TLS         *TLS          // tcp only
	Plain       bool          // tcp without TLS; must be set explicitly
	CheckImages time.Duration `json:"-"` // how often the console looks for newer images; 0 for never
	Updates     Updates       `json:"-"`
	Origin      string        // where it came from: "ringside.yaml:12", "context", "DOCKER_HOST", "local socket"
	Where       Position
}

// TLS holds the file paths and options for mutual TLS.
type TLS struct {
	CA           string   `json:"CA"`
	Cert         string   `json:"Cert"`
	Key          string   `json:"Key"`
	ServerName   string   `json:"ServerName"`
	SkipVerify   bool     `json:"SkipVerify"`   // the console shows a warning while this is set
	Fingerprints []string `json:"Fingerprints"` // SHA-256 fingerprints of pinned certificates; BMCs only
}

// Position is a 1-based position in the configuration file, or zero if unknown.
type Position struct {
	Line   int    `json:"Line"`
	Column int    `json:"Column"`
	File   string `json:"File"` // the included file, or "" for the main one
}

// Engine returns the engine with the given name.
func (f *Fleet) Engine(name string) (Engine, bool) {
	for _, e := range f.Engines {
		if e.Name == name {
			return e, true
		}
	}
	return Engine{}, false
}

// Host returns the host with the given name.
func (f *Fleet) Host(name string) (Host, bool) {
	for _, h := range f.Hosts {
		if h.Name == name {
			return h, true
		}
	}
	return Host{}, false
}

// Target kinds. A site or rack (scoped to its site) covers everything in it. Holds and
// problems can refer to a site or rack, but actions cannot.
const (
	KindContainer = "container"
	KindEngine    = "engine"
	KindImage     = "image"
	KindHost      = "host"
	KindService   = "service"
	KindProxy     = "proxy"
	KindRegistry  = "registry"
	KindSync      = "sync"
	KindTag       = "tag" // Scope is the registry, Name "REPOSITORY:TAG"
	KindSite      = "site"
	KindRack      = "rack"
	KindCluster   = "cluster"
	KindNode      = "node"   // Scope is the cluster
	KindDevice    = "device" // Scope is the cluster, Name "NODE/DEVICE"
)

// Target identifies what an action applies to.
type Target struct {
	Kind        string `json:"kind"`
	Scope       string `json:"scope,omitempty"` // namespace of Name, such as a container's engine
	ID          string `json:"id,omitempty"`    // identity that survives a rename
	Name        string `json:"name"`
	Site        string `json:"site,omitempty"`
	Environment string `json:"environment,omitempty"`
}

// Key identifies the target in locks, holds and history. If the target has an ID, the key
// is the same even on consoles that use different names for its engine.
func (t Target) Key() string {
	if t.ID != "" {
		return t.Kind + "/" + t.ID
	}
	return t.Kind + "/" + t.Scope + "/" + t.Name
}

// Engine returns the engine that the target is on, or "".
func (t Target) Engine() string {
	if t.Kind == KindContainer || t.Kind == KindImage || t.Kind == KindVolume {
		return t.Scope
	}
	return ""
}

// String returns a display name such as "tokyo-1/web".
func (t Target) String() string {
	return strings.TrimPrefix(t.Scope+"/"+t.Name, "/")
}
