package compose

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/network"

	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// networks converts the network attachments. Missing project networks are created, as by
// "docker compose up". External networks must already exist.
func (c *conversion) networks() {
	keepsMACAddress := c.sandbox && c.s.NetworkMode == "" // a sandbox has networks of its own; two colours share theirs
	if c.s.MacAddress != "" && !keepsMACAddress {
		c.bad("mac_address", "two containers on one network cannot have the same address: remove the fixed address")
	}
	if c.s.NetworkMode != "" {
		c.out.Host.NetworkMode = container.NetworkMode(c.namespace("network_mode", c.s.NetworkMode))
		return
	}

	for i, key := range c.s.NetworksByPriority() {
		def := c.project.Networks[key]
		if def.Name == "" {
			c.bad("networks."+key, "the file has no network %q", key)
			continue
		}

		own := *cmp.Or(c.s.Networks[key], &types.ServiceNetworkConfig{})
		if isPrimary := i == 0; isPrimary {
			c.out.Host.NetworkMode = container.NetworkMode(def.Name)
			if keepsMACAddress {
				own.MacAddress = cmp.Or(own.MacAddress, c.s.MacAddress)
			}
		}
		c.attach(key, own, def)
		if c.sandbox {
			c.nameInSandbox(key, def)
		}
	}
}

// attach joins the container to one network.
func (c *conversion) attach(key string, own types.ServiceNetworkConfig, def types.NetworkConfig) {
	ep := &network.EndpointSettings{Aliases: own.Aliases, DriverOpts: own.DriverOpts, GwPriority: own.GatewayPriority}
	if own.InterfaceName != "" {
		ep.DriverOpts = map[string]string{}
		maps.Copy(ep.DriverOpts, own.DriverOpts)
		ep.DriverOpts["com.docker.network.endpoint.ifname"] = own.InterfaceName
	}

	if c.out.Networks == nil {
		c.out.Networks = map[string]*network.EndpointSettings{}
	}
	c.out.Networks[def.Name] = ep
	c.fixed(key, own, ep, bool(def.External))
	if !def.External {
		c.define(key, def)
	}
}

// nameInSandbox lets a sandbox's services find each other by their names. A colour gets no such name, since the other has it too.
func (c *conversion) nameInSandbox(key string, def types.NetworkConfig) {
	ep := c.out.Networks[def.Name]
	switch {
	case !bool(def.External):
		ep.Aliases = slices.Concat(ep.Aliases, names(c.s, key), []string{c.containerOf(c.Service, c.out.Number)})
		if c.joinsExternalNetwork() { // the engine tries links before any network's names
			c.introduce(key, ep, 1)
		}
	case container.NetworkMode(def.Name).IsUserDefined():
		c.introduce(key, ep, maxScale)
		c.note("network", Harmless, "on the external network %s, only this sandbox reaches it as %s; others use %s", def.Name, c.Service, c.containerOf(c.Service, 1))
	}
}

// names returns the names that Compose gives a service on a network, apart from its aliases.
func names(s types.ServiceConfig, network string) (out []string) {
	if s.Networks[network].ServiceNameAliasEnabled() {
		out = append(out, s.Name)
	}
	if s.ContainerName != "" && !slices.Contains(out, s.ContainerName) {
		out = append(out, s.ContainerName)
	}
	return out
}

func (c *conversion) joinsExternalNetwork() bool {
	return slices.ContainsFunc(c.s.NetworksByPriority(), func(key string) bool { return bool(c.project.Networks[key].External) })
}

// introduce lets a service find the others on a network, up to some scale. On an external one, an alias would answer
// for every container there, also for those of another sandbox. A link answers only for this one, with one container.
func (c *conversion) introduce(key string, ep *network.EndpointSettings, largestScale int) {
	for _, name := range c.project.ServiceNames() {
		other := c.project.Services[name]
		own, joined := other.Networks[key]
		if !joined || other.GetScale() == 0 || other.GetScale() > largestScale {
			continue
		}
		for _, alias := range slices.Concat(names(other, key), cmp.Or(own, &types.ServiceNetworkConfig{}).Aliases) {
			ep.Links = append(ep.Links, c.containerOf(name, 1)+":"+alias)
		}
	}
}

// fixed converts the addresses that a service asks for on a network.
func (c *conversion) fixed(key string, own types.ServiceNetworkConfig, ep *network.EndpointSettings, external bool) {
	ipam := &network.EndpointIPAMConfig{}
	for _, f := range [][2]string{{"ipv4_address", own.Ipv4Address}, {"ipv6_address", own.Ipv6Address}, {"link_local_ips", strings.Join(own.LinkLocalIPs, " ")}, {"mac_address", own.MacAddress}} {
		for text := range strings.FieldsSeq(f[1]) {
			a, err := netip.ParseAddr(text)
			switch where := "networks." + key + "." + f[0]; {
			case !c.sandbox:
				c.bad(where, "the two colours need different addresses on a network: remove the fixed address, and reach the service through its proxy")
			case external:
				c.note("address", Noticeable, "on the external network %s, the engine chooses its address instead of %s", c.project.Networks[key].Name, text)
			case f[0] == "mac_address":
				if ep.MacAddress.UnmarshalText([]byte(text)) != nil {
					c.bad(where, "%q is not a MAC address", text)
				}
			case err != nil:
				c.bad(where, "%q is not an IP address", text)
			case f[0] == "link_local_ips":
				ipam.LinkLocalIPs, ep.IPAMConfig = append(ipam.LinkLocalIPs, a), ipam
			case !slices.ContainsFunc(c.project.Networks[key].Ipam.Config, func(p *types.IPAMPool) bool { return prefix(p.Subnet).Contains(a) }):
				c.bad(where, "%s is in no subnet of the network %s: add one under its ipam", text, key)
			case a.Is4():
				ipam.IPv4Address, ep.IPAMConfig = a, ipam
			default:
				ipam.IPv6Address, ep.IPAMConfig = a, ipam
			}
		}
	}
}

// prefix parses a subnet, and returns the zero value for anything else.
func prefix(text string) netip.Prefix {
	p, _ := netip.ParsePrefix(text)
	return p
}

// define describes one of the project's own networks, with the addresses of the file.
func (c *conversion) define(key string, def types.NetworkConfig) {
	n := docker.ProjectNetwork{Driver: def.Driver, Internal: def.Internal, Options: def.DriverOpts, Attachable: def.Attachable, IPv4: def.EnableIPv4, IPv6: def.EnableIPv6, Labels: map[string]string{}}
	maps.Copy(n.Labels, def.Labels)
	n.Labels["com.docker.compose.project"], n.Labels["com.docker.compose.network"] = c.project.Name, key
	if def.Ipam.Driver != "" || len(def.Ipam.Config) > 0 || len(def.Ipam.Options) > 0 {
		n.IPAM = &network.IPAM{Driver: def.Ipam.Driver, Options: def.Ipam.Options}
	}
	address := func(text string) netip.Addr {
		a, err := netip.ParseAddr(text)
		if err != nil && text != "" {
			c.bad("networks", "%q in the network %s is not an IP address", text, key)
		}
		return a
	}
	for _, p := range def.Ipam.Config {
		pool := network.IPAMConfig{Subnet: prefix(p.Subnet), IPRange: prefix(p.IPRange), Gateway: address(p.Gateway), AuxAddress: map[string]netip.Addr{}}
		if !pool.Subnet.IsValid() || p.IPRange != "" && !pool.IPRange.IsValid() {
			c.bad("networks", "the network %s has an invalid subnet or range: write it as in 172.20.0.0/24", key)
		}
		for name, text := range p.AuxiliaryAddresses {
			pool.AuxAddress[name] = address(text)
		}
		n.IPAM.Config = append(n.IPAM.Config, pool)
	}
	if c.sandbox && strings.HasSuffix(def.Driver, "vlan") && len(def.Ipam.Config) > 0 {
		c.bad("networks", "the %s network %s has the addresses of a real network, which two sandboxes cannot both manage: create it once, and mark it as external", def.Driver, key)
	}
	if c.out.Own == nil {
		c.out.Own = map[string]docker.ProjectNetwork{}
	}
	c.out.Own[def.Name] = n
}

// links converts links and external_links.
func (c *conversion) links() {
	var links []string
	for _, text := range c.s.Links {
		service, alias, _ := strings.Cut(text, ":")
		other := c.project.AllServices()[service]
		for n := 1; n <= min(other.GetScale(), maxScale); n++ {
			for _, as := range []string{cmp.Or(alias, service), fmt.Sprintf("%s-%d", service, c.out.Number), fmt.Sprintf("%s-%s-%d", c.project.Name, service, c.out.Number)} {
				links = append(links, c.containerOf(service, n)+":"+as)
			}
		}
	}
	for _, text := range c.s.ExternalLinks {
		name, alias, _ := strings.Cut(text, ":")
		links = append(links, name+":"+cmp.Or(alias, name))
	}
	c.out.Host.Links = links
	for _, ep := range c.out.Networks {
		ep.Links = append(ep.Links, links...)
	}
}

// ports converts expose and ports.
func (c *conversion) ports() {
	var exposed, listed []network.Port
	for _, text := range c.s.Expose {
		ports, err := network.ParsePortRange(text)
		if err != nil {
			c.bad("expose", "%q is not a valid port or range", text)
			continue
		}
		exposed = slices.AppendSeq(exposed, ports.All())
	}
	for _, p := range c.s.Ports {
		port, ok := network.PortFrom(uint16(min(p.Target, math.MaxUint16)), network.IPProtocol(strings.ToLower(p.Protocol)))
		if _, err := netip.ParseAddr(p.HostIP); err != nil && p.HostIP != "" {
			c.bad("ports", "%q is not an IP address", p.HostIP)
		}
		if !ok || p.Target > math.MaxUint16 {
			c.bad("ports", "%d/%s is not a valid port", p.Target, p.Protocol)
		}
		listed = append(listed, port)
	}
	for _, port := range slices.Concat(exposed, listed) {
		if c.out.Config.ExposedPorts == nil {
			c.out.Config.ExposedPorts = network.PortSet{}
		}
		c.out.Config.ExposedPorts[port] = struct{}{}
	}
	if c.sandbox {
		c.publish(listed)
		c.notePortReferences()
	} else if !c.out.HostNetwork() {
		c.choose(listed, exposed)
	}
}

func fixedPort(p types.ServicePortConfig) bool { return p.Published != "" && p.Published != "0" }

// publish publishes each container port on any free port of the engine.
func (c *conversion) publish(listed []network.Port) {
	var private []string
	if c.s, private = withDatabasesOnLoopback(c.s); private != nil && !c.out.HostNetwork() {
		c.note("database-port", Noticeable, "its database port %s is published only on 127.0.0.1; to reach it from another machine, give it an address, as in 0.0.0.0::%s", fleet.Fold(private), private[0])
	}

	var moved []string
	for i, p := range c.s.Ports {
		if c.out.Host.PortBindings == nil {
			c.out.Host.PortBindings = network.PortMap{}
		}
		ip, _ := netip.ParseAddr(p.HostIP) // the zero value means every address
		c.out.Host.PortBindings[listed[i]] = append(c.out.Host.PortBindings[listed[i]], network.PortBinding{HostIP: ip})
		if fixedPort(p) {
			moved = append(moved, p.Published)
		}
	}
	if moved != nil && !c.out.HostNetwork() {
		c.note("port", Harmless, "the engine picks a free host port instead of %s", fleet.Fold(moved))
	}
}

// webPorts are the ports on which containers usually speak plain HTTP, likeliest first.
var webPorts = []int{80, 8080, 8000, 3000, 5000, 9000}

// choose finds the single port that the colours publish. They run at the same time, so they
// cannot publish the others.
func (c *conversion) choose(listed, exposed []network.Port) {
	var tcp []int
	for _, from := range [][]network.Port{listed, exposed} {
		for _, port := range from {
			if port.Proto() == network.TCP && !slices.Contains(tcp, int(port.Num())) {
				tcp = append(tcp, int(port.Num()))
			}
		}
		if tcp != nil {
			break
		}
	}
	likely := slices.Concat(webPorts, tcp)
	if i := slices.IndexFunc(c.s.Ports, func(p types.ServicePortConfig) bool { return p.AppProtocol == "http" }); i >= 0 {
		likely = slices.Insert(likely, 0, int(c.s.Ports[i].Target))
	}
	if c.out.Port = c.Port; c.Port == 0 && tcp != nil {
		c.out.Port = likely[slices.IndexFunc(likely, func(n int) bool { return slices.Contains(tcp, n) })]
	}
	if c.Port == 0 && len(tcp) > 1 {
		c.note("port-chosen", Noticeable, "the proxy gets port %d, one of %d ports in the file; to choose another, set ports: {container: PORT} in ringside.yaml", c.out.Port, len(tcp))
	}
	var closed []string
	risk := Harmless
	for i, p := range c.s.Ports {
		switch behind := int(p.Target) == c.out.Port && listed[i].Proto() == network.TCP; {
		case !behind:
			if closed = append(closed, strings.TrimSuffix(listed[i].String(), "/tcp")); fixedPort(p) {
				risk = Noticeable
			}
		case fixedPort(p) || p.HostIP != "":
			c.note("port", Harmless, "port %d is not published on %s; each colour uses its own port from ringside.yaml", p.Target, strings.Trim(p.HostIP+":"+p.Published, ":"))
		}
	}
	if closed != nil && c.out.Port != 0 {
		c.note("port-closed", risk, "port %s is not published: a service has one port behind its proxy, which is %d", fleet.Fold(closed), c.out.Port)
	}
}
