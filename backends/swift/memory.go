package swift

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"maps"
	"net/url"
	"path/filepath"
	"sync"
	"time"

	"ringside/backends/base/records"
)

// memory holds the nodes' history and the known ring versions. It is saved to a file between
// runs; without a path, it lasts only as long as the process.
type memory struct {
	path     string
	readOnly bool // the rings are not the cluster's own
	mu       sync.Mutex
	remembered
}

type remembered struct {
	Nodes    map[string]*history
	Versions map[string]map[string]int // see Rings.Versions
}

// saveEvery is how often Watch saves the history.
const saveEvery = 5 * time.Minute

// Remember makes the clusters save their history in dir: quarantine counts, pending updates
// and disk usage. File names include a hash of the ring location, because two configurations
// may use the same name for different clusters.
func (s *Set) Remember(dir string) {
	for _, c := range s.clusters {
		h := fnv.New32a()
		fmt.Fprint(h, c.spec.Rings.SSH, ":", c.spec.Rings.Path)
		c.memory.path = filepath.Join(dir, fmt.Sprintf("swift-%s-%08x.json", url.PathEscape(c.spec.Name), h.Sum32()))
	}
}

// load reads the file. If it is missing or corrupt, the history starts empty.
func (m *memory) load() {
	var was remembered
	if m.path == "" {
		return
	}
	if records.Load(m.path, &was) != nil {
		return
	}
	maps.DeleteFunc(was.Nodes, func(_ string, p *history) bool { return p == nil })
	m.mu.Lock()
	defer m.mu.Unlock()
	m.remembered = was
}

// of returns a node's history.
func (m *memory) of(node string) *history {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.Nodes == nil {
		m.Nodes = map[string]*history{}
	}
	if m.Nodes[node] == nil {
		m.Nodes[node] = &history{}
	}
	return m.Nodes[node]
}

// save writes the history of the nodes in the rings. Errors are ignored: the next process
// just starts afresh.
func (m *memory) save(r *Rings, places []*place) {
	if m.path == "" || m.readOnly {
		return
	}
	now := struct {
		Nodes    map[string]json.RawMessage `json:"Nodes"`
		Versions map[string]map[string]int  `json:"Versions"`
	}{map[string]json.RawMessage{}, r.Versions}
	for _, p := range places {
		was := m.of(p.node)
		was.mu.Lock()
		b, err := json.Marshal(was)
		was.mu.Unlock()
		if err == nil {
			now.Nodes[p.node] = b
		}
	}
	_ = records.Save(m.path, now)
}
