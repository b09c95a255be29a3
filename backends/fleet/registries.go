package fleet

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
)

// Registry is one container registry.
type Registry struct {
	Name        string
	Site        string
	Environment string
	Address     string   // host or host:port; "docker.io" for Docker Hub
	Names       []string // other addresses that engines use for it
	PlainHTTP   bool     // no TLS; must be set explicitly
	CA          string   // CA file; "" means the system's CAs
	SkipVerify  bool     // the console shows a warning while this is set
	Credential  string   // credential name; "" means use Docker's config.json
	Concurrency int      // maximum parallel requests
	Rate        int      // requests per second; 0 means unlimited
	Bandwidth   int64    // bytes per second in each direction; 0 means unlimited
	Streams     int      // maximum parallel blob transfers
	Chunk       int64    // upload chunk size in bytes; 0 disables chunking
	Origin      string   // where it came from: "ringside.yaml:12"
	Where       Position
}

// Registry defaults.
const (
	DefaultConcurrency = 10
	DefaultStreams     = 1
)

// Registry returns the registry with the given name.
func (f *Fleet) Registry(name string) (Registry, bool) {
	for _, r := range f.Registries {
		if r.Name == name {
			return r, true
		}
	}
	return Registry{}, false
}

func (d *decoder) registries(v *value) {
	if v == nil {
		return
	}
	addresses := map[string]Registry{}
	for i, k := range v.keys {
		r := v.items[i]
		if r == nil {
			continue
		}
		out := Registry{
			Name: k.name, Site: d.site(r), Environment: cmp.Or(d.environment(r), d.fleet.Environment),
			Address: strings.ToLower(r.str("address")), Names: r.get("names").texts(), PlainHTTP: r.true("plain_http"), SkipVerify: r.true("skip_verify"),
			Credential: d.credentialOf(r, "credential"), Concurrency: cmp.Or(r.number("concurrency"), DefaultConcurrency), Rate: r.number("rate"),
			Bandwidth: d.amount(r.get("bandwidth"), true), Streams: cmp.Or(r.number("streams"), DefaultStreams), Chunk: d.amount(r.get("chunk"), false),
			Origin: d.origin(k.at), Where: k.at,
		}
		if ca := r.str("ca"); ca != "" {
			out.CA = d.path(ca)
		}
		d.registryAddress(r.get("address"))
		for _, n := range r.get("names").list() {
			d.registryAddress(n)
		}
		if other, twice := addresses[out.Address]; twice && out.Address != "" {
			d.add(r.get("address").at, "", "%s and %s (%s) have the same address", out.Name, other.Name, d.line(other.Where))
		}
		addresses[out.Address] = out
		for _, key := range []string{"ca", "skip_verify"} {
			if w := r.get(key); w != nil && out.PlainHTTP && (key == "ca" || w.yes) {
				d.add(w.at, "", "%q has no effect with plain_http", key)
			}
		}
		if out.Chunk > 0 && out.Chunk < 1<<20 || out.Chunk > 512<<20 {
			d.add(r.get("chunk").at, "each chunk is kept in memory while it is sent", "chunk must be between 1 MiB and 512 MiB")
		}
		d.fleet.Registries = append(d.fleet.Registries, out)
	}
}

func (d *decoder) registryAddress(v *value) {
	if v == nil {
		return
	}
	if err := checkRegistryAddress(v.text); err != nil {
		d.bad(v.at, "registry.example or registry.example:5000", "registry address", err)
	}
}

// checkRegistryAddress validates host or host:port. Its errors never quote the address.
func checkRegistryAddress(a string) error {
	switch {
	case strings.Contains(a, "@"):
		return fmt.Errorf(`remove the user name and use a credential`)
	case strings.HasPrefix(a, "http://"):
		return fmt.Errorf("remove the scheme; to disable TLS, set plain_http: true")
	case strings.Contains(a, "://"):
		return fmt.Errorf("remove the scheme; TLS is the default")
	case strings.Contains(a, "/"):
		return fmt.Errorf("remove the path; repositories are listed in syncs")
	}
	host, port := a, ""
	if strings.Contains(a, ":") {
		var err error
		if host, port, err = net.SplitHostPort(a); err != nil {
			return fmt.Errorf("it must be host or host:port")
		}
		if n, err := strconv.Atoi(port); err != nil || n < 1 || n > 65535 {
			return errors.New("the port must be a number between 1 and 65535")
		}
	}
	return checkHostAddress(host)
}

// amount decodes a size or a rate in bytes. It returns 0 if v is nil.
func (d *decoder) amount(v *value, perSecond bool) int64 {
	if v == nil {
		return 0
	}
	n, err := ParseBytes(v.text, perSecond)
	if err != nil {
		d.add(v.at, "", "%v", err)
	}
	return n
}

// origin formats a position in the file: "ringside.yaml:12".
func (d *decoder) origin(at Position) string {
	return fmt.Sprintf("%s:%d", filepath.Base(d.fileOf(at)), at.Line)
}

var amountText = lazyregexp.New(`^([0-9]+(?:\.[0-9]+)?) ?([kMGT]i?)?(B|bit)?(/s)?$`)

// ParseBytes parses "20MB/s", "16MiB" or "100Mbit/s" as a number of bytes. A rate must end
// in /s, and a size must not.
func ParseBytes(s string, perSecond bool) (int64, error) {
	m := amountText.FindStringSubmatch(s)
	if m == nil || (m[4] != "") != perSecond || m[3] == "bit" && !perSecond {
		if perSecond {
			return 0, fmt.Errorf("%q is not a rate such as 20MB/s or 100Mbit/s", sanitize.Line(s))
		}
		return 0, fmt.Errorf("%q is not a size such as 16MB or 64MiB", sanitize.Line(s))
	}
	n, err := strconv.ParseFloat(m[1], 64)
	if err != nil {
		return 0, fmt.Errorf("%q is not a number", sanitize.Line(m[1]))
	}
	unit := 1.0
	if m[2] != "" {
		base := 1000.0
		if strings.HasSuffix(m[2], "i") {
			base = 1024
		}
		for range strings.IndexByte("kMGT", m[2][0]) + 1 {
			unit *= base
		}
	}
	if m[3] == "bit" {
		unit /= 8
	}
	if n *= unit; n < 1 || n > 1<<50 {
		return 0, fmt.Errorf("%q is out of range", sanitize.Line(s))
	}
	return int64(n), nil
}

var (
	rateSyntax = written(`^[0-9]+(\.[0-9]+)? ?([kMGT]i?)?(B|bit)?/s$`, "a rate such as 20MB/s or 100Mbit/s")
	sizeSyntax = written(`^[0-9]+(\.[0-9]+)? ?([kMGT]i?)?B?$`, "a size such as 16MB or 64MiB")
)

var registryShape = &shape{kind: kindObject, doc: "One container registry.", fields: []field{
	{name: "address", required: true, shape: &shape{kind: kindText, max: 260,
		doc: "Host or host:port, without a scheme or path; docker.io for Docker Hub."}},
	{name: "names", shape: &shape{kind: kindTexts, min: 1, doc: "Other addresses of this registry, as used in image names."}},
	{name: "site", shape: siteRef},
	{name: "environment", shape: environmentShape},
	{name: "credential", shape: &shape{kind: kindText, max: 64,
		doc: "Name of a credential. Default: your docker login, from Docker's config.json or credential helper."}},
	{name: "plain_http", shape: yes("Use plain HTTP. Anyone on the network can read and change images. The console shows a warning.")},
	{name: "ca", shape: fileAt("CA file for the registry's certificate. Default: the system's CAs.")},
	{name: "skip_verify", shape: yes("Do not verify the registry's certificate. The console shows a warning.")},
	{name: "concurrency", shape: &shape{kind: kindNumber, min: 1, max: 64, doc: "Maximum parallel requests. With 1, an upload may run beside one other request. Default: 10."}},
	{name: "rate", shape: &shape{kind: kindNumber, min: 1, max: 10000, doc: "Maximum requests per second. Default: no limit."}},
	{name: "bandwidth", shape: &shape{kind: kindText, max: 20, syntax: rateSyntax,
		doc: "Maximum transfer rate in each direction, shared by all syncs, such as 20MB/s."}},
	{name: "streams", shape: &shape{kind: kindNumber, min: 1, max: 16,
		doc: "Parallel blob transfers. Default: 1. Higher values are faster on a lossy network, but more data must be resent after a crash."}},
	{name: "chunk", shape: &shape{kind: kindText, max: 20, syntax: sizeSyntax,
		doc: "Upload larger blobs in chunks of this size, so that an interrupted upload can resume. Only for registries that support this (distribution 3). Costs one round trip per chunk."}},
}}
