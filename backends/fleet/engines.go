package fleet

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// engine decodes one entry of the engines list.
func (d *decoder) engine(v *value, seen map[string]Position) {
	if v.get("hosts") != nil {
		d.hostEngines(v, seen)
		return
	}
	if !slices.ContainsFunc(v.keys, func(k key) bool { return k.name == "name" || k.name == "hosts" }) {
		d.add(v.at, "", `engine needs a value for "name"`)
	}

	e := Engine{
		Name: v.str("name"), Site: d.site(v), Environment: d.environment(v), Host: v.str("host"),
		Context: v.str("context"), Address: v.str("address"), Socket: v.str("socket"), Plain: v.true("plain"),
		Origin: d.origin(v.at), Where: v.at,
	}
	if first, twice := seen[e.Name]; twice && e.Name != "" {
		d.add(v.get("name").at, "", "engine %q is already defined on %s", e.Name, d.line(first))
	} else {
		seen[e.Name] = v.at
	}
	if e.Host != "" {
		if i, ok := d.hosts[e.Host]; ok {
			e.Site = cmp.Or(e.Site, d.fleet.Hosts[i].Site)
			e.Environment = cmp.Or(e.Environment, d.fleet.Hosts[i].Environment)
		} else if !d.gaps {
			d.none(v.get("host").at, `hosts are defined under "hosts:"`, "host", e.Host, maps.Keys(d.hosts))
		}
	}
	e.Environment = cmp.Or(e.Environment, d.fleet.Environment)
	e.TLS = d.tls(v)
	e.CheckImages = d.span(v, "check_images", 0)
	e.Updates = d.updates(v)
	scheme := "context"
	if e.Address != "" {
		var err error
		if scheme, err = checkEngineAddress(e.Address); err != nil {
			at := v.get("address").at
			d.bad(at, "unix:///path, ssh://user@host, tcp://host:port or npipe:////./pipe/name", "engine address", err)
			scheme = ""
		}
	}
	d.belongs(v, scheme)
	e.Sudo = v.true("sudo") || d.fleet.allowsSudo(e)
	d.fleet.Engines = append(d.fleet.Engines, e)
}

// allowsSudo reports whether an engine is on a host with ssh.sudo: its Host, or the one in its address.
func (f *Fleet) allowsSudo(e Engine) bool {
	name := e.Host
	if u, err := url.Parse(e.Address); err == nil {
		name = cmp.Or(name, u.Hostname())
	}
	return name != "" && slices.ContainsFunc(f.Hosts, func(h Host) bool {
		return h.SSH != nil && h.SSH.Sudo && (h.Name == name || h.SSH.Address == name)
	})
}

// tls decodes the TLS settings. It returns nil if there is no tls key.
func (d *decoder) tls(v *value) *TLS {
	has := false
	if v != nil {
		for _, k := range v.keys {
			has = has || k.name == "tls"
		}
	}
	if !has {
		return nil
	}
	t := v.get("tls")
	out := &TLS{ServerName: t.str("server_name"), SkipVerify: t.true("skip_verify"), Fingerprints: t.get("fingerprint").texts()}
	for name, to := range map[string]*string{"ca": &out.CA, "cert": &out.Cert, "key": &out.Key} {
		if p := t.str(name); p != "" {
			*to = d.path(p)
		}
	}
	if (out.Cert == "") != (out.Key == "") && t != nil {
		d.add(t.at, "", "a client certificate needs both cert and key")
	}
	return out
}

// ownScheme maps keys to the only address scheme they apply to.
var ownScheme = map[string]string{"socket": "ssh", "sudo": "ssh", "tls": "tcp", "plain": "tcp"}

// belongs checks that the keys apply to the address's scheme, which is "" if unknown.
func (d *decoder) belongs(v *value, scheme string) {
	tls, plain := false, v.true("plain")
	for i, k := range v.keys {
		want := ownScheme[k.name]
		tls = tls || k.name == "tls"
		if want != "" && scheme != "" && scheme != want && (k.name != "plain" || plain) {
			at := k.at
			if v.items[i] != nil {
				at = v.items[i].at
			}
			d.add(at, "", "%q is only for %s:// addresses", k.name, want)
		}
	}
	switch {
	case scheme != "tcp":
	case tls && plain:
		d.add(v.get("plain").at, "", "set either tls or plain, not both")
	case !tls && !plain:
		d.add(v.get("address").at, "add tls: {ca, cert, key}, or set plain: true",
			"without TLS, anyone on the network can control the host")
	}
}

// checkEngineAddress validates an engine address and returns its scheme. Its errors never
// quote the address, which could contain a password.
func checkEngineAddress(a string) (scheme string, err error) {
	if hasPassword(a) {
		return "", fmt.Errorf("secrets do not belong in this file; use an ssh key or agent")
	}
	u, err := url.Parse(a)
	if err != nil {
		return "", fmt.Errorf("not a URL")
	}
	if u.RawQuery != "" || u.Fragment != "" {
		return "", fmt.Errorf("it must not have a query or fragment")
	}
	switch u.Scheme {
	case "unix":
		if u.Host != "" || !strings.HasPrefix(u.Path, "/") || u.Path == "/" {
			return "", fmt.Errorf("a unix socket needs an absolute path: unix:///path")
		}
	case "npipe":
		if u.Path == "" {
			return "", fmt.Errorf("the pipe name is missing")
		}
	case "ssh", "tcp":
		return u.Scheme, checkHostPort(u)
	case "http", "https":
		return "", fmt.Errorf("%s:// is not supported; use tcp:// with tls, or with plain: true", u.Scheme)
	case "":
		return "", fmt.Errorf("the scheme is missing")
	default:
		return "", errors.New("the scheme is not supported")
	}
	return u.Scheme, nil
}

// CheckAddress returns an error if address is not valid for an engine in a configuration
// file.
func CheckAddress(address string) error {
	_, err := checkEngineAddress(address)
	return err
}

// hasPassword reports whether an address contains user:password@, even if it is otherwise
// malformed.
func hasPassword(a string) bool {
	_, rest, _ := strings.Cut(a, "://")
	user, _, at := strings.Cut(rest, "@")
	return at && strings.Contains(user, ":")
}

func checkHostPort(u *url.URL) error {
	if u.Path != "" && u.Path != "/" {
		return fmt.Errorf("it must not have a path; use the socket: key for the remote socket")
	}
	if u.Scheme == "tcp" && u.User != nil {
		return fmt.Errorf("tcp:// does not take a user")
	}
	if err := checkHostAddress(u.Hostname()); err != nil {
		return err
	}
	port := u.Port()
	if port == "" {
		if u.Scheme == "tcp" {
			return fmt.Errorf("the port is missing; with TLS it is usually 2376")
		}
		return nil
	}
	if n, err := strconv.Atoi(port); err != nil || n < 1 || n > 65535 {
		return errors.New("the port must be a number between 1 and 65535")
	}
	return nil
}
