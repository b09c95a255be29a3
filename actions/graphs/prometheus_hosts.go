package graphs

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"ringside/actions/store/series"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// scrapeTargets matches the values of the host label, such as "10.0.0.5:9100", with the fleet's hosts.
type scrapeTargets struct {
	addresses map[string]string   // the host that has each name or address
	engines   map[string][]string // by host

	ofHost map[string][]string // a host with several is not drawn, since they may be different machines
	hostAt map[string]string   // only for hosts with one
}

func (p *prometheusSource) matchTargets(ctx context.Context, within series.Range) (scrapeTargets, error) {
	nodes, err := p.client.Series(ctx, "node_uname_info", within.Since, within.Until())
	return matchNodes(p.fleet, p.hostLabel, nodes), err
}

// matchNodes goes by the label. Only a host that no label names is found by a node's name or a short name.
func matchNodes(f *fleet.Fleet, hostLabel string, nodes []map[string]string) scrapeTargets {
	t := scrapeTargets{addresses: f.Addresses(), engines: map[string][]string{}, ofHost: map[string][]string{}, hostAt: map[string]string{}}
	for _, e := range f.Engines {
		host := cmp.Or(e.Host, e.Name)
		t.engines[host] = append(t.engines[host], e.Name)
	}

	similar := map[string][]string{}
	for _, labels := range nodes {
		target, nodename := labels[hostLabel], strings.ToLower(labels["nodename"])
		address := withoutPort(target)
		if host := t.addresses[address]; host != "" {
			t.ofHost[host] = append(t.ofHost[host], target)
		} else if host = cmp.Or(t.addresses[nodename], t.addresses[shortName(address)], t.addresses[shortName(nodename)]); host != "" && target != "" {
			similar[host] = append(similar[host], target)
		}
	}
	for host, targets := range similar {
		if t.ofHost[host] == nil {
			t.ofHost[host] = targets
		}
	}

	for host, targets := range t.ofHost {
		slices.Sort(targets)
		if t.ofHost[host] = slices.Compact(targets); len(t.ofHost[host]) == 1 {
			t.hostAt[targets[0]] = host
			t.addresses[withoutPort(targets[0])] = host // cAdvisor is there too, on another port
		}
	}
	return t
}

func withoutPort(target string) string {
	if host, _, err := net.SplitHostPort(target); err == nil {
		target = host
	}
	return strings.ToLower(target)
}

// shortName returns "web1" for "web1.example.com", and "" for an IP address.
func shortName(name string) string {
	if _, err := netip.ParseAddr(name); err == nil {
		return ""
	}
	short, _, _ := strings.Cut(name, ".")
	return short
}

// engineAt returns the only engine on a target's host, or "".
func (t scrapeTargets) engineAt(target string) string {
	address := withoutPort(target)
	if engines := t.engines[cmp.Or(t.addresses[address], address)]; len(engines) == 1 {
		return engines[0]
	}
	return ""
}

func (t scrapeTargets) describeAmbiguous(subjects []string) (notes []string) {
	for host, targets := range t.ofHost {
		isAsked := subjects == nil || slices.Contains(subjects, subjectOf(fleet.KindHost, host))
		if len(targets) > 1 && isAsked {
			notes = append(notes, sanitize.Line(fmt.Sprintf(`%s is not drawn, because it matches %s; add the right address to its "ip" list, or set "host_label"`, host, human.Few(targets, 3))))
		}
	}
	return notes
}
