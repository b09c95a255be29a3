package fleet

import (
	"cmp"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// host decodes one entry of the hosts list and reports whether all its hosts were added.
func (d *decoder) host(v *value) bool {
	name := v.get("name")
	env, site := cmp.Or(d.environment(v), d.fleet.Environment), d.site(v)
	bmc := d.bmc(v.get("bmc"))
	var ssh *SSH
	if s := v.get("ssh"); s != nil {
		ssh = d.ssh(s)
	}
	if name == nil {
		return false
	}
	all, err := expand(name.text)
	switch {
	case err != nil:
		d.bad(name.at, "a range looks like sw[001-240] or sw[1-3,7]", "host range", err)
		return false
	case len(all)+len(d.fleet.Hosts) > MaxHosts:
		d.add(name.at, "", "%q takes the fleet over the limit of %d hosts", name.text, MaxHosts)
		d.tooLarge = true
		return false
	}
	bmcs := d.bmcs(bmc, v.get("bmc"), all)
	sshAt := d.pattern(v.get("ssh").get("address"), all)
	ips := d.ipLists(v.get("ip"), all)
	tags := v.get("tags").texts()
	for _, t := range v.get("tags").list() {
		if t != nil && (strings.ContainsAny(t.text, " ，、") || oddSpace.MatchString(t.text)) {
			d.notice(t.at, fmt.Sprintf("%+q is one tag, including its space or comma; write [a, b] for several tags", t.text))
		}
	}
	drainWait := d.drainWait(v)
	first := len(d.fleet.Hosts)
	for i, n := range all {
		if old, twice := d.hosts[n.name]; twice {
			d.add(name.at, "", "host %q is already defined on %s", n.name, d.line(d.fleet.Hosts[old].Where))
			return false
		}
		h := Host{Name: n.name, Site: site, Environment: env, Rack: v.str("rack"), Role: v.str("role"), Tags: tags, Drain: v.true("drain"), DrainWait: drainWait, Where: v.at}
		if bmcs != nil {
			h.BMC = bmcs[i]
		}
		if sshAt != nil {
			s := *ssh
			s.Address = sshAt[i]
			h.SSH = &s
		}
		for _, at := range ips {
			h.IPs = append(h.IPs, at[i])
		}
		d.hosts[n.name] = first + i
		d.fleet.Hosts = append(d.fleet.Hosts, h)
	}
	if bmcs != nil {
		d.sameBMC(v.get("bmc").get("address"), first)
	}
	if ips != nil {
		d.sameIP(v.get("ip"), first)
	}
	return true
}

func (d *decoder) drainWait(host *value) time.Duration {
	wait := d.span(host, "drain_wait", 0)
	switch set := host.get("drain_wait"); {
	case set == nil:
	case !host.true("drain"):
		d.add(set.at, "", `drain_wait belongs to the host that runs HAProxy, beside "drain: true"`)
	case wait < time.Second:
		d.add(set.at, "", "drain_wait must be at least 1s")
	}
	return wait
}

// pattern expands an address pattern for each host. It returns nil if the pattern is missing
// or invalid.
func (d *decoder) pattern(v *value, hosts []numbered) []string {
	if v == nil {
		return nil
	}
	if len(hosts) > 1 && !strings.Contains(v.text, "{") {
		d.add(v.at, "use {name} or {n} in it", "all %d hosts in this range would have the same address", len(hosts))
		return nil
	}
	out := make([]string, len(hosts))
	for i, h := range hosts {
		a, err := fill(v.text, h)
		if err == nil {
			err = checkHostAddress(a)
		}
		if err != nil {
			d.bad(v.at, "", "address", err)
			return nil
		}
		out[i] = a
	}
	return out
}

// fill replaces {name}, {n} and {nnn} in an address pattern.
func fill(pattern string, h numbered) (string, error) {
	if !strings.ContainsAny(pattern, "{}") {
		return pattern, nil
	}
	b := make([]byte, 0, len(pattern)+len(h.name))
	for {
		before, rest, found := strings.Cut(pattern, "{")
		if strings.Contains(before, "}") {
			return "", fmt.Errorf("unmatched }")
		}
		b = append(b, before...)
		if !found {
			return string(b), nil
		}
		var word string
		if word, pattern, found = strings.Cut(rest, "}"); !found {
			return "", fmt.Errorf("unmatched {")
		}
		switch {
		case word == "name":
			b = append(b, h.name...)
		case word == "" || len(word) > 9 || strings.Trim(word, "n") != "":
			return "", fmt.Errorf("only {name}, {n} and {nnn} are supported")
		case h.digits == "" || len(h.digits) > 9:
			return "", fmt.Errorf("{%s} needs a number of up to 9 digits, but %q has none", word, h.name)
		default:
			n, _ := strconv.Atoi(h.digits)
			b = append(b, pad(n, len(word))...)
		}
	}
}

// checkHostAddress validates a bare host name or IP address.
func checkHostAddress(a string) error {
	if strings.Contains(a, "://") || strings.ContainsAny(a, "/@") {
		return fmt.Errorf("it must be a host name or an IP address, without a scheme, user or path")
	}
	if strings.Contains(a, ":") {
		if _, err := netip.ParseAddr(a); err != nil {
			return fmt.Errorf("it must be a host name or an IP address; use the port: key for the port")
		}
		return nil
	}
	if len(a) > 253 {
		return fmt.Errorf("a host name can have at most 253 characters")
	}
	if strings.Trim(a, "0123456789.") == "" {
		if _, err := netip.ParseAddr(a); err != nil {
			return fmt.Errorf("%s is not a valid IP address", a)
		}
		return nil
	}
	for label := range strings.SplitSeq(strings.TrimSuffix(a, "."), ".") {
		if label == "" || len(label) > 63 || strings.ContainsFunc(label, notHostRune) {
			return fmt.Errorf("%q is not a valid host name", a)
		}
	}
	return nil
}

// notHostRune reports whether r is invalid in a host name. Non-ASCII letters are left to the
// resolver, and underscores are common despite RFC 952.
func notHostRune(r rune) bool {
	return r < 0x80 && !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_')
}
