package setup

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"ringside/backends/base/records"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Baseline is what the hosts of one configuration carried when they were last compared.
type Baseline struct {
	Hosts    map[string]carried `json:"hosts"`               // nil before the first comparison
	FromInit bool               `json:"from_init,omitempty"` // init wrote the configuration

	ListHasGaps bool `json:"-"` // a host that is missing today may still exist
}

type carried struct {
	Equipment []string `json:"equipment,omitempty"`
}

// Kinds of equipment, as they are stored.
const (
	engine         = "engine"
	rootlessEngine = "rootless"
	rings          = "rings"
	bmc            = "bmc"
)

var equipmentNames = map[string]string{engine: "a Docker engine", rootlessEngine: "a rootless Docker engine", rings: "Swift's rings", bmc: "a BMC"}

func baselineFile(stateDir, config string) string {
	config, _ = filepath.Abs(config)
	id := sha256.Sum256([]byte(config))
	return filepath.Join(stateDir, fmt.Sprintf("baseline-%x.json", id[:6]))
}

// LoadBaseline takes a damaged baseline for none, since the hosts can be read again.
func LoadBaseline(stateDir, config string) *Baseline {
	const limit = 64 << 20
	stored, _ := new(records.Cache[Baseline]).Load(baselineFile(stateDir, config), limit, Baseline{})
	return cmp.Or(stored, &Baseline{})
}

// Save stores the baseline of a configuration file.
func (b *Baseline) Save(stateDir, config string) error {
	if stateDir == "" {
		return nil
	}
	return records.Save(baselineFile(stateDir, config), b)
}

// Kinds of differences.
const (
	Appeared    = "appeared"
	Gone        = "gone"
	Differs     = "differs"
	Stopped     = "stopped"
	NotCompared = "not compared"
)

// Difference is something that has appeared on some hosts, or gone.
type Difference struct {
	Kind, Hosts, What string

	engines []fleet.Engine // those to add
}

// Advance compares a fleet and the readings of its hosts with the baseline, and brings that up to
// date. A difference that calls for a change to the configuration stays until that is made.
func (b *Baseline) Advance(f *fleet.Fleet, readings []*Reading) []Difference {
	var found []Difference
	before, first := b.Hosts, b.Hosts == nil
	b.Hosts = map[string]carried{}
	for _, h := range f.Hosts {
		if h.SSH == nil {
			continue
		}
		was, known := before[h.Name]
		if !known && !first && h.From.Name != "" {
			found = append(found, Difference{Kind: Appeared, Hosts: h.Name, What: "new in the inventory"})
		}
		b.Hosts[h.Name] = was
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if _, stays := b.Hosts[name]; !stays && b.ListHasGaps {
			b.Hosts[name] = before[name]
		} else if !stays && f.HostsFrom != nil {
			found = append(found, Difference{Kind: Gone, Hosts: name, What: "no longer listed with an SSH login"})
		}
	}

	engines := enginesByPlace(f)
	shareAmongAliases(engines, readings)
	for _, r := range readings {
		if r.Err != nil {
			found = append(found, Difference{Kind: NotCompared, Hosts: r.Host.Name, What: fleet.Reason(r.Err)})
			continue
		}

		c := b.Hosts[r.Host.Name]
		found = append(found, c.advanceEquipment(r, configuredOn(r, f, engines))...)
		found = append(found, r.listStops()...)
		found = append(found, r.contradictions()...)
		if first { // what is left out today may be left out on purpose
			c.Equipment = slices.Sorted(maps.Keys(r.equipment()))
		}
		b.Hosts[r.Host.Name] = c
	}
	return foldDifferences(found)
}

// contradictions returns what the configuration says of a host, but the host denies.
func (r *Reading) contradictions() (found []Difference) {
	if conflict := r.Facts.Marker.Conflict(r.Host); conflict != "" {
		found = append(found, Difference{Kind: Differs, Hosts: r.Host.Name, What: conflict})
	}
	for _, u := range r.Facts.Units {
		if u.Load == "not-found" {
			found = append(found, Difference{Kind: Gone, Hosts: r.Host.Name, What: "unit " + u.Name + " is not installed; remove it from units:"})
		}
	}
	return found
}

// equipment returns what to report for each kind that the host has, if the configuration lacks it.
func (r *Reading) equipment() map[string]Difference {
	all := map[string]Difference{}
	add := func(kind, cure string, engines ...fleet.Engine) {
		all[kind] = Difference{Appeared, r.Host.Name, equipmentNames[kind] + "; " + cure, engines}
	}

	for _, socket := range r.Sockets {
		add(engineKind(socket.Path), "add to engines:", r.engineAt(socket))
	}
	if len(r.Rings) > 0 {
		add(rings, "add a cluster with rings: {ssh: HOST, path: "+r.ringFiles().Path+"}")
	}
	if r.HasBMC {
		add(bmc, "add bmc: to the host")
	}
	return all
}

func engineKind(socket string) string {
	if strings.HasPrefix(socket, "/run/user/") {
		return rootlessEngine
	}
	return engine
}

// enginesByPlace indexes the engines by their host, or else by the machine in their address.
func enginesByPlace(f *fleet.Fleet) map[string][]fleet.Engine {
	engines := map[string][]fleet.Engine{}
	for _, e := range f.Engines {
		place := e.Host
		if u, err := url.Parse(docker.Address(e)); err == nil {
			place, e.Socket = cmp.Or(place, u.Hostname()), cmp.Or(e.Socket, u.Path)
		}
		engines[place] = append(engines[place], e)
	}
	return engines
}

// shareAmongAliases lists an engine under every name of its machine.
func shareAmongAliases(engines map[string][]fleet.Engine, readings []*Reading) {
	withEngine := slices.DeleteFunc(slices.Clone(readings), func(r *Reading) bool { return r.Sockets == nil })
	for _, aliases := range fleet.GroupBy(withEngine, func(r *Reading) string { return r.identify(r.Sockets[0]) }) {
		var all []fleet.Engine
		for _, r := range aliases {
			all = append(all, engines[r.Host.Name]...)
		}
		for _, r := range aliases {
			engines[r.Host.Name] = all
		}
	}
}

// configuredOn returns the kinds of a host's equipment that the configuration knows. Clusters do not
// list their nodes, so any cluster of the host's environment counts.
func configuredOn(r *Reading, f *fleet.Fleet, engines map[string][]fleet.Engine) map[string]bool {
	mayInclude := func(c fleet.Cluster) bool {
		return c.Environment == "" || r.Host.Environment == "" || fleet.SameEnvironment(c.Environment, r.Host.Environment)
	}

	configured := map[string]bool{bmc: r.Host.BMC != nil, rings: slices.ContainsFunc(f.Clusters, mayInclude)}
	for _, address := range r.addresses() {
		for _, e := range engines[address] {
			configured[engineKind(e.Socket)] = true
		}
	}
	return configured
}

func (c *carried) advanceEquipment(r *Reading, configured map[string]bool) (found []Difference) {
	var kept []string
	present := r.equipment()
	for _, kind := range slices.Sorted(maps.Keys(equipmentNames)) {
		appeared, has := present[kind]
		had, hidden := slices.Contains(c.Equipment, kind), kind == rings && r.RingsDenied

		switch {
		case has && !had && !configured[kind]:
			found = append(found, appeared)
		case has, had && hidden:
			kept = append(kept, kind)
		case had:
			found = append(found, Difference{Kind: Gone, Hosts: r.Host.Name, What: equipmentNames[kind]})
			if configured[kind] && kind != rings {
				kept = append(kept, kind)
			}
		}
	}

	c.Equipment = kept
	return found
}

// listStops needs no baseline, since systemd knows what is meant to run.
func (r *Reading) listStops() (found []Difference) {
	if r.Facts.HasUnreadUnits() {
		return []Difference{{Kind: NotCompared, Hosts: r.Host.Name, What: "units, because systemd does not answer"}}
	}

	for _, u := range r.Facts.Inactive.Items {
		found = append(found, Difference{Kind: Stopped, Hosts: r.Host.Name, What: "unit " + u.Name + " is enabled, but does not run; if that is intended: " + u.Dismissal()})
	}
	return found
}

func foldDifferences(all []Difference) (folded []Difference) {
	for _, alike := range fleet.GroupBy(all, func(d Difference) string { return d.Kind + d.What }) {
		var hosts []string
		var engines []fleet.Engine
		for _, d := range alike {
			hosts, engines = append(hosts, d.Hosts), append(engines, d.engines...)
		}

		what := strings.Join(append([]string{alike[0].What}, fleet.EngineEntries(engines)...), " ")
		folded = append(folded, Difference{Kind: alike[0].Kind, Hosts: fleet.Fold(hosts), What: sanitize.Line(what)})
	}

	slices.SortStableFunc(folded, func(a, b Difference) int { return strings.Compare(a.Kind, b.Kind) })
	return folded
}
