package compose

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/network"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
)

// Moves maps the subnets and addresses in a file to those of one sandbox.
type Moves map[string]string

// Fixed returns the addresses that the project's services ask for in a subnet, in order.
func (p *Project) Fixed(subnet netip.Prefix) (out []netip.Addr) {
	for _, m := range p.Members {
		for _, ep := range m.Networks {
			if ep.IPAMConfig != nil {
				out = append(out, ep.IPAMConfig.IPv4Address, ep.IPAMConfig.IPv6Address)
			}
		}
	}
	out = slices.DeleteFunc(out, func(a netip.Addr) bool { return !subnet.Contains(a) })
	slices.SortFunc(out, netip.Addr.Compare)
	return slices.Compact(out)
}

// Add moves a subnet with its gateway and its fixed addresses. Those go to the end of the new
// subnet, since the engine gives out the others from its start.
func (m Moves) Add(from, to network.IPAMConfig, fixed []netip.Addr) error {
	gateway := func(c network.IPAMConfig) string {
		if c.Gateway.IsValid() {
			return c.Gateway.String()
		}
		return c.Subnet.Masked().Addr().Next().String()
	}
	m[from.Subnet.String()], m[gateway(from)] = to.Subnet.String(), gateway(to)
	last := to.Subnet.Addr().AsSlice()
	for bit := to.Subnet.Bits(); bit < 8*len(last); bit++ {
		last[bit/8] |= 0x80 >> (bit % 8)
	}
	at, _ := netip.AddrFromSlice(last)
	for _, a := range slices.Backward(fixed) {
		if at = at.Prev(); !to.Subnet.Contains(at.Prev().Prev()) {
			return fmt.Errorf("%s is too small for %d fixed addresses: enlarge default-address-pools in the engine's daemon.json", to.Subnet, len(fixed))
		}
		m[a.String()] = at.String()
	}
	return nil
}

var (
	likeIPv4 = lazyregexp.New(`\b\d+\.\d+\.\d+\.\d+(/\d+)?\b`)
	likeIPv6 = lazyregexp.New(`(?i)\b[0-9a-f]{1,4}(:[0-9a-f]{0,4}){2,7}(/\d+)?`)
)

// in replaces the addresses in a text.
func (m Moves) in(text string) string {
	for _, like := range []*lazyregexp.Regexp{likeIPv4, likeIPv6} {
		text = like.ReplaceAllStringFunc(text, func(found string) string {
			if to, ok := m[strings.ToLower(found)]; ok {
				return to
			}
			address, _, _ := strings.Cut(found, "/")
			if to, ok := m[strings.ToLower(address)]; ok {
				return to + found[len(address):]
			}
			return found
		})
	}
	return text
}

// Apply returns a spec in which every moved address is replaced.
func (m Moves) Apply(s docker.Spec) docker.Spec {
	if s = s.Clone(); len(m) == 0 {
		return s
	}
	lists := []*[]string{&s.Config.Env, &s.Config.Cmd, &s.Config.Entrypoint, &s.Host.ExtraHosts}
	if s.Config.Healthcheck != nil {
		s.Config.Healthcheck = new(*s.Config.Healthcheck)
		lists = append(lists, &s.Config.Healthcheck.Test)
	}
	for _, list := range lists {
		*list = slices.Clone(*list)
		for i, text := range *list {
			(*list)[i] = m.in(text)
		}
	}
	for name, text := range s.Config.Labels {
		s.Config.Labels[name] = m.in(text)
	}
	move := func(a *netip.Addr) {
		if to, err := netip.ParseAddr(m[a.String()]); err == nil {
			*a = to
		}
	}
	s.Host.DNS, s.Networks = slices.Clone(s.Host.DNS), maps.Clone(s.Networks)
	for i := range s.Host.DNS {
		move(&s.Host.DNS[i])
	}
	for name, ep := range s.Networks {
		if ep = ep.Copy(); ep.IPAMConfig != nil {
			move(&ep.IPAMConfig.IPv4Address)
			move(&ep.IPAMConfig.IPv6Address)
		}
		s.Networks[name] = ep
	}
	return s
}
