package docker

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/moby/moby/client"

	"ringside/backends/base/sanitize"
)

// CacheEntry is one record of BuildKit's cache.
type CacheEntry struct {
	ID       string
	Frees    int64 // bytes; 0 if an image shares them
	InUse    bool
	LastUsed time.Time
}

// BuildCache lists the cache of the engine's own builder.
func (e *Engine) BuildCache(ctx context.Context) (entries []CacheEntry, err error) {
	cl, err := e.open()
	if err != nil {
		return nil, err
	}
	usage, err := cl.DiskUsage(ctx, client.DiskUsageOptions{BuildCache: true, Verbose: true})
	if err != nil {
		return nil, e.fail("read the build cache", err)
	}

	for _, record := range usage.BuildCache.Items {
		entry := CacheEntry{ID: sanitize.Line(record.ID), InUse: record.InUse, LastUsed: record.CreatedAt}
		if record.LastUsedAt != nil {
			entry.LastUsed = *record.LastUsedAt
		}
		if !record.Shared {
			entry.Frees = max(0, record.Size)
		}
		entries = append(entries, entry)
	}
	return entries, nil
}

// idsPerPrune keeps the request's URL short.
const idsPerPrune = 100

// PruneBuildCache removes the given entries, unless a build or another entry needs them.
func (e *Engine) PruneBuildCache(ctx context.Context, ids []string) (removed []string, err error) {
	cl, err := e.open()
	if err != nil {
		return nil, err
	}

	for some := range slices.Chunk(ids, idsPerPrune) {
		patterns := make([]string, len(some))
		for i, id := range some {
			patterns[i] = "^" + regexp.QuoteMeta(id) + "$"
		}

		// The engine takes only one value, which is a regular expression.
		only := make(client.Filters).Add("id", strings.Join(patterns, "|"))
		r, err := cl.BuildCachePrune(ctx, client.BuildCachePruneOptions{All: true, Filters: only})
		if err != nil {
			return removed, e.fail("prune the build cache", err)
		}
		removed = append(removed, sanitize.All(r.Report.CachesDeleted)...)
	}
	return removed, nil
}
