package registry

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"ringside/backends/base/match"
	"ringside/backends/base/safe"
)

// ReadSource returns Facts that have only Unmatched. It lists tags, and so is much faster than a comparison.
func (s *Sync) ReadSource(ctx context.Context) (*Facts, error) {
	w := s.sweep()
	names, err := w.names(ctx)
	if err != nil {
		return nil, err
	}

	found := make([]*Repository, len(names))
	errs := make([]error, len(names))
	safe.Each("registry", names, repositoriesAtOnce, func(i int, name string) {
		source := w.list(ctx, &w.from, name)
		errs[i] = source.err
		found[i] = &Repository{Name: name, IsEmptyAtSource: !slices.ContainsFunc(source.names, isImageTag)}
		if first := slices.IndexFunc(source.names, s.tags.Match); first >= 0 {
			found[i].Tags = []Tag{{Name: source.names[first], State: Unknown}}
		}
	})
	return &Facts{From: s.from.side(), Unmatched: s.findUnmatched(found, nil)}, cmp.Or(errs...)
}

func isImageTag(tag string) bool {
	_, _, isReferrer := digestTag(tag)
	return !isReferrer
}

// isEmptyAtSource reports whether the source is known to lack a repository, or to have no image in it.
func (w *sweep) isEmptyAtSource(ctx context.Context, r *Repository, source listing) bool {
	if r.mayHaveSourceTag() {
		return false
	}
	if source.has == nil { // the sync names its tags, so they were not listed
		source = w.list(ctx, &w.from, r.Name)
	}
	return source.err == nil && !slices.ContainsFunc(source.names, isImageTag)
}

// mayHaveSourceTag reports whether the source has a tag that the sync selects, or could not be read.
func (r *Repository) mayHaveSourceTag() bool {
	return slices.ContainsFunc(r.Tags, func(t Tag) bool { return t.Source != "" || t.State == Unknown })
}

// findUnmatched returns Facts.Unmatched. only is the filter of a partial comparison, or nil. Such a comparison
// says nothing about a pattern.
func (s *Sync) findUnmatched(compared []*Repository, only func(repository string) bool) (entries []string) {
	for _, entry := range s.repositories {
		name, isName := entry.Exact()
		wasCompared := only == nil || (isName && only(name))
		isExclusion := strings.HasPrefix(entry.String(), "!")
		isFound := slices.ContainsFunc(compared, func(r *Repository) bool { return !r.IsEmptyAtSource && match.Patterns{entry}.Match(r.Name) })
		if wasCompared && !isExclusion && !isFound {
			entries = append(entries, entry.String())
		}
	}

	selectsNoTag := only == nil && !slices.ContainsFunc(compared, (*Repository).mayHaveSourceTag)
	switch {
	case entries != nil || !selectsNoTag:
		return entries
	case s.spec.Tags == nil:
		return s.spec.Repositories
	}
	return []string{"the tags " + strings.Join(s.spec.Tags, ", ")}
}

// MayBeLost reports whether the source has no tag of a repository that the sync selects, as after a loss of its
// data. The target may then have the last copy.
func (r *Repository) MayBeLost() bool { return r.IsEmptyAtSource || !r.mayHaveSourceTag() }

// LacksMostAtSource reports whether the source lacks more than half of the tags that the target has in a repository.
func (r *Repository) LacksMostAtSource() bool {
	var atTarget, extra int
	for _, t := range r.Tags {
		if t.Target != "" {
			atTarget++
		}
		if t.State == Extra {
			extra++
		}
	}
	return 2*extra > atTarget
}

// DescribeUnmatched says which entries find nothing at the source, or returns "".
func (f *Facts) DescribeUnmatched() string {
	if f.Unmatched == nil {
		return ""
	}
	return f.From.Registry + " has nothing for " + strings.Join(f.Unmatched, ", ")
}
