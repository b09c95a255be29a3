package docker

import (
	"reflect"
	"slices"
)

// table holds one engine's containers and survives reconnects. Published containers are
// immutable: the pointer is replaced when a container changes, and kept otherwise.
type table struct {
	byID     map[string]*Container
	knowns   map[string]known
	check    map[string]bool // waiting to be inspected
	disagree map[string]int  // consecutive times that list and inspect returned different states
	digests  map[string][]string
	sorted   []*Container // as last published
	dirty    bool         // byID differs from sorted
}

func newTable() *table {
	return &table{byID: map[string]*Container{}, knowns: map[string]known{}, check: map[string]bool{}, disagree: map[string]int{}}
}

// maxDisagree limits how many times a container is relisted immediately. After that, the
// container waits for the next full listing.
const maxDisagree = 30

// replace applies a full list.
func (t *table) replace(all []*Container) {
	here := make(map[string]bool, len(all))
	for _, c := range all {
		here[c.ID] = true
		t.put(c)
	}
	for id := range t.byID {
		if !here[id] {
			t.remove(id)
		}
	}
}

// update applies a list filtered to ids. Any container missing from the list has been
// removed.
func (t *table) update(ids []string, now []*Container) {
	for _, id := range ids {
		if !slices.ContainsFunc(now, func(c *Container) bool { return c.ID == id }) {
			t.remove(id)
		}
	}
	for _, c := range now {
		t.put(c)
	}
}

// put adds c with its inspect data, unless that data was read while the container was in a
// different state.
func (t *table) put(c *Container) {
	k, ok := t.knowns[c.ID]
	if ok && k.state == c.State {
		k.put(c)
	} else {
		t.check[c.ID] = true
	}
	t.set(c)
}

func (t *table) set(c *Container) {
	old := t.byID[c.ID]
	if old != nil && reflect.DeepEqual(old, c) {
		return
	}
	if old != nil && old.Name != c.Name { // links follow a rename, without an event of their own
		for id, k := range t.knowns {
			if slices.Contains(k.links, old.Name) {
				t.check[id] = true
			}
		}
	}
	t.byID[c.ID] = c
	t.dirty = true
}

func (t *table) remove(id string) {
	if _, ok := t.byID[id]; ok {
		t.dirty = true
	}
	delete(t.byID, id)
	delete(t.knowns, id)
	delete(t.check, id)
	delete(t.disagree, id)
}

// learn applies the inspect results for ids. A container without a result is either gone or
// will be read with the next listing. learn returns the IDs whose list entries are out of
// date and must be read again: Docker 20.10 shows a container as running after its "die"
// event, until cleanup finishes.
func (t *table) learn(ids []string, knowns map[string]known) (stale []string) {
	for _, id := range ids {
		delete(t.check, id)
		old, here := t.byID[id]
		k, ok := knowns[id]
		if !here || !ok {
			continue
		}
		t.knowns[id] = k
		c := *old
		k.put(&c)
		if k.state == c.State {
			delete(t.disagree, id)
		} else if t.disagree[id]++; t.disagree[id] <= maxDisagree {
			stale = append(stale, id)
		}
		c.State, c.Health = k.state, k.health
		t.set(&c)
	}
	return stale
}

// setDigests updates the digests of all images.
func (t *table) setDigests(digests map[string][]string) {
	t.digests = digests
	for _, old := range t.byID {
		if d := old.findDigest(digests); d != old.Digest {
			c := *old
			c.Digest = d
			t.set(&c)
		}
	}
}

// recheckAll queues every container for inspection. Existing data is shown until then.
func (t *table) recheckAll() {
	for id := range t.byID {
		t.check[id] = true
	}
}

func (t *table) recheck(ids []string) {
	for _, id := range ids {
		t.check[id] = true
	}
}

// unknown returns up to n containers that are waiting to be inspected, starting with those
// listed in the argument first.
func (t *table) unknown(first []string, n int) (ids []string) {
	if len(t.check) == 0 {
		return nil
	}
	for _, id := range first {
		if len(ids) < n && t.check[id] {
			ids = append(ids, id)
		}
	}
	for id := range t.check {
		if len(ids) >= n {
			break
		}
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// pick returns the containers with these IDs.
func (t *table) pick(ids []string) map[string]*Container {
	out := make(map[string]*Container, len(ids))
	for _, id := range ids {
		out[id] = t.byID[id]
	}
	return out
}

// unchanged returns the IDs of the containers that have not changed since they were picked.
// The other containers stay queued, because their results are stale.
func (t *table) unchanged(asked map[string]*Container) (ids []string) {
	for id, c := range asked {
		if t.byID[id] == c {
			ids = append(ids, id)
		}
	}
	return ids
}

// list returns the sorted containers and whether they changed since the last call.
func (t *table) list() (sorted []*Container, changed bool) {
	if !t.dirty {
		return t.sorted, false
	}
	out := make([]*Container, 0, len(t.byID))
	seen := make(map[string]bool, len(t.byID))
	for _, c := range t.sorted { // start from the old order, which sorts faster
		if now := t.byID[c.ID]; now != nil {
			out = append(out, now)
			seen[c.ID] = true
		}
	}
	for id, c := range t.byID {
		if !seen[id] {
			out = append(out, c)
		}
	}
	sortContainers(out)
	t.sorted, t.dirty = out, false
	return out, true
}
