package lab

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"

	"github.com/moby/moby/api/types/network"
)

// madeNetwork is a network that was created explicitly.
type madeNetwork struct {
	name   string
	labels map[string]string
}

func networkID(name string) string { return digestOf("network", name)[7:] }

// networkNames returns the engine's networks: predefined, created, or in use by a container.
// The lock must be held.
func (e *Engine) networkNames() []string {
	names := map[string]bool{"bridge": true, "host": true, "none": true}
	for _, n := range e.networks {
		names[n.name] = true
	}
	for _, c := range e.order {
		for _, n := range c.networks() {
			names[n] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

func (e *Engine) listNetworks(a *answer, r *http.Request) {
	wanted, err := parseFilters(r.URL.Query().Get("filters"))
	if err != nil {
		a.fail(http.StatusBadRequest, err.Error())
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	out := []network.Summary{}
	for _, n := range e.networkNames() {
		driver := "bridge"
		if n == "host" || n == "none" {
			driver = map[string]string{"host": "host", "none": "null"}[n]
		}
		var labels map[string]string
		if i := slices.IndexFunc(e.networks, func(m madeNetwork) bool { return m.name == n }); i >= 0 {
			labels = e.networks[i].labels
		}
		if wanted.labels(labels) {
			out = append(out, network.Summary{Network: network.Network{Name: n, ID: networkID(n), Driver: driver, Scope: "local", Labels: labels}})
		}
	}
	a.json(http.StatusOK, out)
}

func (e *Engine) createNetwork(a *answer, r *http.Request) {
	var req network.CreateRequest
	if err := json.NewDecoder(r.Body).Decode(&req); err != nil {
		a.fail(http.StatusBadRequest, "invalid JSON: "+err.Error())
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.networks = append(e.networks, madeNetwork{req.Name, req.Labels})
	a.json(http.StatusCreated, network.CreateResponse{ID: networkID(req.Name)})
}

// removeNetwork removes a network that was created explicitly, unless a running container is on it.
func (e *Engine) removeNetwork(a *answer, r *http.Request) {
	id := r.PathValue("id")
	is := func(name string) bool { return name == id || networkID(name) == id }
	e.mu.Lock()
	defer e.mu.Unlock()
	switch made := func(n madeNetwork) bool { return is(n.name) }; {
	case !slices.ContainsFunc(e.networks, made):
		a.fail(http.StatusNotFound, "network "+id+" not found")
	case slices.ContainsFunc(e.order, func(c *instance) bool { return c.up() && slices.ContainsFunc(c.networks(), is) }):
		a.fail(http.StatusForbidden, "error while removing network: network "+id+" has active endpoints")
	default:
		e.networks = slices.DeleteFunc(e.networks, made)
		a.done()
	}
}

// connect attaches a container to an additional network.
func (e *Engine) connect(a *answer, r *http.Request) {
	var req struct{ Container string }
	if err := json.NewDecoder(r.Body).Decode(&req); err != nil {
		a.fail(http.StatusBadRequest, "invalid JSON: "+err.Error())
		return
	}
	name := r.PathValue("id")
	e.mu.Lock()
	defer e.mu.Unlock()
	c := e.find(req.Container)
	switch {
	case !slices.Contains(e.networkNames(), name):
		a.fail(http.StatusNotFound, "network "+name+" not found")
		return
	case c == nil:
		a.fail(http.StatusNotFound, "No such container: "+req.Container)
		return
	case slices.Contains(c.networks(), name):
		a.fail(http.StatusForbidden, "endpoint with name "+c.name+" already exists in network "+name)
		return
	}
	spec := *c.spec
	spec.Networks = append(slices.Clone(c.networks()), name)
	c.spec = &spec
	c.wake()
	a.WriteHeader(http.StatusOK)
}
