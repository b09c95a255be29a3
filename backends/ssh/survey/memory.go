package survey

import (
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"sync"

	"ringside/backends/base/records"
	"ringside/backends/fleet"
)

// memory keeps what earlier readings showed: a host that is down still has its addresses, and a
// failure is news only if the unit was not broken all along.
type memory struct {
	path string // "" keeps it only for this process

	mu      sync.Mutex
	hosts   map[string]sighting // by memoryKey; nil until it is loaded
	unsaved map[string]sighting
}

type sighting struct {
	Addresses    []string `json:"addresses,omitempty"`
	ServicesSeen bool     `json:"services_seen,omitempty"`
	FailedBefore []string `json:"failed_before,omitempty"`
	Crossed      crossed  `json:"crossed,omitzero"`
}

// memoryKey tells apart the hosts of fleets that use the same names.
func memoryKey(h fleet.Host) string {
	return h.Name + " " + h.SSH.Address + ":" + strconv.Itoa(h.SSH.Port)
}

// readFile takes a damaged file for none, since the hosts can be read again.
func (m *memory) readFile() map[string]sighting {
	const limit = 64 << 20
	if m.path != "" {
		if stored, _ := new(records.Cache[map[string]sighting]).Load(m.path, limit, nil); stored != nil && *stored != nil {
			return *stored
		}
	}
	return map[string]sighting{}
}

// recall must be called with mu held.
func (m *memory) recall(h fleet.Host) sighting {
	if m.hosts == nil {
		m.hosts, m.unsaved = m.readFile(), map[string]sighting{}
	}
	return m.hosts[memoryKey(h)]
}

// learn notes a reading, and marks the services that have never been seen to work. resolved is the
// address that ssh connected to.
func (m *memory) learn(h fleet.Host, resolved string, c *Carried) {
	m.mu.Lock()
	defer m.mu.Unlock()

	was := m.recall(h)
	now := was
	now.Addresses = slices.Clone(c.Addresses)
	if resolved != "" && !fleet.IsLocalhost(resolved) && !slices.Contains(now.Addresses, resolved) {
		now.Addresses = append(now.Addresses, resolved)
	}

	if c.Services.Known {
		now.ServicesSeen, now.FailedBefore = true, nil
	}
	for i, s := range c.Services.Items {
		recovered := s.Up() && s.Nature != Job && (s.Failures == 0 || s.Age > recentCrash)
		stillBroken := slices.Contains(was.FailedBefore, s.Name) && !recovered
		brokenAtFirstSight := !was.ServicesSeen && !s.isNews && (s.Failed() || (s.Failures > 1 && !recovered))
		if stillBroken || brokenAtFirstSight {
			c.Services.Items[i].FailedBefore = true
			now.FailedBefore = append(now.FailedBefore, s.Name)
		}
	}

	m.keep(h, now)
}

// keep must be called with mu held.
func (m *memory) keep(h fleet.Host, now sighting) {
	if key := memoryKey(h); !reflect.DeepEqual(m.hosts[key], now) {
		m.hosts[key] = now
		m.unsaved[key] = now
	}
}

// save adds this process's news to the file, which other processes write too.
func (m *memory) save() {
	m.mu.Lock()
	news := maps.Clone(m.unsaved)
	clear(m.unsaved)
	m.mu.Unlock()
	if len(news) == 0 || m.path == "" {
		return
	}

	saving.Lock()
	defer saving.Unlock()
	all := m.readFile()
	maps.Copy(all, news)
	_ = records.Save(m.path, all) // a reading must work on a full disk too
}

// saving is not memory.mu, for which a screen may wait.
var saving sync.Mutex

// Remember keeps what the hosts show in a directory. Call it before the first reading.
func (s *Source) Remember(dir string) { s.memory.path = filepath.Join(dir, "hosts-seen.json") }

// AddressesOf implements fleet.Sightings.
func (s *Source) AddressesOf(h fleet.Host) []string {
	if h.SSH == nil {
		return nil
	}

	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()
	return s.memory.recall(h).Addresses
}
