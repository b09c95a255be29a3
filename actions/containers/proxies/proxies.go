// Package proxies lets the neighbours of a container follow it to a new address. Docker gives a
// container the lowest free one at each start. Fixing the old address would not do: Docker does not
// reserve it, so after a reboot another container may have it, and this one would not start.
package proxies

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet/advice"
)

// Proxy is a container that remembers the addresses of its upstreams.
type Proxy struct {
	*docker.Container
	program
	e      *docker.Engine
	unread error // its processes are unknown, so it may be anything
}

// Limits on asking the neighbours what they run.
const (
	atOnce    = 256
	findLimit = 10 * time.Second
)

// CanName reports whether a running container could have looked up the other one.
func CanName(c, other *docker.Container) bool {
	return c.ID != other.ID && c.State == docker.Running && (sharing.NamesOn(other, c.Networks) != nil || slices.Contains(c.Links, other.Name))
}

// Around returns the proxies that are among the containers, or share a network with one of them.
func Around(ctx context.Context, e *docker.Engine, all sharing.Picture, containers []*docker.Container) []Proxy {
	ctx, cancel := bound.Silence(ctx, findLimit)
	defer cancel()

	neighbours := all.Where(func(n *docker.Container) bool {
		return slices.ContainsFunc(containers, func(c *docker.Container) bool { return CanName(n, c) || (n.ID == c.ID && n.State == docker.Running) })
	})
	found := make([]Proxy, len(neighbours))
	safe.Each("list a container's processes", neighbours, atOnce, func(i int, n *docker.Container) {
		lines, err := readProcesses(ctx, e, n.ID, "CMD")
		hasEnded := docker.IsNotFound(err) || docker.IsConflict(err)
		if runs, isProxy := programIn(lines); isProxy || (err != nil && !hasEnded) {
			found[i] = Proxy{n, runs, e, err}
		}
	})
	return slices.DeleteFunc(found, func(p Proxy) bool { return p.Container == nil })
}

// MayRemember reports whether the proxy could keep an address of c until its next reload.
func (p Proxy) MayRemember(c *docker.Container) bool { return !p.resolves && CanName(p.Container, c) }

// MayPassTo is true unless the proxy's configuration shows that c is no upstream.
func (p Proxy) MayPassTo(ctx context.Context, c *docker.Container) bool {
	config, err := p.readConfiguration(ctx)
	return err != nil || config.mayPassTo(p.namesOf(c))
}

func (p Proxy) namesOf(c *docker.Container) []string {
	return append(sharing.NamesOn(c, p.Networks), c.Name)
}

// Addresses holds where containers were, by name and then by network. It is empty for one whose
// earlier addresses are unknown.
type Addresses map[string]map[string]string

// Before is what the neighbours knew of some containers.
type Before struct {
	Addresses Addresses
	Outdated  bool    // they may have learned other addresses since
	Reloads   Reloads // Follow adds to it, unless it is nil
	Sandbox   string  // if set, only the containers with this docker.LabelSandbox are neighbours
}

// Reloads holds the reloads that were tried, and whether each succeeded.
type Reloads map[reload]bool

// reload is that of one proxy for one start of an upstream.
type reload struct {
	proxy, upstream string
	started         int64
}

func (p Proxy) reloadFor(c *docker.Container) reload { return reload{p.ID, c.ID, c.Started.UnixNano()} }

func (r Reloads) record(p Proxy, moved []*docker.Container, succeeded bool) {
	if r == nil {
		return
	}
	for _, c := range moved {
		r[p.reloadFor(c)] = succeeded
	}
}

// Follow reloads the proxies that pass requests to a container that has moved. Its error names the
// first neighbour that may still use an old address.
func Follow(ctx context.Context, e *docker.Engine, before Before, log func(string, ...any)) error {
	listed, err := e.Brief(ctx)
	if err != nil || !slices.ContainsFunc(listed, before.hasMoved) {
		return err
	}
	all, err := sharing.Inspect(ctx, e)
	if err != nil {
		return err
	}

	if before.Sandbox != "" {
		all.Containers = all.Where(func(c *docker.Container) bool { return c.Labels[docker.LabelSandbox] == before.Sandbox })
	}

	moved := all.Where(before.hasMoved)
	for _, p := range Around(ctx, e, all, moved) {
		behind := slices.DeleteFunc(slices.Clone(moved), func(c *docker.Container) bool { return !p.MayRemember(c) })
		if len(behind) > 0 {
			err = cmp.Or(err, p.follow(ctx, behind, before, log))
		}
	}
	return cmp.Or(err, before.checkSettings(all, moved))
}

func (before Before) hasMoved(c *docker.Container) bool {
	was, isPlanned := before.Addresses[c.Name]
	mayKnowOthers := before.Outdated || len(before.Reloads) > 0
	return isPlanned && c.State == docker.Running && (mayKnowOthers || !maps.Equal(was, sharing.AddressesOf(c)))
}

// checkSettings finds an old address in a neighbour's variables or arguments.
func (before Before) checkSettings(all sharing.Picture, moved []*docker.Container) error {
	for _, n := range all.Containers {
		if err := before.checkUnused(moved, n.Mentions.Has); err != nil && n.State == docker.Running {
			return fmt.Errorf("the settings of %s have %w", n.Name, err)
		}
	}
	return nil
}

func (before Before) checkUnused(moved []*docker.Container, uses func(address string) bool) error {
	for _, c := range moved {
		for network, now := range sharing.AddressesOf(c) {
			if was := before.Addresses[c.Name][network]; uses(was) && !uses(now) {
				return fmt.Errorf("the address %s, but %s is now at %s; use the container's name instead", was, c.Name, now)
			}
		}
	}
	return nil
}

// rewriteLimit is how long a proxy such as nginx-proxy may take to put new addresses into its own configuration.
const rewriteLimit = 10 * time.Second

func (p Proxy) follow(ctx context.Context, moved []*docker.Container, before Before, log func(string, ...any)) error {
	config, err := p.readConfiguration(ctx)
	for until := time.Now().Add(rewriteLimit); err == nil; config, err = p.readConfiguration(ctx) {
		stale := before.checkUnused(moved, func(address string) bool { return config.passesTo(address) })
		if stale == nil {
			break
		}
		if time.Now().After(until) || !retry.Rest(ctx, time.Second, nil) {
			return fmt.Errorf("the configuration of %s has %w", p.Name, stale)
		}
	}

	i := slices.IndexFunc(moved, func(c *docker.Container) bool {
		knowsAddress := p.Started.After(c.Started) || before.Reloads[p.reloadFor(c)]
		return !knowsAddress && (err != nil || config.mayPassTo(p.namesOf(c)))
	})
	if i < 0 {
		return nil
	}

	risk := fmt.Sprintf("%s may still send requests to the old address of %s", p.Name, moved[i].Name)
	if err == nil && p.reload == nil {
		return advice.Errorf("%s: Ringside cannot reload this %s; run %s", risk, p.name, advice.Command("containers restart", p.Engine+"/"+p.Name))
	}
	if err == nil {
		err = p.testAndReload(ctx)
		before.Reloads.record(p, moved, err == nil)
	}
	if err != nil {
		return fmt.Errorf("%s, and was not reloaded: %w", risk, err)
	}
	log("tested and reloaded %s in %s", p.name, p.Name)
	return nil
}
