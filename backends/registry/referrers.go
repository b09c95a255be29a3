package registry

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/regclient/regclient/types/manifest"

	"ringside/backends/base/safe"
)

// referrersSupport is what a registry has shown of the referrers API. Neither is set before its first response.
type referrersSupport struct {
	isPresent, isAbsent atomic.Bool
	turn                chan struct{}
}

// awaitTurn lets one request go at a time until the API is known to be there, so that a registry without it is asked once.
func (s *referrersSupport) awaitTurn(ctx context.Context) (done func()) {
	if s.isPresent.Load() {
		return func() {}
	}
	select {
	case s.turn <- struct{}{}:
		return func() { <-s.turn }
	case <-ctx.Done(): // the request fails at once, with the usual error
		return func() {}
	}
}

// referrers lists a digest's referrers using the referrers API (distribution specification,
// "Listing Referrers"). Registries without that API keep the list in a tag, which is copied
// like any other. For those, referrers returns nothing and sends no more requests after the
// first response.
func (r *Registry) referrers(ctx context.Context, repository, digest string, c *call) (out []string, err error) {
	endTurn := r.referrersAPI.awaitTurn(ctx)
	defer endTurn()
	if r.referrersAPI.isAbsent.Load() {
		return nil, nil
	}

	p := &pager{path: "/referrers/" + digest, what: "referrers"}
	out, err = r.list(ctx, "list the referrers of "+name(repository, digest), c, p, func(ctx context.Context, rc libraryClient) (out []string, err error) {
		l, err := rc.ReferrerList(ctx, r.ref(repository, digest))
		if err == nil && len(l.Tags) == 0 {
			for _, d := range l.Descriptors {
				out = append(out, string(d.Digest))
			}
		}
		return out, err
	})
	if err != nil && !IsMissing(err) {
		r.mu.Lock()
		r.client = nil // the library would conclude that there is no referrers API
		r.mu.Unlock()
	}
	if c.isUnlisted() {
		r.referrersAPI.isAbsent.Store(true)
	} else if err == nil {
		r.referrersAPI.isPresent.Store(true)
	}
	return out, unlessMissing(err)
}

// listed returns the digests in a referrers list that is stored as a tag.
func (r *Registry) listed(ctx context.Context, repository, reference string, c *call) (out []string, err error) {
	m, err := r.manifestOf(ctx, repository, reference, c)
	if index, ok := m.(manifest.Indexer); err == nil && ok {
		list, _ := index.GetManifestList()
		for _, d := range list {
			out = append(out, string(d.Digest))
		}
	}
	return out, err
}

// isList reports whether tag names a referrers list.
func isList(tag string) bool {
	_, kind, ok := digestTag(tag)
	return ok && kind == ""
}

// Refers reports whether tag names a referrers list or is the digest of a referrer.
func Refers(tag string) bool { return isList(tag) || IsDigest(tag) }

// Lists reports whether tag is a referrers list and the target's copy includes all of the
// source's entries.
func (s *Sync) Lists(ctx context.Context, repository, tag string) bool {
	return isList(tag) && s.sweep().listsAll(ctx, repository, tag)
}

// listsReferrers records whether resp shows that the registry lacks the referrers API.
func (c *call) listsReferrers(resp *http.Response) {
	if resp.Request == nil || c.pages != nil && c.pages.at != nil || !strings.Contains(resp.Request.URL.Path, "/referrers/") {
		return
	}
	switch resp.StatusCode {
	case http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented, http.StatusBadRequest:
		c.mu.Lock()
		defer c.mu.Unlock()
		c.unlisted = true
	}
}

func (c *call) isUnlisted() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.unlisted
}

// members reads the referrers lists found in tags and maps each referrer to the digest of
// its list. A referrer such as an SBOM has no tag, so this is the only way to find its
// signature. The lists are read only if the source has digest tags that are not yet
// accounted for.
func (w *sweep) members(ctx context.Context, r *Repository, tags []Tag, source listing, accounted func(tag, subject string) bool) map[string]string {
	open := func(tag string) bool {
		subject, _, ok := digestTag(tag)
		return ok && !accounted(tag, subject)
	}
	if w.spec.Tags == nil || !slices.ContainsFunc(source.names, open) {
		return nil
	}
	// A list that is missing from the target is copied with everything it references.
	lists := slices.DeleteFunc(slices.Clone(tags), func(t Tag) bool { return !isList(t.Name) || t.State != Equal && t.State != Moved })
	named := make([][]string, len(lists))
	safe.Each("registry", lists, max(1, w.Sync.from.spec.Concurrency), func(i int, list Tag) {
		ctx, cancel := context.WithTimeout(ctx, lookLimit)
		defer cancel()
		named[i], _ = w.Sync.from.listed(ctx, r.Name, list.Source, reading(&w.stats)) // the next comparison tries again
	})
	out := map[string]string{}
	for i, digests := range named {
		for _, d := range digests {
			out[d] = lists[i].Source
		}
	}
	return out
}
