package health

import (
	"maps"
	"sync"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
)

// Memory is what the comparisons of one process share. The zero value works.
type Memory struct {
	Dir string // where denials are kept for later processes; "" for nowhere

	mu      sync.Mutex
	runs    map[*actions.Plan]*runMemory
	denials map[string]denials // by place
}

// runMemory is what is read only once for a run, or counted over it.
type runMemory struct {
	used   time.Time
	visits map[string]*visits // by place
	ties   sync.Map           // by environment: a function that returns []ties
}

// ofRun returns the memory of one execution. A resume or a rollback has its own plan, and so its own budget.
func (m *Memory) ofRun(run *actions.Plan) *runMemory {
	m.mu.Lock()
	defer m.mu.Unlock()

	maps.DeleteFunc(m.runs, func(_ *actions.Plan, r *runMemory) bool { return time.Since(r.used) > time.Hour })
	if m.runs == nil {
		m.runs = map[*actions.Plan]*runMemory{}
	}
	if m.runs[run] == nil {
		m.runs[run] = &runMemory{visits: map[string]*visits{}}
	}
	m.runs[run].used = time.Now()
	return m.runs[run]
}

func (m *Memory) visitsTo(place fleet.Target, p *actions.Plan) *visits {
	run := m.ofRun(p)

	m.mu.Lock()
	defer m.mu.Unlock()
	if run.visits[place.Name] == nil {
		run.visits[place.Name] = &visits{memory: m, place: place.Name}
	}
	return run.visits[place.Name]
}
