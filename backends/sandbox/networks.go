package sandbox

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/network"

	"ringside/backends/docker"
	"ringside/backends/docker/compose"
)

// makeNetworks creates the sandbox's networks, and returns how their addresses differ from
// those in the template.
func (e engine) makeNetworks(ctx context.Context, p *compose.Project, s *Sandbox, log Log) (compose.Moves, error) {
	own, moves := map[string]docker.ProjectNetwork{}, compose.Moves{}
	for _, m := range p.Members {
		maps.Copy(own, m.Own)
	}
	for _, name := range slices.Sorted(maps.Keys(own)) {
		n, written := own[name], []network.IPAMConfig(nil)
		if n.IPAM != nil {
			written, n.IPAM = n.IPAM.Config, &network.IPAM{Driver: n.IPAM.Driver, Options: n.IPAM.Options}
		}
		pinned := false
		for i, pool := range written {
			if pool.Subnet.Addr().Is4() {
				pinned = pinned || len(p.Fixed(pool.Subnet)) > 0
				continue
			}
			sum := sha256.Sum256(fmt.Append(nil, s.ID, name, i)) // a unique local prefix (RFC 4193)
			n.IPAM.Config = append(n.IPAM.Config, network.IPAMConfig{Subnet: netip.PrefixFrom(netip.AddrFrom16([16]byte(append([]byte{0xfd}, sum[:15]...))), 64).Masked()})
		}
		create := e.makeNetwork
		if pinned {
			create = e.pinNetwork
		}
		made, err := create(ctx, name, n, s)
		if err != nil {
			return nil, err
		}
		for _, family := range []func(netip.Addr) bool{netip.Addr.Is4, netip.Addr.Is6} {
			to, fixed := slices.IndexFunc(made.Subnets, func(c network.IPAMConfig) bool { return family(c.Subnet.Addr()) }), []netip.Addr(nil)
			for _, pool := range written {
				if to < 0 || !family(pool.Subnet.Addr()) {
					continue
				}
				fixed = append(fixed, p.Fixed(pool.Subnet)...) // all subnets of a family become one
				if err := moves.Add(pool, made.Subnets[to], fixed); err != nil {
					return nil, err
				}
			}
		}
	}
	for _, from := range slices.Sorted(maps.Keys(moves)) {
		log("%s becomes %s", from, moves[from])
	}
	return moves, nil
}

// network returns the sandbox's network of that name, or nil.
func (e engine) network(ctx context.Context, name string, s *Sandbox) (*docker.Resource, error) {
	h, err := e.Holdings(ctx, Label)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(h.Networks, func(n docker.Resource) bool { return n.Name == name && belongs(name, n.Labels) == s.ID }); i >= 0 {
		return &h.Networks[i], nil
	}
	return nil, nil
}

func (e engine) makeNetwork(ctx context.Context, name string, n docker.ProjectNetwork, s *Sandbox) (*docker.Resource, error) {
	n.Labels = s.stamp(name, n.Labels)
	if _, err := e.MakeNetworks(ctx, docker.Spec{Own: map[string]docker.ProjectNetwork{name: n}}); err != nil && !docker.IsConflict(err) {
		if strings.Contains(err.Error(), "address pool") {
			return nil, fmt.Errorf("%w; the engine has no addresses left for a network: remove a sandbox, or enlarge default-address-pools in its daemon.json", err)
		}
		return nil, err
	}
	made, err := e.network(ctx, name, s)
	if made == nil && err == nil {
		err = taken(Network, name)
	}
	return made, err
}

// pinNetwork creates a network on which containers may have fixed addresses. Engines allow those
// only in a subnet that was asked for by name, but only the engine knows which subnets its host
// can spare. So it first picks one for a trial network.
func (e engine) pinNetwork(ctx context.Context, name string, n docker.ProjectNetwork, s *Sandbox) (made *docker.Resource, err error) {
	made, err = e.network(ctx, name, s)
	for try := 1; made == nil && (err == nil || try <= 5 && strings.Contains(err.Error(), "overlaps")); try++ { // someone may take it in between
		var trial *docker.Resource
		if trial, err = e.makeNetwork(ctx, name+"-"+s.ID, docker.ProjectNetwork{}, s); err != nil {
			break
		}
		if err = e.Remove(ctx, Part{Kind: Network, ID: trial.ID}); err != nil {
			break
		}
		asked, ipam := n, *n.IPAM
		asked.IPAM, ipam.Config = &ipam, slices.Clone(ipam.Config)
		for _, c := range trial.Subnets {
			if c.Subnet.Addr().Is4() {
				ipam.Config = append(ipam.Config, network.IPAMConfig{Subnet: c.Subnet})
			}
		}
		made, err = e.makeNetwork(ctx, name, asked, s)
	}
	return made, err
}
