package powerlog

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ringside/actions"
)

// Cache is a caching version of ListRequests for repeated calls. It remembers requests from runs that
// are no longer passed in, so that a host turned off last week does not look like an
// unexpected outage. The zero value is ready to use. It is not safe for concurrent use.
type Cache struct {
	runs map[string]cachedRun
	list []Request
}

// cachedRun holds one run's requests, and the fields used to detect changes.
type cachedRun struct {
	status actions.Status
	alive  bool
	ended  time.Time
	asks   []Request
}

// keptPerHost is the number of requests remembered per host. The latest few are enough to
// explain its current state.
const keptPerHost = 4

// Read merges in the given runs and returns all requests, newest first. The slice is shared,
// and is reused until something changes.
func (b *Cache) Read(runs []actions.RunRecord) []Request {
	if b.runs == nil {
		b.runs = map[string]cachedRun{}
	}

	news := false
	for i := range runs {
		r := &runs[i]
		if _, ok := requestsByAction[r.Kind]; !ok {
			continue
		}
		was, known := b.runs[r.ID]
		isUnchanged := was.status == r.Status && was.alive == r.Alive && was.ended.Equal(r.Ended)
		if known && !r.Alive && isUnchanged {
			continue
		}
		now := cachedRun{r.Status, r.Alive, r.Ended, listRequestsOf(r)}
		b.runs[r.ID] = now
		news = news || !known || !slices.Equal(was.asks, now.asks)
	}

	if news {
		b.rebuildList()
	}
	return b.list
}

// rebuildList rebuilds the list, dropping requests over the per-host limit.
func (b *Cache) rebuildList() {
	var all []Request
	for _, p := range b.runs {
		all = append(all, p.asks...)
	}

	slices.SortStableFunc(all, func(x, y Request) int {
		return cmp.Or(y.At.Compare(x.At), strings.Compare(y.Run, x.Run), strings.Compare(x.Host, y.Host))
	})

	kept := map[string]int{}
	used := map[string]bool{}
	b.list = make([]Request, 0, len(all))
	for _, a := range all {
		if kept[a.Host]++; kept[a.Host] <= keptPerHost {
			b.list = append(b.list, a)
			used[a.Run] = true
		}
	}

	for id, p := range b.runs {
		if !used[id] {
			p.asks = nil // keep the entry, which is tiny, so the run is not read again
			b.runs[id] = p
		}
	}
}
