package maintenance

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/maintenance/waves"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// peers are hosts that seem to do the same job, so one of them stays up.
type peers struct {
	Name    string   `json:"name"`
	Service string   `json:"service,omitempty"` // see networkServices; "" for a role
	Hosts   []string `json:"hosts"`
}

// networkServices returns what a host offers to others. Ports tell the containers of an engine apart.
func networkServices(f *survey.Facts) (services []string) {
	for _, p := range f.LastingPorts() {
		if !p.Local {
			services = append(services, strings.TrimPrefix(cmp.Or(p.Unit, p.Process)+" on port "+p.String(), " on "))
		}
	}
	if f.RunsSwiftProxy() {
		services = append(services, "the Swift proxy")
	}
	return slices.Compact(services)
}

// findPeers groups the members by role and by network service: in each environment, and in each of its sites.
func (b *builder) findPeers(ctx context.Context) {
	type job struct{ name, service, environment, site string }
	var jobs []job
	hosts := map[job][]string{}
	join := func(h fleet.Host, name, service string) {
		for _, site := range slices.Compact([]string{"", h.Site}) {
			j := job{name, service, h.Environment, site}
			if hosts[j] == nil {
				jobs = append(jobs, j)
			}
			hosts[j] = append(hosts[j], h.Name)
		}
	}

	for _, h := range b.env.Fleet.Hosts {
		if h.Role != "" && h.SSH != nil {
			join(h, "role "+h.Role, "")
		}
		if b.has(h.Name) {
			for _, service := range networkServices(b.facts[h.Name]) {
				join(h, service, service)
			}
		}
	}

	seen := map[string]bool{}
	for _, j := range jobs {
		key := j.name + strings.Join(hosts[j], " ")
		if seen[key] || len(hosts[j]) < 2 {
			continue
		}
		seen[key] = true

		p := peers{Name: strings.TrimSuffix(j.name+" in "+j.site, " in "), Service: j.service, Hosts: hosts[j]}
		if p.Hosts = b.keepAnswering(ctx, p); len(p.Hosts) > 1 {
			b.Peers = append(b.Peers, p)
		}
	}
}

// keepAnswering returns the peers that are in the run, and a few others that answer. The rings judge
// a lone storage node.
func (b *builder) keepAnswering(ctx context.Context, p peers) []string {
	const mostAsked = 8
	kept := slices.DeleteFunc(slices.Clone(p.Hosts), func(h string) bool { return !b.has(h) })
	if len(kept) == 0 || (len(kept) == 1 && b.members[kept[0]].Storage) {
		return nil
	}

	others := slices.DeleteFunc(slices.Clone(p.Hosts), b.has)
	others = others[:min(len(others), mostAsked)]
	_, errs := b.factsOf(ctx, others)
	for i, h := range others {
		if errs[i] == nil {
			kept = append(kept, h)
		}
	}

	if len(kept) == 1 {
		b.say("last-of-role", actions.Block, kept[0], "it may be the last of %s that works; no answer from %s", p.Name, fleet.Fold(others))
	}
	return kept
}

// peerGroups returns the limits for the hosts that are to be scheduled.
func (r *round) peerGroups(hosts []string) (groups []waves.Group) {
	for _, p := range r.Peers {
		present := slices.DeleteFunc(slices.Clone(p.Hosts), func(h string) bool { return slices.Contains(r.absent[p.Name], h) })
		groups = append(groups, waves.Group{Name: p.Name, Hosts: present, Keep: 1})
	}

	unknown := slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { return !r.members[h].Unknown })
	if r.PerWave == 0 && r.PerRack == 0 && len(unknown) > 1 {
		groups = append(groups, waves.Group{Name: "without --wave, the fleet", Hosts: unknown, Keep: len(unknown) - 1})
	}
	return groups
}

// confirmStandIns looks for a working peer outside a wave, for each job that the wave has a part in.
// It reports false if the wave has to be planned again.
func (r *round) confirmStandIns(ctx context.Context, wave, down []string) bool {
	read := map[string]*survey.Facts{}
	works := func(p peers, host string) bool {
		f, asked := read[host]
		if !asked {
			f, _ = r.facts(ctx, host)
			read[host] = f
		}
		return f != nil && (p.Service == "" || slices.Contains(networkServices(f), p.Service))
	}

	for _, p := range r.Peers {
		if !slices.ContainsFunc(wave, func(h string) bool { return slices.Contains(p.Hosts, h) }) {
			continue
		}

		out := slices.Concat(wave, down, r.absent[p.Name])
		others := slices.DeleteFunc(slices.Clone(p.Hosts), func(h string) bool { return slices.Contains(out, h) })
		if len(others) > 0 && !slices.ContainsFunc(others, func(h string) bool { return works(p, h) }) {
			r.absent[p.Name] = append(r.absent[p.Name], others...)
			return false
		}
	}
	return true
}

func (r *round) describeAbsent() (text string) {
	for _, name := range slices.Sorted(maps.Keys(r.absent)) {
		text += "; " + name + " does not work on " + fleet.Fold(r.absent[name])
	}
	return text
}
