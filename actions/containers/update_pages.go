package containers

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"ringside/actions/containers/proxies"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/sitecheck"
)

// askedPage is what a container itself has answered to a request like its proxy's. It is stored.
type askedPage struct {
	proxies.Page
	Network string             `json:"network"`
	Answer  sitecheck.Response `json:"answer"`
}

// mostPages is how many are asked of one container.
const mostPages = 3

// notePages asks the members that a proxy speaks HTTP to. The verdict names those that gave no answer.
func (g *groupGate) notePages(ctx context.Context) {
	g.pages = map[string][]askedPage{}
	if g.env.Fleet == nil || g.env.Fleet.NoProbes {
		return
	}
	all, err := sharing.Inspect(ctx, g.e)
	if err != nil {
		return
	}

	running := all.Where(func(c *docker.Container) bool {
		return slices.ContainsFunc(g.members, func(m member) bool { return m.staysUp() && m.target().Name == c.Name })
	})
	var fronts []proxies.Examination
	for _, p := range proxies.Around(ctx, g.e, all, running) {
		fronts = append(fronts, p.Examine(ctx))
	}

	for _, c := range running {
		pages := proxies.PagesOf(c, fronts)
		for _, page := range pages[:min(len(pages), mostPages)] {
			if asked, works := g.notePage(ctx, c, page); works {
				g.pages[c.Name] = append(g.pages[c.Name], asked)
			}
		}
	}
}

func (g *groupGate) notePage(ctx context.Context, c *docker.Container, page proxies.Page) (asked askedPage, works bool) {
	for _, network := range c.Networks {
		asked = askedPage{Page: page, Network: network}
		if first := g.askPage(ctx, c, asked); first.Status != 0 {
			asked.Answer, works = sitecheck.Baseline(first, g.askPage(ctx, c, asked))
			break
		}
	}
	return asked, works
}

func (g *groupGate) askPage(ctx context.Context, c *docker.Container, page askedPage) sitecheck.Response {
	address, err := netip.ParseAddr(sharing.AddressesOf(c)[page.Network])
	if err != nil || !g.e.CanReachInside(address) {
		return sitecheck.Response{Why: "has no address on " + page.Network}
	}
	route, err := g.e.RouteTo(netip.AddrPortFrom(address, uint16(page.Port)))
	if err != nil {
		return sitecheck.Response{Why: "cannot be reached: " + err.Error()}
	}
	defer route.Close()

	machine := sitecheck.Machine{Address: c.Name, Dial: func(ctx context.Context, _ sitecheck.Site) (net.Conn, error) { return route.Dial(ctx) }}
	return machine.Visit(ctx, sitecheck.Site{Name: page.Site, Port: 80}, page.Path)
}

func (g *groupGate) comparePages(ctx context.Context) error {
	for _, m := range g.members {
		for _, page := range g.pages[m.target().Name] {
			c, err := g.e.Get(ctx, m.target().Name)
			if err != nil {
				return err
			}

			now := g.askPage(ctx, c, page)
			mayLeadElsewhere := now.Redirected && !now.IsBroken() // the proxy may give that path to another container
			if worse := sitecheck.Compare(page.Answer, now, sitecheck.Unchanged); worse != "" && !mayLeadElsewhere {
				return memberError{c.Name, fmt.Sprintf("%s (GET %s on port %d)", worse, page.Path, page.Port)}
			}
		}
	}
	return nil
}
