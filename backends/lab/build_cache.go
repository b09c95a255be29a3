package lab

import (
	"net/http"
	"regexp"
	"slices"

	"github.com/moby/moby/api/types/build"
)

// buildCache returns what is left of the two records that every engine starts with.
func (e *Engine) buildCache() []build.CacheRecord {
	e.mu.Lock()
	defer e.mu.Unlock()

	if e.cache == nil {
		e.cache = []build.CacheRecord{
			{ID: "packages", Type: "regular", Size: 310 << 20, CreatedAt: e.now().Add(-40 * day)},
			{ID: "sources", Type: "source.local", Size: 12 << 20, CreatedAt: e.now().Add(-day)},
		}
	}
	return slices.Clone(e.cache)
}

func (e *Engine) pruneBuildCache(a *answer, r *http.Request) {
	wanted, err := parseFilters(r.URL.Query().Get("filters"))
	if err != nil {
		a.fail(http.StatusBadRequest, err.Error())
		return
	}

	var report build.CachePruneReport
	e.mu.Lock()
	e.cache = slices.DeleteFunc(e.cache, func(record build.CacheRecord) bool {
		goes := wanted.any("id", func(pattern string) bool { ok, _ := regexp.MatchString(pattern, record.ID); return ok })
		if goes {
			report.CachesDeleted = append(report.CachesDeleted, record.ID)
		}
		return goes
	})
	e.mu.Unlock()
	a.json(http.StatusOK, report)
}
